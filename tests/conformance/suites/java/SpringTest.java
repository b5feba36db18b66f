import static org.junit.jupiter.api.Assertions.*;

import java.net.URI;
import org.junit.jupiter.api.*;
import org.springframework.amqp.AmqpRejectAndDontRequeueException;
import org.springframework.amqp.core.*;
import org.springframework.amqp.rabbit.annotation.EnableRabbit;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.connection.*;
import org.springframework.amqp.rabbit.core.*;
import org.springframework.context.annotation.*;

/** An application of Spring AMQP: it declares what it needs, listens, and is called through a template. */
@Timeout(60)
class SpringTest {
    static final int PATIENCE_MS = 30_000;

    static AnnotationConfigApplicationContext context;
    static RabbitTemplate template;

    @EnableRabbit
    static class Application {
        @Bean
        CachingConnectionFactory connections() {
            var connections = new CachingConnectionFactory(URI.create(System.getenv("AMQP_URL")));
            connections.setPublisherConfirmType(CachingConnectionFactory.ConfirmType.CORRELATED);
            connections.setPublisherReturns(true);
            return connections;
        }

        @Bean
        RabbitAdmin admin(ConnectionFactory connections) {
            return new RabbitAdmin(connections);
        }

        @Bean
        SimpleRabbitListenerContainerFactory rabbitListenerContainerFactory(ConnectionFactory connections) {
            var containers = new SimpleRabbitListenerContainerFactory();
            containers.setConnectionFactory(connections);
            return containers;
        }

        @Bean
        Declarables topology() {
            var exchange = new TopicExchange("spring");
            var work = QueueBuilder.durable("spring.work").quorum().deadLetterExchange("").deadLetterRoutingKey("spring.dead").build();
            return new Declarables(exchange, work, new Queue("spring.dead"), BindingBuilder.bind(work).to(exchange).with("work.#"));
        }

        @RabbitListener(queues = "spring.work")
        String shout(String word) {
            if (word.equals("poison")) {
                throw new AmqpRejectAndDontRequeueException(word);
            }
            return word + "!";
        }
    }

    @BeforeAll
    static void start() {
        context = new AnnotationConfigApplicationContext(Application.class);
        template = new RabbitTemplate(context.getBean(ConnectionFactory.class));
        template.setReplyTimeout(PATIENCE_MS);
        template.setMandatory(true);
    }

    @AfterAll
    static void stop() {
        template.stop();
        context.close();
    }

    @Test
    void listenerAnswersByDirectReplyTo() {
        var answer = template.sendAndReceive("spring", "work.now", MessageBuilder.withBody("hey".getBytes()).setContentType("text/plain").build());
        assertEquals("hey!", new String(answer.getBody()));
        assertTrue(answer.getMessageProperties().getReceivedRoutingKey().startsWith(Address.AMQ_RABBITMQ_REPLY_TO));
    }

    @Test
    void whatTheListenerRejectsIsADeadLetter() {
        template.convertAndSend("spring", "work.now", "poison");
        var death = template.receive("spring.dead", PATIENCE_MS).getMessageProperties().getXDeathHeader().get(0);
        assertEquals("rejected", death.get("reason"));
        assertEquals(1L, death.get("count"));
    }

    @Test
    void confirmAndReturnFindTheirMessage() throws Exception {
        var correlation = new CorrelationData();
        template.convertAndSend("spring", "nowhere", "lost", correlation);
        assertTrue(correlation.getFuture().get().isAck());
        assertEquals("NO_ROUTE", correlation.getReturned().getReplyText());
    }

    @Test
    void adminDeclaresAnAnonymousQueueAndSeesConsumers() {
        var admin = context.getBean(RabbitAdmin.class);
        assertEquals(0, admin.getQueueInfo(admin.declareQueue(new AnonymousQueue())).getConsumerCount());
        assertEquals(1, admin.getQueueInfo("spring.work").getConsumerCount());
        assertNull(admin.getQueueInfo("spring.missing"));
    }
}
