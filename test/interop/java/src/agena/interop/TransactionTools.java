package agena.interop;

import com.alibaba.fastjson2.JSONArray;
import com.alibaba.fastjson2.JSONObject;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.client.producer.TransactionSendResult;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/** Runs Apache RocketMQ's producers of transactional messages. */
final class TransactionTools {
    private final Map<String, Running> running = new ConcurrentHashMap<>();

    /** Request: options of {@link Clients#configure}, `group`. */
    Object start(JSONObject request) throws Exception {
        Running started = new Running(new TransactionMQProducer(request.getString("group"), Clients.signer(request)));
        Clients.configure(started.producer, request);
        started.producer.setSendMsgTimeout(Clients.REQUEST_TIMEOUT_MS);
        started.producer.setTransactionListener(started);
        started.producer.start();
        running.put(started.producer.getInstanceName(), started);
        return Map.of("producer", started.producer.getInstanceName());
    }

    /**
     * Request: `producer`, `topic`, `messages`. Properties of a message control its local transaction:
     * `local` is the state after it, `holdMs` its duration, and `checked` the state that the producer
     * returns when the broker checks the transaction.
     */
    Object send(JSONObject request) throws Exception {
        List<Object> rows = new ArrayList<>();
        JSONArray messages = request.getJSONArray("messages");
        for (int at = 0; at < messages.size(); at++) {
            Message message = Clients.message(request.getString("topic"), messages.getJSONObject(at));
            TransactionSendResult result = running.get(request.getString("producer"))
                .producer.sendMessageInTransaction(message, null);
            Map<String, Object> row = new LinkedHashMap<>();
            row.put("state", result.getLocalTransactionState().name());
            row.put("transactionId", result.getTransactionId());
            rows.add(row);
        }
        return rows;
    }

    /** Request: `producer`. Response: bodies of the messages that the broker has checked, one per check. */
    Object checks(JSONObject request) {
        return running.get(request.getString("producer")).checks;
    }

    Object stop(JSONObject request) {
        running.remove(request.getString("producer")).producer.shutdown();
        return null;
    }

    private static final class Running implements TransactionListener {
        private final TransactionMQProducer producer;
        private final List<String> checks = new CopyOnWriteArrayList<>();

        Running(TransactionMQProducer producer) {
            this.producer = producer;
        }

        @Override
        public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
            String holdMs = message.getUserProperty("holdMs");
            try {
                Thread.sleep(holdMs == null ? 0 : Long.parseLong(holdMs));
            } catch (InterruptedException interrupted) {
                throw new IllegalStateException(interrupted);
            }
            return LocalTransactionState.valueOf(message.getUserProperty("local"));
        }

        @Override
        public LocalTransactionState checkLocalTransaction(MessageExt message) {
            checks.add(new String(message.getBody(), StandardCharsets.UTF_8));
            return LocalTransactionState.valueOf(message.getUserProperty("checked"));
        }
    }
}
