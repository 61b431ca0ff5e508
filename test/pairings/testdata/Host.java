import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.broker.region.RegionBroker;
import org.apache.activemq.broker.region.TopicRegion;
import org.apache.activemq.command.ActiveMQQueue;
import org.apache.activemq.network.NetworkConnector;
import org.apache.xbean.spring.context.ResourceXmlApplicationContext;
import org.springframework.beans.factory.xml.XmlBeanDefinitionReader;
import org.springframework.core.io.ByteArrayResource;

/**
 * Runs many ActiveMQ brokers in one JVM, one for each connection to the port that it is given. A
 * line is a word and its argument; the answer is a number, or what went wrong. It ends with its
 * standard input.
 */
public class Host {
    private BrokerService broker;

    public static void main(String[] args) throws Exception {
        var port = new ServerSocket(Integer.parseInt(args[0]), 200, InetAddress.getLoopbackAddress());
        new Thread(() -> {
            new java.util.Scanner(System.in).hasNext();
            Runtime.getRuntime().halt(0);
        }).start();
        while (true) {
            Socket socket = port.accept();
            new Thread(() -> new Host().serve(socket)).start();
        }
    }

    private void serve(Socket socket) {
        try (socket; var out = new PrintWriter(socket.getOutputStream(), true)) {
            new BufferedReader(new InputStreamReader(socket.getInputStream())).lines().forEach(line -> {
                String[] words = line.split(" ", 2);
                try {
                    out.println(obey(words[0], words[1]));
                } catch (Exception e) {
                    out.println(e.toString().replace('\n', ' '));
                }
            });
        } catch (java.io.IOException e) {
            e.printStackTrace();
        }
    }

    private long obey(String word, String argument) throws Exception {
        switch (word) {
            case "start" -> broker = bean(argument, BrokerService.class);
            case "link" -> broker.addNetworkConnector(bean(argument, NetworkConnector.class)).start();
            case "stop" -> broker.stop();
            default -> {
                return count(word, argument);
            }
        }
        return 0;
    }

    private long count(String what, String queue) {
        var regions = (RegionBroker) broker.getRegionBroker();
        if (what.equals("temps")) {
            return regions.getTempQueueRegion().getDestinationMap().size()
                + regions.getTempTopicRegion().getDestinationMap().size();
        }
        if (what.equals("networkDurables")) {
            return ((TopicRegion) regions.getTopicRegion()).getDurableSubscriptions().keySet().stream()
                .filter(key -> key.getSubscriptionName().startsWith("NC-DS_")).count();
        }
        var found = regions.getQueueRegion().getDestinationMap().get(new ActiveMQQueue(queue));
        return found == null ? 0 : found.getDestinationStatistics().getMessages().getCount();
    }

    private static <T> T bean(String element, Class<T> kind) {
        String text = "<beans xmlns='http://www.springframework.org/schema/beans'>" + element + "</beans>";
        return new ResourceXmlApplicationContext(new ByteArrayResource(text.getBytes())) {
            @Override
            protected void initBeanDefinitionReader(XmlBeanDefinitionReader reader) {
                reader.setValidating(false);
            }
        }.getBean(kind);
    }
}
