import com.sun.net.httpserver.HttpServer;
import java.io.FileReader;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.util.Properties;

/** Answers every request; where it listens stands in a file of properties. */
public class App {
    public static void main(String[] args) throws IOException {
        Properties p = new Properties();
        try (FileReader in = new FileReader(args[0])) {
            p.load(in);
        }
        int port = Integer.parseInt(p.getProperty("server.port"));
        HttpServer server = HttpServer.create(new InetSocketAddress(p.getProperty("server.address"), port), 0);
        byte[] answer = ("hello from " + p.getProperty("shop") + ", " + p.getProperty("greeting") + "\n").getBytes();
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(200, answer.length);
            try (OutputStream out = exchange.getResponseBody()) {
                out.write(answer);
            }
        });
        server.start();
    }
}
