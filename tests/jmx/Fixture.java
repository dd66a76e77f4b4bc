import java.lang.management.ManagementFactory;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.rmi.Remote;
import java.rmi.RemoteException;
import java.rmi.registry.LocateRegistry;
import java.rmi.server.ObjID;
import java.rmi.server.RemoteRef;
import java.rmi.server.UnicastRemoteObject;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Date;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Hashtable;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.LinkedList;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import javax.management.Attribute;
import javax.management.AttributeList;
import javax.management.Descriptor;
import javax.management.DynamicMBean;
import javax.management.MBeanAttributeInfo;
import javax.management.MBeanInfo;
import javax.management.MBeanServer;
import javax.management.MXBean;
import javax.management.MalformedObjectNameException;
import javax.management.ObjectName;
import javax.management.StandardMBean;
import javax.management.modelmbean.DescriptorSupport;
import javax.management.openmbean.CompositeType;
import javax.management.openmbean.OpenDataException;
import javax.management.openmbean.OpenType;
import javax.management.openmbean.SimpleType;
import javax.management.remote.JMXAuthenticator;
import javax.management.remote.JMXConnectorServer;
import javax.management.remote.JMXConnectorServerFactory;
import javax.management.remote.JMXServiceURL;
import javax.management.remote.rmi.RMIConnectorServer;
import javax.management.remote.rmi.RMIServerImpl_Stub;
import javax.rmi.ssl.SslRMIClientSocketFactory;
import javax.rmi.ssl.SslRMIServerSocketFactory;
import javax.security.auth.Subject;

/** A JVM with working and misbehaving MBeans. It ends when its standard input is closed. */
public class Fixture {
    @MXBean
    public interface OperationsMXBean {
        String greet(String name, int times);
        int sum(int[] numbers);
        String fail();
        long sleep(long ms);
        void reset();
        void addMany(int count);
        void removeLate();
    }

    @MXBean
    public interface ThingMXBean extends OperationsMXBean {
        long getCount();
        boolean isOn();
        String getNumberText();
        String getText();
        double getBroken();
        byte[] getHuge();
        String getHugeText();
        long getSlow();
        String getNothing();
        Map<String, Integer> getTable();
    }

    public static class Thing implements ThingMXBean {
        private final AtomicLong count = new AtomicLong(100);

        public long getCount() { return count.addAndGet(10); }
        public boolean isOn() { return true; }
        public String getNumberText() { return " 42.5 "; }
        public String getText() { return "some words"; }
        public double getBroken() { throw new IllegalStateException("it is broken"); }
        public byte[] getHuge() { return new byte[50 << 20]; }
        public String getHugeText() { return text(50 << 20); }
        private static String text(int length) {
            byte[] bytes = new byte[length];
            Arrays.fill(bytes, (byte) 'x');
            return new String(bytes, java.nio.charset.StandardCharsets.ISO_8859_1);
        }
        public long getSlow() { return sleep(60_000); }
        public String getNothing() { return null; }
        public Map<String, Integer> getTable() {
            Map<String, Integer> table = new HashMap<>();
            table.put("a.b", 7);
            table.put("c", 8);
            return table;
        }
        public String greet(String name, int times) {
            StringBuilder text = new StringBuilder();
            for (int i = 0; i < times; i++) {
                text.append("hello ").append(name).append('\n');
            }
            return text.toString();
        }
        public int sum(int[] numbers) { return Arrays.stream(numbers).sum(); }
        public String fail() { throw new IllegalArgumentException("not like this"); }
        public long sleep(long ms) {
            try {
                Thread.sleep(ms);
            } catch (InterruptedException ended) {
                Thread.currentThread().interrupt();
            }
            return ms;
        }
        public void reset() { count.set(0); }
        public void addMany(int many) {
            for (int i = 0; i < many; i++) {
                register(new Small(), "many:type=Small,number=" + i);
            }
        }
        public void removeLate() {
            try {
                server().unregisterMBean(new ObjectName("fixture:type=Late"));
            } catch (Exception wrong) {
                throw new IllegalStateException(wrong);
            }
        }
    }

    public interface SmallMBean {
        int getValue();
    }

    public static class Small implements SmallMBean {
        public int getValue() { return 1; }
    }

    /** A class that is not part of the JDK, and that the reader does not know. */
    public static class Own implements java.io.Serializable {}

    public interface OddMBean {
        Object getOwn();
        Object getLinked();
        Object hoard();
        int getFine();
    }

    public static class Odd implements OddMBean {
        public Object getOwn() { return new Own(); }
        /** Slightly below the maximum size of attributes that are read. */
        public Object getLinked() { return LINKED; }
        private static final Object LINKED = list(1_000_000);
        /** An answer with the maximum number of bytes, which needs more than twenty times as much memory when it is read. */
        public synchronized Object hoard() {
            if (hoard == null) {
                hoard = list(7_000_000);
            }
            return hoard;
        }
        private Object hoard;
        static Object list(int length) { return new LinkedList<>(Collections.nCopies(length, (Object) null)); }
        public int getFine() { return 3; }
    }

    /** Answers that a careful reader reads at once. A careless one never finishes. */
    public interface HostileMBean {
        Object getSets();
        Object getMaps();
        Object getQueue();
        Object getLaughs();
        Object getDescriptors();
        Object getInfos();
        Object getTypes();
        Object getNames();
        Object getAgents();
    }

    public static class Hostile implements HostileMBean {
        public Object getSets() {
            Set<Object> sets = new HashSet<>();
            Set<Object> one = sets;
            Set<Object> two = new HashSet<>();
            for (int i = 0; i < 100; i++) {
                Set<Object> left = new HashSet<>(Collections.singleton("foo"));
                Set<Object> right = new HashSet<>();
                Collections.addAll(one, left, right);
                Collections.addAll(two, left, right);
                one = left;
                two = right;
            }
            return sets;
        }
        public Object getMaps() {
            Map<Object, Object> maps = new HashMap<>();
            Map<Object, Object> one = maps;
            Map<Object, Object> two = new HashMap<>();
            for (int i = 0; i < 100; i++) {
                Map<Object, Object> left = new HashMap<>(Collections.singletonMap("foo", "foo"));
                Map<Object, Object> right = new HashMap<>();
                for (Map<Object, Object> map : Arrays.asList(one, two)) {
                    map.put(left, 1);
                    map.put(right, 1);
                }
                one = left;
                two = right;
            }
            return maps;
        }
        /** A class of the JDK that many attacks begin with: when it is read, it calls a comparator that the sender has chosen. */
        public Object getQueue() { return new PriorityQueue<>(Arrays.asList(1, 2)); }
        /** A list of nested lists. As text it would have 2^60 words. */
        public Object getLaughs() {
            Object list = "ha";
            for (int i = 0; i < 60; i++) {
                list = new ArrayList<>(Arrays.asList(list, list));
            }
            return list;
        }
        public Object getDescriptors() { return many(Object.class, Costly.DESCRIPTOR::clone); }
        public Object getInfos() { return many(MBeanAttributeInfo.class, Costly::attribute); }
        public Object getTypes() { return many(OpenType.class, Costly::type); }
        /** Long names take long to parse. */
        public Object getNames() { return Costly.NAME; }
        /** For each of these agents, the reader's JDK starts a thread that connects to it. */
        public Object getAgents() {
            Object[] agents = new Object[500];
            Arrays.setAll(agents, i -> agent(20_000 + i));
            return agents;
        }
        private static Object agent(int port) {
            try {
                String transport = "sun.rmi.transport.";
                Object address = Class.forName(transport + "tcp.TCPEndpoint").getConstructor(String.class, int.class).newInstance("127.0.0.1", port);
                Class<?> live = Class.forName(transport + "LiveRef");
                Object to = live.getConstructor(ObjID.class, Class.forName(transport + "Endpoint"), boolean.class).newInstance(new ObjID(), address, false);
                return new RMIServerImpl_Stub((RemoteRef) Class.forName("sun.rmi.server.UnicastRef").getConstructor(live).newInstance(to));
            } catch (ReflectiveOperationException wrong) {
                throw new IllegalStateException(wrong);
            }
        }
    }

    /** Texts that are cheap to send and expensive to read: each is sent once and used thousands of times, and they differ only at their ends. */
    static class Costly {
        private static final String[] NAMES = new String[16];
        static final Descriptor DESCRIPTOR;

        static {
            for (int i = 0; i < NAMES.length; i++) {
                NAMES[i] = Thing.text(25_000) + (char) ('a' + i);
            }
            DESCRIPTOR = new DescriptorSupport(NAMES, NAMES);
        }

        static final ObjectName NAME;

        static {
            StringBuilder name = new StringBuilder("a:b=c");
            for (int i = 0; i < 20_000; i++) {
                name.append(",k").append(i).append("=v");
            }
            try {
                NAME = new ObjectName(name.toString());
            } catch (MalformedObjectNameException wrong) {
                throw new IllegalStateException(wrong);
            }
        }

        static MBeanAttributeInfo attribute() {
            return new MBeanAttributeInfo(NAMES[0], "int", "", true, false, false, (Descriptor) DESCRIPTOR.clone());
        }

        /** A type whose description begins with many spaces, which the JDK removes when it reads it. No constructor accepts such a description. */
        static OpenType<?> type() {
            try {
                OpenType<?> type = new CompositeType("a", "b", new String[] {"c"}, new String[] {"d"}, new OpenType<?>[] {SimpleType.LONG});
                Field description = OpenType.class.getDeclaredField("description");
                description.setAccessible(true);
                description.set(type, SPACES);
                return type;
            } catch (OpenDataException | ReflectiveOperationException wrong) {
                throw new IllegalStateException(wrong);
            }
        }

        private static final String SPACES = Thing.text(400_000).replace('x', ' ') + "x";
    }

    static <T> T[] many(Class<T> kind, Supplier<T> one) {
        @SuppressWarnings("unchecked")
        T[] many = (T[]) Array.newInstance(kind, 2000);
        Arrays.setAll(many, i -> one.get());
        return many;
    }

    /** An MBean whose attributes all have the same long name, with descriptors that take long to read. */
    public static class Described implements DynamicMBean {
        @Override
        public MBeanInfo getMBeanInfo() {
            return new MBeanInfo("Described", "of many", many(MBeanAttributeInfo.class, Costly::attribute), null, null, null);
        }
        @Override
        public Object getAttribute(String name) { return 1; }
        @Override
        public void setAttribute(Attribute attribute) {}
        @Override
        public AttributeList getAttributes(String[] names) { return new AttributeList(); }
        @Override
        public AttributeList setAttributes(AttributeList attributes) { return attributes; }
        @Override
        public Object invoke(String operation, Object[] arguments, String[] signature) { return null; }
    }

    /** Collections of all common kinds. */
    public interface KindsMBean {
        Object getKinds();
    }

    public static class Kinds implements KindsMBean {
        public Object getKinds() {
            Map<String, Object> kinds = new LinkedHashMap<>();
            Properties properties = new Properties();
            properties.setProperty("key", "value");
            kinds.put("hash", new HashMap<>(Collections.singletonMap("key", 1)));
            kinds.put("table", new Hashtable<>(Collections.singletonMap("key", 2)));
            kinds.put("properties", properties);
            kinds.put("concurrent", new ConcurrentHashMap<>(Collections.singletonMap("key", 3)));
            kinds.put("tree", Collections.unmodifiableMap(new TreeMap<>(Collections.singletonMap("key", 4))));
            kinds.put("states", new EnumMap<>(Collections.singletonMap(Thread.State.BLOCKED, 7)));
            kinds.put("enums", EnumSet.of(Thread.State.NEW));
            kinds.put("set", new LinkedHashSet<>(Arrays.asList("a", "b")));
            kinds.put("list", immutable(List.class, 5));
            kinds.put("immutable", immutable(Set.class, 6));
            kinds.put("date", new Date(0).getTime());
            return kinds;
        }

        /** The result of `List.of` and similar methods, if this Java version has them. */
        private static Object immutable(Class<?> kind, Object element) {
            try {
                return kind.getMethod("of", Object.class).invoke(null, element);
            } catch (ReflectiveOperationException old) {
                return Collections.singletonList(element);
            }
        }
    }

    public interface GuardMBean {
        long getLogins();
    }

    /** Accepts every login and counts them. A client that is counted has sent a password. */
    public static class Guard implements GuardMBean, JMXAuthenticator {
        private final AtomicLong logins = new AtomicLong();

        public long getLogins() { return logins.get(); }

        @Override
        public Subject authenticate(Object credentials) {
            logins.incrementAndGet();
            return new Subject();
        }
    }

    public interface Stranger extends Remote {}

    /** An object in a registry that is not a JMX agent. */
    public static class Trap extends UnicastRemoteObject implements Stranger {
        Trap() throws RemoteException {}
    }

    static void guard(int port) throws Exception {
        Guard guard = new Guard();
        register(guard, "fixture:type=Guard");
        Map<String, Object> by = new HashMap<>();
        by.put(JMXConnectorServer.AUTHENTICATOR, guard);
        by.put(RMIConnectorServer.RMI_CLIENT_SOCKET_FACTORY_ATTRIBUTE, new SslRMIClientSocketFactory());
        by.put(RMIConnectorServer.RMI_SERVER_SOCKET_FACTORY_ATTRIBUTE, new SslRMIServerSocketFactory());
        listen(port, by);
    }

    static void listen(int port, Map<String, Object> by) throws Exception {
        LocateRegistry.createRegistry(port);
        JMXServiceURL url = new JMXServiceURL("service:jmx:rmi:///jndi/rmi://127.0.0.1:" + port + "/jmxrmi");
        JMXConnectorServerFactory.newJMXConnectorServer(url, by, server()).start();
    }

    static MBeanServer server() { return ManagementFactory.getPlatformMBeanServer(); }

    static void register(Object bean, String name) {
        try {
            server().registerMBean(bean, new ObjectName(name));
        } catch (Exception wrong) {
            throw new IllegalStateException(wrong);
        }
    }

    public static void main(String[] args) throws Exception {
        register(new Thing(), "fixture:type=Thing");
        // Without the slow and the huge attributes, for which a page would wait each time.
        register(new StandardMBean(new Thing(), OperationsMXBean.class, true), "fixture.quick:type=Operations");
        register(new Odd(), "fixture:type=Odd");
        register(new Hostile(), "fixture:type=Hostile");
        register(new Described(), "fixture:type=Described");
        register(new Kinds(), "fixture:type=Kinds");
        register(new Small(), "fixture:type=Late");
        Samples.register();
        for (String more : args) {
            if (more.startsWith("guard=")) {
                guard(Integer.parseInt(more.substring(6)));
            } else if (more.startsWith("trap=")) {
                LocateRegistry.createRegistry(Integer.parseInt(more.substring(5))).bind("jmxrmi", new Trap());
            } else {
                listen(Integer.parseInt(more), null);
            }
        }
        System.out.println("READY");
        System.out.flush();
        while (System.in.read() >= 0) {
        }
        System.exit(0);
    }
}
