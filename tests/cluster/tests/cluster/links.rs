//! The links between nodes break again and again; no client notices, and nothing is lost, doubled or out of order.

use std::time::Duration;

use braid_cluster_tests::times;
use braid_conformance::{Failure, Fleet, Options, Outcome, Port, Wire, amqp, free_port, within};
use futures_util::future::try_join_all;
use lapin::{
    BasicProperties, Channel, Confirmation, Consumer,
    options::{BasicAckOptions, BasicPublishOptions, BasicQosOptions},
};

/// How far into a round of messages a cable is shaken, and how long all are left alone then, at least.
const SHAKE_AFTER: Duration = Duration::from_millis(10);
const CALM: Duration = Duration::from_millis(150);

/// Publishes that wait for their confirms at a time.
const OPEN: usize = 50;

/// A file that is long enough to be a secret.
const SECRET_FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml");

#[tokio::test(flavor = "multi_thread")]
async fn broken_links_are_resumed_and_no_client_notices() -> Outcome {
    // Nodes reach each other over cables that the test shakes.
    let (mut options, mut cables) = (Vec::new(), Vec::new());
    for _ in 0..3 {
        let port = free_port()?;
        let cable = Wire::to(port).await?;
        let arguments = ["--cluster-listen".to_owned(), port.to_string()].to_vec();
        let config = format!("[cluster]\nadvertise = [\"{}\"]\nsecret_file = \"{SECRET_FILE}\"\n", cable.address());
        options.push(Options { arguments, config, ..Options::default() });
        cables.push(cable);
    }
    let fleet = Fleet::start_with(options).await?;
    let mut paths = Vec::new();
    for position in 0..3 {
        paths.push(Path::lay(&fleet, position).await?);
    }
    // One shake a round: by the clock alone, nodes of a busy machine would have no time to greet each other, and lose their leases.
    for (_, cable) in (0..times(20)).zip(cables.iter().cycle()) {
        let shake = async {
            tokio::time::sleep(SHAKE_AFTER).await;
            cable.shake();
            tokio::time::sleep(CALM).await;
        };
        tokio::join!(try_join_all(paths.iter_mut().map(|path| path.pass(200))), shake).0?;
    }
    Ok(())
}

/// From a publisher on one node through a queue to a consumer on the next one.
struct Path {
    queue: String,
    publisher: Channel,
    consumer: Consumer,
}

impl Path {
    async fn lay(fleet: &Fleet, position: usize) -> Result<Self, Failure> {
        let queue = format!("through-{position}");
        let publisher = amqp::connect(fleet.address(position, Port::Amqp)?).await?;
        let publisher = amqp::confirming_channel(&publisher).await?;
        amqp::declare(&publisher, &queue).await?;
        let consumer = amqp::connect(fleet.address(position + 1, Port::Amqp)?).await?;
        let channel = within("channel", consumer.create_channel()).await??;
        channel.basic_qos(20, BasicQosOptions::default()).await?;
        let consumer = amqp::consume(&channel, &queue).await?;
        Ok(Self { queue, publisher, consumer })
    }

    async fn pass(&mut self, messages: u32) -> Outcome {
        let Self { queue, publisher, consumer } = self;
        let publishing = async {
            let mut open = Vec::new();
            for number in 0..messages {
                let body = number.to_be_bytes();
                let sent = publisher.basic_publish(
                    "".into(),
                    queue.as_str().into(),
                    BasicPublishOptions::default(),
                    &body,
                    BasicProperties::default(),
                );
                open.push(sent.await?);
                if open.len() == OPEN || number + 1 == messages {
                    for confirm in open.drain(..) {
                        assert!(
                            matches!(within("confirm", confirm).await??, Confirmation::Ack(_)),
                            "{number} in {queue}"
                        );
                    }
                }
            }
            Outcome::Ok(())
        };
        let consuming = async {
            for number in 0..messages {
                let delivery = amqp::next(consumer).await?;
                assert_eq!(
                    (delivery.data.as_slice(), delivery.redelivered),
                    (&number.to_be_bytes()[..], false),
                    "{queue}"
                );
                delivery.acker.ack(BasicAckOptions::default()).await?;
            }
            Outcome::Ok(())
        };
        tokio::try_join!(publishing, consuming).map(drop)
    }
}
