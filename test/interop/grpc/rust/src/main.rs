//! Arguments: endpoint, user, password. Commits, rolls back and abandons transactions of the topic
//! Orders, and prints the body of each message that it then receives and acknowledges.
use std::collections::HashSet;
use std::time::Duration;

use rocketmq::conf::{ClientOption, ProducerOption, SimpleConsumerOption};
use rocketmq::model::common::{FilterExpression, FilterType};
use rocketmq::model::message::MessageBuilder;
use rocketmq::model::transaction::{Transaction, TransactionResolution};
use rocketmq::{Producer, SimpleConsumer};

const TOPIC: &str = "Orders";
/// Of each kind. The producer takes the queues of all shards in turn.
const COUNT: usize = 4;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let words: Vec<String> = std::env::args().collect();
    let mut client = ClientOption::default();
    client.set_access_url(&words[1]);
    client.set_access_key(&words[2]);
    client.set_secret_key(&words[3]);
    client.set_enable_tls(false);
    client.set_timeout(Duration::from_secs(30));
    client.set_long_polling_timeout(Duration::from_secs(1));

    let mut options = ProducerOption::default();
    options.set_topics(vec![TOPIC]);
    let mut producer = Producer::new_transaction_producer(
        options,
        client.clone(),
        Box::new(|_, message| match message.body().starts_with(b"checked") {
            true => TransactionResolution::COMMIT,
            false => TransactionResolution::UNKNOWN,
        }),
    )?;
    producer.start().await?;
    for kind in ["rolled-back", "committed", "checked"] {
        for index in 0..COUNT {
            let body = format!("{kind}-{index}").into_bytes();
            let message = MessageBuilder::transaction_message_builder(TOPIC, body).build()?;
            let transaction = producer.send_transaction_message(message).await?;
            println!("sent {kind} {}", transaction.transaction_id());
            match kind {
                "rolled-back" => transaction.rollback().await?,
                "committed" => transaction.commit().await?,
                _ => (),
            }
        }
    }

    let mut options = SimpleConsumerOption::default();
    options.set_topics(vec![TOPIC]);
    options.set_consumer_group("billing");
    let mut consumer = SimpleConsumer::new(options, client)?;
    consumer.start().await?;
    let filter = FilterExpression::new(FilterType::Tag, "*");
    let mut bodies = HashSet::new();
    while bodies.len() < 2 * COUNT {
        for message in consumer.receive(TOPIC, &filter).await? {
            consumer.ack(&message).await?;
            bodies.insert(String::from_utf8(message.body().to_vec())?);
        }
    }
    for body in bodies {
        println!("received {body}");
    }
    consumer.shutdown().await?;
    producer.shutdown().await?;
    Ok(())
}
