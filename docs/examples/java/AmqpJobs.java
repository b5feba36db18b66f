// AmqpJobs.java publish | work: a work queue over AMQP that survives a broker restart.
import static java.nio.charset.StandardCharsets.UTF_8;

import com.rabbitmq.client.*;
import java.io.IOException;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;

public class AmqpJobs {
    // New for each run, because the numbers start at 1 again.
    static final String PUBLISHER_ID = UUID.randomUUID().toString();
    static int next = 1; // The first job without a confirm.

    static void publish(Channel channel) throws IOException, InterruptedException, TimeoutException {
        var returned = new AtomicBoolean();
        channel.addReturnListener(message -> returned.set(true)); // A return arrives before its confirm.
        channel.confirmSelect();
        for (; next <= 20; next++) {
            var properties = MessageProperties.PERSISTENT_TEXT_PLAIN.builder()
                .headers(Map.of("x-publisher-id", PUBLISHER_ID, "x-publisher-seq", next)).build();
            channel.basicPublish("amq.topic", "jobs.new", true, properties, ("job " + next).getBytes(UTF_8));
            channel.waitForConfirmsOrDie(30_000);
            if (returned.get()) throw new IOException("no queue took the job");
        }
    }

    static void work(Channel channel) throws IOException {
        var ended = new CompletableFuture<String>();
        channel.addShutdownListener(cause -> ended.complete(cause.getMessage()));
        channel.basicQos(10);
        channel.basicConsume("work", false, (tag, message) -> {
            System.out.println("done: " + new String(message.getBody(), UTF_8)); // Your work goes here.
            channel.basicAck(message.getEnvelope().getDeliveryTag(), false);
        }, tag -> ended.complete("the consumer was cancelled"));
        throw new IOException(ended.join());
    }

    public static void main(String[] arguments) throws Exception {
        var factory = new ConnectionFactory();
        factory.setUri("amqp://guest:guest@127.0.0.1:5672");
        factory.setAutomaticRecoveryEnabled(false); // The loop below reconnects, and also resends.
        while (true) {
            try (var connection = factory.newConnection()) {
                var channel = connection.createChannel();
                channel.queueDeclare("work", true, false, false, null);
                channel.queueBind("work", "amq.topic", "jobs.*");
                if (arguments[0].equals("publish")) publish(channel);
                else work(channel);
                return;
            } catch (IOException | TimeoutException | ShutdownSignalException error) {
                System.err.println("trying again: " + error);
                Thread.sleep(1000);
            }
        }
    }
}
