package rscaler;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InvalidClassException;
import java.io.NotSerializableException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.rmi.ConnectIOException;
import java.rmi.MarshalException;
import java.rmi.NoSuchObjectException;
import java.rmi.NotBoundException;
import java.rmi.RemoteException;
import java.rmi.UnmarshalException;
import java.rmi.registry.LocateRegistry;
import java.rmi.server.ObjID;
import java.rmi.server.RMIClientSocketFactory;
import java.rmi.server.RemoteObject;
import java.rmi.server.RemoteRef;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import javax.management.remote.rmi.RMIConnection;
import javax.management.remote.rmi.RMIConnectionImpl_Stub;
import javax.management.remote.rmi.RMIServer;
import javax.management.remote.rmi.RMIServerImpl_Stub;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManagerFactory;

/**
 * A JVM and the only connection to it. The connection is used as the JDK's connector would use it, but without the connector: that would connect to the
 * address that the JVM reports, before we could correct it.
 */
final class Target {
    static final int READ = 1;
    static final int BROWSE = 2;
    static final int INVOKE = 3;
    static final int SCRAPE = 4;
    /** How long a large result of an operation waits for its turn, in ms. */
    private static final int INVOKED_MS = 5000;

    final int tunnelPort;
    final byte[] token;
    final int connectMs;
    final Set<Wire.Tap> taps = Collections.newSetFromMap(new ConcurrentHashMap<Wire.Tap, Boolean>());
    /** The time limit for one call in ms, or 0 if the whole request is the limit. */
    volatile int callMs;
    /** Whether to use an idle connection without first testing it. */
    volatile boolean trusts;

    private final String host;
    private final int port;
    private final String name;
    private final String[] credentials;
    private final boolean tls;
    private final byte[] trustStore;
    /** The name for which the certificate must be valid. The JVM has no influence on it, because an impostor would report its own name. */
    final String serverName;
    private final Wire wire;
    private SSLContext context;
    private RMIConnection connection;
    /** Which of the agent's possible addresses to try first. */
    private int preferred;
    private final Reads reads = new Reads();
    private Scrape scrape;
    private volatile long left;
    private volatile long taken;
    private long deadline;
    final Memory memory = new Memory();

    Target(DataInputStream in) throws IOException {
        host = Jmx.string(in);
        port = in.readInt();
        name = Jmx.string(in);
        credentials = in.readBoolean() ? new String[] {Jmx.string(in), Jmx.string(in)} : null;
        tls = in.readBoolean();
        trustStore = Jmx.bytes(in);
        serverName = Jmx.string(in);
        tunnelPort = in.readInt();
        token = Jmx.bytes(in);
        connectMs = in.readInt();
        wire = new Wire(this, tls);
    }

    void take(int bytes) throws IOException {
        left -= bytes;
        if (left < 0) {
            throw new Fault(Fault.TOO_LARGE, "an answer has more bytes than are read");
        }
        taken += bytes;
        if (taken > Memory.SMALL_BYTES_MAX && !memory.isAlone()) {
            memory.take(callMs == 0 ? System.nanoTime() + INVOKED_MS * 1000000L : deadline);
        }
        memory.look(taken);
    }

    boolean isLate() {
        return System.nanoTime() - deadline > 0;
    }

    void shut() {
        for (Wire.Tap tap : taps) {
            try {
                tap.close();
            } catch (IOException ignored) {
                // The connection is closed anyway.
            }
        }
    }

    /** Answers a request. Afterwards all the memory that it needed is free again. */
    byte[] answer(byte[] question) throws Exception {
        DataInputStream head = new DataInputStream(new ByteArrayInputStream(question));
        int what = head.readByte();
        int limitMs = head.readInt();
        trusts = what != INVOKE;
        // If one call hangs, there must be time for the others, and for sending the values that were read until then.
        callMs = limitMs == 0 ? 0 : Math.max(100, limitMs / (what == READ || what == SCRAPE ? 4 : 8));
        deadline = System.nanoTime() + limitMs * 1000000L * 5 / 8;
        try {
            try {
                return tried(question);
            } catch (OutOfMemoryError full) {
                // Another answer may have filled the heap. Try once more, while no other large answer is read. An operation that may have been invoked
                // is not repeated.
                drop();
                if (what == INVOKE) {
                    throw new Fault(Fault.TOO_LARGE, "the operation was invoked; its result can not be told: it takes more memory than there is");
                }
                memory.take(deadline);
                return tried(question);
            }
        } finally {
            memory.release();
        }
    }

    private byte[] tried(byte[] asked) throws Exception {
        DataInputStream question = new DataInputStream(new ByteArrayInputStream(asked));
        int what = question.readByte();
        question.readInt();
        question.mark(0);
        boolean kept = connection != null;
        try {
            return answer(what, question);
        } catch (Exception thrown) {
            if (Fault.in(thrown) != null || !isLost(thrown)) {
                throw thrown;
            }
            drop();
            // The JVM was restarted, or something on the way closed the connection. An operation that may have been invoked is not repeated.
            boolean again = kept && (what != INVOKE || thrown instanceof NoSuchObjectException);
            if (!again) {
                throw new Fault(Fault.UNREACHABLE, "the connection was lost: " + Fault.text(thrown));
            }
            question.reset();
            return answer(what, question);
        }
    }

    private byte[] answer(int what, DataInputStream question) throws Exception {
        RMIConnection to = connected();
        refill(what == BROWSE ? Memory.BROWSED_BYTES_MAX : Memory.ANSWER_BYTES_MAX);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(512);
        bytes.write(0);
        answer(what, to, question, new DataOutputStream(bytes));
        return bytes.toByteArray();
    }

    private void answer(int what, RMIConnection to, DataInputStream question, DataOutputStream out) throws Exception {
        switch (what) {
            case READ:
                reads.read(this, to, question, out);
                break;
            case SCRAPE:
                scrape = scrape == null ? new Scrape(this, to, reads) : scrape;
                scrape.answer(question, out);
                break;
            case BROWSE:
                Browse.browse(this, to, question, out);
                break;
            case INVOKE:
                Invoke.invoke(to, question, out);
                break;
            default:
                throw new Fault(Fault.OTHER, "the question is not understood");
        }
    }

    /** Called after an answer was read: the next one may be as large. */
    void refill(long bytes) {
        left = bytes;
        taken = 0;
        memory.again();
    }

    /** Whether the connection can't be used any more. Errors that can also happen on a working connection don't count. */
    static boolean isLost(Throwable thrown) {
        if (thrown instanceof UnmarshalException || thrown instanceof MarshalException) {
            Throwable cause = thrown.getCause();
            return cause instanceof EOFException || cause instanceof SocketException || cause instanceof SSLException;
        }
        return thrown instanceof java.rmi.ConnectException
                || thrown instanceof ConnectIOException
                || thrown instanceof NoSuchObjectException
                || (thrown instanceof IOException
                        && !(thrown instanceof RemoteException)
                        && !(thrown instanceof InvalidClassException)
                        && !(thrown instanceof NotSerializableException));
    }

    /**
     * The same after a call to one MBean. A JVM also closes the socket if it fails to serialize that MBean's value, so this asks whether it still answers.
     */
    static boolean isLost(Throwable thrown, RMIConnection to) {
        if (Fault.in(thrown) != null || !isLost(thrown)) {
            return false;
        }
        try {
            return !(thrown instanceof UnmarshalException) || to.getConnectionId() == null;
        } catch (IOException lost) {
            return true;
        }
    }

    private void drop() {
        connection = null;
        scrape = null;
        reads.forget();
        shut();
    }

    private RMIConnection connected() throws Exception {
        if (connection == null) {
            int bound = callMs;
            callMs = connectMs;
            Classes.CONNECTS.set(true);
            try {
                connection = connect();
            } finally {
                Classes.CONNECTS.remove();
                callMs = bound;
            }
        }
        return connection;
    }

    /**
     * The address that a JVM reports for its agent is often one that only its own host can reach, such as 127.0.1.1. So the agent is looked for on the host
     * of the registry first. In a container, the port that it reports may be published under another number. If the agent shares that port with its
     * registry, it is found at the address of the registry.
     */
    private RMIConnection connect() throws Exception {
        RemoteObject agent = agent();
        Object endpoint = endpoint(live(agent));
        String reported = (String) endpoint.getClass().getMethod("getHost").invoke(endpoint);
        int on = port(endpoint);
        List<InetSocketAddress> choices = new ArrayList<InetSocketAddress>();
        if (on != port) {
            choices.add(InetSocketAddress.createUnresolved(host, port));
        }
        choices.add(InetSocketAddress.createUnresolved(host, on));
        if (tunnelPort == 0 && !reported.equals(host)) {
            choices.add(InetSocketAddress.createUnresolved(reported, on));
        }
        String failures = "";
        int kind = 0;
        for (int tries = choices.size(); tries > 0; tries--) {
            InetSocketAddress at = choices.get(preferred % choices.size());
            try {
                return logIn(agent, at);
            } catch (RemoteException failed) {
                // That the agent is not at the port of its registry is usual, and not worth telling.
                if (at.getPort() == on) {
                    Fault why = unreachable(failed);
                    kind = kind == 0 ? why.kind : kind;
                    failures += "; " + at.getHostString() + ":" + on + ": " + why.getMessage();
                }
                preferred = (preferred + 1) % choices.size();
            }
            // An operation has no deadline here.
            if (trusts && isLate() && kind != 0) {
                break;
            }
        }
        throw new Fault(kind, "the JVM reports " + reported + ":" + on + " (java.rmi.server.hostname, com.sun.management.jmxremote.rmi.port)" + failures);
    }

    private RMIConnection logIn(RemoteObject agent, InetSocketAddress at) throws Exception {
        RMIServer server = new RMIServerImpl_Stub(unicastRef(liveRef(agent, at.getHostString(), at.getPort())));
        RMIConnection made;
        refill(Memory.AGENT_BYTES_MAX);
        try {
            made = server.newClient(credentials);
        } catch (SecurityException refused) {
            String why = credentials == null ? "it wants user and password" : "it refuses user or password";
            throw new Fault(Fault.AUTHENTICATION, why + ": " + Fault.text(refused));
        }
        int on = port(endpoint(live(remote(made))));
        Object ref = liveRef(remote(made), at.getHostString(), on == port(endpoint(live(agent))) ? at.getPort() : on);
        RMIConnection usable = new RMIConnectionImpl_Stub(unicastRef(ref));
        keepAlive(ref);
        return usable;
    }

    private Fault noRegistry(Throwable failed) {
        Fault why = unreachable(failed);
        return new Fault(why.kind, host + ":" + port + ": " + why.getMessage());
    }

    private Fault unreachable(Throwable failed) {
        Fault inner = Fault.in(failed);
        if (inner instanceof RefusedClass) {
            return new Fault(Fault.UNREACHABLE, "what answers there is no JMX agent: " + inner.getMessage());
        }
        if (inner != null) {
            return inner;
        }
        if (isUntrusted(failed)) {
            String why = Fault.text(failed);
            // The JDK reports this only in the message.
            boolean misnamed = why.contains("No name matching") || why.contains("No subject alternative");
            return new Fault(Fault.UNREACHABLE, misnamed
                    ? "its certificate is not for `" + serverName + "`; if it is for another name, set `tls_server_name`: " + why
                    : "its certificate is not trusted: " + why);
        }
        if (Fault.has(failed, java.net.SocketTimeoutException.class)) {
            return new Fault(Fault.TIMED_OUT, "no answer in time: " + Fault.text(failed));
        }
        if (failed instanceof ConnectIOException && String.valueOf(failed.getMessage()).startsWith("non-JRMP")) {
            return new Fault(Fault.UNREACHABLE, "what answers there does not speak RMI, or wants TLS");
        }
        // The messages of these exceptions say it all.
        return new Fault(Fault.UNREACHABLE, Fault.text(failed).replaceFirst("^(IO|Connect|NoRouteToHost)Exception: ", ""));
    }

    private RemoteObject agent() throws Exception {
        Object found;
        try {
            found = look(wire);
        } catch (RemoteException failed) {
            if (!tls || !Fault.has(failed, SSLException.class) || isUntrusted(failed)) {
                throw noRegistry(failed);
            }
            // If only the agent uses TLS, its registry does not. That is fine: the registry gets no secrets, and the agent that it names must
            // show its certificate.
            try {
                found = look(new Wire(this, false));
            } catch (RemoteException again) {
                throw noRegistry(failed);
            }
        } catch (NotBoundException unknown) {
            throw new Fault(Fault.UNREACHABLE, "its registry has no `" + name + "`");
        }
        RemoteObject stub = found instanceof RMIServer ? remote(found) : null;
        if (stub == null) {
            String what = found == null ? "nothing" : "a " + found.getClass().getName();
            throw new Fault(Fault.UNREACHABLE, "what its registry has as `" + name + "` is no JMX agent but " + what);
        }
        if (!tls && factory(stub) != null) {
            throw new Fault(Fault.INVALID, "the JVM speaks TLS only: its profile needs `tls: true`");
        }
        return stub;
    }

    private Object look(Wire by) throws RemoteException, NotBoundException {
        refill(Memory.AGENT_BYTES_MAX);
        return LocateRegistry.getRegistry(host, port, by).lookup(name);
    }

    private static boolean isUntrusted(Throwable failed) {
        return Fault.has(failed, java.security.cert.CertificateException.class);
    }

    /** The object that knows the address of a stub: the stub itself, or the handler behind a proxy. */
    private static RemoteObject remote(Object stub) {
        Object holder = Proxy.isProxyClass(stub.getClass()) ? Proxy.getInvocationHandler(stub) : stub;
        return holder instanceof RemoteObject ? (RemoteObject) holder : null;
    }

    // A stub contains the address that the JVM reports. The following methods create a stub for the same object that connects through our {@link Wire}.

    private static RMIClientSocketFactory factory(RemoteObject stub) throws Exception {
        Object endpoint = endpoint(live(stub));
        return (RMIClientSocketFactory) endpoint.getClass().getMethod("getClientSocketFactory").invoke(endpoint);
    }

    private static Object live(RemoteObject stub) throws Exception {
        RemoteRef ref = stub.getRef();
        return ref.getClass().getMethod("getLiveRef").invoke(ref);
    }

    private static Object endpoint(Object live) throws Exception {
        Field field = live.getClass().getDeclaredField("ep");
        field.setAccessible(true);
        return field.get(live);
    }

    private static int port(Object endpoint) throws Exception {
        return ((Integer) endpoint.getClass().getMethod("getPort").invoke(endpoint)).intValue();
    }

    private Object liveRef(RemoteObject stub, String at, int on) throws Exception {
        Object live = live(stub);
        Object endpoint = endpoint(live);
        Class<?> type = endpoint.getClass();
        Constructor<?> make = null;
        for (Constructor<?> constructor : type.getConstructors()) {
            if (constructor.getParameterTypes().length == 4) {
                make = constructor;
            }
        }
        Object ours = make.newInstance(at, on, wire, null);
        ObjID id = (ObjID) live.getClass().getMethod("getObjID").invoke(live);
        Class<?> interfaced = Class.forName("sun.rmi.transport.Endpoint");
        return live.getClass().getConstructor(ObjID.class, interfaced, boolean.class).newInstance(id, ours, false);
    }

    private static RemoteRef unicastRef(Object live) throws Exception {
        return (RemoteRef) Class.forName("sun.rmi.server.UnicastRef").getConstructor(live.getClass()).newInstance(live);
    }

    /** Tells the JVM that its side of the connection is in use. The runtime only does this for stubs that it created itself. */
    private static void keepAlive(Object live) throws Exception {
        Class<?> client = Class.forName("sun.rmi.transport.DGCClient");
        Class<?> interfaced = Class.forName("sun.rmi.transport.Endpoint");
        Method register = client.getDeclaredMethod("registerRefs", interfaced, List.class);
        register.setAccessible(true);
        register.invoke(null, endpoint(live), Collections.singletonList(live));
    }

    synchronized SSLContext sslContext() throws IOException {
        if (context != null) {
            return context;
        }
        try {
            TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trust.init(trustStore.length == 0 ? null : store());
            SSLContext made = SSLContext.getInstance("TLS");
            made.init(null, trust.getTrustManagers(), null);
            context = made;
            return made;
        } catch (Exception wrong) {
            throw new Fault(Fault.INVALID, "the trust store is of no use: " + Fault.text(wrong));
        }
    }

    private KeyStore store() throws Exception {
        KeyStore made = KeyStore.getInstance(KeyStore.getDefaultType());
        made.load(null, null);
        int number = 0;
        for (Certificate one : CertificateFactory.getInstance("X.509").generateCertificates(new ByteArrayInputStream(trustStore))) {
            made.setCertificateEntry("trusted" + number++, one);
        }
        if (number == 0) {
            throw new Fault(Fault.INVALID, "there is no certificate in it");
        }
        return made;
    }
}
