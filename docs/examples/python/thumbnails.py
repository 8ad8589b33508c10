"""Sends three jobs over gRPC, and then processes them. Usage: thumbnails.py [HOST:PORT]"""

import sys

from rocketmq import (ClientConfiguration, Credentials, FilterExpression, Message, Producer,
                      SimpleConsumer)

TOPIC = "Uploads"
FILES = ["beach.jpg", "city.jpg", "forest.jpg"]


def send_jobs(configuration):
    producer = Producer(configuration, [TOPIC])
    producer.startup()
    try:
        for name in FILES:
            message = Message()
            message.topic = TOPIC
            message.body = name.encode()
            producer.send(message)
    finally:
        producer.shutdown()


def process_jobs(configuration):
    consumer = SimpleConsumer(configuration, "thumbnails", {TOPIC: FilterExpression("*")})
    consumer.startup()
    try:
        pending = set(FILES)
        while pending:
            # A message that is not acknowledged within 30 seconds is delivered again.
            for message in consumer.receive(max_message_num=16, invisible_duration=30):
                name = message.body.decode()
                print(f"resized {name}")
                consumer.ack(message)
                pending.discard(name)
    finally:
        consumer.shutdown()


if __name__ == "__main__":
    endpoint = sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1:8081"
    configuration = ClientConfiguration(endpoint, Credentials(), request_timeout=10)
    send_jobs(configuration)
    process_jobs(configuration)
