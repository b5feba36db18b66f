// nats_jobs.mjs publish | work: jobs as NATS requests. The worker's reply is the only confirmation.
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@nats-io/transport-node';

// The client reconnects and subscribes again by itself; -1 keeps it from giving up.
const connection = await connect({ servers: '127.0.0.1:4222', maxReconnectAttempts: -1, waitOnFirstConnect: true });

async function publish() {
  for (let next = 1; next <= 20; ) {
    try {
      await connection.request('jobs.new', `job ${next}`, { timeout: 2000 });
      next++;
    } catch (error) {
      console.error('trying again:', error.message); // No worker, no broker, or no reply in time.
      await sleep(1000);
    }
  }
}

async function work() {
  for await (const message of connection.subscribe('jobs.*', { queue: 'work' })) {
    console.log(`done: ${message.string()}`); // Your work goes here, before the reply.
    message.respond('done');
  }
}

await (process.argv[2] === 'publish' ? publish() : work());
await connection.close();
