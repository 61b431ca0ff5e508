import jakarta.jms.JMSException;
import jakarta.jms.MessageListener;
import org.springframework.beans.factory.xml.XmlBeanDefinitionReader;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.io.FileSystemResource;
import org.springframework.jms.core.JmsTemplate;

/**
 * Runs the beans of the file that its argument names, and sends each line of its input. Its
 * listener fails on a message's first delivery, and prints the message on a later one.
 */
public class Client {
    public static void main(String[] args) throws Exception {
        MessageListener listener = message -> {
            try {
                if (!message.getJMSRedelivered()) {
                    throw new IllegalStateException("the first delivery fails on purpose");
                }
                System.out.println("processed " + message.getBody(String.class));
            } catch (JMSException e) {
                throw new IllegalStateException(e);
            }
        };
        try (var context = new GenericApplicationContext();
                var input = new java.util.Scanner(System.in)) {
            new XmlBeanDefinitionReader(context).loadBeanDefinitions(new FileSystemResource(args[0]));
            context.getBeanFactory().registerSingleton("orderListener", listener);
            context.refresh();
            while (input.hasNextLine()) {
                context.getBean(JmsTemplate.class).convertAndSend("orders", input.nextLine());
            }
        }
    }
}
