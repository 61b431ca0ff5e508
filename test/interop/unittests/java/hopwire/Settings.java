package hopwire;

import java.beans.Introspector;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.net.URI;
import java.security.Principal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.broker.region.policy.DeadLetterStrategy;
import org.apache.activemq.broker.region.policy.PolicyMap;
import org.apache.activemq.broker.region.policy.RedeliveryPolicyMap;
import org.apache.activemq.command.ActiveMQDestination;
import org.apache.activemq.command.BrokerId;
import org.apache.activemq.filter.DestinationMap;
import org.apache.activemq.filter.DestinationMapNode;
import org.apache.activemq.security.AuthorizationEntry;
import org.apache.activemq.security.DefaultAuthorizationMap;
import org.apache.activemq.security.SimpleAuthenticationPlugin;
import org.apache.activemq.store.PersistenceAdapter;
import org.apache.activemq.store.kahadb.KahaDBStore;
import org.apache.activemq.usage.SystemUsage;
import org.apache.activemq.usage.Usage;
import org.apache.activemq.util.URISupport;

/**
 * Turns the Java objects with which a test has configured its broker into elements of an
 * activemq.xml. It writes each property that differs from that of a new object of the same class.
 */
final class Settings {
  /** Properties that only join the objects of one JVM, or that StandIn writes itself. */
  private static final Set<String> SKIPPED =
      Set.of("adminView", "broker", "brokerContext", "brokerInfo", "brokerObjectName",
          "brokerService", "brokerURL", "connectionFilter", "consumerSystemUsage", "destination",
          "discoveryAgent", "durableDestinations", "filter", "ioExceptionHandler",
          "jobSchedulerStore", "localUri", "locker", "managementContext", "networkConnectorURIs",
          "networkConnectors", "objectName", "persistenceTaskRunnerFactory", "producerSystemUsage",
          "server", "start", "taskRunnerFactory", "tempDataStore", "transportConnectorURIs",
          "transportConnectors", "uri", "useJmx", "useShutdownHook", "vmConnectorURI",
          // These are written in the form that a file has, by addEntries and addUsers.
          "adminACLs", "readACLs", "writeACLs", "groupClass", "authorizationEntries",
          "userGroups", "userPasswords");

  /** Elements that need code, keys, logins or a database that only the test's JVM has. */
  private static final Set<String> JAVA_ONLY =
      Set.of("jdbcPersistenceAdapter", "jmsQueueConnector", "jmsTopicConnector", "sslContext",
          "simpleAuthorizationMap", "jaasAuthenticationPlugin", "jaasDualAuthenticationPlugin",
          "jaasCertificateAuthenticationPlugin");

  /** The names of elements by class, from the table with which ActiveMQ reads its files. */
  private static final Map<String, String> names = new HashMap<>();

  static {
    Properties table = new Properties();
    String path = "/META-INF/services/org/apache/xbean/spring/http/activemq.apache.org/schema/core";
    try (InputStream in = Settings.class.getResourceAsStream(path)) {
      table.load(in);
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
    for (String name : table.stringPropertyNames()) {
      if (!name.contains(".") && !JAVA_ONLY.contains(name)) {
        names.put(table.getProperty(name), name);
      }
    }
    names.put(BrokerService.class.getName(), "broker");
    names.put(AuthorizationEntry.class.getName(), "authorizationEntry");
    names.put(DefaultAuthorizationMap.class.getName(), "authorizationMap");
  }

  private Settings() {}

  /** Returns the element of an object. It throws Inside for a class that a file cannot name. */
  static Element of(Object bean) throws Exception {
    Class<?> type = bean.getClass();
    if (bean instanceof KahaDBStore) { // the part of <kahaDB> that some tests use on its own
      File directory = ((KahaDBStore) bean).getDirectory();
      return new Element("kahaDB").with("directory", directory.getAbsolutePath());
    }
    String name = names.get(type.getName());
    if (name == null) {
      throw new Inside("a broker that is configured with " + type.getName());
    }
    Element element = new Element(name);
    if (bean instanceof ActiveMQDestination) {
      return element.with("physicalName", withOptions((ActiveMQDestination) bean));
    }
    if (bean instanceof SystemUsage) {
      return limits((SystemUsage) bean, element);
    }
    Object fresh = type.getConstructor().newInstance();
    for (Method setter : type.getMethods()) {
      if (setter.getName().matches("set[A-Z].*") && setter.getParameterCount() == 1) {
        String property = Introspector.decapitalize(setter.getName().substring(3));
        if (!SKIPPED.contains(property)) {
          add(element, property, value(bean, property, setter), value(fresh, property, setter));
        }
      }
    }
    addSpecialProperties(bean, element);
    return element;
  }

  /** Returns a property's field or, for a simple value without a field, asks its getter. */
  private static Object value(Object bean, String property, Method setter) throws Exception {
    Field field = Fields.find(bean.getClass(), property);
    if (field != null) {
      return field.get(bean);
    }
    Class<?> type = setter.getParameterTypes()[0];
    boolean isStore = bean instanceof PersistenceAdapter;
    if (type.isPrimitive() || (isStore && (type == File.class || type == String.class))) {
      String getter = (type == boolean.class ? "is" : "get") + setter.getName().substring(3);
      try {
        return bean.getClass().getMethod(getter).invoke(bean);
      } catch (NoSuchMethodException writeOnly) {
        return null;
      }
    }
    return null;
  }

  private static void add(Element element, String property, Object value, Object usual)
      throws Exception {
    // All policies share one default dead letter strategy, and some tests change that object.
    boolean isUsual = Objects.equals(value, usual) && !(value instanceof DeadLetterStrategy);
    if (value == null || isUsual) {
      return;
    }
    if (value instanceof File) {
      element.with(property, ((File) value).getAbsolutePath());
    } else if (value instanceof String || value instanceof Number || value instanceof Boolean
        || value instanceof URI || value instanceof Enum || value instanceof BrokerId) {
      element.with(property, value);
    } else if (value instanceof Collection || value instanceof Object[]) {
      List<Element> all = new ArrayList<>();
      for (Object item :
          value instanceof Collection ? (Collection<?>) value : Arrays.asList((Object[]) value)) {
        if (!(item instanceof SystemUsage)) { // a broker lists its limits among its services
          all.add(of(item));
        }
      }
      element.children.put(property, all);
    } else if (!value.getClass().getName().startsWith("java.")) {
      Element child = of(value);
      if (!child.isBare() || usual == null || usual.getClass() != value.getClass()) {
        element.children.put(property, List.of(child));
      }
    }
  }

  private static void addSpecialProperties(Object bean, Element element) throws Exception {
    Field destination = Fields.find(bean.getClass(), "destination");
    if (destination != null && destination.getType() == ActiveMQDestination.class) {
      address(element, (ActiveMQDestination) destination.get(bean));
    }
    if (bean instanceof PolicyMap) {
      addEntries((DestinationMap) bean, element, "policyEntries");
    } else if (bean instanceof RedeliveryPolicyMap) {
      addEntries((DestinationMap) bean, element, "redeliveryPolicyEntries");
    } else if (bean instanceof DefaultAuthorizationMap) {
      addEntries((DestinationMap) bean, element, "authorizationEntries");
    } else if (bean instanceof SimpleAuthenticationPlugin) {
      addUsers((SimpleAuthenticationPlugin) bean, element);
    } else if (bean instanceof AuthorizationEntry) {
      for (String permission : List.of("read", "write", "admin")) {
        element.with(permission, groups((Set<?>) Fields.get(bean, permission + "ACLs")));
      }
    }
  }

  private static String withOptions(ActiveMQDestination destination) throws Exception {
    Map<String, String> options = destination.getOptions();
    if (options == null || options.isEmpty()) {
      return destination.getPhysicalName();
    }
    return destination.getPhysicalName() + "?" + URISupport.createQueryString(options);
  }

  /** Says to which destination an entry applies. */
  private static Element address(Element entry, ActiveMQDestination destination) {
    if (destination == null) {
      return entry;
    }
    entry.attributes.keySet().removeAll(Set.of("queue", "topic", "tempQueue", "tempTopic"));
    if (destination.isTemporary()) {
      return entry.with(destination.isQueue() ? "tempQueue" : "tempTopic", true);
    }
    return entry.with(destination.isQueue() ? "queue" : "topic", destination.getPhysicalName());
  }

  private static void addEntries(DestinationMap map, Element element, String property)
      throws Exception {
    List<Element> entries = new ArrayList<>();
    for (var entry : entries(map)) {
      entries.add(address(of(entry.getValue()), entry.getKey()));
    }
    element.children.put(property, entries);
  }

  /** Returns a map's entries. The map knows their destinations only as paths in its trees. */
  private static List<Map.Entry<ActiveMQDestination, Object>> entries(Object map) {
    List<Map.Entry<ActiveMQDestination, Object>> entries = new ArrayList<>();
    Map.of("queue", 1, "topic", 2, "tempQueue", 5, "tempTopic", 6)
        .forEach((kind, type) -> collect(Fields.get(map, kind + "RootNode"), type, "", entries));
    return entries;
  }

  private static void collect(
      Object node, int type, String path, List<Map.Entry<ActiveMQDestination, Object>> to) {
    for (Object value : ((DestinationMapNode) node).getValues()) {
      to.add(Map.entry(ActiveMQDestination.createDestination(path, (byte) type), value));
    }
    String prefix = path.isEmpty() ? "" : path + ".";
    ((Map<?, ?>) Fields.get(node, "childNodes"))
        .forEach((name, child) -> collect(child, type, prefix + name, to));
  }

  private static void addUsers(SimpleAuthenticationPlugin plugin, Element element) {
    List<Element> users = new ArrayList<>();
    plugin.getUserPasswords().forEach(
        (user, password) ->
            users.add(new Element("authenticationUser")
                .with("username", user)
                .with("password", password)
                .with("groups", groups(plugin.getUserGroups().getOrDefault(user, Set.of())))));
    element.children.put("users", users);
  }

  private static String groups(Set<?> principals) {
    return principals.stream().map(p -> ((Principal) p).getName()).collect(Collectors.joining(","));
  }

  private static Element limits(SystemUsage usage, Element element) {
    BrokerService fresh = new BrokerService();
    fresh.setPersistent(false);
    for (String property : List.of("sendFailIfNoSpace", "sendFailIfNoSpaceAfterTimeout")) {
      if (!Fields.get(usage, property).equals(Fields.get(fresh.getSystemUsage(), property))) {
        element.with(property, Fields.get(usage, property));
      }
    }
    for (String part : List.of("memoryUsage", "storeUsage", "tempUsage", "jobSchedulerUsage")) {
      long limit = ((Usage<?>) Fields.get(usage, part)).getLimit();
      if (limit != ((Usage<?>) Fields.get(fresh.getSystemUsage(), part)).getLimit()) {
        element.children.put(part, List.of(new Element(part).with("limit", limit)));
      }
    }
    return element;
  }
}
