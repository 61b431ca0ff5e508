import jakarta.jms.BytesMessage;
import jakarta.jms.Connection;
import jakarta.jms.DeliveryMode;
import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Queue;
import jakarta.jms.QueueBrowser;
import jakarta.jms.Session;
import jakarta.jms.TemporaryQueue;
import jakarta.jms.TextMessage;
import jakarta.jms.Topic;
import jakarta.jms.XASession;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Scanner;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;
import org.apache.activemq.ActiveMQConnection;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.ActiveMQXAConnectionFactory;
import org.apache.activemq.command.ActiveMQDestination;
import org.apache.activemq.command.ActiveMQQueue;
import org.apache.activemq.command.ActiveMQTopic;

/**
 * Plays what JMS applications commonly do, with the client's default settings. It answers each
 * input line with a number, or with "failed" and the reason:
 *
 * <pre>
 * prepare PATTERN NEAR-URL FAR-URL NAME SHRINK   opens the clients and fills the queues
 * run MILLISECONDS                               answers with the number of operations
 * end                                            closes the clients and deletes the queues
 * </pre>
 *
 * Messages travel from the near broker to the far one, which may be the same. SHRINK divides the
 * depth of backlogs.
 */
public class Patterns {
    static final int KIB = 1024, DEPTH = 10_000, PATIENCE_SECONDS = 90;
    static final byte[] NOISE = new byte[16 << 20];
    static final ExecutorService THREADS = Executors.newCachedThreadPool();

    /** A step of one thread, which returns how many operations it has done. */
    interface Step extends Callable<Integer> {}

    interface Edit {
        void apply(Message m, int n) throws JMSException;
    }

    record Branch(byte[] getGlobalTransactionId, byte[] getBranchQualifier, int getFormatId)
            implements Xid {}

    final String near, far, name;
    final int shrink;
    final List<Step> steps = new ArrayList<>();
    final List<Connection> connections = new ArrayList<>();
    final List<ActiveMQQueue> queues = new ArrayList<>();
    final List<AutoCloseable> subscriptions = new ArrayList<>();
    /** Has a permit for each delivery that senders may be ahead of the listeners. */
    final Semaphore room = new Semaphore(0);
    int ahead;

    Patterns(String near, String far, String name, int shrink) {
        this.near = near;
        this.far = far;
        this.name = name;
        this.shrink = shrink;
    }

    public static void main(String[] args) {
        new SplittableRandom().nextBytes(NOISE);
        Patterns p = null;
        for (Scanner in = new Scanner(System.in); in.hasNextLine(); ) {
            String[] words = in.nextLine().split(" ");
            try {
                long answer = 0;
                switch (words[0]) {
                    case "prepare" -> {
                        p = new Patterns(words[2], words[3], words[4], Integer.parseInt(words[5]));
                        p.prepare(words[1]);
                    }
                    case "run" -> answer = p.run(Long.parseLong(words[1]));
                    default -> p.end();
                }
                System.out.println(answer);
            } catch (Exception e) {
                System.out.println("failed " + e.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }

    void prepare(String pattern) throws Exception {
        switch (pattern) {
            case "send" -> senders(queue("work"), 1, KIB, 1000);
            case "senders" -> senders(queue("work"), 40, KIB, 1000);
            case "kept" -> senders(queue("kept"), 40, KIB, 1000);
            case "large" -> senders(queue("work"), 1, 2 * KIB * KIB, 10);
            case "connect" -> connectionPerSend();
            case "listener" -> ring(3, this::transactedRelay);
            case "uncached" -> ring(3, this::uncachedRelay);
            case "xa" -> ring(1, this::xaRelay);
            case "reply" -> requests(null);
            case "correlation" -> requests(queue("deep.replies"));
            case "pick" -> picks(n -> "number = " + n);
            case "range" -> picks(n -> "number BETWEEN " + n + " AND " + n);
            case "prefix" -> picks(n -> "customer LIKE 'c-" + n + "-%'");
            case "sum" -> picks(n -> "number + shift + 0 * (amount + due) = " + (n + 1));
            case "or" -> picks(n -> "JMSPriority > 9 OR kind = 'refund' OR source IS NULL"
                    + " OR region LIKE '%-x' OR customer = 'c-" + n + "-retail'");
            case "scan" -> picks(n -> "number + JMSXDeliveryCount * 0 = " + n);
            case "browse" -> browse();
            case "poll" -> poll();
            case "ranges" -> subscribersWithRanges();
            case "stored" -> storeAndConsume();
            case "lone" -> loneSender();
            case "acks" -> waitingConsumer();
            case "durable" -> fanOut(false);
            case "virtual" -> fanOut(true);
            case "groups" -> workers("work", (m, n) -> m.setStringProperty("JMSXGroupID", "g" + n));
            case "priorities" -> workers("prioritized", (m, n) -> {});
            case "scheduled" ->
                    workers("work", (m, n) -> m.setLongProperty("AMQ_SCHEDULED_DELAY", 50));
            default -> throw new IllegalArgumentException("no pattern " + pattern);
        }
    }

    /** Repeats each step in a thread of its own, and then waits until all messages have arrived. */
    long run(long millis) throws Exception {
        long end = System.nanoTime() + millis * 1_000_000;
        AtomicLong done = new AtomicLong();
        List<Future<?>> threads = new ArrayList<>();
        for (Step step : steps) {
            threads.add(THREADS.submit(() -> {
                long giveUp = end + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
                while (System.nanoTime() < (done.get() == 0 ? giveUp : end)) {
                    done.addAndGet(step.call());
                }
                return null;
            }));
        }
        for (Future<?> thread : threads) {
            thread.get();
        }
        awaitRoom(ahead);
        room.release(ahead);
        if (done.get() == 0) {
            throw new TimeoutException("no message has arrived");
        }
        return done.get();
    }

    void end() throws Exception {
        for (AutoCloseable subscription : subscriptions) {
            subscription.close();
        }
        for (Connection c : connections) {
            c.close();
        }
        for (String url : List.of(near, far)) {
            try (Connection c = new ActiveMQConnectionFactory(url).createConnection()) {
                for (ActiveMQDestination q : queues) {
                    try {
                        ((ActiveMQConnection) c).destroyDestination(q);
                    } catch (JMSException stillUsedByABridge) {
                        // The next measurement has other queues.
                    }
                }
            }
        }
    }

    // The patterns.

    /** Senders that wait for each confirmation, and one listener. */
    void senders(Queue work, int count, int size, int mayBeAhead) throws Exception {
        allowAhead(mayBeAhead);
        listen(session(far, false).createConsumer(work));
        for (int i = 0; i < count; i++) {
            addSender(work, size, 1);
        }
    }

    /** JmsTemplate without a pool. */
    void connectionPerSend() throws Exception {
        Queue work = queue("work");
        allowAhead(1000);
        listen(session(far, false).createConsumer(work));
        ActiveMQConnectionFactory factory = new ActiveMQConnectionFactory(near);
        steps.add(() -> {
            awaitRoom(1);
            try (Connection c = factory.createConnection()) {
                Session s = c.createSession(false, Session.AUTO_ACKNOWLEDGE);
                s.createProducer(work).send(message(s, KIB));
            }
            return 1;
        });
    }

    interface Relay {
        Step open(String url, Queue from, Queue to) throws Exception;
    }

    /** Relays on both brokers pass messages to and fro, so that neither side runs out of them. */
    void ring(int relaysPerSide, Relay relay) throws Exception {
        Queue out = queue("out"), back = queue("back");
        for (int i = 0; i < relaysPerSide; i++) {
            steps.add(relay.open(far, out, back));
            steps.add(relay.open(near, back, out));
        }
        fill(out, 200, (m, n) -> {});
    }

    /** Spring's listener container with sessionTransacted. */
    Step transactedRelay(String url, Queue from, Queue to) throws Exception {
        Session s = session(url, true);
        MessageConsumer consumer = s.createConsumer(from);
        MessageProducer producer = s.createProducer(to);
        return () -> relayOne(s, consumer, producer);
    }

    /** The same with CACHE_SESSION, which opens a consumer for each message. */
    Step uncachedRelay(String url, Queue from, Queue to) throws Exception {
        Session s = session(url, true);
        MessageProducer producer = s.createProducer(to);
        return () -> {
            try (MessageConsumer consumer = s.createConsumer(from)) {
                return relayOne(s, consumer, producer);
            }
        };
    }

    static int relayOne(Session s, MessageConsumer from, MessageProducer to) throws JMSException {
        if (from.receive(20) == null) {
            return 0;
        }
        to.send(message(s, KIB));
        s.commit();
        return 1;
    }

    Step xaRelay(String url, Queue from, Queue to) throws Exception {
        var connection = new ActiveMQXAConnectionFactory(url).createXAConnection();
        connections.add(connection);
        connection.start();
        XASession s = connection.createXASession();
        XAResource resource = s.getXAResource();
        MessageConsumer consumer = s.createConsumer(from);
        MessageProducer producer = s.createProducer(to);
        AtomicLong number = new AtomicLong();
        return () -> {
            String id = from.getQueueName() + number.incrementAndGet();
            Xid xid = new Branch(id.getBytes(), new byte[] {1}, 1);
            resource.start(xid, XAResource.TMNOFLAGS);
            boolean received = consumer.receive(20) != null;
            if (received) {
                producer.send(message(s, KIB));
            }
            resource.end(xid, XAResource.TMSUCCESS);
            if (!received) {
                resource.rollback(xid);
                return 0;
            }
            resource.prepare(xid);
            resource.commit(xid, false);
            return 1;
        };
    }

    /** Non-persistent requests. Without a shared queue, each reply has a new temporary queue. */
    void requests(Queue shared) throws Exception {
        Queue service = queue("service");
        serve(service);
        if (shared != null) {
            fill(shared, 5000 / shrink, (m, n) -> m.setJMSCorrelationID("stale-" + n));
        }
        Session s = session(near, false);
        MessageProducer producer = s.createProducer(service);
        producer.setDeliveryMode(DeliveryMode.NON_PERSISTENT);
        AtomicLong number = new AtomicLong();
        steps.add(() -> {
            String id = "request-" + number.incrementAndGet();
            Queue replies = shared != null ? shared : s.createTemporaryQueue();
            String selector = shared != null ? "JMSCorrelationID = '" + id + "'" : null;
            try (MessageConsumer consumer = s.createConsumer(replies, selector)) {
                Message request = message(s, KIB);
                request.setJMSCorrelationID(id);
                request.setJMSReplyTo(replies);
                producer.send(request);
                receive(consumer);
            }
            if (replies instanceof TemporaryQueue temporary) {
                temporary.delete();
            }
            return 1;
        });
    }

    void serve(Queue service) throws JMSException {
        Session s = session(far, false);
        MessageProducer producer = s.createProducer(null);
        producer.setDeliveryMode(DeliveryMode.NON_PERSISTENT);
        s.createConsumer(service).setMessageListener(request -> {
            try {
                Message reply = message(s, KIB);
                reply.setJMSCorrelationID(request.getJMSCorrelationID());
                producer.send(request.getJMSReplyTo(), reply);
            } catch (JMSException e) {
                e.printStackTrace(); // the requester fails for lack of a reply
            }
        });
    }

    /** Takes random messages from a deep queue, and replaces them after each hundredth of it. */
    void picks(IntFunction<String> selector) throws Exception {
        int depth = DEPTH / shrink, batch = Math.max(1, depth / 100);
        Queue deep = queue("deep.orders");
        fill(deep, depth, Patterns::describe);
        List<Integer> waiting = new ArrayList<>(IntStream.range(0, depth).boxed().toList());
        List<Integer> taken = new ArrayList<>();
        Session picking = session(far, false), refilling = session(near, true);
        MessageProducer producer = refilling.createProducer(deep);
        steps.add(() -> {
            int number = waiting.remove(ThreadLocalRandom.current().nextInt(waiting.size()));
            try (MessageConsumer consumer = picking.createConsumer(deep, selector.apply(number))) {
                receive(consumer);
            }
            taken.add(number);
            if (taken.size() == batch) {
                sendBatch(refilling, producer, batch, (m, n) -> describe(m, taken.get(n)));
                waiting.addAll(taken);
                taken.clear();
            }
            return 1;
        });
    }

    /** Sets the nine properties of a message that selectors read. */
    static void describe(Message m, int n) throws JMSException {
        m.setIntProperty("number", n);
        m.setIntProperty("shift", 1);
        m.setStringProperty("customer", "c-" + n + "-retail");
        m.setLongProperty("due", System.currentTimeMillis() + TimeUnit.DAYS.toMillis(1));
        m.setStringProperty("region", "region-" + n % 8);
        m.setStringProperty("kind", "order");
        m.setStringProperty("source", "web-shop");
        m.setDoubleProperty("amount", n * 0.25);
        m.setBooleanProperty("express", n % 2 == 0);
    }

    /** Looks at one random message of a deep queue. */
    void browse() throws Exception {
        int depth = DEPTH / shrink;
        Queue deep = queue("deep.orders");
        fill(deep, depth, Patterns::describe);
        Session s = session(near, false); // a browser sees only its own broker
        steps.add(() -> {
            String selector = "number = " + ThreadLocalRandom.current().nextInt(depth);
            // The client looks for a message and then for the end of the list, without a lock. If
            // both arrive in between, it reports an empty list, about once in 100,000 times.
            for (int tries = 0; tries < 2; tries++) {
                try (QueueBrowser browser = s.createBrowser(deep, selector)) {
                    if (!Collections.list(browser.getEnumeration()).isEmpty()) {
                        return 1;
                    }
                }
            }
            throw new IllegalStateException("no message for " + selector);
        });
    }

    /** Asks a deep queue for a message that is due. Without a prefetch, the broker must answer. */
    void poll() throws Exception {
        Queue deep = queue("deep.jobs");
        fill(deep, DEPTH / shrink, Patterns::describe);
        Queue pulled = new ActiveMQQueue(deep.getQueueName() + "?consumer.prefetchSize=0");
        Session s = session(far, false);
        steps.add(() -> {
            String selector = "due < " + System.currentTimeMillis();
            try (MessageConsumer consumer = s.createConsumer(pulled, selector)) {
                if (consumer.receiveNoWait() != null) {
                    throw new IllegalStateException("a message for " + selector);
                }
            }
            return 1;
        });
    }

    /** Non-persistent messages, each for one of 500 subscribers of a topic. */
    void subscribersWithRanges() throws Exception {
        int subscribers = Math.max(5, 500 / shrink);
        Topic topic = new ActiveMQTopic("prices." + name);
        Semaphore probed = new Semaphore(0);
        Session listening = session(far, false);
        for (int n = 0; n < subscribers; n++) {
            String selector = "number > " + (n - 1) + " AND number < " + (n + 1);
            listening.createConsumer(topic, selector).setMessageListener(
                    m -> (m instanceof TextMessage ? probed : room).release());
        }
        Session s = session(near, false);
        MessageProducer producer = s.createProducer(topic);
        producer.setDeliveryMode(DeliveryMode.NON_PERSISTENT);
        // The near broker hears of the last subscriber last.
        for (int tries = 0; !probed.tryAcquire(20, TimeUnit.MILLISECONDS); tries++) {
            if (tries == 50 * PATIENCE_SECONDS) {
                throw new TimeoutException("the last subscriber gets no message");
            }
            Message probe = s.createTextMessage();
            describe(probe, subscribers - 1);
            producer.send(probe);
        }
        allowAhead(1000);
        steps.add(() -> {
            awaitRoom(1);
            Message m = message(s, KIB);
            describe(m, ThreadLocalRandom.current().nextInt(subscribers));
            producer.send(m);
            return 1;
        });
    }

    /** Sends large messages while no consumer is there, and then consumes them. */
    void storeAndConsume() throws Exception {
        int count = Math.max(2, 20 / shrink);
        Queue work = queue("work");
        Session sending = session(near, false), consuming = session(far, false);
        MessageProducer producer = sending.createProducer(work);
        steps.add(() -> {
            for (int n = 0; n < count; n++) {
                producer.send(message(sending, 2 * KIB * KIB));
            }
            try (MessageConsumer consumer = consuming.createConsumer(work)) {
                for (int n = 0; n < count; n++) {
                    receive(consumer);
                }
            }
            return count;
        });
    }

    /** One sender that waits for each confirmation, and no consumer. */
    void loneSender() throws Exception {
        Session s = session(near, false);
        MessageProducer producer = s.createProducer(queue("work"));
        steps.add(() -> {
            producer.send(message(s, KIB));
            return 1;
        });
    }

    /** One consumer that waits for each acknowledgement. Transactions keep its queue filled. */
    void waitingConsumer() throws Exception {
        int batch = Math.max(10, 500 / shrink);
        Queue work = queue("work");
        Connection c = connect(far, null);
        ((ActiveMQConnection) c).setSendAcksAsync(false);
        MessageConsumer consumer =
                c.createSession(false, Session.AUTO_ACKNOWLEDGE).createConsumer(work);
        Session refilling = session(near, true);
        MessageProducer producer = refilling.createProducer(work);
        steps.add(() -> {
            sendBatch(refilling, producer, batch, (m, n) -> {});
            for (int n = 0; n < batch; n++) {
                receive(consumer);
            }
            return batch;
        });
    }

    /** One sender, and 20 durable subscribers or queues of a virtual topic. */
    void fanOut(boolean virtual) throws Exception {
        int receivers = 20;
        Topic topic = new ActiveMQTopic((virtual ? "VirtualTopic." : "news.") + name);
        Set<MessageConsumer> reached = ConcurrentHashMap.newKeySet();
        allowAhead(100 * receivers);
        for (int i = 0; i < receivers; i++) {
            Session s = connect(far, name + "-" + i).createSession(false, Session.AUTO_ACKNOWLEDGE);
            MessageConsumer consumer = virtual
                    ? s.createConsumer(queue("Consumer.r" + i + ".VirtualTopic"))
                    : s.createDurableSubscriber(topic, "all");
            consumer.setMessageListener(m -> {
                if (m instanceof TextMessage) {
                    reached.add(consumer);
                } else {
                    room.release();
                }
            });
            if (!virtual) {
                subscriptions.add(consumer);
                subscriptions.add(() -> s.unsubscribe("all"));
            }
        }
        // A topic keeps nothing for subscribers that the near broker has not heard of yet.
        Session s = session(near, false);
        MessageProducer probes = s.createProducer(topic);
        for (int tries = 0; reached.size() < receivers; tries++) {
            if (tries == 50 * PATIENCE_SECONDS) {
                throw new TimeoutException(reached.size() + " receivers get messages");
            }
            probes.send(s.createTextMessage());
            Thread.sleep(20);
        }
        addSender(topic, KIB, receivers);
    }

    /** Transactions of 100 messages, with all priorities, for ten listeners. */
    void workers(String prefix, Edit edit) throws Exception {
        Queue work = queue(prefix);
        allowAhead(5000);
        for (int i = 0; i < 10; i++) {
            listen(session(far, false).createConsumer(work));
        }
        Session s = session(near, true);
        MessageProducer producer = s.createProducer(work);
        steps.add(() -> {
            awaitRoom(100);
            sendBatch(s, producer, 100, edit);
            return 100;
        });
    }

    // What the patterns share.

    Queue queue(String prefix) {
        ActiveMQQueue q = new ActiveMQQueue(prefix + "." + name);
        queues.add(q);
        return q;
    }

    Connection connect(String url, String clientId) throws JMSException {
        Connection c = new ActiveMQConnectionFactory(url).createConnection();
        connections.add(c);
        if (clientId != null) {
            c.setClientID(clientId);
        }
        c.start();
        return c;
    }

    Session session(String url, boolean transacted) throws JMSException {
        return connect(url, null).createSession(transacted, Session.AUTO_ACKNOWLEDGE);
    }

    void allowAhead(int deliveries) {
        ahead = deliveries;
        room.release(deliveries);
    }

    void awaitRoom(int deliveries) throws Exception {
        if (!room.tryAcquire(deliveries, PATIENCE_SECONDS, TimeUnit.SECONDS)) {
            int missing = ahead - room.availablePermits();
            throw new TimeoutException(missing + " deliveries are missing");
        }
    }

    void listen(MessageConsumer consumer) throws JMSException {
        consumer.setMessageListener(m -> room.release());
    }

    void addSender(Destination to, int size, int receivers) throws JMSException {
        Session s = session(near, false);
        MessageProducer producer = s.createProducer(to);
        steps.add(() -> {
            awaitRoom(receivers);
            producer.send(message(s, size));
            return 1;
        });
    }

    void fill(Queue q, int count, Edit edit) throws JMSException {
        Session s = session(near, true);
        MessageProducer producer = s.createProducer(q);
        for (int from = 0; from < count; from += 1000) {
            int first = from;
            sendBatch(s, producer, Math.min(1000, count - from),
                    (m, n) -> edit.apply(m, first + n));
        }
    }

    static void sendBatch(Session s, MessageProducer to, int count, Edit edit) throws JMSException {
        for (int n = 0; n < count; n++) {
            Message m = message(s, KIB);
            edit.apply(m, n);
            to.send(m, DeliveryMode.PERSISTENT, n % 10, 0);
        }
        s.commit();
    }

    static void receive(MessageConsumer consumer) throws Exception {
        if (consumer.receive(PATIENCE_SECONDS * 1000L) == null) {
            throw new TimeoutException("no message for " + consumer.getMessageSelector());
        }
    }

    /** Returns a message whose body does not compress. */
    static Message message(Session s, int size) throws JMSException {
        BytesMessage m = s.createBytesMessage();
        m.writeBytes(NOISE, ThreadLocalRandom.current().nextInt(NOISE.length - size), size);
        return m;
    }
}
