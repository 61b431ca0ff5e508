import java.io.FileReader;
import java.lang.reflect.*;
import java.util.*;
import javax.management.*;
import javax.management.remote.*;

/**
 * Connects as OpenTelemetry's JMX scraper does, by the properties in the file args[0], and shows the
 * remote MBeans to the Java agent of this JVM, which has the scraper's rules and engine. Ends with
 * its standard input.
 */
public class Relay extends MBeanServerBuilder {
  static MBeanServerConnection remote;

  @Override
  public MBeanServer newMBeanServer(String domain, MBeanServer outer, MBeanServerDelegate delegate) {
    InvocationHandler forward = (proxy, method, arguments) -> {
      Method target = method.getDeclaringClass() == Object.class ? method
          : MBeanServerConnection.class.getMethod(method.getName(), method.getParameterTypes());
      try {
        return target.invoke(remote, arguments);
      } catch (InvocationTargetException e) {
        throw e.getCause();
      }
    };
    return (MBeanServer) Proxy.newProxyInstance(null, new Class<?>[] {MBeanServer.class}, forward);
  }

  public static void main(String[] args) throws Exception {
    Properties settings = new Properties();
    settings.load(new FileReader(args[0]));
    String[] login = {settings.getProperty("otel.jmx.username"), settings.getProperty("otel.jmx.password")};
    remote = JMXConnectorFactory.connect(new JMXServiceURL(settings.getProperty("otel.jmx.service.url")),
        Map.of(JMXConnector.CREDENTIALS, login)).getMBeanServerConnection();

    java.lang.management.ManagementFactory.getPlatformMBeanServer(); // this one stays local
    Thread.currentThread().setContextClassLoader(Relay.class.getClassLoader());
    System.setProperty("javax.management.builder.initial", Relay.class.getName());
    MBeanServerFactory.createMBeanServer();
    System.in.read();
  }
}
