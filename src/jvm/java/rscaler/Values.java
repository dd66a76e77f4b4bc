package rscaler;

import java.lang.reflect.Array;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import javax.management.ObjectName;

/** Converts the values of attributes to numbers and JSON, and finds parts of them. */
final class Values {
    private static final int DEPTH_MAX = 8;
    private static final int ITEMS_MAX = 64;
    private static final int TEXT_CHARS_MAX = 4096;
    private static final int JSON_CHARS_MAX = 64 << 10;
    /** Only this many characters of a row's name are used, because thousands of rows may share a long one. */
    private static final int INDEX_CHARS_MAX = 1024;

    /** A decimal number, as in the output of scripts. `Double.valueOf` also takes `1d`, `10f` and `0x1p3`. */
    private static final Pattern DECIMAL = Pattern.compile("[+-]?+([0-9]++(\\.[0-9]*+)?+|\\.[0-9]++)([eE][+-]?+[0-9]++)?+");

    private Values() {}

    /** Finds the part with this key in composite and tabular data. If a name itself contains dots, the longest match is used. */
    static Object part(Object value, String key) throws Fault {
        if (key.isEmpty()) {
            return value;
        }
        if (value == null) {
            throw new Fault(Fault.NOT_A_NUMBER, "it is null");
        }
        Fault deepest = null;
        for (int end = key.length(); end > 0; end = key.lastIndexOf('.', end - 1)) {
            String first = key.substring(0, end);
            String rest = end == key.length() ? "" : key.substring(end + 1);
            Object inner = value instanceof CompositeDataSupport ? item((CompositeDataSupport) value, first)
                    : value instanceof TabularDataSupport ? row((TabularDataSupport) value, first)
                    : value instanceof Map ? entry((Map<?, ?>) value, first)
                    : value.getClass().isArray() || value instanceof Collection ? element(value, first) : null;
            try {
                if (inner != null) {
                    return part(inner, rest);
                }
            } catch (Fault none) {
                deepest = deepest == null ? none : deepest;
            }
        }
        if (deepest != null) {
            throw deepest;
        }
        if (value instanceof CompositeDataSupport) {
            CompositeDataSupport data = (CompositeDataSupport) value;
            String missing = data.contents.containsKey(key) ? "is null" : "is not there: there are " + choice(data.contents.keySet());
            throw new Fault(data.contents.containsKey(key) ? Fault.NOT_A_NUMBER : Fault.MISSING, "key `" + key + "` " + missing);
        }
        if (value instanceof TabularDataSupport) {
            throw new Fault(Fault.MISSING, "row `" + key + "` is not there: there are " + choice(rows((TabularDataSupport) value, ",").keySet()));
        }
        throw new Fault(Fault.MISSING, "there is no key `" + key + "` in a " + type(value));
    }

    private static Object item(CompositeDataSupport data, String key) {
        return data.contents.containsKey(key) ? data.contents.get(key) : null;
    }

    /** Keys are compared as text, because they may be numbers or other objects. */
    private static Object entry(Map<?, ?> map, String key) {
        for (Map.Entry<?, ?> entry : map.entrySet()) {
            if (shown(entry.getKey()).equals(key)) {
                return entry.getValue();
            }
        }
        return null;
    }

    private static Object element(Object list, String key) {
        try {
            int at = Integer.parseInt(key);
            return list instanceof Collection ? new ArrayList<Object>((Collection<?>) list).get(at) : Array.get(list, at);
        } catch (RuntimeException none) {
            return null;
        }
    }

    /** If the index has several parts, commas or dots separate them. Jolokia shows such a table as nested maps. */
    private static Object row(TabularDataSupport data, String key) {
        Object row = rows(data, ",").get(key);
        return row != null || data.tabularType.indexNames.size() == 1 ? row : rows(data, ".").get(key);
    }

    /** The rows of a table by their index. Does not use the table's own lookup, because that hashes the rows. */
    private static TreeMap<String, Object> rows(TabularDataSupport data, String separator) {
        TreeMap<String, Object> rows = new TreeMap<String, Object>();
        List<String> names = data.tabularType.indexNames;
        for (CompositeDataSupport row : data.dataMap.values()) {
            // A map is sent as rows with `key` and `value`.
            boolean map = row.contents.size() == 2 && row.contents.containsKey("key") && row.contents.containsKey("value");
            rows.put(index(row, names, separator), map ? row.contents.get("value") : row);
        }
        return rows;
    }

    private static String index(CompositeDataSupport row, List<String> names, String separator) {
        StringBuilder text = new StringBuilder();
        for (String name : names) {
            String part = shown(row.contents.get(name));
            text.append(text.length() > 0 ? separator : "").append(part, 0, Math.min(part.length(), INDEX_CHARS_MAX));
            if (text.length() >= INDEX_CHARS_MAX) {
                break;
            }
        }
        return text.toString();
    }

    /** A list of names for an error message. There may be many, and some may be long. */
    private static String choice(Set<String> names) {
        StringBuilder text = new StringBuilder();
        for (String name : names) {
            text.append(text.length() == 0 ? "" : ", ").append(name, 0, Math.min(name.length(), Jmx.FAULT_CHARS_MAX));
            if (text.length() >= Jmx.FAULT_CHARS_MAX) {
                break;
            }
        }
        return "[" + text + "]";
    }

    static Double number(Object value) throws Fault {
        if (value instanceof Number) {
            // Widened directly, the float 0.1 would be 0.10000000149.
            return finite(value instanceof Float ? Double.parseDouble(value.toString()) : ((Number) value).doubleValue());
        }
        if (value instanceof AtomicBoolean) {
            return number(((AtomicBoolean) value).get());
        }
        if (value instanceof AtomicReference) {
            Object held = ((AtomicReference<?>) value).get();
            if (held instanceof Number || held instanceof Boolean) {
                return number(held);
            }
        }
        if (value instanceof Boolean) {
            return (Boolean) value ? 1.0 : 0.0;
        }
        if (value instanceof Date) {
            return (double) ((Date) value).getTime();
        }
        if (value == null) {
            throw new Fault(Fault.NOT_A_NUMBER, "it is null");
        }
        if (value instanceof String || value instanceof Character) {
            String text = value.toString().trim();
            if (text.equals("true") || text.equals("false")) {
                return text.equals("true") ? 1.0 : 0.0;
            }
            if (!DECIMAL.matcher(text).matches()) {
                throw new Fault(Fault.NOT_A_NUMBER, "it is no number but text: \"" + text + "\"");
            }
            return finite(Double.parseDouble(text));
        }
        String hint = value instanceof CompositeDataSupport ? ": name one of its keys, " + choice(((CompositeDataSupport) value).contents.keySet())
                : value instanceof TabularDataSupport ? ": name one of its rows, " + choice(rows((TabularDataSupport) value, ",").keySet()) : "";
        throw new Fault(Fault.NOT_A_NUMBER, "it is no number but a " + type(value) + hint);
    }

    private static Double finite(double number) throws Fault {
        if (Double.isNaN(number) || Double.isInfinite(number)) {
            throw new Fault(Fault.NOT_A_NUMBER, "it is " + number);
        }
        return number;
    }

    /** Appends a value as JSON. Depth and size are limited. */
    static void json(Object value, StringBuilder out) {
        int begin = out.length();
        json(value, out, 0, begin + JSON_CHARS_MAX);
        if (out.length() > begin + JSON_CHARS_MAX * 2) {
            out.setLength(begin);
            text("(more than is shown)", out);
        }
    }

    private static void json(Object value, StringBuilder out, int depth, int limit) {
        if (value == null) {
            out.append("null");
        } else if (value instanceof Boolean || value instanceof Integer || value instanceof Long || value instanceof Short || value instanceof Byte) {
            out.append(value);
        } else if (value instanceof Double || value instanceof Float) {
            double number = ((Number) value).doubleValue();
            if (Double.isNaN(number) || Double.isInfinite(number)) {
                text(value.toString(), out);
            } else {
                out.append(value);
            }
        } else if (depth > DEPTH_MAX || out.length() > limit) {
            text("...", out);
        } else if (value instanceof CompositeDataSupport) {
            CompositeDataSupport data = (CompositeDataSupport) value;
            String separator = "{";
            for (String key : data.contents.keySet()) {
                if (out.length() > limit) {
                    break;
                }
                out.append(separator);
                text(key, out);
                out.append(':');
                json(data.contents.get(key), out, depth + 1, limit);
                separator = ",";
            }
            out.append(separator.equals("{") ? "{}" : "}");
        } else if (value instanceof TabularDataSupport) {
            json(rows((TabularDataSupport) value, ","), out, depth, limit);
        } else if (value.getClass().isArray()) {
            int length = Array.getLength(value);
            out.append('[');
            for (int i = 0; i < length && i < ITEMS_MAX; i++) {
                out.append(i > 0 ? "," : "");
                json(Array.get(value, i), out, depth + 1, limit);
            }
            if (length > ITEMS_MAX) {
                text("(" + (length - ITEMS_MAX) + " more)", out.append(','));
            }
            out.append(']');
        } else if (value instanceof Collection) {
            json(((Collection<?>) value).toArray(), out, depth, limit);
        } else if (value instanceof Map) {
            String separator = "{";
            int number = 0;
            for (Map.Entry<?, ?> entry : ((Map<?, ?>) value).entrySet()) {
                if (number++ == ITEMS_MAX) {
                    break;
                }
                out.append(separator);
                text(shown(entry.getKey()), out);
                out.append(':');
                json(entry.getValue(), out, depth + 1, limit);
                separator = ",";
            }
            out.append(separator.equals("{") ? "{}" : "}");
        } else {
            text(shown(value), JSON_CHARS_MAX, out);
        }
    }

    private static String type(Object value) {
        return Classes.sent(value.getClass());
    }

    /** A plain value as text. Does not call `toString` on collections, because they may contain the same objects again and again. */
    private static String shown(Object value) {
        if (value instanceof ObjectName) {
            return ((ObjectName) value).getCanonicalName();
        }
        boolean plain = value == null || value instanceof String || value instanceof Number || value instanceof Boolean || value instanceof Character
                || value instanceof Enum || value instanceof Date || value instanceof UUID || value instanceof AtomicBoolean
                || value instanceof Throwable || value.getClass().getName().startsWith("java.time.");
        return plain ? String.valueOf(value) : "(a " + type(value) + ")";
    }

    /** Appends a text as JSON, for names and remarks. */
    static void text(String text, StringBuilder out) {
        text(text, TEXT_CHARS_MAX, out);
    }

    /** A text that is too long is omitted completely. Secrets are masked later, and the first part of a secret would not be recognized. */
    private static void text(String text, int most, StringBuilder out) {
        String said = text == null ? "" : text.length() > most ? "(a text of " + text.length() + " characters)" : text;
        out.append('"');
        for (int i = 0; i < said.length(); i++) {
            char c = said.charAt(i);
            if (c == '"' || c == '\\') {
                out.append('\\').append(c);
            } else if (c < 0x20 || Character.isSurrogate(c)) {
                // A surrogate without its other half is invalid.
                boolean pair = Character.isHighSurrogate(c) && i + 1 < said.length() && Character.isLowSurrogate(said.charAt(i + 1));
                if (pair) {
                    out.append(c).append(said.charAt(++i));
                } else {
                    out.append(c < 0x20 ? "\\u00" + (c >> 4) + Character.forDigit(c & 15, 16) : "\ufffd");
                }
            } else {
                out.append(c);
            }
        }
        out.append('"');
    }
}
