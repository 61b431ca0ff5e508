import jakarta.jms.Connection;
import jakarta.jms.Destination;
import jakarta.jms.InvalidClientIDException;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.LockSupport;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.command.ActiveMQDestination;
import org.springframework.jms.connection.SingleConnectionFactory;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.jms.listener.DefaultMessageListenerContainer;
import org.springframework.jms.listener.SessionAwareMessageListener;

/**
 * The instances of a service that is a durable subscriber of the topic "orders". It obeys these
 * lines, and prints "done" after each:
 *
 * <pre>
 * start INSTANCE URL        prints "subscribed INSTANCE", and before that perhaps "refused INSTANCE"
 * drain INSTANCE            the instance takes no more messages, but stays connected
 * stop INSTANCE
 * send URL DESTINATION BODY...
 * watch URL                 prints "dead BODY" for each dead letter
 * </pre>
 *
 * An instance prints "got INSTANCE BODY REDELIVERED" for each message.
 */
public class Deployments {
    public static void main(String[] args) throws Exception {
        Map<String, Instance> instances = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            List<String> words = List.of(line.split(" "));
            switch (words.get(0)) {
                case "start" -> instances.put(words.get(1), Instance.start(words.get(1), words.get(2)));
                case "drain" -> instances.get(words.get(1)).drain();
                case "stop" -> instances.remove(words.get(1)).shutdown();
                case "send" -> send(words.get(1), words.get(2), words.subList(3, words.size()));
                case "watch" -> watchDeadLetters(words.get(1));
                default -> throw new IllegalArgumentException(line);
            }
            System.out.println("done " + line);
        }
    }

    static void send(String url, String name, List<String> bodies) {
        SingleConnectionFactory broker = new SingleConnectionFactory(new ActiveMQConnectionFactory(url));
        Destination to = ActiveMQDestination.createDestination(name, ActiveMQDestination.QUEUE_TYPE);
        JmsTemplate template = new JmsTemplate(broker);
        bodies.forEach(body -> template.convertAndSend(to, body));
        broker.destroy();
    }

    static void watchDeadLetters(String url) {
        DefaultMessageListenerContainer c = new DefaultMessageListenerContainer();
        c.setConnectionFactory(new ActiveMQConnectionFactory(url));
        c.setDestinationName("ActiveMQ.DLQ");
        c.setMessageListener((SessionAwareMessageListener<TextMessage>) (m, _) ->
                System.out.println("dead " + m.getText()));
        c.afterPropertiesSet();
        c.start();
    }

    static class Instance extends DefaultMessageListenerContainer {
        private final String name;
        private final CountDownLatch drained = new CountDownLatch(1);
        private volatile boolean isDraining;

        Instance(String name) {
            this.name = name;
        }

        static Instance start(String name, String url) {
            Instance c = new Instance(name);
            c.setConnectionFactory(new ActiveMQConnectionFactory(url));
            c.setClientId("billing");
            c.setDurableSubscriptionName("orders");
            c.setPubSubDomain(true);
            c.setDestinationName("orders");
            c.setSessionTransacted(true);
            c.setReceiveTimeout(50);
            c.setRecoveryInterval(100);
            c.setMessageListener((SessionAwareMessageListener<TextMessage>) (m, _) ->
                    System.out.println("got " + name + " " + m.getText() + " " + m.getJMSRedelivered()));
            c.afterPropertiesSet();
            c.start();
            return c;
        }

        // The container's own stop would close its connection.
        void drain() throws InterruptedException {
            isDraining = true;
            drained.await();
        }

        @Override
        protected Message receiveMessage(MessageConsumer consumer) throws JMSException {
            if (!isDraining) {
                return super.receiveMessage(consumer);
            }
            drained.countDown();
            LockSupport.parkNanos(Duration.ofMillis(20).toNanos());
            return null;
        }

        @Override
        protected Connection createSharedConnection() throws JMSException {
            try {
                return super.createSharedConnection();
            } catch (InvalidClientIDException e) {
                System.out.println("refused " + name);
                throw e;
            }
        }

        @Override
        protected MessageConsumer createConsumer(Session session, Destination from) throws JMSException {
            MessageConsumer consumer = super.createConsumer(session, from);
            System.out.println("subscribed " + name);
            return consumer;
        }
    }
}
