import java.io.*;
import java.util.*;
import javax.management.*;
import javax.management.remote.*;

/**
 * Scrapes all queues over JMX for each line "URL STYLE" of its input, and prints the milliseconds and
 * the number of values. The style "bulk" makes the calls of jmx_exporter, and "single" those of JMXFetch.
 */
public class Scrape {
  static final String[] ATTRIBUTES = ("AverageEnqueueTime ConsumerCount DequeueCount DispatchCount EnqueueCount "
      + "ExpiredCount InFlightCount MaxEnqueueTime MemoryPercentUsage MinEnqueueTime ProducerCount QueueSize").split(" ");

  public static void main(String[] args) throws Exception {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; ) {
      String[] words = line.split(" ");
      long began = System.nanoTime(), values = 0;
      try (JMXConnector connector = JMXConnectorFactory.connect(new JMXServiceURL(words[0]))) {
        MBeanServerConnection server = connector.getMBeanServerConnection();
        for (ObjectName name : server.queryNames(new ObjectName("*:destinationType=Queue,*"), null)) {
          if (words[1].equals("bulk")) {
            server.getMBeanInfo(name);
            values += server.getAttributes(name, ATTRIBUTES).size();
            continue;
          }
          for (String attribute : ATTRIBUTES) {
            if (server.getAttribute(name, attribute) != null) values++;
          }
        }
      }
      System.out.println((System.nanoTime() - began) / 1e6 + " " + values);
    }
  }
}
