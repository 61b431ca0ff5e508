package hopwire;

import static hopwire.Intercept.PROCEED;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import javax.management.InstanceNotFoundException;
import javax.management.MBeanServer;
import javax.management.ObjectName;
import org.apache.activemq.broker.BrokerRegistry;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.broker.TransportConnector;
import org.apache.activemq.broker.scheduler.JobScheduler;
import org.apache.activemq.broker.scheduler.JobSchedulerStore;
import org.apache.activemq.command.ActiveMQDestination;
import org.apache.activemq.network.NetworkConnector;
import org.apache.activemq.transport.TransportServer;
import org.apache.activemq.transport.TransportServerSupport;
import org.apache.activemq.util.JMXSupport;

/** Runs an outside broker in place of one BrokerService, from the test's start() to its stop(). */
final class StandIn {
  /** Creates the outside brokers of the current run. */
  static Callable<Broker> brokers;

  /** The stand-ins of the current class, also those that have stopped. */
  static final Map<BrokerService, StandIn> all = new ConcurrentHashMap<>();

  /** The names of brokers whose next start empties the store. */
  static final Set<String> toEmpty = ConcurrentHashMap.newKeySet();

  /** Methods that would reach, or change, the unused objects of a started BrokerService. */
  private static final String INSIDE =
      "set(?!UseJmx|DeleteAllMessagesOnStartup|BrokerContext).*"
          + "|add(?!NetworkConnector|ShutdownHook).*"
          + "|get.*(Usage|Store|Adapter|Context|Policy|Factory|Interceptors|Plugins|Scheduler)"
          + "|removeDestination|removeConnector|.*AllConnectors|handleIOException|stopGracefully";

  private final BrokerService service;
  private final Broker broker;
  private final CountDownLatch started = new CountDownLatch(1);
  private final CountDownLatch stopped = new CountDownLatch(1);

  /** The running network connectors, with their names in the outside broker. */
  private final Map<NetworkConnector, String> links = new ConcurrentHashMap<>();

  private StandIn(BrokerService service) throws Exception {
    this.service = service;
    broker = brokers.call();
  }

  boolean isRunning() {
    return started.getCount() == 0 && stopped.getCount() > 0;
  }

  /** Answers a call of a BrokerService. */
  static Object call(BrokerService service, String method, Object[] arguments) throws Exception {
    StandIn standIn = all.get(service);
    switch (method) {
      case "start":
        boolean forced = arguments.length == 1 && (Boolean) arguments[0];
        if (standIn == null || (forced && standIn.stopped.getCount() == 0)) {
          new StandIn(service).start();
        }
        return null;
      case "stop":
        releasePorts(service);
        if (standIn != null) {
          standIn.end(false);
        }
        return null;
      case "deleteAllMessages":
        toEmpty.add(service.getBrokerName());
        return null;
      case "isStarted":
        return standIn != null && standIn.isRunning();
      case "getBroker":
      case "getRegionBroker":
      case "getAdminView":
      case "getDestination":
        if (standIn == null) {
          throw new Inside("BrokerService." + method + " before the start");
        }
        return standIn.call(method, arguments);
      case "waitUntilStarted":
      case "waitUntilStopped":
        return standIn == null ? Boolean.FALSE : standIn.call(method, arguments);
      default:
        return standIn == null ? PROCEED : standIn.call(method, arguments);
    }
  }

  private Object call(String method, Object[] arguments) throws Exception {
    switch (method) {
      case "isStopped":
      case "isStopping":
        return stopped.getCount() == 0;
      case "isSlave":
        return started.getCount() > 0;
      case "waitUntilStarted":
        long millis = arguments.length == 1 ? (Long) arguments[0] : Long.MAX_VALUE;
        return stopped.getCount() > 0 && started.await(millis, TimeUnit.MILLISECONDS);
      case "waitUntilStopped":
        if (started.getCount() == 0) {
          stopped.await();
        }
        return null;
      case "getBroker":
      case "getRegionBroker":
        return counters().regionBroker();
      case "getAdminView":
        return counters().adminView();
      case "getDestination":
        return counters().destination((ActiveMQDestination) arguments[0]);
      case "getSystemUsage":
        return isRunning() ? counters().systemUsage() : PROCEED;
      case "getCurrentConnections":
        return counters().adminView().getCurrentConnectionsCount();
      case "getManagementContext":
        return PROCEED;
      case "getJobSchedulerStore": // the scheduler's tests fetch it in setUp, and few use it
        if (!isRunning()) {
          return PROCEED;
        }
        return View.of(JobSchedulerStore.class)
            .with("getJobScheduler", a -> View.of(JobScheduler.class).build())
            .build();
      case "setDestinationPolicy":
        return isRunning() ? restartWith(arguments[0]) : PROCEED;
      default:
        if (isRunning() && method.matches(INSIDE)) {
          throw new Inside("BrokerService." + method + " after the start");
        }
        return PROCEED;
    }
  }

  /** Applies a policy that a test sets after the start, but before its first connection. */
  private Object restartWith(Object policy) throws Exception {
    if (Intercept.used.get()) {
      throw new Inside("a new policy for a broker that is in use");
    }
    end(false);
    Fields.set(service, "destinationPolicy", policy);
    new StandIn(service).start();
    return null;
  }

  /** Answers a call of a network connector. */
  static Object call(NetworkConnector connector, String method) throws Exception {
    if (!Set.of("start", "stop", "isStarted", "isStopped", "activeBridges").contains(method)) {
      return PROCEED;
    }
    BrokerService service = connector.getBrokerService();
    StandIn standIn = service == null ? null : all.get(service);
    boolean hasBroker = standIn != null && standIn.isRunning();
    String name = hasBroker ? standIn.links.get(connector) : null;
    switch (method) {
      case "start":
        if (!hasBroker) {
          throw new Inside("a network connector without a running broker");
        }
        if (name == null) {
          standIn.broker.addNetworkConnector(standIn.link(connector).toString());
        }
        return null;
      case "stop":
        if (name != null) {
          standIn.links.remove(connector);
          standIn.broker.removeNetworkConnector(name);
        }
        return null;
      case "activeBridges":
        return name == null ? List.of() : standIn.counters().bridges(name);
      default:
        return (name != null) == method.equals("isStarted");
    }
  }

  private Counters counters() throws Exception {
    return new Counters(allBeans(), service.getBrokerName());
  }

  private void start() throws Exception {
    String xml = describe().toString();
    System.out.println(xml);
    Path file = Files.createTempDirectory("broker").resolve("activemq.xml");
    Files.writeString(file, xml);
    releasePorts(service);
    all.put(service, this);
    try {
      broker.start(file);
    } catch (Exception e) {
      end(true);
      throw e;
    }
    BrokerRegistry.getInstance().bind(service.getBrokerName(), service);
    started.countDown();
  }

  /** Stops or kills the outside broker, unless it has ended already. */
  synchronized void end(boolean kill) throws Exception {
    if (stopped.getCount() == 0) {
      return;
    }
    if (BrokerRegistry.getInstance().getBrokers().get(service.getBrokerName()) == service) {
      BrokerRegistry.getInstance().unbind(service.getBrokerName());
    }
    try {
      if (kill) {
        broker.kill();
      } else {
        broker.stop();
      }
    } finally {
      stopped.countDown();
    }
  }

  /** Closes the sockets that addConnector has bound, so that the outside broker can take them. */
  private static void releasePorts(BrokerService service) throws Exception {
    for (TransportConnector connector : service.getTransportConnectors()) {
      TransportServer server = (TransportServer) Fields.get(connector, "server");
      if (server != null) {
        server.stop();
      }
    }
  }

  /** Returns the broker's element, with its connectors. */
  private Element describe() throws Exception {
    if (!all.containsKey(service)) {
      for (String uri : orNone(service.getTransportConnectorURIs())) {
        service.addConnector(uri);
      }
      for (String uri : orNone(service.getNetworkConnectorURIs())) {
        service.addNetworkConnector(uri);
      }
    }
    Element element = Settings.of(service).with("xmlns", "http://activemq.apache.org/schema/core");
    if (toEmpty.remove(service.getBrokerName())) {
      element.with("deleteAllMessagesOnStartup", true);
    }
    List<Element> listeners = new ArrayList<>();
    for (TransportConnector connector : service.getTransportConnectors()) {
      connector.setBrokerService(service);
      if (connector.getServer() instanceof TransportServerSupport) {
        listeners.add(Settings.of(connector).with("uri", boundAddress(connector)));
      } else {
        Vm.addAlias(connector.getUri().getHost(), service.getBrokerName());
      }
    }
    String vm = Vm.address(service.getBrokerName());
    listeners.add(new Element("transportConnector").with("name", "vm").with("uri", vm));
    element.children.put("transportConnectors", listeners);
    List<Element> connectors = new ArrayList<>();
    for (NetworkConnector connector : service.getNetworkConnectors()) {
      connectors.add(link(connector));
    }
    element.children.put("networkConnectors", connectors);
    return element;
  }

  private static String[] orNone(String[] uris) {
    return uris == null ? new String[0] : uris;
  }

  /** Returns a connector's address as the test wrote it, but with the real port in place of 0. */
  private static String boundAddress(TransportConnector connector) throws Exception {
    URI asked = ((TransportServerSupport) connector.getServer()).getBindLocation();
    if (asked.getScheme().contains("ssl")) {
      throw new Inside("keys that only the test's JVM has");
    }
    String query = asked.getRawQuery() == null ? "" : "?" + asked.getRawQuery();
    int port = connector.getConnectUri().getPort();
    return asked.getScheme() + "://" + asked.getHost() + ":" + port + query;
  }

  /** Returns the element of a network connector, and records the connector as running. */
  private Element link(NetworkConnector connector) throws Exception {
    Element element = Settings.of(connector);
    boolean hasUri = element.name.equals("networkConnector");
    Object uri = hasUri ? Fields.get(connector, "discoveryUri") : null;
    if (uri == null) {
      throw new Inside("a network connector without a URI");
    }
    element.attributes.remove("brokerName");
    // Setting networkTTL overwrites the other two TTLs, so the file has only those.
    element.attributes.remove("networkTTL");
    // Tests without JMX give several connectors the same name, but their MBeans must differ.
    String name = connector.getName();
    while (links.containsValue(name)) {
      name += "-2";
    }
    links.put(connector, name);
    return element.with("name", name).with("uri", Vm.replaceAddresses(uri.toString()));
  }

  /** Returns one server with the MBeans of all running brokers, as a JVM has one for them all. */
  static MBeanServer allBeans() {
    return (MBeanServer)
        Proxy.newProxyInstance(
            StandIn.class.getClassLoader(),
            new Class<?>[] {MBeanServer.class},
            (self, method, arguments) -> askBrokers(method, arguments));
  }

  private static Object askBrokers(Method method, Object[] arguments) throws Throwable {
    if (method.getDeclaringClass() == Object.class) {
      return invoke(method, StandIn.class, arguments);
    }
    if (arguments == null || !(arguments[0] == null || arguments[0] instanceof ObjectName)) {
      throw new Inside("MBeanServer." + method.getName());
    }
    Intercept.used.set(true);
    ObjectName bean = (ObjectName) arguments[0];
    Set<Object> found = new HashSet<>();
    boolean isQuery = method.getName().startsWith("query");
    for (StandIn standIn : all.values()) {
      if (!standIn.isRunning()) {
        continue;
      }
      String name = JMXSupport.encodeObjectNamePart(standIn.service.getBrokerName());
      if (isQuery) {
        found.addAll((Set<?>) invoke(method, standIn.broker.beans(), arguments));
      } else if (name.equals(bean.getKeyProperty("brokerName"))) {
        return invoke(method, standIn.broker.beans(), arguments);
      }
    }
    if (isQuery) {
      return found;
    }
    if (method.getName().equals("isRegistered")) {
      return false;
    }
    throw new InstanceNotFoundException(bean.toString());
  }

  /** Calls a method, and throws what the method throws. */
  static Object invoke(Method method, Object target, Object[] arguments) throws Throwable {
    try {
      return method.invoke(target, arguments);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }
}
