import jakarta.jms.*;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.network.jms.*;

/**
 * An application around the manual's recipe for an embedded ActiveMQ. The arguments are the URLs of
 * Hopwire and of the other provider, and a directory. For each of four routes, it sends messages
 * at one end, and prints "QUEUE BODY" for each that arrives at the other end.
 */
public class Embedded {
    public static void main(String[] args) throws Exception {
        System.setProperty("org.apache.activemq.default.directory.prefix", args[2] + "/");
        ConnectionFactory hopwire = new ActiveMQConnectionFactory(args[0]);
        QueueConnectionFactory otherProvider = new ActiveMQConnectionFactory(args[1]);

        // RECIPE

        pass("orders", factory, hopwire);
        pass("answers", hopwire, factory);
        pass("invoices", hopwire, otherProvider);
        pass("payments", otherProvider, hopwire);
    }

    private static void pass(String queue, ConnectionFactory from, ConnectionFactory to)
            throws JMSException {
        Session sending = session(from);
        MessageProducer producer = sending.createProducer(sending.createQueue(queue));
        for (int i = 0; i < 10; i++) {
            producer.send(sending.createTextMessage("m" + i));
        }
        Session receiving = session(to);
        MessageConsumer consumer = receiving.createConsumer(receiving.createQueue(queue));
        for (int i = 0; i < 10; i++) {
            System.out.println(queue + " " + ((TextMessage) consumer.receive()).getText());
        }
    }

    private static Session session(ConnectionFactory factory) throws JMSException {
        Connection connection = factory.createConnection();
        connection.start();
        return connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
    }
}
