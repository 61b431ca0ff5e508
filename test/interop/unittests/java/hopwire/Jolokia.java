package hopwire;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Method;
import java.net.HttpURLConnection;
import java.net.URL;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import javax.management.Attribute;
import javax.management.InstanceNotFoundException;
import javax.management.MBeanException;
import javax.management.MBeanServer;
import javax.management.ObjectInstance;
import javax.management.ObjectName;
import org.apache.activemq.broker.jmx.*;

/** Hopwire's MBeans, read through Jolokia. */
final class Jolokia {
  private static final ObjectMapper json = new ObjectMapper();

  /** The Java types of attributes and results, by method name. JSON does not carry them. */
  private static final Map<String, Class<?>> types = new HashMap<>();

  static {
    for (Class<?> bean :
        List.of(QueueViewMBean.class, BrokerViewMBean.class, DurableSubscriptionViewMBean.class,
            TopicSubscriptionViewMBean.class, ProducerViewMBean.class, ConnectorViewMBean.class,
            ConnectionViewMBean.class, NetworkConnectorViewMBean.class,
            NetworkBridgeViewMBean.class, JobSchedulerViewMBean.class, HealthViewMBean.class,
            RecoveredXATransactionViewMBean.class)) {
      for (Method m : bean.getMethods()) {
        types.putIfAbsent(m.getName(), m.getReturnType());
      }
    }
  }

  private final String url;

  private Jolokia(String url) {
    this.url = url;
  }

  static MBeanServer at(String url) {
    Jolokia agent = new Jolokia(url);
    return View.of(MBeanServer.class)
        .with("queryNames", a -> agent.search(a[0]))
        .with("queryMBeans", a -> agent.instances(a[0]))
        .with("isRegistered", a -> !agent.search(a[0]).isEmpty())
        .with("getObjectInstance", a -> agent.instance(a[0]))
        .with("getAttribute", a -> agent.read(a[0], (String) a[1]))
        .with("setAttribute", a -> agent.write(a[0], (Attribute) a[1]))
        .with("invoke", a -> agent.exec(a[0], (String) a[1], (Object[]) a[2], (String[]) a[3]))
        .build();
  }

  private Set<ObjectName> search(Object pattern) throws Exception {
    Set<ObjectName> names = new HashSet<>();
    for (JsonNode name : request("search", pattern == null ? "*:*" : pattern, Map.of())) {
      names.add(new ObjectName(name.asText()));
    }
    return names;
  }

  private Set<ObjectInstance> instances(Object pattern) throws Exception {
    Set<ObjectInstance> instances = new HashSet<>();
    search(pattern).forEach(name -> instances.add(new ObjectInstance(name, "")));
    return instances;
  }

  private ObjectInstance instance(Object name) throws Exception {
    return instances(name).stream()
        .findAny()
        .orElseThrow(() -> new InstanceNotFoundException(name.toString()));
  }

  private Object read(Object bean, String attribute) throws Exception {
    JsonNode value = request("read", bean, Map.of("attribute", attribute));
    return convert(value, types.getOrDefault("get" + attribute, Object.class));
  }

  private Object write(Object bean, Attribute a) throws Exception {
    request("write", bean, Map.of("attribute", a.getName(), "value", a.getValue()));
    return null;
  }

  private Object exec(Object bean, String name, Object[] arguments, String[] signature)
      throws Exception {
    String operation = name + "(" + (signature == null ? "" : String.join(",", signature)) + ")";
    Object[] values = arguments == null ? new Object[0] : arguments;
    JsonNode value = request("exec", bean, Map.of("operation", operation, "arguments", values));
    return convert(value, types.getOrDefault(name, Object.class));
  }

  private static Object convert(JsonNode value, Class<?> type) throws Exception {
    if (value.isNull() || type == void.class) {
      return null;
    }
    if (type == ObjectName.class) {
      return new ObjectName(value.get("objectName").asText());
    }
    if (type == ObjectName[].class) {
      List<Object> names = new ArrayList<>();
      for (JsonNode name : value) {
        names.add(convert(name, ObjectName.class));
      }
      return names.toArray(new ObjectName[0]);
    }
    if (type.getTypeName().startsWith("javax.management.openmbean.")) {
      throw new Inside("JMX's " + type.getSimpleName());
    }
    return json.treeToValue(value, type);
  }

  private JsonNode request(String type, Object bean, Map<String, Object> more) throws Exception {
    Map<String, Object> request = new HashMap<>(more);
    request.put("type", type);
    request.put("mbean", bean.toString());
    HttpURLConnection http = (HttpURLConnection) new URL(url).openConnection();
    http.setDoOutput(true);
    http.setRequestProperty("Content-Type", "application/json");
    json.writeValue(http.getOutputStream(), request);
    JsonNode answer;
    try (InputStream body =
        http.getResponseCode() == 200 ? http.getInputStream() : http.getErrorStream()) {
      answer = json.readTree(body);
    }
    if (answer.path("status").asInt() == 200) {
      return answer.get("value");
    }
    String error = answer.path("error").asText();
    if (answer.path("error_type").asText().endsWith("InstanceNotFoundException")) {
      throw new InstanceNotFoundException(error);
    }
    throw new MBeanException(new IOException(error), error);
  }
}
