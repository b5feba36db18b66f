// NatsJobs.java publish | work: jobs as NATS requests. The worker's reply is the only confirmation.
import static java.nio.charset.StandardCharsets.UTF_8;

import io.nats.client.*;
import java.time.Duration;

public class NatsJobs {
    static void publish(Connection connection) throws InterruptedException {
        for (int number = 1; number <= 20; number++) {
            // null means no worker, no broker, or no reply in time.
            while (connection.request("jobs.new", ("job " + number).getBytes(UTF_8), Duration.ofSeconds(2)) == null) {
                System.err.println("trying again: no reply");
                Thread.sleep(1000);
            }
        }
    }

    static void work(Connection connection) throws InterruptedException {
        connection.createDispatcher(message -> {
            System.out.println("done: " + new String(message.getData(), UTF_8)); // Your work goes here.
            if (message.getReplyTo() != null) connection.publish(message.getReplyTo(), "done".getBytes(UTF_8));
        }).subscribe("jobs.*", "work");
        Thread.currentThread().join();
    }

    public static void main(String[] arguments) throws Exception {
        // The client reconnects and subscribes again by itself; -1 keeps it from giving up.
        var options = Options.builder().server("nats://127.0.0.1:4222").maxReconnects(-1).build();
        try (var connection = Nats.connectReconnectOnConnect(options)) {
            if (arguments[0].equals("publish")) publish(connection);
            else work(connection);
        }
    }
}
