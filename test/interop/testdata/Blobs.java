import java.io.ByteArrayInputStream;
import java.net.Authenticator;
import java.net.PasswordAuthentication;
import java.net.URL;
import java.util.Arrays;
import java.util.Random;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.ActiveMQSession;
import org.apache.activemq.command.ActiveMQBlobMessage;

/** Takes the broker's URL and the HTTP port's HOST:PORT, and tries each way to give a login. */
public class Blobs {
    public static void main(String[] args) throws Exception {
        // An open connection would keep the JVM running after a failure.
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            System.exit(1);
        });
        String broker = args[0], files = args[1] + "/fileserver/";
        String withLogin = "http://" + files + "login/app/k3y/";
        roundTrip("default protocols", broker, withLogin);
        System.setProperty("org.apache.activemq.blob.allowedProtocols", "http");
        roundTrip("no login", broker, "http://" + files);
        roundTrip("before the host", broker, "http://app:k3y@" + files);
        roundTrip("in the path", broker, withLogin);
        Authenticator.setDefault(new Authenticator() {
            protected PasswordAuthentication getPasswordAuthentication() {
                return new PasswordAuthentication("app", "k3y".toCharArray());
            }
        });
        roundTrip("Authenticator", broker, "http://" + files);
        byte[] old = new URL("http://" + files + "ID:old-1:1").openStream().readAllBytes();
        System.out.println("> Authenticator, download: " + new String(old));
        System.exit(0);
    }

    static void roundTrip(String way, String broker, String upload) throws Exception {
        byte[] body = new byte[1 << 20];
        new Random(1).nextBytes(body);
        var connection = new ActiveMQConnectionFactory(
            broker + "?jms.blobTransferPolicy.uploadUrl=" + upload).createConnection();
        connection.start();
        var session = (ActiveMQSession) connection.createSession(false, 1);
        var queue = session.createQueue("blobs");
        try {
            session.createProducer(queue).send(session.createBlobMessage(new ByteArrayInputStream(body)));
        } catch (Exception e) {
            System.out.println("> " + way + ": refused");
            return;
        }
        var got = (ActiveMQBlobMessage) session.createConsumer(queue).receive(60_000);
        boolean same = Arrays.equals(body, got.getInputStream().readAllBytes());
        got.deleteFile();
        System.out.println("> " + way + ": " + (same ? "received" : "damaged"));
        connection.close();
    }
}
