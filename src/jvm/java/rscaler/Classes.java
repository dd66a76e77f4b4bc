package rscaler;

import java.lang.reflect.Array;
import java.lang.reflect.Proxy;
import java.rmi.server.RMIClassLoaderSpi;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;

/**
 * Decides which classes are accepted from JVMs: only those that answers consist of. RMI asks this class for each class that a JVM names, before it reads
 * any of its data. It is named in a system property, so it must be public and have a public constructor.
 *
 * <p>If it takes too long to read a class of the JDK, compared with the size of the data, one of our classes is read in its place: see {@link HashMap}.
 */
public final class Classes extends RMIClassLoaderSpi {
    /** Classes of the JDK that only read their fields and run no other code. */
    private static final Set<String> TAKEN = new java.util.HashSet<String>(Arrays.asList(
            // Values.
            "java.lang.Object", "java.lang.String", "java.lang.Number", "java.lang.Boolean", "java.lang.Character", "java.lang.Byte", "java.lang.Short",
            "java.lang.Integer", "java.lang.Long", "java.lang.Float", "java.lang.Double", "java.lang.Enum", "java.math.BigDecimal",
            "java.util.concurrent.atomic.AtomicBoolean", "java.util.concurrent.atomic.AtomicInteger",
            "java.util.concurrent.atomic.AtomicLong", "java.util.concurrent.TimeUnit", "java.util.Date", "java.sql.Timestamp", "java.util.UUID",
            "java.sql.Date", "java.sql.Time", "java.util.concurrent.atomic.AtomicReference",
            "java.time.Ser", "java.util.concurrent.atomic.DoubleAdder$SerializationProxy", "java.util.concurrent.atomic.LongAdder$SerializationProxy",
            // Enums of the JDK, and the collections of enums. An application's own enum can't be read without its class.
            "java.lang.Thread$State", "java.lang.management.MemoryType", "java.time.DayOfWeek", "java.time.Month", "java.time.temporal.ChronoUnit",
            "java.util.EnumMap", "java.util.EnumSet$SerializationProxy",
            // Collections that don't hash their elements.
            "java.util.ArrayList", "java.util.Arrays$ArrayList", "java.util.LinkedList", "java.util.Vector", "java.util.Stack", "java.util.ArrayDeque",
            "java.util.concurrent.CopyOnWriteArrayList", "java.util.TreeMap", "java.util.TreeSet", "java.lang.String$CaseInsensitiveComparator",
            "java.util.Collections$EmptyList", "java.util.Collections$EmptyMap", "java.util.Collections$EmptySet",
            "java.util.Collections$SingletonList", "java.util.Collections$SingletonMap", "java.util.Collections$SingletonSet",
            "java.util.Collections$SynchronizedCollection", "java.util.Collections$SynchronizedList", "java.util.Collections$SynchronizedMap",
            "java.util.Collections$SynchronizedRandomAccessList", "java.util.Collections$SynchronizedSet",
            "java.util.Collections$UnmodifiableCollection", "java.util.Collections$UnmodifiableList", "java.util.Collections$UnmodifiableMap",
            "java.util.Collections$UnmodifiableRandomAccessList", "java.util.Collections$UnmodifiableSet",
            "java.util.Collections$UnmodifiableSortedMap", "java.util.Collections$UnmodifiableSortedSet",
            // Types of array elements.
            "java.io.Serializable", "java.lang.CharSequence", "java.lang.Comparable", "java.util.Collection", "java.util.List", "java.util.Map",
            "java.util.Set",
            // Used by the serialized form of ConcurrentHashMap in older versions.
            "java.util.concurrent.ConcurrentHashMap$Segment", "java.util.concurrent.locks.AbstractOwnableSynchronizer",
            "java.util.concurrent.locks.AbstractQueuedSynchronizer", "java.util.concurrent.locks.ReentrantLock",
            "java.util.concurrent.locks.ReentrantLock$NonfairSync", "java.util.concurrent.locks.ReentrantLock$Sync",
            // JMX.
            "javax.management.Attribute", "javax.management.AttributeList", "javax.management.ObjectInstance",
            // Leases of connections.
            "java.rmi.dgc.Lease", "java.rmi.dgc.VMID", "java.rmi.server.UID",
            // Errors.
            "java.lang.StackTraceElement", "java.lang.ThreadDeath", "java.lang.Throwable"));

    /**
     * Agents and their connections. They are only accepted while a connection is made: for each address in such an object, the JDK starts a thread that
     * connects to it.
     */
    private static final Set<String> AGENTS = new java.util.HashSet<String>(Arrays.asList(
            "java.lang.reflect.Proxy", "java.rmi.server.RemoteObject", "java.rmi.server.RemoteObjectInvocationHandler", "java.rmi.server.RemoteStub",
            "javax.management.remote.rmi.RMIConnectionImpl_Stub", "javax.management.remote.rmi.RMIServerImpl_Stub",
            "javax.rmi.ssl.SslRMIClientSocketFactory"));

    /** Set in a thread that is making a connection. */
    static final ThreadLocal<Boolean> CONNECTS = new ThreadLocal<Boolean>();

    /** Interfaces of agents and connections, which are sent without a class of their own. */
    private static final Set<String> REMOTE = new java.util.HashSet<String>(Arrays.asList(
            "java.rmi.Remote", "javax.management.remote.rmi.RMIConnection", "javax.management.remote.rmi.RMIServer"));

    private static final int DIMENSIONS_MAX = 8;
    private static final Map<String, Class<?>> LOADED = new java.util.concurrent.ConcurrentHashMap<String, Class<?>>();

    static {
        ours("java.math.", BigInteger.class);
        ours("java.util.", CollSer.class, HashMap.class, HashSet.class, Hashtable.class, LinkedHashMap.class, LinkedHashSet.class, Properties.class);
        ours("java.util.concurrent.", ConcurrentHashMap.class);
        ours("javax.management.", ImmutableDescriptor.class, MBeanAttributeInfo.class, MBeanConstructorInfo.class, MBeanFeatureInfo.class, MBeanInfo.class,
                MBeanNotificationInfo.class, MBeanOperationInfo.class, MBeanParameterInfo.class, ObjectName.class);
        ours("javax.management.modelmbean.", DescriptorSupport.class, ModelMBeanAttributeInfo.class, ModelMBeanConstructorInfo.class,
                ModelMBeanInfoSupport.class, ModelMBeanNotificationInfo.class, ModelMBeanOperationInfo.class);
        ours("javax.management.openmbean.", ArrayType.class, CompositeData.class, CompositeDataSupport.class, CompositeType.class,
                OpenMBeanAttributeInfoSupport.class, OpenMBeanConstructorInfoSupport.class, OpenMBeanInfoSupport.class, OpenMBeanOperationInfoSupport.class,
                OpenMBeanParameterInfoSupport.class, OpenType.class, SimpleType.class, TabularData.class, TabularDataSupport.class, TabularType.class);
    }

    /** Registers our classes, which are read in place of the classes with the same names in package `from`. */
    private static void ours(String from, Class<?>... classes) {
        for (Class<?> one : classes) {
            LOADED.put(from + one.getSimpleName(), one);
        }
    }

    /** The name under which a JVM sent an object that was read as this class. */
    static String sent(Class<?> read) {
        for (Map.Entry<String, Class<?>> loaded : LOADED.entrySet()) {
            if (loaded.getValue() == read) {
                return loaded.getKey();
            }
        }
        return read.getName();
    }

    public Classes() {}

    @Override
    public Class<?> loadClass(String codebase, String name, ClassLoader loader) throws ClassNotFoundException {
        if (AGENTS.contains(name) && CONNECTS.get() == null) {
            Classes.<RuntimeException>refuse(name);
        }
        Class<?> known = LOADED.get(name);
        if (known == null) {
            known = name.startsWith("[") ? array(name) : plain(name);
            LOADED.put(name, known);
        }
        return known;
    }

    private static Class<?> plain(String name) throws ClassNotFoundException {
        if (!TAKEN.contains(name) && !AGENTS.contains(name) && !isThrown(name)) {
            Classes.<RuntimeException>refuse(name);
        }
        return Class.forName(name, false, Classes.class.getClassLoader());
    }

    /** An array of accepted classes or of primitives: `[[Ljava.lang.String;`, `[I`. */
    private Class<?> array(String name) throws ClassNotFoundException {
        int dimensions = name.lastIndexOf('[') + 1;
        if (dimensions > DIMENSIONS_MAX) {
            Classes.<RuntimeException>refuse("array of " + dimensions + " dimensions");
        }
        if (!name.endsWith(";")) {
            return Class.forName(name, false, null);
        }
        Class<?> element = loadClass(null, name.substring(dimensions + 1, name.length() - 1), null);
        // These are converted to the JDK's classes when they are read.
        element = element == BigInteger.class ? java.math.BigInteger.class : element == ObjectName.class ? javax.management.ObjectName.class : element;
        return Array.newInstance(element, new int[dimensions]).getClass();
    }

    /** The JDK's exceptions. The excluded one calls `toString` on its content when it is read, which may take forever. */
    private static boolean isThrown(String name) {
        return (name.startsWith("java.") || name.startsWith("javax."))
                && (name.endsWith("Exception") || name.endsWith("Error"))
                && !name.equals("javax.management.BadAttributeValueExpException");
    }

    /**
     * Stops reading at once. A ClassNotFoundException would not: the rest of the answer would be read without the object. RMI declares no other exception.
     */
    @SuppressWarnings("unchecked")
    private static <T extends Throwable> void refuse(String name) throws T {
        throw (T) new RefusedClass(name);
    }

    @Override
    public Class<?> loadProxyClass(String codebase, String[] interfaces, ClassLoader loader) throws ClassNotFoundException {
        Class<?>[] found = new Class<?>[interfaces.length];
        for (int i = 0; i < found.length; i++) {
            if (!REMOTE.contains(interfaces[i]) || CONNECTS.get() == null) {
                Classes.<RuntimeException>refuse(interfaces[i]);
            }
            found[i] = Class.forName(interfaces[i], false, Classes.class.getClassLoader());
        }
        return Proxy.getProxyClass(Classes.class.getClassLoader(), found);
    }

    @Override
    public ClassLoader getClassLoader(String codebase) {
        return Classes.class.getClassLoader();
    }

    /** Tells the JVM that it can't load the classes of our objects from anywhere. */
    @Override
    public String getClassAnnotation(Class<?> of) {
        return null;
    }
}
