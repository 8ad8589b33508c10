package agena.interop;

import com.alibaba.fastjson2.JSON;
import com.alibaba.fastjson2.JSONObject;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.MessageSelector;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.client.producer.selector.SelectMessageQueueByHash;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * Runs one producer and any push consumers for the driver of the gRPC clients (grpc/requests.ts), so
 * that a test has the same listeners for both protocols.
 */
public final class RemotingPeer {
    private static final Map<String, LocalTransactionState> STATES = Map.of(
        "COMMIT", LocalTransactionState.COMMIT_MESSAGE,
        "ROLLBACK", LocalTransactionState.ROLLBACK_MESSAGE,
        "UNKNOWN", LocalTransactionState.UNKNOW);

    private final Map<Integer, CompletableFuture<String>> calls = new ConcurrentHashMap<>();
    private final AtomicInteger lastCall = new AtomicInteger();
    private volatile TransactionMQProducer producer;

    public static void main(String[] args) {
        RemotingPeer peer = new RemotingPeer();
        Map<String, Toolbox.Tool> tools = Map.of(
            "startProducer", peer::startProducer,
            "send", peer::send,
            "startPushConsumer", peer::startPushConsumer,
            "return", request -> peer.calls.remove(request.getInteger("call")).complete(request.getString("result")));
        Program.runAndExit(() -> new Toolbox(tools).serve(System.out));
    }

    private Object startProducer(JSONObject request) throws Exception {
        producer = new TransactionMQProducer(request.getString("accessKey"), Clients.signer(request));
        Clients.configure(producer, request);
        // RocketMQ's default. The consumers share the producer's instance, and so this interval.
        producer.setPersistConsumerOffsetInterval(5_000);
        producer.setTransactionListener(new TransactionListener() {
            @Override
            public LocalTransactionState executeLocalTransaction(Message message, Object resolution) {
                return STATES.get(resolution);
            }

            @Override
            public LocalTransactionState checkLocalTransaction(MessageExt message) {
                return STATES.get(call(request, message));
            }
        });
        producer.start();
        return null;
    }

    /** With a `resolution`, the message is that of a transaction which ends so. */
    private Object send(JSONObject request) throws Exception {
        Message message = Clients.message(request.getString("topic"), request);
        message.setTags(request.getString("tag"));
        SendResult result;
        if (request.containsKey("resolution")) {
            result = producer.sendMessageInTransaction(message, request.getString("resolution"));
        } else if (request.containsKey("messageGroup")) {
            result = producer.send(message, new SelectMessageQueueByHash(), request.getString("messageGroup"));
        } else {
            result = producer.send(message);
        }
        if (result.getSendStatus() != SendStatus.SEND_OK) {
            throw new IllegalStateException(result.getSendStatus().name());
        }
        return null;
    }

    private Object startPushConsumer(JSONObject request) throws Exception {
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(request.getString("group"), Clients.signer(request));
        Clients.configure(consumer, request);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        String expression = request.getString("expression");
        for (String topic : request.getList("topics", String.class)) {
            consumer.subscribe(topic, request.getBooleanValue("isSql")
                ? MessageSelector.bySql(expression) : MessageSelector.byTag(expression));
        }
        if (request.getBooleanValue("isOrdered")) {
            consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> consume(request, messages)
                ? ConsumeOrderlyStatus.SUCCESS : ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT);
        } else {
            consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> consume(request, messages)
                ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER);
        }
        consumer.start();
        return null;
    }

    private boolean consume(JSONObject start, List<MessageExt> messages) {
        return call(start, messages.get(0)).equals("SUCCESS");
    }

    /** Asks the test for the result of a listener or a transaction check. */
    private String call(JSONObject start, MessageExt message) {
        int number = lastCall.incrementAndGet();
        CompletableFuture<String> result = new CompletableFuture<>();
        calls.put(number, result);
        JSONObject incoming = JSONObject.of("body", new String(message.getBody(), StandardCharsets.UTF_8));
        System.out.println(JSON.toJSONString(JSONObject.of("call", number, "client", start.get("client"), "message", incoming)));
        return result.join();
    }
}
