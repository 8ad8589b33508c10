package agena.interop;

import java.util.NoSuchElementException;
import org.apache.rocketmq.broker.BrokerController;
import org.apache.rocketmq.broker.BrokerStartup;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.common.topic.TopicValidator;
import org.apache.rocketmq.namesrv.NamesrvStartup;
import org.apache.rocketmq.remoting.exception.RemotingException;
import org.apache.rocketmq.remoting.protocol.route.TopicRouteData;

/**
 * Runs Apache RocketMQ's name server, its broker, or both in one process. Prints `ready` when all of
 * them serve clients, and shuts them down on SIGTERM.
 * Arguments: `namesrv FILE` and `broker FILE`, each with its properties file, in this order.
 */
public final class PeerHost {
    private static final long REGISTER_TIMEOUT_MS = 90_000;
    private static final long ROUTE_TIMEOUT_MS = 3_000;

    private PeerHost() {
    }

    public static void main(String[] args) throws Exception {
        for (int at = 0; at + 1 < args.length; at += 2) {
            String[] options = {"-c", args[at + 1]};
            if (args[at].equals("namesrv")) {
                NamesrvStartup.main0(options);
                // Does nothing without enableControllerInNamesrv.
                NamesrvStartup.controllerManagerMain();
            } else {
                BrokerController broker = BrokerStartup.createBrokerController(options);
                BrokerStartup.start(broker);
                awaitRegistered(broker);
                awaitStatistics(broker);
            }
        }
        System.out.println("ready");
        System.out.flush();
    }

    /** Registers the broker at once. Its own timer can take ten seconds. */
    static void awaitRegistered(BrokerController broker) throws Exception {
        long deadline = System.currentTimeMillis() + REGISTER_TIMEOUT_MS;
        while (broker.isIsolated() || !isRouted(broker)) {
            if (System.currentTimeMillis() > deadline) {
                throw new IllegalStateException("the name server has no route to the broker");
            }
            // A master with replicas first asks its slaves what happened while it was away.
            if (!broker.isIsolated()) {
                broker.registerBrokerAll(true, false, true);
            }
            Thread.sleep(100);
        }
    }

    /** Until its first sample, a second after the start, a broker fails requests for its status. */
    private static void awaitStatistics(BrokerController broker) throws InterruptedException {
        for (;;) {
            try {
                broker.getMessageStore().getRuntimeInfo();
                return;
            } catch (NoSuchElementException notYet) {
                Thread.sleep(20);
            }
        }
    }

    private static boolean isRouted(BrokerController broker) throws Exception {
        String name = broker.getBrokerConfig().getBrokerName();
        try {
            TopicRouteData route = broker.getBrokerOuterAPI().getTopicRouteInfoFromNameServer(
                TopicValidator.RMQ_SYS_SELF_TEST_TOPIC, ROUTE_TIMEOUT_MS);
            return route.getQueueDatas().stream().anyMatch(queues -> queues.getBrokerName().equals(name));
        } catch (MQBrokerException | RemotingException notYet) {
            return false;
        }
    }
}
