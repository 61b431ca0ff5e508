import java.util.Scanner;
import java.util.SplittableRandom;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import javax.jms.BytesMessage;
import javax.jms.Connection;
import javax.jms.MessageProducer;
import javax.jms.Session;
import org.apache.activemq.ActiveMQConnectionFactory;

/**
 * A producer that commits after every 100 persistent messages of 1 KiB, and a consumer that
 * acknowledges each message, both with the client's defaults. For each input line "URL QUEUE
 * WARM-MS MEASURE-MS" it prints the number received: after warming up, after measuring, and when
 * all have arrived.
 */
public class Transacted {
    static final int BATCH = 100, IN_FLIGHT = 5000;

    final Semaphore room = new Semaphore(IN_FLIGHT);
    final AtomicLong received = new AtomicLong();
    final SplittableRandom random = new SplittableRandom();

    public static void main(String[] args) {
        try (Scanner in = new Scanner(System.in)) {
            while (in.hasNext()) {
                new Transacted().run(in.next(), in.next(), in.nextLong(), in.nextLong());
            }
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
    }

    void run(String url, String queue, long warmMillis, long measureMillis) throws Exception {
        ActiveMQConnectionFactory factory = new ActiveMQConnectionFactory(url);
        Connection consuming = factory.createConnection(), producing = factory.createConnection();
        Session in = consuming.createSession(false, Session.AUTO_ACKNOWLEDGE);
        in.createConsumer(in.createQueue(queue)).setMessageListener(m -> {
            received.incrementAndGet();
            room.release();
        });
        consuming.start();
        Session out = producing.createSession(true, Session.SESSION_TRANSACTED);
        MessageProducer producer = out.createProducer(out.createQueue(queue));
        produce(out, producer, warmMillis);
        produce(out, producer, measureMillis);
        room.acquire(IN_FLIGHT);
        producing.close();
        consuming.close();
        System.out.println(received);
    }

    /** Sends for the given time, and longer if no message has been received by then. */
    void produce(Session session, MessageProducer producer, long millis) throws Exception {
        byte[] body = new byte[1024];
        long end = System.nanoTime() + millis * 1_000_000, before = received.get();
        while (System.nanoTime() < end || received.get() == before) {
            room.acquire(BATCH);
            for (int i = 0; i < BATCH; i++) {
                random.nextBytes(body);
                BytesMessage m = session.createBytesMessage();
                m.writeBytes(body);
                producer.send(m);
            }
            session.commit();
        }
        System.out.println(received);
    }
}
