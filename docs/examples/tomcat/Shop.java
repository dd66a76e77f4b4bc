import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;

/** Keeps a thread busy for a quarter of a second, as a slow database would. It answers with its host and its version. */
public class Shop extends HttpServlet {
    /** This version starts well, and then answers each request with status 500. */
    private static final String BROKEN = "500";

    private String answer;

    @Override
    public void init() throws ServletException {
        try (var file = getServletContext().getResourceAsStream("/WEB-INF/version")) {
            String version = new String(file.readAllBytes(), StandardCharsets.UTF_8);
            answer = InetAddress.getLocalHost().getHostName() + " version " + version;
        } catch (IOException error) {
            throw new ServletException(error);
        }
    }

    @Override
    protected void doGet(HttpServletRequest request, HttpServletResponse response) throws IOException, ServletException {
        try {
            Thread.sleep(250);
        } catch (InterruptedException error) {
            throw new ServletException(error);
        }
        if (answer.endsWith(" " + BROKEN)) {
            response.setStatus(HttpServletResponse.SC_INTERNAL_SERVER_ERROR);
        }
        response.setContentType("text/plain");
        response.getWriter().println(answer);
    }
}
