import java.io.*;
import java.util.*;
import javax.management.*;
import javax.management.remote.*;

/**
 * A JMX client with only the JDK's classes. It answers each line of its input with one line:
 *
 *   connect URL [USER PASSWORD] | connect-tls URL USER PASSWORD | get MBEAN ATTRIBUTE | set MBEAN ATTRIBUTE LONG |
 *   invoke MBEAN OPERATION [STRING] | stop MBEAN | unregister MBEAN | listen MBEAN | query |
 *   names PATTERN | unbind PORT | stub PORT
 */
public class Operator {
  static MBeanServerConnection server;

  public static void main(String[] args) throws Exception {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; ) {
      String answer;
      try {
        answer = String.valueOf(run(line.split(" ")));
      } catch (Exception e) {
        answer = e + (e.getCause() == null ? "" : " caused by " + e.getCause());
      }
      System.out.println(answer.replace('\n', ' '));
    }
    System.exit(0);
  }

  static Object run(String[] w) throws Exception {
    switch (w[0]) {
      case "connect", "connect-tls" -> {
        Map<String, Object> env = new HashMap<>();
        if (w.length > 2) env.put(JMXConnector.CREDENTIALS, new String[] {w[2], w[3]});
        if (w[0].equals("connect-tls")) {
          env.put("com.sun.jndi.rmi.factory.socket", new javax.rmi.ssl.SslRMIClientSocketFactory());
          env.put("jmx.remote.x.check.stub", "true"); // as jconsole does
        }
        server = JMXConnectorFactory.connect(new JMXServiceURL(w[1]), env).getMBeanServerConnection();
      }
      case "get" -> { return server.getAttribute(new ObjectName(w[1]), w[2]); }
      case "set" -> server.setAttribute(new ObjectName(w[1]), new Attribute(w[2], Long.valueOf(w[3])));
      case "invoke" -> {
        Object[] arguments = Arrays.copyOfRange(w, 3, w.length, Object[].class);
        Object result = server.invoke(new ObjectName(w[1]), w[2], arguments,
            Collections.nCopies(arguments.length, "java.lang.String").toArray(new String[0]));
        if (result instanceof Object[] array) return array.length + " elements";
      }
      case "stop" -> server.invoke(new ObjectName(w[1]), "terminateJVM", new Object[] {0}, new String[] {"int"});
      case "unregister" -> server.unregisterMBean(new ObjectName(w[1]));
      case "listen" -> server.addNotificationListener(new ObjectName(w[1]), (n, handback) -> {}, null, null);
      case "query" -> server.queryNames(null, Query.eq(Query.plus(Query.attr("QueueSize"), Query.value(1)), Query.value(2)));
      case "names" -> { return new TreeSet<>(server.queryNames(new ObjectName(w[1]), null)); }
      case "unbind" -> java.rmi.registry.LocateRegistry.getRegistry("127.0.0.1", Integer.parseInt(w[1])).unbind("jmxrmi");
      case "stub" -> { return java.rmi.registry.LocateRegistry.getRegistry("127.0.0.1", Integer.parseInt(w[1])).lookup("jmxrmi"); }
      default -> throw new IllegalArgumentException(w[0]);
    }
    return "done";
  }
}
