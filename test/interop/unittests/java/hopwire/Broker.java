package hopwire;

import java.nio.file.Path;
import javax.management.MBeanServer;

/** A broker that is configured by a file alone: Hopwire, or ActiveMQ for comparison. */
public interface Broker {
  /** Starts the broker, and returns when it serves clients. A slave blocks here. */
  void start(Path file) throws Exception;

  /** Adds and starts a network connector, which is given as its XML element. */
  void addNetworkConnector(String element) throws Exception;

  void removeNetworkConnector(String name) throws Exception;

  MBeanServer beans();

  /** Stops the broker cleanly. */
  void stop() throws Exception;

  /** Ends a broker that a test has left running. */
  void kill() throws Exception;
}
