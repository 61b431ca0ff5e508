package hopwire;

import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import javassist.ClassPool;
import javassist.CtClass;
import javassist.CtMethod;
import javassist.Modifier;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.broker.TransportConnector;
import org.apache.activemq.broker.jmx.ManagementContext;
import org.apache.activemq.network.NetworkConnector;
import org.apache.activemq.transport.TransportServer;

/**
 * Sends a test's calls of its embedded broker to a StandIn, as a mocking library would. Calls that
 * only configure the broker proceed as usual.
 */
public final class Intercept {
  /** The result of a call that is left to ActiveMQ's own method. */
  public static final Object PROCEED = new Object();

  /** Whether the current method has connected to a broker, or has read an MBean. */
  static final AtomicBoolean used = new AtomicBoolean();

  /** The sockets that tests have bound, by adding a connector to a broker. */
  static final Set<TransportServer> bound = ConcurrentHashMap.newKeySet();

  private Intercept() {}

  /** Must be called before any of the intercepted classes is loaded. */
  static void install() throws Exception {
    ClassPool pool = ClassPool.getDefault();
    ClassLoader loader = Intercept.class.getClassLoader();
    CtClass socket = pool.get("org.apache.activemq.transport.tcp.TcpTransport");
    socket.getDeclaredMethod("doStart").insertAfter("hopwire.Intercept.connected();");
    socket.toClass(loader, null);
    for (String name : List.of("broker.BrokerService", "broker.TransportConnector",
        "broker.jmx.ManagementContext", "network.NetworkConnector")) {
      CtClass type = pool.get("org.apache.activemq." + name);
      for (CtMethod method : type.getDeclaredMethods()) {
        int modifiers = method.getModifiers();
        if (Modifier.isPublic(modifiers) && !Modifier.isStatic(modifiers) && !method.isEmpty()) {
          method.insertBefore(
              "{ Object r = hopwire.Intercept.call($0, \"" + method.getName() + "\", $args);"
                  + " if (r != hopwire.Intercept.PROCEED) return ($r) r; }");
        }
      }
      type.toClass(loader, null);
    }
  }

  public static void connected() {
    used.set(true);
  }

  /** Returns the result of a method, or PROCEED. */
  public static Object call(Object self, String method, Object[] arguments) throws Throwable {
    if (self instanceof BrokerService) {
      return StandIn.call((BrokerService) self, method, arguments);
    }
    if (self instanceof NetworkConnector) {
      return StandIn.call((NetworkConnector) self, method);
    }
    if (self instanceof ManagementContext) {
      return method.equals("getMBeanServer") ? StandIn.allBeans() : PROCEED;
    }
    TransportConnector connector = (TransportConnector) self;
    switch (method) {
      case "setServer":
        bound.add((TransportServer) arguments[0]);
        return PROCEED;
      case "stop":
        if (isInTearDown()) {
          return null; // the connector ends with its broker, which the test stops next
        }
        throw new Inside("TransportConnector.stop");
      case "start":
      case "getConnections":
      case "connectionCount":
      case "getBroker":
      case "getStatistics":
        throw new Inside(connector.getClass().getSimpleName() + "." + method);
      default:
        return PROCEED;
    }
  }

  private static boolean isInTearDown() {
    return StackWalker.getInstance()
        .walk(frames -> frames.anyMatch(frame -> frame.getMethodName().equals("tearDown")));
  }
}
