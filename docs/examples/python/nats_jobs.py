"""nats_jobs.py publish | work: jobs as NATS requests. The worker's reply is the only confirmation."""

import asyncio
import sys

import nats


async def publish(connection):
    for number in range(1, 21):
        while True:
            try:
                await connection.request("jobs.new", f"job {number}".encode(), timeout=2)
                break
            except nats.errors.Error as error:  # No worker, no broker, or no reply in time.
                print("trying again:", error, file=sys.stderr)
                await asyncio.sleep(1)


async def work(connection):
    subscription = await connection.subscribe("jobs.*", queue="work")
    async for message in subscription.messages:
        print("done:", message.data.decode(), flush=True)  # Your work goes here, before the reply.
        if message.reply:
            await message.respond(b"done")


async def main(role):
    # The client reconnects and subscribes again by itself; -1 keeps it from giving up.
    connection = await nats.connect("nats://127.0.0.1:4222", max_reconnect_attempts=-1)
    await role(connection)
    await connection.close()


asyncio.run(main({"publish": publish, "work": work}[sys.argv[1]]))
