import java.util.*;
import java.util.concurrent.*;
import javax.management.*;
import javax.management.openmbean.*;
import javax.management.relation.MBeanServerNotificationFilter;
import javax.management.remote.*;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.broker.jmx.*;

/**
 * Makes the typical calls of ActiveMQ's MBean interfaces, and prints each answer with its Java types.
 * The arguments are the JMX URL and the OpenWire URL of each broker. Each transcript ends with "end".
 */
public class Views {
  static final String BROKER = "org.apache.activemq:type=Broker,brokerName=a";
  static final String QUEUE = BROKER + ",destinationType=Queue,destinationName=";
  static MBeanServerConnection server;

  interface Action { void run() throws Exception; }

  public static void main(String[] args) throws Exception {
    for (int i = 0; i < args.length; i += 2) {
      try (JMXConnector connector = JMXConnectorFactory.connect(new JMXServiceURL(args[i]));
          var jms = new ActiveMQConnectionFactory(args[i + 1] + "?jms.alwaysSyncSend=true").createConnection()) {
        server = connector.getMBeanServerConnection();
        show("connection id", () -> connector.getConnectionId().replaceAll("\\d+$", ""));
        BrokerViewMBean broker = proxy(BROKER, BrokerViewMBean.class);
        notifications(broker);
        broker(broker);
        send(jms.createSession());
        queries();
        queue(broker);
        services();
        failures();
      }
      System.out.println("end");
    }
  }

  static void notifications(BrokerViewMBean broker) throws Exception {
    BlockingQueue<Object> got = new LinkedBlockingQueue<>();
    NotificationListener listener = (n, handback) -> got.add(
        List.of(n.getType(), n.getSource(), ((MBeanServerNotification) n).getMBeanName(), handback));
    var filter = new MBeanServerNotificationFilter();
    filter.enableObjectName(name(QUEUE + "J.NEW"));
    server.addNotificationListener(MBeanServerDelegate.DELEGATE_NAME, listener, filter, "mine");
    broker.addQueue("J.COPY");
    broker.addQueue("J.NEW");
    show("a new queue", got::take);
    broker.removeQueue("J.NEW");
    show("a removed queue", got::take);
    run("removeNotificationListener",
        () -> server.removeNotificationListener(MBeanServerDelegate.DELEGATE_NAME, listener));
  }

  static void broker(BrokerViewMBean b) {
    run("addQueue", () -> b.addQueue("J.IN"));
    run("addTopic", () -> b.addTopic("J.TOPIC"));
    show("BrokerName", b::getBrokerName);
    show("Slave", b::isSlave);
    show("Persistent", b::isPersistent);
    show("Queues", () -> ours(b.getQueues()));
    show("Topics", () -> ours(b.getTopics()));
    show("TransportConnectors", () -> b.getTransportConnectors().keySet().toArray());
    show("JMSJobScheduler", b::getJMSJobScheduler);
    run("setTempLimit", () -> b.setTempLimit(90_000_000));
    show("TempLimit", b::getTempLimit);
    show("createDurableSubscriber", () -> b.createDurableSubscriber("J.client", "s", "J.TOPIC", null));
    show("InactiveDurableTopicSubscribers", () -> ours(b.getInactiveDurableTopicSubscribers()));
    run("destroyDurableSubscriber", () -> b.destroyDurableSubscriber("J.client", "s"));
    run("removeTopic", () -> b.removeTopic("J.TOPIC"));
  }

  static void send(jakarta.jms.Session session) throws Exception {
    var producer = session.createProducer(session.createQueue("J.IN"));
    var text = session.createTextMessage("gr\u00fc\u00df \u0000 \ud83d\ude00" + "x".repeat(70_000));
    text.setJMSCorrelationID("c");
    text.setJMSReplyTo(session.createQueue("J.REPLY"));
    Object[] values = {"s", true, (byte) 1, (short) 2, 3, 4L, 5.5f, 6.5};
    for (Object value : values) text.setObjectProperty("a" + value.getClass().getSimpleName(), value);
    var bytes = session.createBytesMessage();
    bytes.writeBytes(new byte[] {1, -1});
    var map = session.createMapMessage();
    map.setInt("k", 1);
    for (var m : List.of(text, bytes, map, session.createObjectMessage("o"), session.createStreamMessage(),
        session.createMessage())) {
      producer.send(m);
    }
    var delayed = session.createTextMessage("later");
    delayed.setLongProperty("AMQ_SCHEDULED_DELAY", 3_600_000);
    session.createProducer(session.createQueue("J.LATER")).send(delayed);
  }

  static void queries() throws Exception {
    ObjectName all = name(QUEUE + "J.*");
    QueryExp filled = Query.gt(Query.attr("QueueSize"), Query.value(0));
    QueryExp[] queries = {filled, name("*:destinationName=J.COPY,*"),
      Query.and(Query.not(filled), Query.match(Query.attr("Name"), Query.value("J.C?P*"))),
      Query.or(Query.eq(Query.attr("Paused"), Query.value(true)), Query.geq(Query.attr("QueueSize"), Query.value(5.5))),
      Query.between(Query.attr("QueueSize"), Query.value(1), Query.value(6)),
      Query.in(Query.attr("Name"), new ValueExp[] {Query.value("x"), Query.value("J.IN")}),
      Query.isInstanceOf(Query.value("org.apache.activemq.broker.jmx.QueueViewMBean")),
      Query.isInstanceOf(Query.value("org.apache.activemq.broker.jmx.BrokerViewMBean")),
      Query.eq(Query.classattr(), Query.value("org.apache.activemq.broker.jmx.QueueView")),
      Query.eq(Query.attr("org.apache.activemq.broker.jmx.QueueView", "Name"), Query.value("J.IN")),
      Query.not(Query.eq(Query.attr("Absent"), Query.value(1)))};
    for (QueryExp query : queries) show("queryNames " + query, () -> server.queryNames(all, query));
    ObjectName in = name(QUEUE + "J.IN");
    show("queryMBeans", () -> server.queryMBeans(in, null));
    show("getObjectInstance", () -> server.getObjectInstance(in));
    show("isRegistered", () -> List.of(server.isRegistered(in), server.isRegistered(all)));
    for (Class<?> c : List.of(QueueViewMBean.class, DestinationViewMBean.class, TopicViewMBean.class)) {
      show("isInstanceOf " + c, () -> server.isInstanceOf(in, c.getName()));
    }
    show("getDefaultDomain", server::getDefaultDomain);
    show("getDomains", () -> List.of(server.getDomains()).contains("org.apache.activemq"));
    show("getMBeanCount", () -> server.getMBeanCount() > 10);
    show("getAttributes", () -> server.getAttributes(in, new String[] {"QueueSize", "Absent", "Name"}));
    show("setAttributes", () -> server.setAttributes(in, new AttributeList(List.of(new Attribute("MemoryLimit", 5_000_000L)))));
    show("getMBeanInfo", () -> Arrays.stream(server.getMBeanInfo(in).getAttributes())
        .filter(a -> List.of("Paused", "MemoryLimit", "Name").contains(a.getName()))
        .map(a -> List.of(a.getName(), a.getType(), a.isIs(), a.isWritable()).toString()).sorted().toList());
    show("a platform MXBean", () -> java.lang.management.ManagementFactory.getPlatformMXBean(server,
        java.lang.management.MemoryMXBean.class).getHeapMemoryUsage().getUsed() > 0);
  }

  static void queue(BrokerViewMBean broker) throws Exception {
    QueueViewMBean q = proxy(QUEUE + "J.IN", QueueViewMBean.class);
    QueueViewMBean copy = proxy(QUEUE + "J.COPY", QueueViewMBean.class);
    show("counts", () -> List.of(q.getName(), q.getQueueSize(), q.getEnqueueCount(), q.getConsumerCount(),
        q.getMemoryLimit(), q.getMaxBrowsePageSize(), q.getAverageEnqueueTime(), q.isDLQ(), q.getSubscriptions()));
    CompositeData[] messages = q.browse();
    for (CompositeData m : messages) show("browse", () -> m);
    String first = (String) messages[0].get("JMSMessageID"), second = (String) messages[1].get("JMSMessageID");
    show("browse with a selector", () -> q.browse("aInteger = 3").length);
    show("browseAsTable", () -> q.browseAsTable("aInteger = 3"));
    show("a row of browseAsTable", () -> q.browseAsTable().get(new Object[] {second}));
    show("an empty table", copy::browseAsTable);
    show("browseQueue", () -> broker.browseQueue("J.COPY"));
    show("getMessage", () -> q.getMessage(second));
    show("copyMessageTo", () -> q.copyMessageTo(first, "J.COPY"));
    show("moveMessageTo", () -> q.moveMessageTo(first, "J.MOVED"));
    show("removeMessage", () -> List.of(q.removeMessage(second), q.removeMessage(second)));
    show("getMessage of none", () -> q.getMessage(second));
    show("sendTextMessage", () -> q.sendTextMessage("plain"));
    Map<String, String> headers = Map.of("JMSType", "t", "colour", "red");
    for (Map<String, String> m : List.of(headers, new HashMap<>(headers), new Hashtable<>(headers),
        new ConcurrentHashMap<>(headers), Collections.unmodifiableMap(new TreeMap<>(headers)),
        Collections.singletonMap("colour", "red"))) {
      show("sendTextMessage with " + m.getClass(), () -> q.sendTextMessage(m, "with headers"));
    }
    show("a typed header", () -> q.browse("JMSMessageID = '" + server.invoke(name(QUEUE + "J.IN"), "sendTextMessage",
        new Object[] {Map.of("n", 7), ""}, new String[] {"java.util.Map", "java.lang.String"}) + "' AND n = 7").length);
    show("copyMatchingMessagesTo", () -> q.copyMatchingMessagesTo("colour = 'red'", "J.COPY"));
    show("moveMatchingMessagesTo", () -> q.moveMatchingMessagesTo("JMSType = 't'", "J.MOVED", 1));
    show("removeMatchingMessages", () -> q.removeMatchingMessages("colour = 'red'"));
    run("pause", q::pause);
    show("Paused", q::isPaused);
    run("resume", q::resume);
    show("QueueSize", () -> List.of(q.getQueueSize(), copy.getQueueSize()));
    for (int i = 0; i < 401; i++) q.sendTextMessage("deep");
    show("a deep queue", () -> q.browse().length);
    run("purge", q::purge);
    show("after the purge", () -> List.of(q.getQueueSize(), q.browse()));
    run("resetStatistics", q::resetStatistics);
    show("EnqueueCount", q::getEnqueueCount);
  }

  static void services() throws Exception {
    HealthViewMBean health = proxy(BROKER + ",service=Health", HealthViewMBean.class);
    show("health", () -> type(health.health().getTabularType()));
    show("healthList", () -> health.healthList().stream().filter(s -> s.getResource().endsWith("=J.IN"))
        .map(s -> List.of(s.getHealthId(), s.getLevel(), s.getMessage())).toList());
    JobSchedulerViewMBean jobs = proxy(BROKER + ",service=JobScheduler,name=JMS", JobSchedulerViewMBean.class);
    show("getAllJobs", () -> type(jobs.getAllJobs(true).getTabularType()));
  }

  static void failures() throws Exception {
    ObjectName in = name(QUEUE + "J.IN");
    show("no MBean", () -> server.getAttribute(name(QUEUE + "J.ABSENT"), "QueueSize"));
    show("no attribute", () -> server.getAttribute(in, "Absent"));
    show("no operation", () -> server.invoke(in, "absent", null, null));
    run("no setter", () -> server.setAttribute(in, new Attribute("QueueSize", 1L)));
  }

  static <T> T proxy(String name, Class<T> type) throws Exception {
    return JMX.newMBeanProxy(server, name(name), type);
  }

  static ObjectName name(String text) throws Exception { return new ObjectName(text); }

  static ObjectName[] ours(ObjectName[] names) {
    return Arrays.stream(names).filter(n -> n.toString().contains("=J.")).sorted().toArray(ObjectName[]::new);
  }

  static void run(String what, Action action) {
    show(what, () -> { action.run(); return "done"; });
  }

  static void show(String what, Callable<Object> call) {
    try {
      System.out.println(what + ": " + text(call.call()));
    } catch (Exception e) {
      System.out.println(what + " throws " + e.getClass().getName());
      System.err.println(what + " throws " + e);
    }
  }

  static String type(OpenType<?> type) {
    if (type instanceof TabularType t) return t.getTypeName() + t.getIndexNames() + type(t.getRowType());
    if (!(type instanceof CompositeType c)) return type.getTypeName();
    return c.getTypeName() + c.keySet().stream().map(k -> k + " " + type(c.getType(k))).toList();
  }

  static String text(Object value) {
    if (value == null) return "null";
    String name = value.getClass().getSimpleName() + " ";
    if (value instanceof Object[] array) return name + Arrays.stream(array).map(Views::text).toList();
    if (value instanceof Collection<?> c) return name + c.stream().map(Views::text).toList();
    if (value instanceof Attribute a) return name + a.getName() + "=" + text(a.getValue());
    if (value instanceof Date d) return name + (Math.abs(System.currentTimeMillis() - d.getTime()) < 3_600_000);
    if (value instanceof TabularData t) return name + type(t.getTabularType()) + text(t.values().toArray());
    if (value instanceof CompositeData c) {
      // The order of PropertiesText is that of a HashMap.
      return name + type(c.getCompositeType()) + c.getCompositeType().keySet().stream().map(k -> k + "=" +
          (k.equals("PropertiesText") ? new TreeSet<>(List.of(c.get(k).toString().split("[{}]|, "))) : text(c.get(k))) +
          (c.get(k) == null || c.getCompositeType().getType(k).isValue(c.get(k)) ? "" : " is invalid")).toList();
    }
    String text = value.toString();
    return name + (text.length() > 1000 ? text.length() + " characters with hash " + text.hashCode() : text);
  }
}
