import java.io.*;
import java.util.*;
import javax.management.*;
import javax.management.remote.*;

/**
 * Reads all attributes of some MBeans for each line "URL PATTERN" of its input, with the calls of
 * jmx_exporter, and prints the number of MBeans.
 */
public class Scrape {
  public static void main(String[] args) throws Exception {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; ) {
      String[] words = line.split(" ");
      try (JMXConnector connector = JMXConnectorFactory.connect(new JMXServiceURL(words[0]))) {
        MBeanServerConnection server = connector.getMBeanServerConnection();
        Set<ObjectName> names = server.queryNames(new ObjectName(words[1]), null);
        for (ObjectName name : names) {
          String[] attributes = Arrays.stream(server.getMBeanInfo(name).getAttributes())
              .map(MBeanAttributeInfo::getName).toArray(String[]::new);
          if (server.getAttributes(name, attributes).isEmpty()) throw new IllegalStateException(name.toString());
        }
        System.out.println(names.size());
      }
    }
  }
}
