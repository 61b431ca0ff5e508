package hopwire;

import java.net.URI;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.transport.Transport;
import org.apache.activemq.transport.tcp.TcpTransportFactory;
import org.apache.activemq.util.IntrospectionSupport;
import org.apache.activemq.util.URISupport;

/**
 * Replaces the vm and tcp transports of a test that expects an embedded broker, and connects to the
 * external broker instead. A vm address is always redirected. A tcp address is redirected if its
 * port is the clients' default or one that the test gave to a broker. Other addresses are used
 * unchanged.
 */
public class Elsewhere extends TcpTransportFactory {
  /** Counts of the connections to the broker, and of the stub brokers that a test started. */
  public static final AtomicInteger dialled = new AtomicInteger();

  public static final AtomicInteger started = new AtomicInteger();

  private static final Set<Integer> ports = ConcurrentHashMap.newKeySet();

  static {
    ports.add(61616);
  }

  /** The broker's URL. */
  public static URI broker() {
    return URI.create(System.getProperty("hopwire.url"));
  }

  /** Records that the test gave a broker this address. */
  public static void listens(URI address) {
    if (address.getPort() > 0) {
      ports.add(address.getPort());
    }
  }

  private static URI where(URI asked) throws Exception {
    if (asked.getScheme().equals("vm")) {
      configure(asked);
      dialled.incrementAndGet();
      return broker();
    }
    if (!ports.contains(asked.getPort()) && asked.getPort() != broker().getPort()) {
      return asked;
    }
    dialled.incrementAndGet();
    URI b = broker();
    return new URI(
        asked.getScheme(), null, b.getHost(), b.getPort(), null, asked.getQuery(), null);
  }

  /** Rejects a vm: address with broker options that the stub does not support. */
  private static void configure(URI asked) throws Exception {
    Map<String, String> options = URISupport.parseParameters(asked);
    Map<String, Object> wanted = IntrospectionSupport.extractProperties(options, "broker.");
    BrokerService.configure(new BrokerService(), wanted);
    if (options.containsKey("brokerConfig")) {
      throw new UnsupportedOperationException("a broker with a file of its own: " + asked);
    }
  }

  @Override
  public Transport doConnect(URI location) throws Exception {
    return super.doConnect(where(location));
  }

  @Override
  public Transport doConnect(URI location, Executor executor) throws Exception {
    return super.doConnect(where(location));
  }

  @Override
  public Transport doCompositeConnect(URI location) throws Exception {
    return super.doCompositeConnect(where(location));
  }

  @Override
  public Transport doCompositeConnect(URI location, Executor executor) throws Exception {
    return super.doCompositeConnect(where(location));
  }
}
