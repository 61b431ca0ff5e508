import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.camel.CamelContext;
import org.apache.camel.Exchange;
import org.apache.camel.ProducerTemplate;
import org.apache.camel.builder.RouteBuilder;
import org.apache.camel.component.jms.JmsComponent;
import org.apache.camel.impl.DefaultCamelContext;
import org.springframework.jms.connection.CachingConnectionFactory;

/**
 * Consumers that split or retry messages with an id, on the broker whose URL is the argument. The
 * routes never mention the id, which Camel copies. Each of ten orders is sent twice.
 */
public class CopiedIds extends RouteBuilder {
    private static final String ID = "_AMQ_DUPL_ID";
    private static final Map<String, Integer> ATTEMPTS = new ConcurrentHashMap<>();

    @Override
    public void configure() {
        from("jms:orders.in").split(body().tokenize(",")).to("jms:orders.lines");
        from("jms:orders.lines").process(e -> report("line", e));

        from("jms:orders.work")
                .errorHandler(deadLetterChannel("jms:orders.errors"))
                .process(CopiedIds::failTwice)
                .process(e -> report("retried", e));
        from("jms:orders.errors").to("jms:orders.work");

        from("jms:orders.batches").process(e -> report("batched", e));
    }

    private static void failTwice(Exchange e) {
        if (ATTEMPTS.merge(e.getIn().getBody(String.class), 1, Integer::sum) <= 2) {
            throw new IllegalStateException("on purpose");
        }
    }

    private static void report(String word, Exchange e) {
        System.out.println(word + " " + e.getIn().getBody(String.class));
    }

    /** Sends each message back once, with a delay. It copies the id, and no other property. */
    private static void startWorker(Connection connection) throws JMSException {
        Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
        var queue = session.createQueue("orders.later");
        MessageProducer producer = session.createProducer(queue);
        session.createConsumer(queue).setMessageListener(m -> {
            try {
                String body = ((TextMessage) m).getText();
                if (m.propertyExists("attempt")) {
                    System.out.println("delayed " + body);
                } else {
                    TextMessage again = session.createTextMessage(body);
                    again.setStringProperty(ID, m.getStringProperty(ID));
                    again.setIntProperty("attempt", 2);
                    again.setLongProperty("AMQ_SCHEDULED_DELAY", 100);
                    producer.send(again);
                }
                session.commit();
            } catch (JMSException e) {
                e.printStackTrace();
            }
        });
    }

    /** Commits three messages, of which the first few have the name of the batch as their id. */
    private static void commitBatch(Session session, String name, int withId) throws JMSException {
        try (MessageProducer producer = session.createProducer(session.createQueue("orders.batches"))) {
            for (int n = 1; n <= 3; n++) {
                TextMessage m = session.createTextMessage(name + n);
                if (n <= withId) {
                    m.setStringProperty(ID, name);
                }
                producer.send(m);
            }
            session.commit();
        } catch (JMSException e) {
            System.out.println("refused " + name + ": " + e);
        }
    }

    public static void main(String[] args) throws Exception {
        var factory = new ActiveMQConnectionFactory(args[0]);
        CamelContext camel = new DefaultCamelContext();
        camel.addComponent("jms", JmsComponent.jmsComponent(new CachingConnectionFactory(factory)));
        camel.addRoutes(new CopiedIds());
        camel.start();
        Connection connection = factory.createConnection();
        startWorker(connection);
        connection.start();

        Session batches = connection.createSession(true, Session.SESSION_TRANSACTED);
        ProducerTemplate producer = camel.createProducerTemplate();
        for (int round = 0; round < 2; round++) {
            commitBatch(batches, "first", 1);
            commitBatch(batches, "all", 3);
            for (int n = 0; n < 10; n++) {
                producer.sendBodyAndHeader("jms:orders.in", "a,b,a", ID, "order" + n);
                producer.sendBodyAndHeader("jms:orders.work", "m" + n, ID, "order" + n);
                producer.sendBodyAndHeader("jms:orders.later", "m" + n, ID, "order" + n);
            }
        }
        for (String queue : new String[] {"in", "work", "later", "batches"}) {
            producer.sendBody("jms:orders." + queue, "end");
        }
        Thread.currentThread().join();
    }
}
