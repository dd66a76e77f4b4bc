package rscaler;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import javax.management.Attribute;
import javax.management.InstanceNotFoundException;
import javax.management.ObjectName;
import javax.management.remote.rmi.RMIConnection;

/** Describes the MBeans of a JVM as JSON. */
final class Browse {
    private static final int ANSWER_CHARS_MAX = 6 << 20;
    /** The maximum number of attributes and operations that are described for one MBean. */
    private static final int PARTS_MAX = 1000;

    private Browse() {}

    /** The request contains a pattern, the maximum number of MBeans, and the name after which to start. */
    static void browse(Target target, RMIConnection from, DataInputStream in, DataOutputStream out) throws Exception {
        ObjectName pattern = Reads.parse(Jmx.string(in));
        int limit = in.readInt();
        String after = Jmx.string(in);
        boolean values = in.readBoolean();
        Set<ObjectName> all;
        try {
            all = Reads.distinct(from.queryNames(pattern, null, null));
        } catch (OutOfMemoryError many) {
            target.memory.blame(many);
            throw new Fault(Fault.TOO_LARGE, "more MBeans match `" + pattern + "` than can be told: narrow the pattern");
        } catch (IOException failed) {
            if (Fault.large(failed)) {
                throw new Fault(Fault.TOO_LARGE, "more MBeans match `" + pattern + "` than can be told: narrow the pattern");
            }
            throw failed;
        }
        TreeSet<String> names = new TreeSet<String>();
        for (ObjectName name : all) {
            names.add(name.getCanonicalName());
        }
        int count = all.size();
        all = null;
        StringBuilder json = new StringBuilder();
        json.append("{\"matched\":").append(count).append(",\"mbeans\":[");
        int shown = 0;
        String last = null;
        for (String name : names.tailSet(after, false)) {
            if (shown > 0 && target.isLate()) {
                break;
            }
            if (shown == limit || json.length() > ANSWER_CHARS_MAX) {
                break;
            }
            target.refill(Memory.VALUES_BYTES_MAX);
            int begin = json.length();
            String separator = shown > 0 ? "," : "";
            try {
                mbean(target, from, Reads.parse(name), values, json.append(separator));
            } catch (InstanceNotFoundException gone) {
                json.setLength(begin);
                continue;
            } catch (Exception failed) {
                if (Target.isLost(failed, from)) {
                    throw failed;
                }
                json.setLength(begin);
                head(Reads.parse(name), "", "it can't be described: " + shown(target, failed), json.append(separator));
                json.append(",\"attributes\":[],\"operations\":[]}");
            }
            shown++;
            last = name;
        }
        boolean more = last != null && !last.equals(names.last());
        json.append("],\"next\":");
        if (more) {
            Values.text(last, json);
        } else {
            json.append("null");
        }
        Jmx.string(out, json.append('}').toString());
    }

    private static void head(ObjectName name, String className, String description, StringBuilder json) {
        json.append("{\"name\":");
        Values.text(name.toString(), json);
        json.append(",\"domain\":");
        Values.text(name.getDomain(), json);
        json.append(",\"class\":");
        Values.text(className, json);
        json.append(",\"description\":");
        Values.text(description, json);
    }

    private static void mbean(Target target, RMIConnection from, ObjectName name, boolean values, StringBuilder json) throws Exception {
        MBeanInfo info = (MBeanInfo) from.getMBeanInfo(name, null);
        head(name, info.className, info.description, json);
        json.append(",\"attributes\":[");
        MBeanAttributeInfo[] attributes = first(info.attributes);
        Map<String, Object> read = values ? read(target, from, name, attributes) : Collections.<String, Object>emptyMap();
        for (int i = 0; i < attributes.length; i++) {
            MBeanAttributeInfo attribute = attributes[i];
            json.append(i > 0 ? ",{\"name\":" : "{\"name\":");
            Values.text(attribute.name, json);
            json.append(",\"type\":");
            Values.text(attribute.attributeType, json);
            json.append(",\"description\":");
            Values.text(attribute.description, json);
            json.append(",\"readable\":").append(attribute.isRead);
            json.append(",\"writable\":").append(attribute.isWrite);
            if (read.containsKey(attribute.name)) {
                Object value = read.get(attribute.name);
                json.append(value instanceof Fault ? ",\"error\":" : ",\"value\":");
                Values.json(value instanceof Fault ? ((Fault) value).getMessage() : value, json);
            }
            json.append('}');
        }
        json.append("],\"operations\":[");
        MBeanOperationInfo[] operations = first(info.operations);
        for (int i = 0; i < operations.length; i++) {
            json.append(i > 0 ? ",{\"name\":" : "{\"name\":");
            Values.text(operations[i].name, json);
            json.append(",\"returns\":");
            Values.text(operations[i].type, json);
            json.append(",\"description\":");
            Values.text(operations[i].description, json);
            json.append(",\"arguments\":[");
            MBeanParameterInfo[] arguments = operations[i].signature;
            for (int j = 0; j < arguments.length; j++) {
                json.append(j > 0 ? ",{\"name\":" : "{\"name\":");
                Values.text(arguments[j].name, json);
                json.append(",\"type\":");
                Values.text(arguments[j].type, json);
                json.append('}');
            }
            json.append("]}");
        }
        json.append("]}");
    }

    private static <T> T[] first(T[] parts) {
        return parts.length > PARTS_MAX ? Arrays.copyOf(parts, PARTS_MAX) : parts;
    }

    private static String shown(Target target, Exception failed) {
        if (failed.getCause() instanceof java.net.SocketTimeoutException) {
            return "no answer within " + target.callMs + " ms";
        }
        return Fault.large(failed) ? "it is too large to be read" : Fault.text(failed);
    }

    /** Reads all attributes with one call. If that fails, reads each attribute alone. */
    private static Map<String, Object> read(Target target, RMIConnection from, ObjectName name, MBeanAttributeInfo[] attributes) throws Exception {
        Set<String> wanted = new LinkedHashSet<String>();
        for (MBeanAttributeInfo attribute : attributes) {
            if (attribute.isRead) {
                wanted.add(attribute.name);
            }
        }
        Map<String, Object> read = new HashMap<String, Object>();
        if (wanted.isEmpty()) {
            return read;
        }
        try {
            for (Attribute attribute : from.getAttributes(name, wanted.toArray(new String[0]), null).asList()) {
                read.put(attribute.getName(), attribute.getValue());
            }
        } catch (OutOfMemoryError large) {
            // Then each is read alone.
            target.memory.blame(large);
        } catch (Exception spoilt) {
            if (Target.isLost(spoilt, from)) {
                throw spoilt;
            }
        }
        wanted.removeAll(read.keySet());
        for (String attribute : wanted) {
            target.refill(Memory.VALUES_BYTES_MAX);
            Object value;
            try {
                value = from.getAttribute(name, attribute, null);
            } catch (OutOfMemoryError large) {
                target.memory.blame(large);
                value = new Fault(Fault.TOO_LARGE, "it takes more memory than there is");
            } catch (Exception failed) {
                if (Target.isLost(failed, from)) {
                    throw failed;
                }
                value = new Fault(Fault.THREW, shown(target, failed));
            }
            read.put(attribute, value);
        }
        return read;
    }
}
