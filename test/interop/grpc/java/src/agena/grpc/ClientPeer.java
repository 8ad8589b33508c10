package agena.grpc;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientConfigurationBuilder;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.FilterExpressionType;
import org.apache.rocketmq.client.apis.consumer.LitePushConsumer;
import org.apache.rocketmq.client.apis.consumer.LiteSimpleConsumer;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.Message;
import org.apache.rocketmq.client.apis.message.MessageBuilder;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.apis.producer.SendReceipt;
import org.apache.rocketmq.client.apis.producer.Transaction;
import org.apache.rocketmq.client.apis.producer.TransactionResolution;
import org.apache.rocketmq.client.java.message.MessageViewImpl;

/** Runs Apache's Java client for the requests of requests.ts. Ends with its standard input. */
public final class ClientPeer {
    private static final Gson JSON = new GsonBuilder().serializeNulls().create();

    private final ClientServiceProvider provider = ClientServiceProvider.loadService();
    private final Map<String, Closeable> clients = new ConcurrentHashMap<>();
    /** Deliveries, open transactions and pending calls, by their number. */
    private final Map<Integer, Object> kept = new ConcurrentHashMap<>();
    private final AtomicInteger lastNumber = new AtomicInteger();
    private volatile boolean hasLiteConsumer;

    public static void main(String[] args) throws Exception {
        ClientPeer peer = new ClientPeer();
        ExecutorService workers = Executors.newCachedThreadPool();
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            JsonObject request = JsonParser.parseString(line).getAsJsonObject();
            workers.execute(() -> peer.answer(request));
        }
        Runtime.getRuntime().halt(0);
    }

    private void answer(JsonObject request) {
        try {
            print(object("id", request.get("id"), "ok", true, "result", run(request)));
        } catch (Throwable failure) {
            StringWriter trace = new StringWriter();
            failure.printStackTrace(new PrintWriter(trace));
            print(object("id", request.get("id"), "ok", false, "error", trace.toString()));
        }
    }

    private Object run(JsonObject request) throws Exception {
        String name = text(request, "client");
        Closeable client = clients.get(name);
        if (request.has("liteTopics")) {
            hasLiteConsumer = true;
            return new Lite().start(request, name);
        }
        switch (text(request, "do")) {
            case "startProducer" -> clients.put(name, provider.newProducerBuilder()
                .setClientConfiguration(configuration(request))
                .setTopics(texts(request, "topics"))
                .setTransactionChecker(message -> TransactionResolution.valueOf(call(name, message)))
                .build());
            case "send" -> {
                return send((Producer) client, request);
            }
            case "endTransaction" -> {
                Transaction transaction = find(request, "transaction");
                if (text(request, "resolution").equals("COMMIT")) {
                    transaction.commit();
                } else {
                    transaction.rollback();
                }
            }
            case "recall" -> ((Producer) client).recallMessage(text(request, "topic"), text(request, "recallHandle"));
            case "startSimpleConsumer" -> clients.put(name, provider.newSimpleConsumerBuilder()
                .setClientConfiguration(configuration(request))
                .setConsumerGroup(text(request, "group"))
                .setSubscriptionExpressions(subscriptions(request))
                .setAwaitDuration(duration(request, "awaitMs"))
                .build());
            case "receive" -> {
                return ((SimpleConsumer) client)
                    .receive(request.get("count").getAsInt(), duration(request, "invisibleMs"))
                    .stream().map(this::incoming).toList();
            }
            case "ack" -> {
                MessageViewImpl message = find(request, "delivery");
                message.setReceiptHandle(text(request, "receiptHandle"));
                ((SimpleConsumer) client).ack(message);
            }
            case "changeInvisible" -> {
                MessageViewImpl message = find(request, "delivery");
                ((SimpleConsumer) client).changeInvisibleDuration(message, duration(request, "invisibleMs"));
                return message.getReceiptHandle();
            }
            case "startPushConsumer" -> clients.put(name, provider.newPushConsumerBuilder()
                .setClientConfiguration(configuration(request))
                .setConsumerGroup(text(request, "group"))
                .setSubscriptionExpressions(subscriptions(request))
                .setMessageListener(message -> consume(name, message))
                .build());
            case "return" -> this.<CompletableFuture<String>>find(request, "call").complete(text(request, "result"));
            case "close" -> clients.remove(name).close();
            default -> throw new IllegalArgumentException("no such request: " + text(request, "do"));
        }
        return null;
    }

    /** Starts lite consumers. The oldest client lacks their classes, and never loads this one. */
    private final class Lite {
        Object start(JsonObject request, String name) throws Exception {
            switch (text(request, "do")) {
                case "startPushConsumer" -> {
                    LitePushConsumer consumer = provider.newLitePushConsumerBuilder()
                        .setClientConfiguration(configuration(request))
                        .setConsumerGroup(text(request, "group"))
                        .bindTopic(texts(request, "topics")[0])
                        .setMessageListener(message -> consume(name, message))
                        .build();
                    clients.put(name, consumer);
                    for (String liteTopic : texts(request, "liteTopics")) {
                        consumer.subscribeLite(liteTopic);
                    }
                }
                case "startSimpleConsumer" -> {
                    LiteSimpleConsumer consumer = provider.newLiteSimpleConsumerBuilder()
                        .setClientConfiguration(configuration(request))
                        .setConsumerGroup(text(request, "group"))
                        .bindTopic(texts(request, "topics")[0])
                        .setAwaitDuration(duration(request, "awaitMs"))
                        .build();
                    clients.put(name, consumer);
                    for (String liteTopic : texts(request, "liteTopics")) {
                        consumer.subscribeLite(liteTopic);
                    }
                }
                default -> throw new IllegalArgumentException("no such request: " + text(request, "do"));
            }
            return null;
        }
    }

    private ConsumeResult consume(String client, MessageView message) {
        return call(client, message).equals("SUCCESS") ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE;
    }

    private Object send(Producer producer, JsonObject request) throws Exception {
        Message message = outgoing(request);
        Transaction transaction = request.get("isTransactional").getAsBoolean() ? producer.beginTransaction() : null;
        SendReceipt receipt = transaction == null ? producer.send(message) : producer.send(message, transaction);
        return object(
            "messageId", receipt.getMessageId().toString(),
            "recallHandle", request.has("deliverAtMs") ? receipt.getRecallHandle() : null,
            "transaction", transaction == null ? null : keep(transaction));
    }

    private Message outgoing(JsonObject request) {
        MessageBuilder message = provider.newMessageBuilder()
            .setTopic(text(request, "topic"))
            .setBody(text(request, "body").getBytes(StandardCharsets.UTF_8));
        if (request.has("tag")) {
            message.setTag(text(request, "tag"));
        }
        if (request.has("keys")) {
            message.setKeys(texts(request, "keys"));
        }
        if (request.has("properties")) {
            for (Map.Entry<String, JsonElement> property : request.getAsJsonObject("properties").entrySet()) {
                message.addProperty(property.getKey(), property.getValue().getAsString());
            }
        }
        if (request.has("liteTopic")) {
            message.setLiteTopic(text(request, "liteTopic"));
        }
        if (request.has("messageGroup")) {
            message.setMessageGroup(text(request, "messageGroup"));
        }
        if (request.has("deliverAtMs")) {
            message.setDeliveryTimestamp(request.get("deliverAtMs").getAsLong());
        }
        if (request.has("priority")) {
            message.setPriority(request.get("priority").getAsInt());
        }
        return message.build();
    }

    private Object incoming(MessageView message) {
        return object(
            "delivery", keep(message),
            "messageId", message.getMessageId().toString(),
            "topic", message.getTopic(),
            "body", StandardCharsets.UTF_8.decode(message.getBody()).toString(),
            "tag", message.getTag().orElse(null),
            "keys", message.getKeys(),
            "properties", message.getProperties(),
            "liteTopic", hasLiteConsumer ? message.getLiteTopic().orElse(null) : null,
            "messageGroup", message.getMessageGroup().orElse(null),
            "deliverAtMs", message.getDeliveryTimestamp().orElse(null),
            "attempt", message.getDeliveryAttempt(),
            "receiptHandle", ((MessageViewImpl) message).getReceiptHandle());
    }

    /** Asks the test for the result of a listener or a transaction checker. */
    private String call(String client, MessageView message) {
        CompletableFuture<String> result = new CompletableFuture<>();
        print(object("call", keep(result), "client", client, "message", incoming(message)));
        return result.join();
    }

    private int keep(Object value) {
        int number = lastNumber.incrementAndGet();
        kept.put(number, value);
        return number;
    }

    @SuppressWarnings("unchecked")
    private <T> T find(JsonObject request, String name) {
        return (T) kept.get(request.get(name).getAsInt());
    }

    private static ClientConfiguration configuration(JsonObject request) {
        ClientConfigurationBuilder builder = ClientConfiguration.newBuilder().setEndpoints(text(request, "endpoints"));
        if (request.has("accessKey")) {
            builder.setCredentialProvider(
                new StaticSessionCredentialsProvider(text(request, "accessKey"), text(request, "secretKey")));
        }
        if (request.has("namespace")) {
            builder.setNamespace(text(request, "namespace"));
        }
        if (request.has("requestTimeoutMs")) {
            builder.setRequestTimeout(duration(request, "requestTimeoutMs"));
        }
        return builder.build();
    }

    private static Map<String, FilterExpression> subscriptions(JsonObject request) {
        boolean isSql = request.get("isSql").getAsBoolean();
        FilterExpressionType type = isSql ? FilterExpressionType.SQL92 : FilterExpressionType.TAG;
        Map<String, FilterExpression> subscriptions = new HashMap<>();
        for (String topic : texts(request, "topics")) {
            subscriptions.put(topic, new FilterExpression(text(request, "expression"), type));
        }
        return subscriptions;
    }

    private static String text(JsonObject request, String name) {
        return request.get(name).getAsString();
    }

    private static String[] texts(JsonObject request, String name) {
        return JSON.fromJson(request.get(name), String[].class);
    }

    private static Duration duration(JsonObject request, String name) {
        return Duration.ofMillis(request.get(name).getAsLong());
    }

    private static Map<Object, Object> object(Object... namesAndValues) {
        Map<Object, Object> object = new LinkedHashMap<>();
        for (int at = 0; at < namesAndValues.length; at += 2) {
            object.put(namesAndValues[at], namesAndValues[at + 1]);
        }
        return object;
    }

    private static synchronized void print(Object line) {
        System.out.println(JSON.toJson(line));
    }
}
