package rq.jdbc;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** An error from the server or the network, and what it says about the request. */
final class Failure extends Exception {
    /** As in docs/reference/errors.md. */
    enum Effect { STATEMENT, RETRY, REFUSED, UNKNOWN }

    /** The driver's own codes. The request didn't leave, its response is missing, or the driver stopped waiting. */
    static final String NOT_SENT = "NOT_SENT";
    static final String CONNECTION_LOST = "CONNECTION_LOST";
    static final String NO_RESPONSE = "NO_RESPONSE";
    static final String NETWORK_TIMEOUT = "NETWORK_TIMEOUT";
    static final String INTERRUPTED = "INTERRUPTED";

    private static final long serialVersionUID = 1;
    private static final Map<String, Effect> EFFECTS = new HashMap<>();

    static {
        declare(Effect.STATEMENT, "QUERY_TIMEOUT READ_MEMORY_EXCEEDED RESULT_TOO_LARGE STEP_BUDGET_EXCEEDED"
                + " ROLLED_BACK TRANSACTION_LEFT_OPEN UNCLASSIFIED WRITE_IN_QUERY WRITE_TOO_LARGE");
        declare(Effect.RETRY, "DATABASE_DAMAGED DISK_FULL LEADER_CHANGED LOAD_ABORTED NO_LEADER OVERLOADED RATE_LIMITED"
                + " STALE_READ STALE_RIGHTS STOPPING TIMEOUT TRANSACTION_CONFLICT UNAVAILABLE UPGRADE_PENDING"
                // The server calls these two refused, because only the whole transaction can be sent again.
                + " NOT_COMMITTED NO_TRANSACTION SQLITE_BUSY " + NOT_SENT);
        declare(Effect.REFUSED, "CANCELED CONFLICT DATABASE_EXISTS DATABASE_FULL FORBIDDEN GONE INVALID_REQUEST"
                + " KEY_OF_OTHER_USER METHOD_NOT_ALLOWED NOT_FOUND NO_DATABASE NO_OTHER_VOTER READ_ONLY"
                + " REQUEST_TOO_LARGE SERVICE_CRASHED SESSION_EXPIRED TOO_MANY_DATABASES SUPERSEDED UNAUTHORIZED"
                + " UNSUPPORTED WRITE_SKIPPED WRONG_EPOCH WRONG_NODE");
    }

    /** An rq error code, such as SQLITE_CONSTRAINT_UNIQUE or NO_LEADER, or one of the driver's own. */
    final String code;
    /** The name of SQLite's primary result code, if the server gave one. */
    final String primaryCode;

    Failure(String code, String primaryCode, String message, Throwable cause) {
        super(message, cause, false, false);
        this.code = code;
        // For a deferred foreign key in an atomic batch, the server's own primary code is SQLITE_ERROR.
        this.primaryCode = code.startsWith("SQLITE_CONSTRAINT") ? "SQLITE_CONSTRAINT" : primaryCode;
    }

    Failure(String code, String message) {
        this(code, null, message, null);
    }

    private static void declare(Effect effect, String codes) {
        for (String code : codes.split(" ")) {
            EFFECTS.put(code, effect);
        }
    }

    /** A code that a later server adds counts as unknown, so that it never invites an unsafe retry. */
    Effect effect() {
        return EFFECTS.getOrDefault(code, code.startsWith("SQLITE_") ? Effect.STATEMENT : Effect.UNKNOWN);
    }

    boolean is(String... codes) {
        return List.of(codes).contains(code);
    }

    Failure withCode(String newCode) {
        return new Failure(newCode, primaryCode, getMessage(), getCause());
    }

    /** Appends the remedy from the X-Rq-Reason header, if there is one. */
    Failure withHint(String hint) {
        return hint == null || getMessage().contains(hint) ? this
                : new Failure(code, primaryCode, getMessage() + " (" + hint + ")", getCause());
    }
}
