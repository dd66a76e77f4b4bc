package rscaler;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.rmi.MarshalledObject;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import javax.management.InstanceNotFoundException;
import javax.management.ObjectName;
import javax.management.remote.rmi.RMIConnection;

/** Reads the values of many MBeans on one connection, with one call for each. A part that fails costs only itself. */
final class Scrape {
    private static final int MBEANS_MAX = 20000;
    private static final int ATTRIBUTES_MAX = 1000;
    /** The names that match a pattern are remembered if they are this few. */
    private static final int REMEMBERED_NAMES_MAX = 100;
    private static final long REMEMBERED_NS = 60L * 1000 * 1000 * 1000;
    /** The types of attributes that may have plain values. Others could not be read, and would spoil the call for their MBean. */
    private static final Pattern PLAIN = Pattern.compile("[a-z]+|java\\.(lang|math|util\\.concurrent\\.atomic)\\.(?!Class|Thread)\\w+"
            + "|java\\.util\\.Date|java\\.util\\.concurrent\\.TimeUnit|java\\.io\\.Serializable|javax\\.management\\.openmbean\\.\\w+");
    private static final String THREADING = "java.lang:type=Threading";
    private static final String NO_TIME = "there was no time for all MBeans: raise `timeout`, or narrow `includeObjectNames`";

    private final Target target;
    private final RMIConnection from;
    private final Reads reads;
    private final long connected = System.nanoTime();
    private final Map<ObjectName, List<ObjectName>> matched = new HashMap<ObjectName, List<ObjectName>>();
    private long matchedUntil = connected;
    /** The plain attributes of each MBean, by a hash of its name: a JVM may have thousands of long names, and the heap is small. */
    private final Map<Long, List<String>> described = new HashMap<Long, List<String>>();
    private final Map<List<String>, List<String>> descriptions = new HashMap<List<String>, List<String>>();
    private long describedUntil = connected;
    private String trouble;

    Scrape(Target target, RMIConnection from, Reads reads) {
        this.target = target;
        this.from = from;
        this.reads = reads;
    }

    void answer(DataInputStream in, DataOutputStream out) throws Exception {
        trouble = null;
        forgetOld();
        List<ObjectName> excluded = new ArrayList<ObjectName>();
        for (String pattern : texts(in)) {
            excluded.add(reads.name(pattern));
        }
        Set<ObjectName> seen = new HashSet<ObjectName>();
        Parts parts = new Parts(out);
        for (int selection = 0, selections = in.readInt(); selection < selections; selection++) {
            ObjectName pattern = reads.name(Jmx.string(in));
            List<String> attributes = texts(in);
            for (ObjectName name : names(pattern)) {
                if (target.isLate() || parts.isFull()) {
                    note(parts.isFull() ? "the MBeans have more values than are read: narrow `includeObjectNames`" : NO_TIME);
                } else if (!matchesAny(excluded, name) && seen.add(name)) {
                    out.writeBoolean(true);
                    out.writeInt(selection);
                    Jmx.string(out, name.toString());
                    read(name, attributes, parts);
                    out.writeBoolean(false);
                }
            }
        }
        out.writeBoolean(false);
        deadlocks(in.readBoolean(), out);
        states(in.readBoolean(), out);
        Jmx.string(out, trouble == null ? "" : trouble);
    }

    private static List<String> texts(DataInputStream in) throws IOException {
        List<String> texts = new ArrayList<String>();
        for (int left = in.readInt(); left > 0; left--) {
            texts.add(Jmx.string(in));
        }
        return texts;
    }

    private static boolean matchesAny(List<ObjectName> patterns, ObjectName name) {
        for (ObjectName pattern : patterns) {
            if (pattern.apply(name)) {
                return true;
            }
        }
        return false;
    }

    /** A JVM that has just started registers more MBeans, so little is remembered of a new connection. */
    private void forgetOld() {
        long now = System.nanoTime();
        if (now - matchedUntil >= 0) {
            matched.clear();
            matchedUntil = now + Math.min(REMEMBERED_NS, (now - connected) / 4);
        }
        if (now - describedUntil >= 0 || described.size() > 2 * MBEANS_MAX) {
            described.clear();
            descriptions.clear();
            describedUntil = now + Math.max(REMEMBERED_NS, Math.min(10 * REMEMBERED_NS, now - connected));
        }
    }

    private void note(String why) {
        trouble = trouble != null ? trouble : why.substring(0, Math.min(why.length(), Jmx.FAULT_CHARS_MAX));
    }

    /** Notes why a part has failed, unless the whole connection has. */
    private void survive(String what, Exception failed) throws Exception {
        Fault fault = Fault.in(failed);
        if (fault == null && Target.isLost(failed, from)) {
            throw failed;
        }
        note(what + ": " + (fault == null ? Fault.text(failed) : fault.getMessage()));
    }

    private List<ObjectName> names(ObjectName pattern) throws Exception {
        List<ObjectName> names = pattern.isPattern() ? matched.get(pattern) : Collections.singletonList(pattern);
        if (names != null) {
            return names;
        }
        try {
            if (target.isLate()) {
                note(NO_TIME);
                return Collections.emptyList();
            }
            target.refill(Memory.ANSWER_BYTES_MAX);
            Reads.Matched found = reads.match(target, from, pattern, MBEANS_MAX);
            if (found.all > MBEANS_MAX) {
                note("of " + found.all + " MBeans that match `" + pattern + "`, " + MBEANS_MAX + " are read");
            } else if (found.all <= REMEMBERED_NAMES_MAX) {
                matched.put(pattern, found.names);
            }
            return found.names;
        } catch (Exception failed) {
            survive("`" + pattern + "`", failed);
            return Collections.emptyList();
        }
    }

    private void read(ObjectName name, List<String> wanted, Parts parts) throws Exception {
        try {
            String[] attributes = (wanted.isEmpty() ? attributes(name) : wanted).toArray(new String[0]);
            Map<String, Object> had = reads.together(target, from, name, attributes);
            for (String attribute : attributes) {
                Object value = had.containsKey(attribute) ? had.remove(attribute) : reads.alone(target, from, name, attribute);
                if (!(value instanceof Fault)) {
                    parts.write(attribute, value);
                    continue;
                }
                // Many MBeans have attributes that always throw, or that are not numbers.
                int kind = ((Fault) value).kind;
                if (kind == Fault.TIMED_OUT || kind == Fault.AUTHENTICATION && !wanted.isEmpty()) {
                    note(target.isLate() ? NO_TIME : "`" + name + "`: " + ((Fault) value).getMessage());
                }
            }
        } catch (InstanceNotFoundException gone) {
            matched.clear();
        } catch (Exception failed) {
            if (!(failed instanceof Fault) || ((Fault) failed).kind != Fault.MISSING) {
                survive("`" + name + "`", failed);
            }
        }
    }

    private List<String> attributes(ObjectName name) throws Exception {
        long hash = 0;
        for (char c : name.getCanonicalName().toCharArray()) {
            hash = (hash ^ c) * 0x100000001b3L + 1;
        }
        List<String> names = described.get(hash);
        if (names != null) {
            return names;
        }
        target.refill(Memory.VALUES_BYTES_MAX);
        names = new ArrayList<String>();
        for (MBeanAttributeInfo attribute : ((MBeanInfo) from.getMBeanInfo(name, null)).attributes) {
            String type = attribute.attributeType;
            boolean isPlain = attribute.isRead && (type == null || type.length() < 100 && PLAIN.matcher(type).matches());
            if (isPlain && attribute.name.length() < 256 && !isLarge(name, attribute.name) && names.size() < ATTRIBUTES_MAX) {
                names.add(attribute.name);
            }
        }
        if (!descriptions.containsKey(names)) {
            descriptions.put(names, names);
        }
        described.put(hash, descriptions.get(names));
        return names;
    }

    /** The JMX exporter leaves these out, too. */
    private static boolean isLarge(ObjectName name, String attribute) {
        boolean isOfRuntime = attribute.equals("SystemProperties") || attribute.endsWith("Path");
        return isOfRuntime && name.toString().equals("java.lang:type=Runtime") || name.getDomain().equals("jdk.management.jfr");
    }

    private Object invoke(String operation, long[] ids) throws Exception {
        if (target.isLate()) {
            throw new Fault(Fault.TIMED_OUT, "what was read before it took all the time");
        }
        target.refill(Memory.ANSWER_BYTES_MAX);
        Object[] arguments = ids == null ? new Object[0] : new Object[] {ids};
        String[] types = ids == null ? new String[0] : new String[] {"[J"};
        try {
            return from.invoke(reads.name(THREADING), operation, new MarshalledObject<Object[]>(arguments), types, null);
        } catch (SecurityException denied) {
            throw new Fault(Fault.AUTHENTICATION, "the JMX user may not call operations: give it `readwrite`, or add "
                    + "`drop: [jvm_threads_deadlocked.*, jvm_threads_state]` to the counter");
        }
    }

    private void deadlocks(boolean isWanted, DataOutputStream out) throws Exception {
        int[] counts = null;
        try {
            if (isWanted) {
                long[] all = (long[]) invoke("findDeadlockedThreads", null);
                // Each search stops the JVM for a moment, and the first one includes the second.
                long[] monitors = all == null ? null : (long[]) invoke("findMonitorDeadlockedThreads", null);
                counts = new int[] {all == null ? 0 : all.length, monitors == null ? 0 : monitors.length};
            }
        } catch (Exception failed) {
            survive("deadlocks are not watched", failed);
        }
        out.writeBoolean(counts != null);
        for (int count : counts == null ? new int[0] : counts) {
            out.writeInt(count);
        }
    }

    private void states(boolean isWanted, DataOutputStream out) throws Exception {
        Map<String, Integer> counts = new TreeMap<String, Integer>();
        try {
            if (isWanted) {
                Object ids = reads.alone(target, from, reads.name(THREADING), "AllThreadIds");
                if (ids instanceof Fault) {
                    throw (Fault) ids;
                }
                for (Object thread : (Object[]) invoke("getThreadInfo", (long[]) ids)) {
                    // A thread that has ended meanwhile is null.
                    String state = thread == null ? null : (String) ((CompositeDataSupport) thread).contents.get("threadState");
                    if (state != null && state.length() < 32) {
                        counts.put(state, counts.containsKey(state) ? counts.get(state) + 1 : 1);
                    }
                }
            }
        } catch (Exception failed) {
            counts.clear();
            survive("the states of threads are not watched", failed);
        }
        out.writeInt(counts.size());
        for (Map.Entry<String, Integer> count : counts.entrySet()) {
            Jmx.string(out, count.getKey());
            out.writeInt(count.getValue());
        }
    }
}
