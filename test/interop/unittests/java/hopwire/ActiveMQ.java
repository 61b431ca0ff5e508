package hopwire;

import java.io.File;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import javax.management.MBeanServer;
import javax.management.MBeanServerFactory;
import org.apache.activemq.broker.BrokerFactory;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.network.NetworkConnector;
import org.springframework.core.NestedExceptionUtils;

/**
 * A real ActiveMQ that reads the same file as Hopwire. It has a class loader and an MBean server of
 * its own, so a test reaches no more of it than of a process, and no further JVM has to start.
 */
public final class ActiveMQ implements Broker {
  private static ClassLoader separate;

  private final MBeanServer beans = MBeanServerFactory.newMBeanServer();
  private volatile BrokerService service;

  /** Creates a broker in the separate class loader, whose classes are not intercepted. */
  static synchronized Broker create() throws Exception {
    if (separate == null) {
      List<URL> jars = new ArrayList<>();
      for (String jar : System.getProperty("java.class.path").split(File.pathSeparator)) {
        jars.add(new File(jar).toURI().toURL());
      }
      separate =
          new URLClassLoader(jars.toArray(new URL[0]), ClassLoader.getPlatformClassLoader()) {
            @Override
            protected Class<?> findClass(String name) throws ClassNotFoundException {
              return name.equals(Broker.class.getName()) ? Broker.class : super.findClass(name);
            }
          };
    }
    return (Broker) separate.loadClass(ActiveMQ.class.getName()).getConstructor().newInstance();
  }

  /** Runs an action on a thread whose context is the separate class loader, as Spring needs it. */
  private static <T> T separately(Callable<T> action) throws Exception {
    FutureTask<T> task = new FutureTask<>(action);
    Thread thread = new Thread(task);
    thread.setContextClassLoader(ActiveMQ.class.getClassLoader());
    thread.start();
    try {
      return task.get();
    } catch (ExecutionException e) {
      throw new IOException(NestedExceptionUtils.getMostSpecificCause(e));
    }
  }

  private static BrokerService read(Path file) throws Exception {
    BrokerFactory.setStartDefault(false);
    return BrokerFactory.createBroker("xbean:file:" + file + "?validate=false");
  }

  @Override
  public void start(Path file) throws Exception {
    separately(
        () -> {
          service = read(file);
          service.setUseShutdownHook(false);
          service.getManagementContext().setMBeanServer(beans);
          service.start();
          return null;
        });
  }

  @Override
  public void addNetworkConnector(String element) throws Exception {
    Path file = Files.createTempFile("connector", ".xml");
    Files.writeString(
        file,
        "<broker xmlns='http://activemq.apache.org/schema/core' persistent='false'>"
            + "<networkConnectors>" + element + "</networkConnectors></broker>");
    separately(
        () -> {
          NetworkConnector connector = read(file).getNetworkConnectors().get(0);
          connector.setBrokerName(service.getBrokerName());
          service.addNetworkConnector(connector);
          service.registerNetworkConnectorMBean(connector);
          service.startNetworkConnector(connector, null);
          return null;
        });
  }

  @Override
  public void removeNetworkConnector(String name) throws Exception {
    NetworkConnector connector = service.getNetworkConnectorByName(name);
    connector.stop();
    service.removeNetworkConnector(connector);
  }

  @Override
  public MBeanServer beans() {
    return beans;
  }

  @Override
  public void stop() throws Exception {
    if (service != null) {
      separately(
          () -> {
            service.stop();
            return null;
          });
    }
  }

  @Override
  public void kill() throws Exception {
    stop();
  }
}
