package agena.shop;

import java.nio.charset.StandardCharsets;
import java.util.List;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.spring.annotation.ConsumeMode;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.annotation.RocketMQTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.apache.rocketmq.spring.core.RocketMQLocalRequestCallback;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionState;
import org.apache.rocketmq.spring.core.RocketMQPushConsumerLifecycleListener;
import org.apache.rocketmq.spring.core.RocketMQReplyListener;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.apache.rocketmq.spring.support.RocketMQHeaders;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.ApplicationContext;
import org.springframework.messaging.Message;
import org.springframework.messaging.MessagingException;
import org.springframework.messaging.support.MessageBuilder;
import org.springframework.stereotype.Component;

/**
 * Uses the RocketMQ starter in each way that it offers, and prints a line for each result. It
 * compiles with Spring Boot 2 and 3. Its topics and groups begin with the property `shop`.
 */
@SpringBootApplication
public class ShopApplication {
    private static final int TIMEOUT_MS = 60_000;
    private static final long FIRST_ID = 1_871_234_567_890_123_457L;

    record Order(long id, String note) {}

    public static void main(String[] arguments) {
        try {
            ApplicationContext context = SpringApplication.run(ShopApplication.class, arguments);
            run(context.getBean(RocketMQTemplate.class), context.getEnvironment().getProperty("shop"));
        } catch (Exception failure) {
            failure.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    private static void run(RocketMQTemplate template, String shop) throws Exception {
        String orders = shop + "-orders:paid";
        SendResult first = template.syncSend(orders, order("同步 🎁"));
        template.asyncSend(orders, order("async"), new SendCallback() {
            @Override
            public void onSuccess(SendResult result) {
                report("acknowledged " + result.getSendStatus());
            }

            @Override
            public void onException(Throwable failure) {
                report("failed " + failure);
            }
        });
        template.sendOneWay(orders, order("one-way"));
        template.syncSend(orders, List.of(order("batch 1"), order("batch 2")));
        template.syncSend(orders, order("delayed"), TIMEOUT_MS, 1);
        template.syncSend(orders, order("retried"));
        template.syncSend(shop + "-orders:unpaid", order("filtered"));
        for (String state : List.of("ROLLBACK", "COMMIT", "UNKNOWN")) {
            template.sendMessageInTransaction(orders, order("transaction " + state), state);
        }
        for (int step = 0; step < 3; step++) {
            template.syncSendOrderly(shop + "-steps", "step " + step, "用户-7");
        }
        template.syncSend(shop + "-audit", "entry");
        List<String> polled = List.of();
        while (polled.isEmpty()) polled = template.receive(String.class, 1_000);
        report("polled " + polled);
        // In the client 5.3.2, only requests with a callback and a hash key wait for their reply.
        template.sendAndReceive(shop + "-prices", "龙井茶", new RocketMQLocalRequestCallback<String>() {
            @Override
            public void onSuccess(String price) {
                report("reply " + price);
            }

            @Override
            public void onException(Throwable failure) {
                report("failed " + failure);
            }
        }, "tea", TIMEOUT_MS);

        DefaultMQProducer producer = template.getProducer();
        byte[] found = producer.queryMessage(shop + "-orders", "同步", 8, 0, Long.MAX_VALUE)
                .getMessageList().get(0).getBody();
        report("found by key " + new String(found, StandardCharsets.UTF_8).contains("" + FIRST_ID));
        report("found by id " + producer.viewMessage(shop + "-orders", first.getMsgId()).getTags());
        try {
            template.syncSend("Payroll", "raise");
        } catch (MessagingException rejected) {
            report("rejected " + String.valueOf(rejected.getCause().getCause()).contains("CODE: 16"));
        }
    }

    private static Message<Order> order(String note) {
        return MessageBuilder.withPayload(new Order(FIRST_ID, note)).setHeader(RocketMQHeaders.KEYS, note).build();
    }

    private static void report(String result) {
        System.out.println("result: " + result);
    }

    /** Starts at the first message, and finds its retry topic within a second instead of 30. */
    abstract static class Listener implements RocketMQPushConsumerLifecycleListener {
        @Override
        public void prepareStart(DefaultMQPushConsumer consumer) {
            consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
            consumer.setPollNameServerInterval(1_000);
        }
    }

    @Component
    @RocketMQMessageListener(topic = "${shop}-orders", consumerGroup = "${shop}-billing",
            selectorExpression = "paid", enableMsgTrace = true, tlsEnable = "true")
    static class Billing extends Listener implements RocketMQListener<Order> {
        private volatile boolean hasFailed;

        @Override
        public void onMessage(Order order) {
            if (order.note().equals("retried") && !hasFailed) {
                hasFailed = true;
                throw new IllegalStateException("the first delivery fails");
            }
            report("consumed " + order.id() + " " + order.note());
        }
    }

    @Component
    @RocketMQMessageListener(topic = "${shop}-steps", consumerGroup = "${shop}-shipping",
            consumeMode = ConsumeMode.ORDERLY, tlsEnable = "true")
    static class Shipping extends Listener implements RocketMQListener<String> {
        @Override
        public void onMessage(String step) {
            report(step);
        }
    }

    @Component
    @RocketMQMessageListener(topic = "${shop}-prices", consumerGroup = "${shop}-pricing", tlsEnable = "true")
    static class Pricing extends Listener implements RocketMQReplyListener<String, String> {
        @Override
        public String onMessage(String item) {
            return item + " ¥99";
        }
    }

    @RocketMQTransactionListener
    static class Payments implements RocketMQLocalTransactionListener {
        @Override
        public RocketMQLocalTransactionState executeLocalTransaction(Message message, Object state) {
            return RocketMQLocalTransactionState.valueOf((String) state);
        }

        /** A check can overtake a slow commit or rollback, so it must agree with them. */
        @Override
        public RocketMQLocalTransactionState checkLocalTransaction(Message message) {
            String body = new String((byte[]) message.getPayload(), StandardCharsets.UTF_8);
            return body.contains("ROLLBACK")
                    ? RocketMQLocalTransactionState.ROLLBACK
                    : RocketMQLocalTransactionState.COMMIT;
        }
    }
}
