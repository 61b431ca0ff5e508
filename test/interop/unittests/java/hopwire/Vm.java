package hopwire;

import java.io.IOException;
import java.net.URI;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.apache.activemq.broker.BrokerFactory;
import org.apache.activemq.broker.BrokerRegistry;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.transport.MutexTransport;
import org.apache.activemq.transport.ResponseCorrelator;
import org.apache.activemq.transport.Transport;
import org.apache.activemq.transport.TransportFactory;
import org.apache.activemq.transport.TransportFilter;
import org.apache.activemq.transport.TransportServer;
import org.apache.activemq.util.IntrospectionSupport;
import org.apache.activemq.util.URISupport;

/**
 * Replaces the vm: transport. Each broker has a further TCP connector, to which its vm: address
 * leads. As in ActiveMQ, the first connection creates a missing broker, and the last one stops it.
 */
final class Vm extends TransportFactory {
  private static final Pattern ADDRESS = Pattern.compile("vm://([^?,)]+)(\\?[^,)]*)?");
  private static final Map<String, Integer> ports = new HashMap<>();
  private static final Map<String, String> aliases = new ConcurrentHashMap<>();

  /** The numbers of open connections to the brokers that a connection has created. */
  private final Map<BrokerService, Integer> connections = new HashMap<>();

  /** Returns the TCP address that stands for a broker's vm: address. */
  static synchronized String address(String broker) {
    ports.putIfAbsent(broker, 10000 + ports.size());
    return "tcp://127.0.0.1:" + ports.get(broker);
  }

  /** Records a vm: connector whose host is not the broker's name. */
  static void addAlias(String host, String broker) {
    aliases.put(host, broker);
  }

  static String replaceAddresses(String uri) {
    return ADDRESS.matcher(uri).replaceAll(match -> address(match.group(1)));
  }

  @Override
  public TransportServer doBind(URI location) {
    return View.of(TransportServer.class)
        .with("getConnectURI", a -> location)
        .with("isAllowLinkStealing", a -> false)
        .with("setAcceptListener", a -> null)
        .with("stop", a -> null)
        .build();
  }

  @Override
  public Transport doConnect(URI location) throws Exception {
    return new ResponseCorrelator(new MutexTransport(doCompositeConnect(location)));
  }

  @Override
  public synchronized Transport doCompositeConnect(URI location) throws Exception {
    BrokerService broker = findOrCreate(location);
    connections.computeIfPresent(broker, (b, count) -> count + 1);
    AtomicBoolean closed = new AtomicBoolean();
    URI address = URI.create(address(broker.getBrokerName()));
    return new TransportFilter(TransportFactory.compositeConnect(address)) {
      @Override
      public void stop() throws Exception {
        super.stop();
        if (!closed.getAndSet(true)) {
          release(broker);
        }
      }
    };
  }

  private synchronized void release(BrokerService broker) throws Exception {
    connections.computeIfPresent(broker, (b, count) -> count - 1);
    if (connections.remove(broker, 0)) {
      broker.stop();
    }
  }

  private BrokerService findOrCreate(URI location) throws Exception {
    URISupport.CompositeData parts = URISupport.parseComposite(location);
    URI[] inner = parts.getComponents();
    boolean isNested = inner.length == 1 && "broker".equals(inner[0].getScheme());
    Map<String, String> options =
        new HashMap<>(isNested ? parts.getParameters() : URISupport.parseParameters(location));
    // A name with an underscore is a valid authority, but no valid host.
    String authority = isNested ? null : location.getAuthority();
    String host = authority == null ? "localhost" : authority;
    BrokerRegistry registry = BrokerRegistry.getInstance();
    long wait = Long.parseLong(options.getOrDefault("waitForStart", "0"));
    for (long end = System.currentTimeMillis() + wait; ; Thread.sleep(25)) {
      BrokerService found = registry.lookup(host);
      if (found == null && aliases.containsKey(host)) {
        found = registry.lookup(aliases.get(host));
      }
      if (found != null) {
        return found;
      }
      if (System.currentTimeMillis() >= end) {
        break;
      }
    }
    if ("false".equals(options.get("create"))) {
      throw new IOException("there is no broker named " + host);
    }
    URI settings;
    if (isNested) {
      settings = inner[0];
    } else if (options.containsKey("brokerConfig")) {
      settings = new URI(options.get("brokerConfig"));
    } else {
      var properties = IntrospectionSupport.extractProperties(options, "broker.");
      settings = new URI("broker://()/" + host + "?" + URISupport.createQueryString(properties));
    }
    BrokerService created = BrokerFactory.createBroker(settings);
    created.start();
    connections.put(created, 0);
    return created;
  }
}
