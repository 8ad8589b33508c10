package agena.interop;

import com.alibaba.fastjson2.JSONObject;
import java.io.File;
import java.lang.reflect.Method;
import java.util.Map;
import org.apache.rocketmq.store.DefaultMessageStore;
import org.apache.rocketmq.store.config.MessageStoreConfig;
import org.apache.rocketmq.store.queue.ConsumeQueueStore;

/** Opens store folders with Apache RocketMQ's own store. */
final class StoreTools {
    private volatile DefaultMessageStore held;

    /** Opens a store, reads its content, and closes it. Request: `root`, `settings`, and optionally `log`, `lightQueues`. */
    Object read(JSONObject request) throws Exception {
        MessageStoreConfig config = config(request);
        Map<String, Object> checkpoint = StoreReport.checkpoint(new File(request.getString("root")));
        DefaultMessageStore store = Stores.open(config);
        try {
            Map<String, Object> report = new StoreReport(store).toMap();
            report.put("checkpoint", checkpoint);
            return report;
        } finally {
            store.shutdown();
        }
    }

    /** Opens a store until {@link #close}. Request: as for {@link #read}. Response: `failure`, if any. */
    Object open(JSONObject request) {
        try {
            held = Stores.open(config(request));
            return Map.of();
        } catch (Exception refusal) {
            return Map.of("failure", String.valueOf(refusal));
        }
    }

    boolean isOpen() {
        return held != null;
    }

    /** Appends messages to the open store. Request: `topic`, `count`. */
    Object put(JSONObject request) throws Exception {
        MessageMaker maker = MessageMaker.ofIpv4();
        for (int at = 0; at < request.getIntValue("count"); at++) {
            if (!held.putMessage(maker.single(request.getString("topic"), 0)).isOk()) {
                throw new IllegalStateException("the store refused a message");
            }
        }
        return null;
    }

    /** Deletes expired files of the open store. The store does this itself, but not in its first minute. */
    Object clean(JSONObject request) throws Exception {
        held.executeDeleteFilesManually();
        runPrivate(DefaultMessageStore.class, held, "cleanFilesPeriodically");
        runPrivate(ConsumeQueueStore.class, held.getQueueStore(), "cleanQueueFilesPeriodically");
        return null;
    }

    private static void runPrivate(Class<?> owner, Object target, String name) throws Exception {
        Method method = owner.getDeclaredMethod(name);
        method.setAccessible(true);
        method.invoke(target);
    }

    Object close(JSONObject request) {
        held.shutdown();
        held = null;
        return null;
    }

    private static MessageStoreConfig config(JSONObject request) {
        MessageStoreConfig config = Stores.smallConfig(new File(request.getString("root")));
        JSONObject settings = request.getJSONObject("settings");
        config.setMappedFileSizeCommitLog(settings.getIntValue("mappedFileSizeCommitLog"));
        config.setMappedFileSizeConsumeQueue(settings.getIntValue("mappedFileSizeConsumeQueue"));
        config.setMaxHashSlotNum(settings.getIntValue("maxHashSlotNum"));
        config.setMaxIndexNum(settings.getIntValue("maxIndexNum"));
        config.setEnableLmq(request.getBooleanValue("lightQueues"));
        config.setEnableMultiDispatch(request.getBooleanValue("lightQueues"));
        if (request.containsKey("log")) {
            config.setStorePathCommitLog(request.getString("log"));
        }
        return config;
    }
}
