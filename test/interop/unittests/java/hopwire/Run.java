package hopwire;

import java.io.BufferedReader;
import java.io.File;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.Timer;
import java.util.TimerTask;
import java.util.function.Predicate;
import junit.framework.Test;
import junit.framework.TestCase;
import junit.framework.TestSuite;
import org.apache.activemq.broker.region.Destination;
import org.apache.activemq.transport.TransportFactory;
import org.apache.activemq.transport.TransportServer;
import org.apache.activemq.util.IOHelper;
import org.junit.internal.runners.JUnit38ClassRunner;
import org.junit.runner.Description;
import org.junit.runner.JUnitCore;
import org.junit.runner.Request;
import org.junit.runner.manipulation.Filter;
import org.junit.runner.notification.Failure;
import org.junit.runner.notification.RunListener;
import org.springframework.core.NestedExceptionUtils;

/**
 * Runs one test class for each line of its input. A line has "hopwire" or "activemq", the class,
 * +NAME for each method to run if not all are wanted, and -NAME for each to skip.
 *
 * <p>For each method it prints "begin NAME", and then the outcome, the name and the reason. After
 * the class it prints "end". All other output goes to standard error. The JVM ends when a method
 * takes more seconds than the property hopwire.seconds says.
 */
public final class Run extends RunListener {
  private static final PrintStream results = System.out;
  private static final Timer clock = new Timer(true);

  /** A JVM with more threads than this after a class is replaced, because tests leak clients. */
  private static final int MAX_THREADS = 80;

  private final Class<?> asked;
  private final Map<String, Integer> repeats = new HashMap<>();
  private Set<StandIn> earlierBrokers;
  private Set<TransportServer> earlierSockets;
  private TimerTask alarm;
  private String name;
  private Failure failure;

  private Run(Class<?> asked) {
    this.asked = asked;
  }

  public static void main(String[] arguments) throws Exception {
    System.setOut(System.err);
    Intercept.install();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      List<String> words = Arrays.asList(line.split(" "));
      StandIn.brokers = words.get(0).equals("hopwire") ? Hopwire::new : ActiveMQ::create;
      Properties properties = (Properties) System.getProperties().clone();
      TransportFactory.registerTransportFactory("vm", new Vm());
      new File("target").mkdir(); // Maven's directory, in which some tests write
      try {
        new Run(Class.forName(words.get(1))).run(Set.copyOf(words.subList(2, words.size())));
      } catch (Exception | LinkageError e) {
        say("failed", "initializationError", e.toString());
      }
      System.setProperties(properties);
      reset();
      results.println(Thread.activeCount() > MAX_THREADS ? "end worn" : "end");
    }
    Runtime.getRuntime().halt(0); // threads of leaked connections would keep the JVM alive
  }

  /** Removes what a class has left behind, for which ActiveMQ's own build starts a new JVM. */
  private static void reset() throws Exception {
    Thread.interrupted();
    endBrokers(Set.of(), Set.of());
    StandIn.all.clear();
    StandIn.toEmpty.clear();
    Destination.DEFAULT_DEAD_LETTER_STRATEGY.setProcessExpired(true);
    Destination.DEFAULT_DEAD_LETTER_STRATEGY.setProcessNonPersistent(false);
    IOHelper.deleteChildren(new File("."));
  }

  private static void endBrokers(Set<StandIn> keptBrokers, Set<TransportServer> keptSockets)
      throws Exception {
    for (StandIn standIn : StandIn.all.values()) {
      if (!keptBrokers.contains(standIn)) {
        standIn.end(true);
      }
    }
    for (TransportServer socket : Intercept.bound) {
      if (!keptSockets.contains(socket)) {
        socket.stop();
        Intercept.bound.remove(socket);
      }
    }
  }

  private void run(Set<String> choice) throws Exception {
    boolean only = choice.stream().anyMatch(word -> word.startsWith("+"));
    Predicate<Description> wanted =
        d -> (!only || choice.contains("+" + name(d))) && !choice.contains("-" + name(d));
    Request request = request(wanted);
    JUnitCore core = new JUnitCore();
    core.addListener(this);
    Inside.first = null;
    restartAlarm();
    core.run(request);
    alarm.cancel();
  }

  /** Selects the wanted methods. Suites are flattened, because JUnit does not filter inside. */
  private Request request(Predicate<Description> wanted) throws Exception {
    Method suite;
    try {
      suite = asked.getMethod("suite");
    } catch (NoSuchMethodException e) {
      return Request.aClass(asked).filterWith(new Wanted(wanted));
    }
    TestSuite flat = new TestSuite(asked.getName());
    flatten((Test) suite.invoke(null), flat, wanted);
    return Request.runner(new JUnit38ClassRunner(flat));
  }

  private static void flatten(Test test, TestSuite flat, Predicate<Description> wanted) {
    if (test instanceof TestSuite) {
      Collections.list(((TestSuite) test).tests()).forEach(t -> flatten(t, flat, wanted));
    } else if (!(test instanceof TestCase)
        || wanted.test(
            Description.createTestDescription(test.getClass(), ((TestCase) test).getName()))) {
      flat.addTest(test);
    }
  }

  private static final class Wanted extends Filter {
    private final Predicate<Description> wanted;

    Wanted(Predicate<Description> wanted) {
      this.wanted = wanted;
    }

    @Override
    public boolean shouldRun(Description d) {
      return d.isTest() ? wanted.test(d) : d.getChildren().stream().anyMatch(this::shouldRun);
    }

    @Override
    public String describe() {
      return "the chosen methods";
    }
  }

  /** Returns a method's name with its parameters, as one word that is the same in each JVM. */
  private String name(Description d) {
    String name = d.getMethodName() == null ? d.getDisplayName() : d.getMethodName();
    if (d.getTestClass() != null && d.getTestClass() != asked) {
      name = d.getTestClass().getSimpleName() + "." + name;
    }
    return name.replaceAll("@[0-9a-f]+", "").replaceAll("[\\s#]+", "_");
  }

  private void restartAlarm() {
    if (alarm != null) {
      alarm.cancel();
    }
    alarm =
        new TimerTask() {
          @Override
          public void run() {
            if (name != null && Inside.first != null) {
              say("inside", name, Inside.first);
            }
            Thread.getAllStackTraces()
                .forEach((t, stack) -> System.err.println(t + " " + Arrays.toString(stack)));
            Runtime.getRuntime().halt(1);
          }
        };
    clock.schedule(alarm, 1000L * Integer.getInteger("hopwire.seconds"));
  }

  private static String describe(Throwable e) {
    Throwable cause = NestedExceptionUtils.getRootCause(e);
    return cause == null ? e.toString() : cause + ", which caused " + e;
  }

  private static void say(String outcome, String name, String reason) {
    results.println(outcome + " " + name + " " + reason.replaceAll("\\s+", " "));
  }

  @Override
  public void testStarted(Description d) {
    if (d.getTestClass() == Filter.class) {
      return; // JUnit's report that no method was left to choose
    }
    int repeat = repeats.merge(name(d), 1, Integer::sum);
    name = repeat == 1 ? name(d) : name(d) + "#" + repeat;
    failure = null;
    earlierBrokers = new HashSet<>(StandIn.all.values());
    earlierSockets = new HashSet<>(Intercept.bound);
    Intercept.used.set(false);
    restartAlarm();
    System.err.println("=== " + asked.getSimpleName() + " " + name);
    say("begin", name, "");
  }

  @Override
  public void testFailure(Failure f) {
    System.err.println(f.getTrace());
    if (f.getDescription().getTestClass() == Filter.class) {
      return;
    }
    if (name == null) {
      say("failed", "initializationError", f.getException().toString());
    } else if (failure == null) {
      failure = f;
    }
  }

  @Override
  public void testAssumptionFailure(Failure f) {
    testFailure(f);
  }

  @Override
  public void testFinished(Description d) throws Exception {
    if (name == null) {
      return;
    }
    if (Inside.first != null) {
      say("inside", name, Inside.first);
    } else if (failure != null) {
      say("failed", name, describe(failure.getException()));
    } else if (!Intercept.used.get()) {
      say("inside", name, "no connection to a broker");
    } else {
      say("passed", name, "");
    }
    name = null;
    restartAlarm();
    if (failure != null || Inside.first != null) {
      // A method that fails in setUp has no tearDown, and its brokers would fail the next method.
      Thread.interrupted();
      endBrokers(earlierBrokers, earlierSockets);
    }
    Inside.first = null;
  }
}
