// amqp_jobs.mjs publish | work: a work queue over AMQP that survives a broker restart.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import amqp from 'amqplib';

const publisherId = randomUUID(); // New for each run, because the numbers start at 1 again.
let next = 1; // The first job without a confirm.

async function publish(channel) {
  let returned = false;
  channel.on('return', () => (returned = true)); // A return arrives before its confirm.
  for (; next <= 20; next++) {
    const headers = { 'x-publisher-id': publisherId, 'x-publisher-seq': next };
    const options = { headers, persistent: true, mandatory: true };
    channel.publish('amq.topic', 'jobs.new', Buffer.from(`job ${next}`), options);
    await channel.waitForConfirms();
    if (returned) throw new Error('no queue took the job');
  }
}

async function work(channel) {
  await channel.prefetch(10);
  await new Promise((_, fail) => {
    const handle = async (message) => {
      if (!message) throw new Error('the consumer was cancelled');
      console.log(`done: ${message.content}`); // Your work goes here, before the ack.
      channel.ack(message);
    };
    channel.on('close', () => fail(new Error('the channel was closed')));
    channel.consume('work', (message) => handle(message).catch(fail)).catch(fail);
  });
}

const role = process.argv[2] === 'publish' ? publish : work;
for (;;) {
  let connection;
  try {
    connection = await amqp.connect('amqp://guest:guest@127.0.0.1:5672');
    connection.on('error', (error) => console.error(error.message));
    const channel = await connection.createConfirmChannel();
    channel.on('error', (error) => console.error(error.message));
    await channel.assertQueue('work', { durable: true });
    await channel.bindQueue('work', 'amq.topic', 'jobs.*');
    await role(channel);
    break;
  } catch (error) {
    console.error('trying again:', error.message);
    await sleep(1000);
  } finally {
    await connection?.close().catch(() => {}); // It may be closed already.
  }
}
