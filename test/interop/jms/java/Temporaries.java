import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import javax.jms.Connection;
import javax.jms.Destination;
import javax.jms.JMSException;
import org.apache.activemq.ActiveMQConnection;
import org.apache.activemq.command.ActiveMQDestination;

/**
 * Tracks the temporary destinations that this driver has created and not deleted. A connection
 * learns of other connections' temporary destinations through advisories. Until then, the client
 * refuses a send to them without asking the broker.
 */
final class Temporaries {
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(15);
    private static final Map<Destination, Connection> OWNERS = new ConcurrentHashMap<>();

    private Temporaries() {}

    static void made(Connection owner, Destination d) {
        OWNERS.put(d, owner);
    }

    static void deleted(Destination d) {
        OWNERS.remove(d);
    }

    static void closed(Connection owner) {
        OWNERS.values().removeIf(c -> c == owner);
    }

    /** Waits until a connection knows of a destination, if it is a tracked one. */
    static void awaitKnown(Connection sender, Destination d) throws JMSException {
        ActiveMQConnection c = (ActiveMQConnection) sender;
        long began = System.nanoTime();
        while (OWNERS.containsKey(d) && c.isDeleted((ActiveMQDestination) d)) {
            if (System.nanoTime() - began > PATIENCE_NANOS) {
                throw new JMSException("no advisory told the connection of " + d);
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
    }
}
