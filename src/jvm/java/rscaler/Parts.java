package rscaler;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Date;
import java.util.List;
import java.util.Map;

/** Takes the values of attributes apart as Prometheus's JMX exporter does, and writes their plain parts. */
final class Parts {
    private static final int NUMBER = 1;
    private static final int FLAG = 2;
    private static final int TEXT = 3;
    private static final int BYTES_MAX = 6 << 20;
    private static final int DEPTH_MAX = 8;
    /** A longer text is left out, and not cut: the first part of a secret could not be masked. */
    private static final int CHARS_MAX = 1024;

    private final DataOutputStream out;
    /** Limits the work for data that has the same empty parts again and again. */
    private int stepsLeft = 2000000;

    Parts(DataOutputStream out) {
        this.out = out;
    }

    boolean isFull() {
        return out.size() > BYTES_MAX || stepsLeft < 0;
    }

    void write(String attribute, Object value) throws IOException {
        write(Collections.<String>emptyList(), Collections.<String>emptyList(), attribute, value, 0);
    }

    /** `row` has the names and values of indexes by turns. */
    private void write(List<String> row, List<String> path, String name, Object value, int depth) throws IOException {
        stepsLeft--;
        if (depth > DEPTH_MAX || isFull()) {
            return;
        }
        if (value instanceof CompositeDataSupport) {
            List<String> within = with(path, name);
            for (Map.Entry<String, Object> part : ((CompositeDataSupport) value).contents.entrySet()) {
                write(row, within, part.getKey(), part.getValue(), depth + 1);
            }
        } else if (value instanceof TabularDataSupport) {
            TabularDataSupport table = (TabularDataSupport) value;
            List<String> index = table.tabularType.indexNames;
            for (CompositeDataSupport one : table.dataMap.values()) {
                if (index.size() <= DEPTH_MAX && !isFull()) {
                    row(row, path, name, index, one, depth + 1);
                }
            }
        } else {
            plain(row, path, name, value);
        }
    }

    private void row(List<String> outer, List<String> path, String name, List<String> index, CompositeDataSupport row, int depth) throws IOException {
        List<String> keys = new ArrayList<String>(outer);
        for (String key : index) {
            Object value = row.contents.get(key);
            Map<String, Object> parts = value instanceof CompositeDataSupport ? ((CompositeDataSupport) value).contents : null;
            for (Map.Entry<String, Object> part : (parts == null ? Collections.singletonMap("", value) : parts).entrySet()) {
                stepsLeft--;
                if (text(part.getValue()) != null && keys.size() < 64) {
                    keys.add(parts == null ? key : key + "_" + part.getKey());
                    keys.add(text(part.getValue()));
                }
            }
        }
        for (Map.Entry<String, Object> column : row.contents.entrySet()) {
            // A map is sent as rows with `key` and `value`.
            if (column.getKey().equalsIgnoreCase("value")) {
                write(keys, path, name, column.getValue(), depth);
            } else if (!index.contains(column.getKey())) {
                write(keys, with(path, name), column.getKey(), column.getValue(), depth);
            }
        }
    }

    private static List<String> with(List<String> path, String name) {
        List<String> longer = new ArrayList<String>(path);
        longer.add(name);
        return longer;
    }

    /** Null if the value is not plain. */
    private static String text(Object value) {
        if (value instanceof Date) {
            return String.valueOf(((Date) value).getTime() / 1000.0);
        }
        if (value instanceof java.math.BigInteger || value instanceof java.math.BigDecimal) {
            // Their digits may take long to compute.
            return String.valueOf(((Number) value).doubleValue());
        }
        boolean isPlain = value instanceof Number || value instanceof Boolean || value instanceof String || value instanceof Enum
                || value instanceof javax.management.ObjectName;
        return isPlain && value.toString().length() <= CHARS_MAX ? value.toString() : null;
    }

    private void plain(List<String> row, List<String> path, String name, Object value) throws IOException {
        String text = value instanceof javax.management.ObjectName ? null : text(value);
        if (text == null) {
            return;
        }
        // The part is written whole or not at all, because a damaged one may throw.
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(64);
        DataOutputStream part = new DataOutputStream(bytes);
        part.writeByte(value instanceof Number || value instanceof Date ? NUMBER : value instanceof Boolean ? FLAG : TEXT);
        if (texts(row, part) && texts(with(with(path, name), text), part)) {
            bytes.writeTo(out);
        }
    }

    private static boolean texts(List<String> texts, DataOutputStream out) throws IOException {
        out.writeInt(texts.size());
        for (String text : texts) {
            if (text.length() > CHARS_MAX) {
                return false;
            }
            Jmx.string(out, text);
        }
        return true;
    }
}
