package agena.interop;

import java.lang.reflect.Field;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.client.impl.MQClientManager;
import org.apache.rocketmq.client.impl.factory.MQClientInstance;
import org.apache.rocketmq.remoting.netty.NettyEvent;
import org.apache.rocketmq.remoting.netty.NettyEventType;
import org.apache.rocketmq.remoting.netty.NettyRemotingAbstract;

/** All clients of this process, including those of mqadmin. */
final class ClientInstances {
    private static final long WAKE_INTERVAL_MS = 50;

    private final Map<String, MQClientInstance> instances;

    @SuppressWarnings("unchecked")
    ClientInstances() throws ReflectiveOperationException {
        Field table = MQClientManager.class.getDeclaredField("factoryTable");
        table.setAccessible(true);
        instances = (Map<String, MQClientInstance>) table.get(MQClientManager.getInstance());
        Executors.newSingleThreadScheduledExecutor()
            .scheduleWithFixedDelay(this::wakeClosing, 0, WAKE_INTERVAL_MS, TimeUnit.MILLISECONDS);
    }

    boolean isEmpty() {
        return instances.isEmpty();
    }

    /** A shutdown waits up to three seconds for the next event of a connection. Clients ignore this one. */
    private void wakeClosing() {
        for (MQClientInstance instance : instances.values()) {
            if (instance.getPullMessageService().isStopped()) {
                ((NettyRemotingAbstract) instance.getMQClientAPIImpl().getRemotingClient())
                    .putNettyEvent(new NettyEvent(NettyEventType.CONNECT, "", null));
            }
        }
    }
}
