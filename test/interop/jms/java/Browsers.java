import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.Enumeration;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.jms.Session;
import org.apache.activemq.ActiveMQMessageConsumer;
import org.apache.activemq.ActiveMQQueueBrowser;
import org.apache.activemq.ActiveMQSession;

/**
 * Works around a race in the client's QueueBrowser. Its hasMoreElements first looks for a message,
 * and then for the end of the browse. If both arrive in between, it drops the messages.
 */
final class Browsers {
    private Browsers() {}

    /** Calls hasMoreElements only when a message or the end has arrived. */
    static boolean hasMore(Session session, Enumeration<?> browser) {
        try {
            ActiveMQMessageConsumer consumer = (ActiveMQMessageConsumer) field(browser, "consumer");
            AtomicBoolean ended = (AtomicBoolean) field(browser, "browseDone");
            Method running = method(ActiveMQSession.class, "isRunning");
            Method await = method(ActiveMQQueueBrowser.class, "waitForMessage");
            while (consumer != null && consumer.getMessageSize() == 0 && !ended.get()
                    && (Boolean) running.invoke(session)) {
                await.invoke(browser);
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
        return browser.hasMoreElements();
    }

    private static Object field(Object browser, String name) throws ReflectiveOperationException {
        Field field = ActiveMQQueueBrowser.class.getDeclaredField(name);
        field.setAccessible(true);
        return field.get(browser);
    }

    private static Method method(Class<?> type, String name) throws ReflectiveOperationException {
        Method method = type.getDeclaredMethod(name);
        method.setAccessible(true);
        return method;
    }
}
