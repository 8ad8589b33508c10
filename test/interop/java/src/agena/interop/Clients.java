package agena.interop;

import com.alibaba.fastjson2.JSONObject;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.UUID;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.remoting.RPCHook;

/** Reads the parts of requests that all clients share. */
final class Clients {
    /** Short intervals instead of 30 s and 5 s, so that clients find new topics and groups soon. */
    private static final int ROUTE_INTERVAL_MS = 1_000;
    private static final int PERSIST_INTERVAL_MS = 500;
    /** The defaults of these two are RocketMQ's. */
    private static final int HEARTBEAT_INTERVAL_MS = Integer.getInteger("agena.heartbeatIntervalMs", 30_000);
    static final int REQUEST_TIMEOUT_MS = Integer.getInteger("agena.requestTimeoutMs", 3_000);

    private Clients() {
    }

    /** Request: `nameServer`, and optionally `instanceName`, `namespace`, `callbackThreads`, `trace`, `caPath`. */
    static void configure(ClientConfig client, JSONObject request) {
        client.setNamesrvAddr(request.getString("nameServer"));
        client.setInstanceName(request.containsKey("instanceName")
            ? request.getString("instanceName") : UUID.randomUUID().toString());
        client.setMqClientApiTimeout(REQUEST_TIMEOUT_MS);
        client.setHeartbeatBrokerInterval(HEARTBEAT_INTERVAL_MS);
        client.setPollNameServerInterval(ROUTE_INTERVAL_MS);
        client.setPersistConsumerOffsetInterval(PERSIST_INTERVAL_MS);
        if (request.containsKey("namespace")) {
            client.setNamespace(request.getString("namespace"));
        }
        if (request.containsKey("callbackThreads")) {
            client.setClientCallbackExecutorThreads(request.getIntValue("callbackThreads"));
        }
        // The system properties of the JVM name the same issuer.
        if (request.containsKey("caPath")) {
            client.setUseTLS(true);
        }
        if (request.getBooleanValue("trace")) {
            client.setEnableTrace(true);
        }
    }

    /** Signs requests if there are `accessKey` and `secretKey`. */
    static RPCHook signer(JSONObject request) {
        return request.containsKey("accessKey")
            ? new AclClientRPCHook(new SessionCredentials(request.getString("accessKey"), request.getString("secretKey")))
            : null;
    }

    /**
     * Creates a message from `body`, and optionally `tags`, `keys` (a list), `properties`, `flag`,
     * `delayLevel`, `priority`, `deliverAfterMs`, `deliverAfterSec`, `deliverAtMs`.
     */
    static Message message(String topic, JSONObject row) {
        Message message = new Message(topic, row.getString("body").getBytes(StandardCharsets.UTF_8));
        if (row.containsKey("tags")) {
            message.setTags(row.getString("tags"));
        }
        if (row.containsKey("keys")) {
            message.setKeys(row.getList("keys", String.class));
        }
        if (row.containsKey("properties")) {
            row.getJSONObject("properties").forEach((name, value) ->
                message.putUserProperty(name, String.valueOf(value)));
        }
        if (row.containsKey("flag")) {
            message.setFlag(row.getIntValue("flag"));
        }
        if (row.containsKey("delayLevel")) {
            message.setDelayTimeLevel(row.getIntValue("delayLevel"));
        }
        if (row.containsKey("priority")) {
            message.setPriority(row.getIntValue("priority"));
        }
        if (row.containsKey("deliverAfterMs")) {
            message.setDelayTimeMs(row.getLongValue("deliverAfterMs"));
        }
        if (row.containsKey("deliverAfterSec")) {
            message.setDelayTimeSec(row.getLongValue("deliverAfterSec"));
        }
        if (row.containsKey("deliverAtMs")) {
            message.setDeliverTimeMs(row.getLongValue("deliverAtMs"));
        }
        return message;
    }

    /** Describes an exception. `code` is a response code of the broker, or 10000 and above from the client. */
    static Map<String, Object> failureRow(Exception failure) {
        Map<String, Object> row = new LinkedHashMap<>();
        row.put("exception", failure.getClass().getSimpleName());
        row.put("code", failure instanceof MQBrokerException ? ((MQBrokerException) failure).getResponseCode()
            : failure instanceof MQClientException ? ((MQClientException) failure).getResponseCode() : -1);
        row.put("message", String.valueOf(failure.getMessage()));
        if (failure.getCause() != null) {
            row.put("cause", String.valueOf(failure.getCause().getMessage()));
        }
        return row;
    }
}
