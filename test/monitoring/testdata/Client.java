import java.net.URI;
import java.util.List;
import java.util.Map;
import javax.management.ObjectName;
import org.jolokia.client.JolokiaClient;
import org.jolokia.client.exception.JolokiaRemoteException;
import org.jolokia.client.request.*;
import org.jolokia.client.response.*;

/** Uses Jolokia's own client on the broker at args[0], by GET and POST, and prints the results. */
public class Client {
  static final String BROKER = "org.apache.activemq:type=Broker,brokerName=a";

  public static void main(String[] args) throws Exception {
    try (JolokiaClient client = new JolokiaClient(URI.create(args[0]))) {
      run(client, HttpMethod.GET);
      run(client, HttpMethod.POST);
      List<JolokiaReadResponse> bulk = client.execute(List.of(
          new JolokiaReadRequest(BROKER, "BrokerName"),
          new JolokiaReadRequest(BROKER, "TotalMessageCount")));
      System.out.println(bulk.get(0).<Object>getValue() + " " + bulk.get(1).<Object>getValue());
    }
  }

  static void run(JolokiaClient client, HttpMethod by) throws Exception {
    String name = "a/b!" + by;
    String queue = BROKER + ",destinationType=Queue,destinationName=" + name;
    JolokiaVersionResponse version = client.execute(new JolokiaVersionRequest(), by);
    System.out.println(version.getProduct());

    client.execute(new JolokiaExecRequest(BROKER, "addQueue", name), by);
    client.execute(new JolokiaExecRequest(queue, "sendTextMessage(java.lang.String)", "x/y"), by);
    client.execute(new JolokiaWriteRequest(queue, "MemoryLimit", 5000000000L), by);

    JolokiaSearchResponse found = client.execute(new JolokiaSearchRequest(queue + "*"), by);
    System.out.println(found.getObjectNames().equals(List.of(new ObjectName(queue))));

    JolokiaReadResponse all =
        client.execute(new JolokiaReadRequest(queue + "*", "QueueSize", "MemoryLimit"), by);
    System.out.println(all.<Object>getValue(new ObjectName(queue), "QueueSize") + " "
        + all.<Object>getValue(new ObjectName(queue), "MemoryLimit"));

    JolokiaExecResponse browsed = client.execute(new JolokiaExecRequest(queue, "browse()"), by);
    System.out.println(browsed.<List<Map<String, Object>>>getValue().get(0).get("Text"));

    JolokiaListResponse list = client.execute(new JolokiaListRequest(new ObjectName(queue)), by);
    System.out.println(list.getMBeanInfo(new ObjectName(queue)).getClassName());

    try {
      client.execute(new JolokiaReadRequest(queue + "x", "QueueSize"), by);
    } catch (JolokiaRemoteException e) {
      System.out.println(e.getStatus() + " " + e.getErrorType());
    }
  }
}
