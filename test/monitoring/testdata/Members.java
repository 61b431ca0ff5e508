import java.io.*;
import java.lang.reflect.Array;
import java.util.*;
import javax.management.*;
import javax.management.openmbean.*;
import javax.management.remote.*;

/**
 * Lists, reads and calls the members of MBeans. It answers each line of its input with one line. Tabs
 * separate the words of both, and URL selects the broker:
 *
 *   URL names PATTERN | URL info MBEAN | URL get MBEAN ATTRIBUTE | URL invoke MBEAN OPERATION [TYPE VALUE]...
 *
 * A value is shown with its Java class, and any exception as "throws". args are the user and the password.
 */
public class Members {
  public static void main(String[] args) throws Exception {
    Map<String, MBeanServerConnection> servers = new HashMap<>();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; ) {
      String[] w = line.split("\t", -1);
      if (!servers.containsKey(w[0])) {
        servers.put(w[0], JMXConnectorFactory.connect(new JMXServiceURL(w[0]),
            Map.of(JMXConnector.CREDENTIALS, args)).getMBeanServerConnection());
      }
      String answer;
      try {
        answer = run(servers.get(w[0]), w[1], new ObjectName(w[2]), Arrays.copyOfRange(w, 3, w.length));
      } catch (Exception e) {
        answer = "throws\t" + e;
      }
      System.out.println(answer.replace('\n', ' '));
    }
    System.exit(0);
  }

  static String run(MBeanServerConnection server, String verb, ObjectName name, String[] w) throws Exception {
    List<String> words = new ArrayList<>();
    switch (verb) {
      case "names" -> server.queryNames(name, null).forEach(n -> words.add(n.toString()));
      case "info" -> {
        MBeanInfo info = server.getMBeanInfo(name);
        words.add(info.getClassName());
        for (MBeanAttributeInfo a : info.getAttributes()) {
          if (a.isReadable()) words.add(a.getType() + " " + a.getName());
        }
        for (MBeanOperationInfo o : info.getOperations()) {
          StringJoiner parameters = new StringJoiner(",", "(", ")");
          for (MBeanParameterInfo p : o.getSignature()) parameters.add(p.getType());
          words.add(o.getReturnType() + " " + o.getName() + parameters);
        }
      }
      case "get" -> words.add(show(server.getAttribute(name, w[0])));
      case "invoke" -> {
        String[] types = new String[w.length / 2];
        Object[] values = new Object[types.length];
        for (int i = 0; i < types.length; i++) {
          types[i] = w[1 + 2 * i];
          values[i] = parse(types[i], w[2 + 2 * i]);
        }
        words.add(show(server.invoke(name, w[0], values, types)));
      }
      default -> throw new IllegalArgumentException(verb);
    }
    return String.join("\t", words);
  }

  static Object parse(String type, String text) {
    return switch (type) {
      case "int" -> Integer.valueOf(text);
      case "long" -> Long.valueOf(text);
      case "boolean" -> Boolean.valueOf(text);
      case "java.util.Map" -> new HashMap<>(Map.of("JMSCorrelationID", text));
      default -> text.equals("null") ? null : text;
    };
  }

  /** Shows the elements of a collection sorted, and separated by " | ". */
  static String show(Object value) {
    List<String> parts = new ArrayList<>();
    if (value == null) {
      return "null";
    } else if (value instanceof Date) {
      return "Date";
    } else if (value instanceof CompositeData data) {
      for (String key : data.getCompositeType().keySet()) parts.add(key + "=" + show(data.get(key)));
      return "{" + String.join(", ", parts) + "}";
    } else if (value instanceof TabularData table) {
      table.values().forEach(row -> parts.add(show(row)));
    } else if (value instanceof Map<?, ?> map) {
      map.forEach((key, element) -> parts.add(key + "=" + show(element)));
    } else if (value instanceof Collection<?> list) {
      list.forEach(element -> parts.add(show(element)));
    } else if (value.getClass().isArray()) {
      for (int i = 0; i < Array.getLength(value); i++) parts.add(show(Array.get(value, i)));
    } else {
      return value.getClass().getSimpleName() + " " + value;
    }
    Collections.sort(parts);
    return value.getClass().getSimpleName() + " [" + String.join(" | ", parts) + "]";
  }
}
