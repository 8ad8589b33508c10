import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.apache.rocketmq.common.message.Message;

/** The messages that mix-file.ts has written, again and again, each time with new keys. */
final class MessageMix {
    /** Serial numbers have nine digits, as in key-serials.ts. */
    private static final int SERIAL_FIRST = 100_000_000;

    /** The properties are names and values in turn. An empty tag stands for none. */
    private record Entry(String topic, int queueId, String tag, String[] keyPrefixes,
        String[] properties, byte[] body) { }

    private final Entry[] entries;
    private int index;
    private int serial = SERIAL_FIRST;

    MessageMix(String path) throws IOException {
        try (DataInputStream in = new DataInputStream(new BufferedInputStream(new FileInputStream(path)))) {
            entries = new Entry[in.readInt()];
            for (int at = 0; at < entries.length; at++) {
                entries[at] = new Entry(text(in), in.readInt(), text(in), texts(in), texts(in),
                    in.readNBytes(in.readInt()));
            }
        }
    }

    /** The queue of the next message. */
    int queueId() {
        return entries[index].queueId();
    }

    /** Makes {@code message} the next one. */
    <T extends Message> T fill(T message) {
        Entry entry = entries[index];
        index = (index + 1) % entries.length;
        message.setTopic(entry.topic());
        message.setBody(entry.body());
        if (!entry.tag().isEmpty()) {
            message.setTags(entry.tag());
        }
        String keys = null;
        for (String prefix : entry.keyPrefixes()) {
            keys = keys == null ? prefix + serial++ : keys + " " + prefix + serial++;
        }
        if (keys != null) {
            message.setKeys(keys);
        }
        String[] properties = entry.properties();
        for (int at = 0; at < properties.length; at += 2) {
            message.putUserProperty(properties[at], properties[at + 1]);
        }
        return message;
    }

    private static String text(DataInputStream in) throws IOException {
        return new String(in.readNBytes(in.readInt()), StandardCharsets.UTF_8);
    }

    private static String[] texts(DataInputStream in) throws IOException {
        String[] texts = new String[in.readInt()];
        for (int at = 0; at < texts.length; at++) {
            texts[at] = text(in);
        }
        return texts;
    }
}
