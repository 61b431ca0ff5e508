package hopwire;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URL;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import javax.management.MBeanServer;

/** A Hopwire process. The property hopwire.binary names the program. */
final class Hopwire implements Broker {
  private static final String BINARY = System.getProperty("hopwire.binary");
  private static final AtomicInteger httpPorts = new AtomicInteger(20000);

  private final String address = "127.0.0.1:" + httpPorts.incrementAndGet();
  private volatile Process process;

  @Override
  public void start(Path file) throws Exception {
    process =
        new ProcessBuilder(BINARY, "start", "--compat=5", "--one-hop", "--allow-new-connectors",
                "--http=" + address, file.toString())
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .start();
    while (!isReady()) {
      if (!process.isAlive()) {
        throw new IOException("hopwire start ended with exit code " + process.exitValue());
      }
      Thread.sleep(25);
    }
  }

  private boolean isReady() {
    try {
      URL probe = new URL("http://" + address + "/health/ready");
      return ((HttpURLConnection) probe.openConnection()).getResponseCode() == 200;
    } catch (IOException notListening) {
      return false;
    }
  }

  @Override
  public void addNetworkConnector(String element) throws Exception {
    connector("add", "-", element);
  }

  @Override
  public void removeNetworkConnector(String name) throws Exception {
    connector("remove", name, "");
  }

  private void connector(String action, String name, String input) throws Exception {
    Process command =
        new ProcessBuilder(BINARY, "connector", action, name, "--pid=" + process.pid())
            .redirectErrorStream(true)
            .start();
    try (OutputStream in = command.getOutputStream()) {
      in.write(input.getBytes(UTF_8));
    }
    String output = new String(command.getInputStream().readAllBytes(), UTF_8);
    if (command.waitFor() != 0) {
      throw new IOException("hopwire connector " + action + ": " + output);
    }
  }

  @Override
  public MBeanServer beans() {
    return Jolokia.at("http://" + address + "/api/jolokia/");
  }

  @Override
  public void stop() {
    process.destroy();
    process.onExit().join();
  }

  @Override
  public void kill() {
    if (process != null) {
      process.destroyForcibly().onExit().join();
    }
  }
}
