// mqtt_jobs.mjs publish | work: a work queue over MQTT 5 that survives a broker restart.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import mqtt from 'mqtt';

// The client reconnects, and resends whatever has no PUBACK yet.
function connect(clientId) {
  const client = mqtt.connect('mqtt://127.0.0.1:1883', {
    clientId,
    protocolVersion: 5,
    clean: false,
    reconnectOnConnackError: true,
    resubscribe: false,
    properties: { sessionExpiryInterval: 3600 },
  });
  return client.on('error', (error) => console.error(error.message));
}

async function publish() {
  const publisherId = randomUUID(); // New for each run, because the numbers start at 1 again.
  const client = connect(publisherId);
  let reason; // MQTT.js treats "no subscribers" as success, so look at the PUBACK itself.
  client.on('packetreceive', (packet) => {
    if (packet.cmd === 'puback') reason = packet.reasonCode;
  });
  for (let next = 1; next <= 20; ) {
    const userProperties = { 'x-publisher-id': publisherId, 'x-publisher-seq': String(next) };
    try {
      await client.publishAsync('jobs/new', `job ${next}`, { qos: 1, properties: { userProperties } });
      if (reason) throw new Error(`reason code ${reason}`);
      next++;
    } catch (error) {
      console.error('trying again:', error.message);
      await sleep(1000);
    }
  }
  await client.endAsync();
}

function work() {
  const client = connect(process.env.WORKER ?? 'worker-1');
  client.on('connect', () => client.subscribeAsync('$share/work/jobs/+', { qos: 1 }).catch(console.error));
  // Unlike the 'message' event, this holds the PUBACK back until you call ack.
  client.handleMessage = async (packet, ack) => {
    console.log(`done: ${packet.payload}`); // Your work goes here, before the ack.
    ack();
  };
}

await (process.argv[2] === 'publish' ? publish() : work());
