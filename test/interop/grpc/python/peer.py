"""Runs Apache's Python client for the requests of requests.ts. Ends with its standard input."""

import functools
import itertools
import json
import os
import sys
import threading
import traceback
from concurrent.futures import Future

from rocketmq import (ClientConfiguration, ConsumeResult, Credentials, FilterExpression,
                      LitePushConsumer, LiteSimpleConsumer, Message, MessageListener, Producer,
                      PushConsumer, SimpleConsumer, TransactionChecker)
from rocketmq.grpc_protocol import FilterType, TransactionResolution

RESOLUTIONS = {
    "COMMIT": TransactionResolution.COMMIT,
    "ROLLBACK": TransactionResolution.ROLLBACK,
    "UNKNOWN": TransactionResolution.TRANSACTION_RESOLUTION_UNSPECIFIED,
}

clients = {}
# Deliveries, open transactions and pending calls, by their number.
kept = {}
numbers = itertools.count(1)
output_lock = threading.Lock()


class Callback(MessageListener, TransactionChecker):
    """Asks the test for the result of a listener or a transaction checker."""

    def __init__(self, request):
        self.client = request["client"]

    def consume(self, message):
        return ConsumeResult[self.call(message)]

    def check(self, message):
        return RESOLUTIONS[self.call(message)]

    def call(self, message):
        result = Future()
        print_line({"call": keep(result), "client": self.client, "message": incoming(message)})
        return result.result()


def keep(value):
    number = next(numbers)
    kept[number] = value
    return number


def print_line(value):
    with output_lock:
        print(json.dumps(value, separators=(",", ":")), flush=True)


def seconds(request, name):
    return request[name] // 1000


def configuration(request):
    credentials = Credentials(request.get("accessKey", ""), request.get("secretKey", ""))
    options = {"namespace": request.get("namespace", "")}
    if "requestTimeoutMs" in request:
        options["request_timeout"] = seconds(request, "requestTimeoutMs")
    return ClientConfiguration(request["endpoints"], credentials, **options)


def subscriptions(request):
    kind = FilterType.SQL if request["isSql"] else FilterType.TAG
    return {topic: FilterExpression(request["expression"], kind) for topic in request["topics"]}


def outgoing(request):
    message = Message()
    message.topic = request["topic"]
    message.body = request["body"].encode()
    if "tag" in request:
        message.tag = request["tag"]
    for key in request.get("keys", []):
        message.keys = key
    for name, value in request.get("properties", {}).items():
        message.add_property(name, value)
    if "liteTopic" in request:
        message.lite_topic = request["liteTopic"]
    if "messageGroup" in request:
        message.message_group = request["messageGroup"]
    if "deliverAtMs" in request:
        message.delivery_timestamp = seconds(request, "deliverAtMs")
    if "priority" in request:
        message.priority = request["priority"]
    return message


def incoming(message):
    return {
        "delivery": keep(message),
        "messageId": message.message_id,
        "topic": message.topic,
        "body": message.body.decode(),
        "tag": message.tag or None,
        "keys": list(message.keys),
        "properties": dict(message.properties),
        "liteTopic": message.lite_topic or None,
        "messageGroup": message.message_group,
        "deliverAtMs": message.delivery_timestamp or None,
        "attempt": message.delivery_attempt,
        "receiptHandle": message.receipt_handle,
    }


def start(request, kind, *arguments):
    client = kind(configuration(request), *arguments, tls_enable=request.get("tls", False))
    client.startup()
    clients[request["client"]] = client
    for name in request.get("liteTopics", []):
        # The simple consumer's start does not wait for its quota.
        client._init_settings_event.wait()
        client.subscribe_lite(name)


def send(producer, request):
    transaction = producer.begin_transaction() if request["isTransactional"] else None
    receipt = producer.send(outgoing(request), transaction)
    return {
        "messageId": receipt.message_id,
        "recallHandle": receipt.recall_handle,
        "transaction": transaction and keep(transaction),
    }


def run(request):
    name = request["do"]
    client = clients.get(request["client"])
    if name == "startProducer":
        start(request, Producer, request["topics"], Callback(request))
    elif name == "send":
        return send(client, request)
    elif name == "endTransaction":
        transaction = kept[request["transaction"]]
        (transaction.commit if request["resolution"] == "COMMIT" else transaction.rollback)()
    elif name == "recall":
        client.recall_message(request["topic"], request["recallHandle"])
    elif name == "startSimpleConsumer" and "liteTopics" in request:
        kind = functools.partial(LiteSimpleConsumer, request["topics"][0])
        start(request, kind, request["group"], seconds(request, "awaitMs"))
    elif name == "startSimpleConsumer":
        wait = seconds(request, "awaitMs")
        start(request, SimpleConsumer, request["group"], subscriptions(request), wait)
    elif name == "receive":
        messages = client.receive(request["count"], seconds(request, "invisibleMs"))
        return [incoming(message) for message in messages or []]
    elif name == "ack":
        message = kept[request["delivery"]]
        message.receipt_handle = request["receiptHandle"]
        client.ack(message)
    elif name == "changeInvisible":
        message = kept[request["delivery"]]
        client.change_invisible_duration(message, seconds(request, "invisibleMs"))
        return message.receipt_handle
    elif name == "startPushConsumer" and "liteTopics" in request:
        start(request, LitePushConsumer, request["group"], request["topics"][0], Callback(request))
    elif name == "startPushConsumer":
        start(request, PushConsumer, request["group"], Callback(request), subscriptions(request))
    elif name == "return":
        kept.pop(request["call"]).set_result(request["result"])
    elif name == "close":
        clients.pop(request["client"]).shutdown()
    else:
        raise ValueError(f"no such request: {name}")
    return None


def answer(request):
    try:
        print_line({"id": request["id"], "ok": True, "result": run(request)})
    except Exception:
        print_line({"id": request["id"], "ok": False, "error": traceback.format_exc()})


for line in sys.stdin.buffer:
    threading.Thread(target=answer, args=(json.loads(line),), daemon=True).start()
os._exit(0)
