package hopwire;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import javax.management.JMX;
import javax.management.MBeanServer;
import javax.management.ObjectName;
import org.apache.activemq.advisory.AdvisorySupport;
import org.apache.activemq.broker.jmx.BrokerMBeanSupport;
import org.apache.activemq.broker.jmx.BrokerView;
import org.apache.activemq.broker.jmx.BrokerViewMBean;
import org.apache.activemq.broker.jmx.ManagedRegionBroker;
import org.apache.activemq.broker.region.*;
import org.apache.activemq.command.ActiveMQDestination;
import org.apache.activemq.command.BrokerId;
import org.apache.activemq.command.BrokerInfo;
import org.apache.activemq.command.RemoveSubscriptionInfo;
import org.apache.activemq.filter.DestinationFilter;
import org.apache.activemq.management.CountStatisticImpl;
import org.apache.activemq.network.DemandForwardingBridge;
import org.apache.activemq.network.NetworkBridge;
import org.apache.activemq.network.NetworkBridgeStatistics;
import org.apache.activemq.usage.MemoryUsage;
import org.apache.activemq.usage.StoreUsage;
import org.apache.activemq.usage.SystemUsage;
import org.apache.activemq.usage.TempUsage;
import org.apache.activemq.util.JMXSupport;
import org.apache.activemq.util.SubscriptionKey;

/** Views of a broker's Java objects, whose counters are read from the outside broker's MBeans. */
final class Counters {
  /** The attributes of a destination's MBean, by the getter of DestinationStatistics. */
  private static final Map<String, String> OF_DESTINATION =
      Map.of("getEnqueues", "EnqueueCount", "getDequeues", "DequeueCount",
          "getDispatched", "DispatchCount", "getMessages", "QueueSize",
          "getInflight", "InFlightCount", "getExpired", "ExpiredCount",
          "getForwards", "ForwardCount", "getConsumers", "ConsumerCount",
          "getProducers", "ProducerCount", "getBlockedSends", "BlockedSends");

  private static final Map<String, String> OF_BROKER =
      Map.of("getEnqueues", "TotalEnqueueCount", "getDequeues", "TotalDequeueCount",
          "getMessages", "TotalMessageCount", "getConsumers", "TotalConsumerCount",
          "getProducers", "TotalProducerCount");

  private static final Map<String, String> OF_BRIDGE =
      Map.of("getEnqueues", "EnqueueCounter", "getDequeues", "DequeueCounter",
          "getReceivedCount", "ReceivedCounter");

  /** The values of the key destinationType, in the order of ActiveMQ's type codes 1, 2, 5 and 6. */
  private static final List<String> KINDS = List.of("Queue", "Topic", "TempQueue", "TempTopic");

  private static final byte[] TYPE_CODES = {1, 2, 5, 6};

  private final MBeanServer beans;
  private final ObjectName broker;

  Counters(MBeanServer beans, String brokerName) throws Exception {
    this.beans = beans;
    broker = BrokerMBeanSupport.createBrokerObjectName("org.apache.activemq", brokerName);
  }

  private Set<ObjectName> search(String keys) throws Exception {
    return beans.queryNames(new ObjectName(broker + "," + keys), null);
  }

  private long number(ObjectName bean, String attribute) throws Exception {
    return ((Number) beans.getAttribute(bean, attribute)).longValue();
  }

  private <T> T statistics(Class<T> type, ObjectName bean, Map<String, String> attributes) {
    View<T> view = View.of(type);
    attributes.forEach((getter, attribute) -> view.with(getter, a -> count(bean, attribute)));
    return view.build();
  }

  private CountStatisticImpl count(ObjectName bean, String attribute) {
    return View.of(CountStatisticImpl.class).with("getCount", a -> number(bean, attribute)).build();
  }

  BrokerView adminView() {
    BrokerViewMBean bean = JMX.newMBeanProxy(beans, broker, BrokerViewMBean.class);
    View<BrokerView> view = View.of(BrokerView.class).with("getBroker", a -> regionBroker());
    for (Method method : BrokerViewMBean.class.getMethods()) {
      view.with(method.getName(), a -> StandIn.invoke(method, bean, a));
    }
    return view.build();
  }

  RegionBroker regionBroker() {
    return View.of(ManagedRegionBroker.class)
        .with("getAdaptor", a -> adaptor((Class<?>) a[0]))
        .with("getBrokerName", a -> beans.getAttribute(broker, "BrokerName"))
        .with("getBrokerId", a -> new BrokerId((String) beans.getAttribute(broker, "BrokerId")))
        .with("getDestinationStatistics",
            a -> statistics(DestinationStatistics.class, broker, OF_BROKER))
        .with("getDestinationMap", a -> destinations("*"))
        .with("getDestinations", a -> a.length == 0 ? names() : matching(a[0]))
        .with("getQueueRegion", a -> region(QueueRegion.class, "Queue"))
        .with("getTopicRegion", a -> region(TopicRegion.class, "Topic"))
        .with("getTempQueueRegion", a -> region(TempQueueRegion.class, "TempQueue"))
        .with("getTempTopicRegion", a -> region(TempTopicRegion.class, "TempTopic"))
        .with("getPeerBrokerInfos", a -> peers())
        .with("removeSubscription", a -> unsubscribe((RemoveSubscriptionInfo) a[1]))
        .build();
  }

  private RegionBroker adaptor(Class<?> wanted) {
    if (!wanted.isAssignableFrom(ManagedRegionBroker.class)) {
      throw new Inside(wanted.getSimpleName());
    }
    return regionBroker();
  }

  private <T> T region(Class<T> type, String kind) {
    return View.of(type)
        .with("getDestinationMap", a -> destinations(kind))
        .with("getDestinations", a -> matching(a[0]))
        .with("getSubscriptions", a -> subscriptions(kind))
        .build();
  }

  /** Returns a map that knows only its size. A consumer counts once for each destination. */
  private Map<?, ?> subscriptions(String kind) throws Exception {
    int count = destinations(kind).values().stream().mapToInt(d -> d.getConsumers().size()).sum();
    return View.of(Map.class).with("size", a -> count).with("isEmpty", a -> count == 0).build();
  }

  private ActiveMQDestination[] names() throws Exception {
    return destinations("*").keySet().toArray(new ActiveMQDestination[0]);
  }

  private Set<Destination> matching(Object pattern) throws Exception {
    var filter = DestinationFilter.parseFilter((ActiveMQDestination) pattern);
    Map<ActiveMQDestination, Destination> all = destinations("*");
    all.keySet().removeIf(name -> !filter.matches(name));
    return new HashSet<>(all.values());
  }

  private Map<ActiveMQDestination, Destination> destinations(String kind) throws Exception {
    Map<ActiveMQDestination, Destination> all = new HashMap<>();
    for (ObjectName bean : search("destinationType=" + kind + ",destinationName=*")) {
      byte type = TYPE_CODES[KINDS.indexOf(bean.getKeyProperty("destinationType"))];
      String physicalName = (String) beans.getAttribute(bean, "Name");
      ActiveMQDestination name = ActiveMQDestination.createDestination(physicalName, type);
      all.put(name, destination(name, bean));
    }
    return all;
  }

  /** Returns a destination. Like BrokerService.getDestination, it creates a missing one. */
  Destination destination(ActiveMQDestination name) throws Exception {
    ObjectName bean = BrokerMBeanSupport.createDestinationName(broker, name);
    if (!name.isTemporary() && !beans.isRegistered(bean)) {
      if (name.isPattern() || AdvisorySupport.isAdvisoryTopic(name)) {
        throw new Inside("the object of " + name);
      }
      beans.invoke(broker, name.isQueue() ? "addQueue" : "addTopic",
          new Object[] {name.getPhysicalName()}, new String[] {String.class.getName()});
    }
    return destination(name, bean);
  }

  private Destination destination(ActiveMQDestination name, ObjectName bean) {
    View<? extends Destination> view = name.isQueue() ? View.of(Queue.class) : View.of(Topic.class);
    view.with("getName", a -> name.getPhysicalName())
        .with("getActiveMQDestination", a -> name)
        .with("getDestinationStatistics",
            a -> statistics(DestinationStatistics.class, bean, OF_DESTINATION))
        .with("getConsumers", a -> consumers(bean))
        .with("getDurableTopicSubs", a -> durableSubscriptions(bean))
        .with("purge", a -> beans.invoke(bean, "purge", null, null));
    Destination destination = view.build();
    Fields.set(destination, "memoryUsage", memory(bean)); // its getter is final
    return destination;
  }

  private Map<SubscriptionKey, DurableTopicSubscription> durableSubscriptions(ObjectName topic)
      throws Exception {
    Map<SubscriptionKey, DurableTopicSubscription> all = new HashMap<>();
    String pattern = topic + ",endpoint=Consumer,clientId=*,consumerId=Durable*";
    for (ObjectName bean : beans.queryNames(new ObjectName(pattern), null)) {
      var key = new SubscriptionKey((String) beans.getAttribute(bean, "ClientId"),
          (String) beans.getAttribute(bean, "SubscriptionName"));
      all.put(key,
          View.of(DurableTopicSubscription.class)
              .with("getSubscriptionKey", a -> key)
              .with("getPendingQueueSize", a -> (int) number(bean, "PendingQueueSize"))
              .build());
    }
    return all;
  }

  private Object unsubscribe(RemoveSubscriptionInfo subscription) throws Exception {
    adminView()
        .destroyDurableSubscriber(subscription.getClientId(), subscription.getSubscriptionName());
    return null;
  }

  private MemoryUsage memory(ObjectName destination) {
    return View.of(MemoryUsage.class)
        .with("getUsage", a -> number(destination, "MemoryUsageByteCount"))
        .with("getLimit", a -> number(destination, "MemoryLimit"))
        .with("getPercentUsage", a -> (int) number(destination, "MemoryPercentUsage"))
        .build();
  }

  SystemUsage systemUsage() {
    return View.of(SystemUsage.class)
        .with("getMemoryUsage", a -> usage(MemoryUsage.class, "Memory"))
        .with("getStoreUsage", a -> usage(StoreUsage.class, "Store"))
        .with("getTempUsage", a -> usage(TempUsage.class, "Temp"))
        .build();
  }

  private <T> T usage(Class<T> type, String prefix) {
    return View.of(type)
        .with("getLimit", a -> number(broker, prefix + "Limit"))
        .with("getPercentUsage", a -> (int) number(broker, prefix + "PercentUsage"))
        .build();
  }

  /** Returns a list of the right length, whose subscriptions answer nothing. */
  private List<Subscription> consumers(ObjectName destination) throws Exception {
    int count = (int) number(destination, "ConsumerCount");
    return Collections.nCopies(count, View.of(Subscription.class).build());
  }

  /** Returns the running bridges of a network connector. */
  List<NetworkBridge> bridges(String connector) throws Exception {
    List<NetworkBridge> bridges = new ArrayList<>();
    String name = JMXSupport.encodeObjectNamePart(connector);
    for (ObjectName bean :
        search("connector=networkConnectors,networkConnectorName=" + name + ",networkBridge=*")) {
      View<DemandForwardingBridge> view = View.of(DemandForwardingBridge.class);
      for (String attribute : List.of("RemoteBrokerName", "RemoteBrokerId", "RemoteAddress",
          "LocalBrokerName", "EnqueueCounter", "DequeueCounter")) {
        view.with("get" + attribute, a -> beans.getAttribute(bean, attribute));
      }
      view.with("getNetworkBridgeStatistics",
          a -> statistics(NetworkBridgeStatistics.class, bean, OF_BRIDGE));
      bridges.add(view.build());
    }
    return bridges;
  }

  /** Returns the brokers that a bridge links to this one, in either direction. */
  private BrokerInfo[] peers() throws Exception {
    String self = (String) beans.getAttribute(broker, "BrokerName");
    Map<String, BrokerInfo> peers = new HashMap<>();
    ObjectName bridges =
        new ObjectName("org.apache.activemq:type=Broker,brokerName=*,connector=networkConnectors,"
            + "networkConnectorName=*,networkBridge=*");
    for (ObjectName bean : beans.queryNames(bridges, null)) {
      String local = (String) beans.getAttribute(bean, "LocalBrokerName");
      String remote = (String) beans.getAttribute(bean, "RemoteBrokerName");
      if (remote != null && (self.equals(local) || self.equals(remote))) {
        BrokerInfo peer = new BrokerInfo();
        peer.setBrokerName(self.equals(local) ? remote : local);
        peers.put(peer.getBrokerName(), peer);
      }
    }
    return peers.values().toArray(new BrokerInfo[0]);
  }
}
