// MqttJobs.java publish | work: a work queue over MQTT 5 that survives a broker restart.
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.UUID;
import org.eclipse.paho.mqttv5.client.*;
import org.eclipse.paho.mqttv5.client.persist.MemoryPersistence;
import org.eclipse.paho.mqttv5.common.*;
import org.eclipse.paho.mqttv5.common.packet.*;

public class MqttJobs implements MqttCallback {
    // New for each run, because the numbers start at 1 again.
    static final String PUBLISHER_ID = UUID.randomUUID().toString();
    static int next = 1; // The first job without a PUBACK.

    static void publish(MqttAsyncClient client) throws MqttException {
        client.connect().waitForCompletion(30_000);
        for (; next <= 20; next++) {
            var properties = new MqttProperties();
            properties.setUserProperties(List.of(
                new UserProperty("x-publisher-id", PUBLISHER_ID), new UserProperty("x-publisher-seq", "" + next)));
            var message = new MqttMessage(("job " + next).getBytes(UTF_8), 1, false, properties);
            var answer = client.publish("jobs/new", message);
            answer.waitForCompletion(30_000);
            for (int reason : answer.getReasonCodes()) {
                if (reason != 0) throw new MqttException(reason); // "Refused" or "no subscribers".
            }
        }
    }

    static void work(MqttAsyncClient client) throws MqttException, InterruptedException {
        client.setCallback(new MqttJobs()); // Before connecting: waiting messages arrive at once.
        var session = new MqttConnectionOptionsBuilder().cleanStart(false).sessionExpiryInterval(3600L).build();
        client.connect(session).waitForCompletion(30_000);
        client.subscribe("$share/work/jobs/+", 1).waitForCompletion(30_000);
        while (client.isConnected()) Thread.sleep(500);
        throw new MqttException(MqttClientException.REASON_CODE_CONNECTION_LOST);
    }

    public void messageArrived(String topic, MqttMessage message) {
        // Your work goes here. Paho acks when this returns.
        System.out.println("done: " + new String(message.getPayload(), UTF_8));
    }

    public static void main(String[] arguments) throws Exception {
        boolean publishes = arguments[0].equals("publish");
        var clientId = publishes ? PUBLISHER_ID : System.getenv().getOrDefault("WORKER", "worker-1");
        var client = new MqttAsyncClient("tcp://127.0.0.1:1883", clientId, new MemoryPersistence());
        while (true) {
            try {
                if (client.isConnected()) client.disconnect(0).waitForCompletion(30_000);
                if (publishes) publish(client);
                else work(client);
                client.disconnect().waitForCompletion(30_000);
                client.close();
                return;
            } catch (MqttException error) {
                System.err.println("trying again: " + error);
                Thread.sleep(1000);
            }
        }
    }

    public void mqttErrorOccurred(MqttException error) { System.err.println(error); }
    public void disconnected(MqttDisconnectResponse response) {}
    public void connectComplete(boolean again, String server) {}
    public void deliveryComplete(IMqttToken token) {}
    public void authPacketArrived(int reason, MqttProperties properties) {}
}
