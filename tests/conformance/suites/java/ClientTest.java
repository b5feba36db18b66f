import static org.junit.jupiter.api.Assertions.*;

import com.rabbitmq.client.*;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.Socket;
import java.util.*;
import java.util.concurrent.*;
import org.junit.jupiter.api.*;

/** RabbitMQ's Java client, used as programs use it. */
@Timeout(60)
class ClientTest {
    static final byte[] BODY = {1, 2, 3};

    volatile Socket socket;
    Connection connection;
    Channel channel;
    String queue;

    @BeforeEach
    void connect() throws Exception {
        var factory = new ConnectionFactory();
        factory.setUri(System.getenv("AMQP_URL"));
        factory.setNetworkRecoveryInterval(100);
        factory.setSocketConfigurator(made -> socket = made);
        connection = factory.newConnection();
        channel = connection.createChannel();
        queue = channel.queueDeclare().getQueue();
    }

    @AfterEach
    void close() throws Exception {
        connection.close();
    }

    BlockingQueue<Delivery> consume() throws IOException {
        var deliveries = new LinkedBlockingQueue<Delivery>();
        channel.basicConsume(queue, true, (tag, delivery) -> deliveries.add(delivery), tag -> {});
        return deliveries;
    }

    @Test
    void headersKeepTheirTypes() throws Exception {
        Map<String, Object> headers = Map.of("byte", (byte) -1, "short", (short) -2, "int", 3, "long", 4L, "float", 5f,
            "double", 6d, "decimal", new BigDecimal("7.25"), "time", new Date(8000), "list", List.of(9, true), "table", Map.of("a", 1));
        channel.basicPublish("", queue, new AMQP.BasicProperties.Builder().headers(headers).build(), BODY);
        assertEquals(headers, consume().take().getProperties().getHeaders());
    }

    @Test
    void returnComesBeforeConfirm() throws Exception {
        var code = new CompletableFuture<Integer>();
        channel.addReturnListener(returned -> code.complete(returned.getReplyCode()));
        channel.confirmSelect();
        channel.basicPublish("", "nowhere", true, null, BODY);
        channel.waitForConfirmsOrDie();
        assertEquals(AMQP.NO_ROUTE, code.getNow(0));
    }

    @Test
    void onlyWhatIsCommittedArrives() throws Exception {
        channel.txSelect();
        channel.basicPublish("", queue, null, new byte[0]);
        channel.txRollback();
        channel.basicPublish("", queue, null, BODY);
        channel.txCommit();
        assertArrayEquals(BODY, consume().take().getBody());
    }

    @Test
    void consumerHearsThatItsQueueIsGone() throws Exception {
        var cancelled = new CompletableFuture<String>();
        CancelCallback onCancel = cancelled::complete;
        var tag = channel.basicConsume(queue, (consumer, delivery) -> {}, onCancel);
        connection.createChannel().queueDelete(queue);
        assertEquals(tag, cancelled.get());
    }

    @Test
    void missingQueueIsRefusedInKnownWords() {
        var error = assertThrows(IOException.class, () -> channel.queueDeclarePassive("missing"));
        var close = (AMQP.Channel.Close) ((ShutdownSignalException) error.getCause()).getReason();
        assertEquals("NOT_FOUND - no queue 'missing' in vhost '/'", close.getReplyText());
    }

    @Test
    void queueBindingAndConsumerAreRecovered() throws Exception {
        channel.queueBind(queue, "amq.topic", "recovered.*");
        var deliveries = consume();
        var recovered = new CountDownLatch(1);
        ((Recoverable) connection).addRecoveryListener(new RecoveryListener() {
            public void handleRecoveryStarted(Recoverable what) {}

            public void handleRecovery(Recoverable what) {
                recovered.countDown();
            }
        });
        socket.close();
        recovered.await();
        channel.basicPublish("amq.topic", "recovered.now", null, BODY);
        assertArrayEquals(BODY, deliveries.take().getBody());
    }
}
