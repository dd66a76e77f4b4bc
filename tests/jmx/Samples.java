import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.Arrays;
import java.util.Collections;
import java.util.Date;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import javax.management.Attribute;
import javax.management.AttributeList;
import javax.management.AttributeNotFoundException;
import javax.management.DynamicMBean;
import javax.management.MBeanAttributeInfo;
import javax.management.MBeanInfo;
import javax.management.openmbean.CompositeDataSupport;
import javax.management.openmbean.CompositeType;
import javax.management.openmbean.OpenDataException;
import javax.management.openmbean.OpenType;
import javax.management.openmbean.SimpleType;
import javax.management.openmbean.TabularDataSupport;
import javax.management.openmbean.TabularType;

/** An MBean with values of many types, and with the mistakes that MBeans of real programs have. */
public class Samples implements DynamicMBean {
    enum Mistake { NONE, BARE_VALUES, NULL_LIST, THROWS, NO_DESCRIPTION }

    private final Map<String, Object> values = new TreeMap<>();
    private Mistake mistake = Mistake.NONE;

    static void register() throws OpenDataException {
        for (Mistake mistake : Mistake.values()) {
            Samples sloppy = new Samples();
            sloppy.values.put("Count", 21L);
            Fixture.register(sloppy, "sloppy:type=" + mistake);
            sloppy.mistake = mistake;
        }
        Samples samples = new Samples();
        Map<String, Object> values = samples.values;
        LongAdder adder = new LongAdder();
        adder.add(12);
        values.put("Byte", (byte) -3);
        values.put("Long", 1L << 40);
        values.put("Float", 0.1f);
        values.put("Double", 1e-7);
        values.put("NaN", Double.NaN);
        values.put("Infinite", Float.POSITIVE_INFINITY);
        values.put("Char", '7');
        values.put("BigInteger", BigInteger.TEN.pow(20));
        values.put("BigDecimal", new BigDecimal("1.25"));
        values.put("AtomicLong", new AtomicLong(11));
        values.put("AtomicBoolean", new AtomicBoolean(true));
        values.put("Adder", adder);
        values.put("Date", new Date(1_700_000_000_123L));
        values.put("Day", new java.sql.Date(1_700_000_000_123L));
        values.put("Reference", new java.util.concurrent.atomic.AtomicReference<>(2.5));
        values.put("Dates", Collections.singletonMap("a/b", new Date(1234)));
        values.put("Texts", new String[] {" -1.5e2 ", "true", "1d", "10f", "0x1p3", "1,000", "1.2.3", "inf", "NaN", "1e999", "", "2026-01-02T03:04:05Z"});
        values.put("Set", new LinkedHashSet<>(Arrays.asList(4, 5)));
        values.put("ByNumber", new HashMap<>(Collections.singletonMap(200, 11L)));
        values.put("Sorted", new TreeMap<>(Collections.singletonMap(404L, 13)));
        values.put("ByFlag", Collections.singletonMap(true, 14));
        Map<String, Object> dotted = new HashMap<>();
        dotted.put("a.b", Collections.singletonMap("x", 1));
        dotted.put("a", Collections.singletonMap("b", Collections.singletonMap("c", 15)));
        values.put("Dotted", dotted);
        values.put("Table", table());
        values.put("Unsendable", new Unsendable());
        Fixture.register(samples, "samples:type=Samples");
        Fixture.register(new Shop(), "samples:type=Shop");
    }

    public interface ShopMBean {
        Pool getPool();
        int getBorrowed();
        AtomicLong getOrders();
    }

    /** Like a `DataSource`, whose getter `getConnection` has an effect. */
    public static class Pool {
        volatile int borrowed;

        public int getConnection() { return ++borrowed; }
    }

    public static class Shop implements ShopMBean {
        private final Pool pool = new Pool();
        private final AtomicLong orders = new AtomicLong(5);

        public Pool getPool() { return pool; }
        public int getBorrowed() { return pool.borrowed; }
        public AtomicLong getOrders() { return orders; }
    }

    /** A table whose index has two parts. */
    private static Object table() throws OpenDataException {
        String[] names = {"host", "port", "open"};
        CompositeType row = new CompositeType("row", "row", names, names, new OpenType<?>[] {SimpleType.STRING, SimpleType.INTEGER, SimpleType.LONG});
        TabularDataSupport table = new TabularDataSupport(new TabularType("table", "table", row, new String[] {"host", "port"}));
        table.put(new CompositeDataSupport(row, names, new Object[] {"db", 5432, 16L}));
        return table;
    }

    /** Fails while RMI or Jolokia write it, like a collection that another thread changes. */
    public static class Unsendable extends HashMap<String, Object> {
        private Object writeReplace() { throw new java.util.ConcurrentModificationException(); }
        @Override
        public int size() { throw new java.util.ConcurrentModificationException(); }
    }

    @Override
    public Object getAttribute(String name) throws AttributeNotFoundException {
        if (!values.containsKey(name)) {
            throw new AttributeNotFoundException(name);
        }
        return values.get(name);
    }

    @Override
    public AttributeList getAttributes(String[] names) {
        if (mistake == Mistake.THROWS) {
            throw new UnsupportedOperationException();
        }
        AttributeList list = new AttributeList();
        for (String name : names) {
            if (values.containsKey(name)) {
                list.add(mistake == Mistake.BARE_VALUES ? values.get(name) : (Object) new Attribute(name, values.get(name)));
            }
        }
        return mistake == Mistake.NULL_LIST ? null : list;
    }

    @Override
    public MBeanInfo getMBeanInfo() {
        if (mistake == Mistake.NO_DESCRIPTION) {
            throw new IllegalStateException("not yet started");
        }
        MBeanAttributeInfo[] attributes =
                values.keySet().stream().map(name -> new MBeanAttributeInfo(name, "java.lang.Object", "", true, false, false)).toArray(MBeanAttributeInfo[]::new);
        return new MBeanInfo("Samples", "", attributes, null, null, null);
    }

    @Override
    public void setAttribute(Attribute attribute) {}
    @Override
    public AttributeList setAttributes(AttributeList attributes) { return attributes; }
    @Override
    public Object invoke(String operation, Object[] arguments, String[] signature) { return null; }
}
