"""Sends to two chats, and follows one of them. Usage: chats.py [HOST:PORT]"""

import sys

from rocketmq import ClientConfiguration, Credentials, LiteSimpleConsumer, Message, Producer

PARENT = "Chats"
LINES = [("ann", "hello"), ("bo", "anybody there?"), ("ann", "how are you?"), ("ann", "bye")]


def send_lines(configuration):
    producer = Producer(configuration, [PARENT])
    producer.startup()
    try:
        for chat, text in LINES:
            message = Message()
            message.topic = PARENT
            message.lite_topic = chat  # The first message creates it.
            message.body = text.encode()
            producer.send(message)
    finally:
        producer.shutdown()


def follow(configuration, chat):
    consumer = LiteSimpleConsumer(PARENT, configuration, "gateways")
    consumer.startup()
    try:
        consumer.subscribe_lite(chat)
        text = None
        while text != "bye":
            # The chat's later messages wait until these are acknowledged.
            for message in consumer.receive(max_message_num=16, invisible_duration=30):
                text = message.body.decode()
                print(f"{message.lite_topic}: {text}")
                consumer.ack(message)
    finally:
        consumer.shutdown()


if __name__ == "__main__":
    endpoint = sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1:8081"
    configuration = ClientConfiguration(endpoint, Credentials(), request_timeout=10)
    send_lines(configuration)
    follow(configuration, "ann")
