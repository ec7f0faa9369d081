package rq.jdbc;

import java.nio.charset.StandardCharsets;

/** Text that isn't valid UTF-8. As in sqlite-jdbc, getBytes() returns it exactly, and other getters decode it. */
final class InvalidText {
    final byte[] bytes;

    InvalidText(byte[] bytes) {
        this.bytes = bytes;
    }

    /** Returns any other value as it is. */
    static Object decoded(Object value) {
        return value instanceof InvalidText ? new String(((InvalidText) value).bytes, StandardCharsets.UTF_8) : value;
    }
}
