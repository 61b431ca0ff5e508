import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import javax.naming.Context;
import javax.naming.InitialContext;
import javax.naming.NameNotFoundException;
import javax.naming.NamingException;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.command.ActiveMQQueue;
import org.apache.activemq.command.ActiveMQTopic;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.apache.qpid.jms.JmsQueue;
import org.apache.qpid.jms.JmsTopic;
import org.objectweb.jtests.jms.admin.Admin;

/**
 * Binds the names of connection factories and destinations for the conformance tests. The broker is
 * already running. Each newly created destination gets a unique name on the broker, so that no test
 * sees another's messages.
 */
public final class Names implements Admin {
  private static final String URL = System.getProperty("hopwire.url");
  private static final boolean AMQP = URL.startsWith("amqp:");
  private static final AtomicInteger made = new AtomicInteger();
  private final Map<String, Object> bound = new HashMap<>();

  private final class Lookup extends InitialContext {
    Lookup() throws NamingException {
      super(true);
    }

    @Override
    public Object lookup(String name) throws NamingException {
      Object found = bound.get(name);
      if (found == null) {
        throw new NameNotFoundException(name);
      }
      return found;
    }

    @Override
    public void close() {}
  }

  private void bindFactory(String name) {
    if (AMQP) {
      bound.put(name, new JmsConnectionFactory(URL));
      return;
    }
    ActiveMQConnectionFactory factory = new ActiveMQConnectionFactory(URL);
    factory.setTrustAllPackages(true); // a test sends a java.util.Vector
    factory.setNestedMapAndListEnabled(false); // an extension that JMS does not allow
    // Otherwise a send fails if it overtakes the advisory of a new temporary queue.
    factory.setWatchTopicAdvisories(false);
    bound.put(name, factory);
  }

  private static String fresh(String name) {
    return name + "." + made.incrementAndGet();
  }

  @Override
  public String getName() {
    return "Hopwire";
  }

  @Override
  public Context createContext() throws NamingException {
    return new Lookup();
  }

  @Override
  public void createConnectionFactory(String name) {
    bindFactory(name);
  }

  @Override
  public void createQueueConnectionFactory(String name) {
    bindFactory(name);
  }

  @Override
  public void createTopicConnectionFactory(String name) {
    bindFactory(name);
  }

  @Override
  public void createQueue(String name) {
    bound.put(name, AMQP ? new JmsQueue(fresh(name)) : new ActiveMQQueue(fresh(name)));
  }

  @Override
  public void createTopic(String name) {
    bound.put(name, AMQP ? new JmsTopic(fresh(name)) : new ActiveMQTopic(fresh(name)));
  }

  @Override
  public void deleteQueue(String name) {
    bound.remove(name);
  }

  @Override
  public void deleteTopic(String name) {
    bound.remove(name);
  }

  @Override
  public void deleteConnectionFactory(String name) {
    bound.remove(name);
  }

  @Override
  public void deleteQueueConnectionFactory(String name) {
    bound.remove(name);
  }

  @Override
  public void deleteTopicConnectionFactory(String name) {
    bound.remove(name);
  }

  @Override
  public void startServer() {}

  @Override
  public void stopServer() {}

  @Override
  public void start() {}

  @Override
  public void stop() {}
}
