package example;

import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.spring.annotation.ConsumeMode;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.stereotype.Component;

/** Sends the steps of a payment as JSON, and consumes them in order, until Ctrl+C. */
@SpringBootApplication
public class PaymentApplication {
    public record Payment(String id, String step) {}

    public static void main(String[] arguments) {
        SpringApplication.run(PaymentApplication.class, arguments);
    }

    @Bean
    ApplicationRunner checkout(RocketMQTemplate template) {
        return arguments -> {
            for (String step : new String[] {"authorized", "captured", "settled"}) {
                var payment = new Payment("p-1", step);
                // The last argument selects the queue, so one payment's steps stay in order.
                var result = template.syncSendOrderly("Payments", payment, payment.id());
                if (result.getSendStatus() != SendStatus.SEND_OK) {
                    throw new IllegalStateException(payment + ": " + result.getSendStatus());
                }
            }
        };
    }

    @Component
    @RocketMQMessageListener(
            topic = "Payments", consumerGroup = "ledger", consumeMode = ConsumeMode.ORDERLY)
    public static class Ledger implements RocketMQListener<Payment> {
        /** After an exception, the message is retried before the later ones of its queue. */
        @Override
        public void onMessage(Payment payment) {
            System.out.println(payment.id() + " " + payment.step());
        }
    }
}
