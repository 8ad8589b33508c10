"""Sends to two chats, and follows one of them. Usage: chats.py [HOST:PORT]"""

import sys
import threading

from rocketmq import (ClientConfiguration, ConsumeResult, Credentials, LitePushConsumer, Message,
                      MessageListener, Producer)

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


class Printer(MessageListener):
    def __init__(self):
        self.ended = threading.Event()

    def consume(self, message):
        # The chat's later messages wait until this one has succeeded.
        print(f"{message.lite_topic}: {message.body.decode()}")
        if message.body == b"bye":
            self.ended.set()
        return ConsumeResult.SUCCESS


def follow(configuration, chat):
    printer = Printer()
    consumer = LitePushConsumer(configuration, "gateways", PARENT, printer)
    consumer.startup()
    try:
        consumer.subscribe_lite(chat)
        printer.ended.wait()
    finally:
        consumer.shutdown()


if __name__ == "__main__":
    endpoint = sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1:8081"
    configuration = ClientConfiguration(endpoint, Credentials(), request_timeout=10)
    send_lines(configuration)
    follow(configuration, "ann")
