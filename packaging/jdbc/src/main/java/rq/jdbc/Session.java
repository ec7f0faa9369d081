package rq.jdbc;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import rq.jdbc.Failure.Effect;
import rq.jdbc.Sql.Kind;

/**
 * A connection's Hrana stream and its transaction.
 *
 * <p>BEGIN travels with a transaction's first statement. COMMIT always travels alone, so the driver knows before it
 * sends a request whether that can commit anything. If it can't, every failure has a known outcome: the driver won't
 * commit the transaction, so it reports a rollback. If it can, and the outcome can't be learned, the session closes,
 * so that not even a later rollback() suggests that nothing was kept.
 *
 * <p>Calls run one at a time. Only abort() and isClosed() don't wait for a running one.
 */
final class Session {
    private enum State {
        IDLE,
        OPEN,
        /** An error has ended the transaction. Statements fail until the application ends it too. */
        FAILED
    }

    private interface Action {
        void run() throws SQLException;
    }

    /** How long the driver tries to learn the outcome of a commit, or waits for a rollback. */
    private static final int CLEANUP_MILLIS = 10_000;
    private static final int RESOLVE_PAUSE_MILLIS = 200;
    private static final Command BEGIN_READ_ONLY = Command.of("BEGIN TRANSACTION READONLY");
    private static final Command COMMIT = Command.of("COMMIT");
    private static final Request ROLLBACK = Request.of(List.of(Command.of("ROLLBACK")));

    private final Transport transport;
    private final Command begin;
    private final ReentrantLock lock = new ReentrantLock();
    private volatile String closedBecause;
    private volatile CompletableFuture<Void> stopWaiting = new CompletableFuture<>();
    private volatile boolean autoCommit = true;
    private volatile boolean readOnly;
    private volatile int networkMillis;

    private State state = State.IDLE;
    /** Whether the driver began the transaction, and not the application's own BEGIN or SAVEPOINT. */
    private boolean isImplicit;
    private SQLException failedBy;
    private String baton;
    private String baseUrl;
    /** The last baton outside a transaction. It stays valid, so the stream continues there if a transaction is lost. */
    private String idleBaton;
    private String idleBaseUrl;

    Session(Settings settings) throws SQLException {
        transport = new Transport(settings);
        begin = Command.of("BEGIN " + settings.get(Setting.TRANSACTION_MODE).toUpperCase(Locale.ROOT));
    }

    /** Checks the address and the credentials. Returns the result of the last command. */
    Result open(List<Command> commands, int timeoutSeconds) throws SQLException {
        try {
            Response response = exchange(Request.of(commands), true, limits(0, millisOf(timeoutSeconds)));
            if (response.failure != null) {
                throw response.failure;
            }
            return response.results.get(commands.size() - 1);
        } catch (Failure failure) {
            if (failure.is("NOT_FOUND")) {
                throw Settings.invalid("the server has no database at the URL's path. " + Settings.EXAMPLE);
            }
            boolean isTransient = failure.effect() == Effect.RETRY || failure.effect() == Effect.UNKNOWN;
            throw Errors.of(failure, isTransient ? Errors.CANNOT_CONNECT
                    : failure.is("UNAUTHORIZED", "FORBIDDEN", "SQLITE_AUTH") ? "28000" : "08004", "");
        }
    }

    /** Runs the commands until one fails, in one round trip unless they include COMMIT or ROLLBACK. */
    void run(Call call) throws SQLException {
        locked(() -> {
            try {
                int start = 0;
                for (int i = 0; i < call.commands.size(); i++) {
                    Sql sql = call.commands.get(i).sql;
                    if (sql.endsTransaction()) {
                        send(call, call.commands.subList(start, i));
                        end(sql);
                        call.hasCommitted |= sql.kind == Kind.COMMIT;
                        call.results.add(Result.EMPTY);
                        start = i + 1;
                    }
                }
                send(call, call.commands.subList(start, call.commands.size()));
            } catch (SQLException e) {
                throw call.hasCommitted && Errors.RETRY.equals(e.getSQLState()) ? Errors.partlyCommitted(e) : e;
            }
        });
    }

    List<Column> describe(Sql sql) throws SQLException {
        List<Column> columns = new ArrayList<>();
        locked(() -> columns.addAll(ask(Request.describe(sql), limits(0, networkMillis)).results.get(0).columns));
        return columns;
    }

    /** Outside a transaction it runs a query, which also notices that the stream has lost its temporary tables. */
    boolean isValid(int timeoutSeconds) {
        try {
            locked(() -> {
                if (state != State.FAILED) {
                    ask(Request.of(state == State.IDLE ? List.of(Command.of("SELECT 1")) : List.of()),
                            limits(0, timeoutSeconds == 0 ? networkMillis : millisOf(timeoutSeconds)));
                }
            });
            return true;
        } catch (SQLException e) {
            return false;
        }
    }

    void commit() throws SQLException {
        locked(() -> {
            requireManualCommit("commit()");
            commitTransaction();
        });
    }

    void rollback() throws SQLException {
        locked(() -> {
            requireManualCommit("rollback()");
            rollbackTransaction();
        });
    }

    boolean getAutoCommit() {
        return autoCommit;
    }

    void setAutoCommit(boolean value) throws SQLException {
        locked(() -> {
            if (value && !autoCommit) {
                commitTransaction();
            }
            autoCommit = value;
        });
    }

    boolean isReadOnly() {
        return readOnly;
    }

    void setReadOnly(boolean value) throws SQLException {
        locked(() -> {
            if (value != readOnly && state == State.OPEN) {
                throw Errors.create("setReadOnly() must be called before the transaction's first statement", "25001");
            }
            readOnly = value;
        });
    }

    int getNetworkMillis() {
        return networkMillis;
    }

    void setNetworkMillis(int millis) {
        networkMillis = millis;
    }

    boolean isClosed() {
        return closedBecause != null;
    }

    void requireOpen() throws SQLException {
        if (closedBecause != null) {
            throw Errors.create("the connection is closed" + closedBecause, "08003");
        }
    }

    /** Ends a running call at once. close() must follow. */
    void abort() {
        closedBecause = closedBecause == null ? "" : closedBecause;
        stopWaiting.complete(null);
    }

    /** Rolls back, and frees the stream's temporary tables. */
    void close() {
        lock.lock();
        try {
            closedBecause = closedBecause == null ? "" : closedBecause;
            if (baton != null) {
                rollbackTransaction();
                cleanUp(Request.close());
            }
            baton = null;
        } finally {
            lock.unlock();
        }
    }

    private void locked(Action action) throws SQLException {
        lock.lock();
        try {
            stopWaiting = new CompletableFuture<>();
            requireOpen();
            action.run();
        } finally {
            lock.unlock();
        }
    }

    private Limits limits(int querySeconds, int millis) {
        return new Limits(querySeconds, millis, stopWaiting);
    }

    private static int millisOf(int seconds) {
        return (int) Math.min(TimeUnit.SECONDS.toMillis(seconds), Integer.MAX_VALUE);
    }

    private int cleanupMillis() {
        return networkMillis > 0 ? Math.min(networkMillis, CLEANUP_MILLIS) : CLEANUP_MILLIS;
    }

    private void requireManualCommit(String method) throws SQLException {
        if (autoCommit) {
            throw Errors.create(method + " needs a transaction. Call setAutoCommit(false) first", "25000");
        }
    }

    /** For the statements COMMIT and ROLLBACK. */
    private void end(Sql sql) throws SQLException {
        Kind kind = sql.kind;
        if (kind == Kind.MALFORMED_END) {
            throw Errors.of(new Failure("SQLITE_ERROR", "SQLITE_ERROR", "syntax error in \"" + sql.text
                    + "\": write COMMIT, ROLLBACK, or ROLLBACK TO with a savepoint", null));
        }
        if (autoCommit && state == State.IDLE) {
            String verb = kind.name().toLowerCase(Locale.ROOT);
            throw Errors.of(new Failure("SQLITE_ERROR", "SQLITE_ERROR", "cannot " + verb
                    + " - no transaction is active", null), "25000", "");
        }
        if (kind == Kind.COMMIT) {
            commitTransaction();
        } else {
            rollbackTransaction();
        }
    }

    private void send(Call call, List<Command> commands) throws SQLException {
        if (commands.isEmpty()) {
            return;
        }
        if (state == State.FAILED) {
            throw Errors.rolledBack(failedBy);
        }
        if (readOnly && commands.stream().anyMatch(command -> command.sql.writes())) {
            throw Errors.of(new Failure("SQLITE_READONLY", "SQLITE_READONLY",
                    "attempt to write a readonly database: the connection is read-only", null));
        }
        boolean wasIdle = state == State.IDLE;
        boolean begins = wasIdle && !autoCommit && call.purpose != Call.Purpose.LOOKUP
                && !commands.stream().allMatch(command -> command.sql.has(Sql.Trait.IGNORES_DATA));
        boolean isAtomic = wasIdle && autoCommit && call.purpose == Call.Purpose.BATCH
                && commands.stream().allMatch(command -> command.sql.kind == Kind.DATA_CHANGE);
        isImplicit = wasIdle ? begins : isImplicit;
        boolean inTransaction = begins || !wasIdle;
        boolean mayCommit = mayCommit(commands, inTransaction);

        List<Command> steps = new ArrayList<>(commands);
        if (begins || isAtomic) {
            steps.add(0, readOnly ? BEGIN_READ_ONLY : begin);
        }
        if (isAtomic) {
            steps.add(COMMIT);
        }
        // A write that has left can't be called back, and its outcome is worth waiting for.
        Limits limits = new Limits(call.timeoutSeconds, networkMillis,
                mayCommit ? stopWaiting : CompletableFuture.anyOf(stopWaiting, call.canceled));
        long started = System.nanoTime();
        Failure failure;
        try {
            Response response = exchange(isAtomic ? Request.ofTransaction(steps) : Request.of(steps),
                    wasIdle && !mayCommit, limits);
            state = response.isAutocommit ? State.IDLE : State.OPEN;
            failure = response.failure;
            assert failure != null || response.results.size() == steps.size();
            int first = begins || isAtomic ? 1 : 0;
            int done = isAtomic && failure != null ? 0 : Math.min(response.results.size() - first, commands.size());
            if (done > 0) {
                call.results.addAll(response.results.subList(first, first + done));
                call.hasCommitted |= mayCommit(commands.subList(0, done), inTransaction);
            }
        } catch (Failure e) {
            failure = e;
        }
        if (failure != null) {
            boolean isLate = call.timeoutSeconds > 0
                    && System.nanoTime() - started >= TimeUnit.SECONDS.toNanos(call.timeoutSeconds);
            throw fail(failure, wasIdle, mayCommit, isLate);
        }
    }

    private boolean mayCommit(List<Command> commands, boolean inTransaction) {
        boolean isInside = inTransaction;
        for (Command command : commands) {
            Kind kind = command.sql.kind;
            isInside |= kind == Kind.BEGIN || kind == Kind.SAVEPOINT;
            // Releasing the savepoint that began a transaction commits it.
            if (command.sql.writes() && !isInside || kind == Kind.RELEASE && !isImplicit) {
                return true;
            }
        }
        return false;
    }

    /** For a request that changes nothing. */
    private Response ask(Request request, Limits limits) throws SQLException {
        if (state == State.FAILED) {
            throw Errors.rolledBack(failedBy);
        }
        boolean wasIdle = state == State.IDLE;
        isImplicit &= !wasIdle;
        try {
            Response response = exchange(request, wasIdle, limits);
            if (response.failure != null) {
                throw response.failure;
            }
            return response;
        } catch (Failure failure) {
            throw fail(failure, wasIdle, false, false);
        }
    }

    /** Updates the state after a failed request other than COMMIT, and returns what to throw. */
    private SQLException fail(Failure failure, boolean wasIdle, boolean mayCommit, boolean isLate) {
        if (mayCommit && failure.effect() == Effect.UNKNOWN) {
            return lose(Errors.outcomeUnknown(failure));
        }
        SQLException error = Errors.of(failure);
        if (isLate && Errors.RETRY.equals(error.getSQLState())) {
            error = Errors.of(failure, Errors.TIMEOUT, "");
        } else if (!wasIdle && failure.is("SESSION_EXPIRED", "WRONG_NODE")) {
            error = Errors.of(failure, Errors.RETRY, "");
        } else if (wasIdle && Errors.RETRY.equals(error.getSQLState())
                && failure.getMessage().contains("temporary tables")) {
            // Lost temporary tables have no code of their own, and no retry on this stream can succeed.
            error = Errors.of(failure, Errors.CONNECTION_FAILED, "");
        }
        if (error.getSQLState().startsWith("08")) {
            return lose(error);
        }
        // As in SQLite, a failed statement leaves its transaction open, unless it has a clause such as OR ROLLBACK.
        if (failure.effect() == Effect.STATEMENT ? isImplicit && state == State.IDLE
                : isImplicit || !wasIdle || state == State.OPEN) {
            state = State.FAILED;
            failedBy = error;
        }
        return error;
    }

    private SQLException lose(SQLException error) {
        closedBecause = " because of an earlier error: " + error.getMessage();
        return error;
    }

    private void commitTransaction() throws SQLException {
        if (state == State.FAILED) {
            SQLException error = Errors.rolledBack(failedBy);
            rollbackTransaction();
            throw error;
        }
        if (state == State.IDLE) {
            return;
        }
        Failure failure = tryCommit(networkMillis);
        if (failure != null && failure.effect() == Effect.UNKNOWN) {
            failure = resolveCommit(failure);
        }
        if (failure == null) {
            return;
        }
        // After a violated deferred foreign key, the transaction stays open, as in SQLite.
        if (failure.effect() != Effect.STATEMENT) {
            rollbackTransaction();
        }
        throw failure.is("SESSION_EXPIRED", "WRONG_NODE") ? Errors.of(failure, Errors.RETRY, "") : Errors.of(failure);
    }

    /** Returns null if the transaction has committed. */
    private Failure tryCommit(int millis) {
        try {
            Response response = exchange(Request.of(List.of(COMMIT)), false, limits(0, millis));
            state = response.isAutocommit ? State.IDLE : State.OPEN;
            return response.failure;
        } catch (Failure failure) {
            return failure;
        }
    }

    /**
     * The server looks a repeated COMMIT up in its log, and never applies it twice. Most errors describe only the
     * repetition, and say nothing about the first attempt.
     */
    private Failure resolveCommit(Failure doubt) throws SQLException {
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(CLEANUP_MILLIS);
        Failure failure = doubt;
        while (!failure.is(Failure.INTERRUPTED, Failure.NETWORK_TIMEOUT) && failure.effect() != Effect.REFUSED
                && System.nanoTime() - deadline < 0) {
            failure = tryCommit(cleanupMillis());
            if (failure == null || failure.is("NOT_COMMITTED", "TRANSACTION_CONFLICT")
                    || failure.code.startsWith("SQLITE_CONSTRAINT")) {
                return failure;
            }
            try {
                Thread.sleep(RESOLVE_PAUSE_MILLIS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                break;
            }
        }
        throw lose(Errors.outcomeUnknown(doubt));
    }

    /** It can't fail: a transaction that the server doesn't end now is never committed, and expires. */
    private void rollbackTransaction() {
        if (state != State.IDLE && !baton.equals(idleBaton)) {
            cleanUp(ROLLBACK);
        }
        state = State.IDLE;
        failedBy = null;
        baton = idleBaton;
        baseUrl = idleBaseUrl;
    }

    /** It also works in an interrupted thread, which would otherwise leave the write lock taken. */
    private void cleanUp(Request request) {
        boolean wasInterrupted = Thread.interrupted();
        try {
            exchange(request, false, new Limits(0, cleanupMillis(), new CompletableFuture<>()));
        } catch (Failure ignored) {
            // The server ends the transaction when it expires.
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** The server may close an idle socket just as a request leaves, so a harmless request gets a second attempt. */
    private Response exchange(Request request, boolean isRepeatable, Limits limits) throws Failure {
        Response response;
        try {
            response = transport.post(request, baton, baseUrl, limits);
        } catch (Failure failure) {
            if (!failure.is(Failure.NOT_SENT) && !(isRepeatable && failure.is(Failure.CONNECTION_LOST))) {
                throw failure;
            }
            response = transport.post(request, baton, baseUrl, limits);
        }
        baton = response.baton;
        baseUrl = response.baseUrl;
        if (response.isAutocommit) {
            idleBaton = baton;
            idleBaseUrl = baseUrl;
        }
        return response;
    }
}
