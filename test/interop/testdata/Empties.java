import javax.jms.Connection;
import javax.jms.JMSException;
import javax.jms.MessageConsumer;
import javax.jms.Session;
import org.apache.qpid.jms.JmsConnectionFactory;

/** Empties URL QUEUE: a job with Qpid JMS that calls receiveNoWait until it returns null. */
public class Empties {
    public static void main(String[] args) throws JMSException {
        try (Connection connection = new JmsConnectionFactory(args[0]).createConnection()) {
            connection.start();
            Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
            MessageConsumer consumer = session.createConsumer(session.createQueue(args[1]));
            int count = 0;
            while (consumer.receiveNoWait() != null) {
                count++;
            }
            System.out.println("received " + count);
        }
    }
}
