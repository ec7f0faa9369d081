package rq.jdbc.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Three nodes behind rq-proxy. */
class FailoverTest extends ItemsFixture {
    /** That node need not be the leader: just after an election, the proxy may have chosen a follower. */
    private void killTheNodeThatHoldsTheState() throws Exception {
        Database.request("count requests");
        names(db);
        Database.request("kill the node that got more");
    }

    @Test
    void transactionOfADeadNodeIsRetryable() throws Exception {
        db.setAutoCommit(false);
        for (Executable next : List.<Executable>of(db::commit, () -> add(db, "ink"))) {
            add(db, "pen");
            killTheNodeThatHoldsTheState();
            Database.request("start it");
            assertRetryable(next);
            db.rollback();
        }
        add(db, "pad");
        db.commit();
        assertCommitted("pad");
    }

    @Test
    void connectionWhoseTemporaryTablesAreOnADeadNodeCloses() throws Exception {
        run(db, "CREATE TEMP TABLE cart(name)");
        killTheNodeThatHoldsTheState();
        try {
            assertFails("08006", () -> names(db));
            assertTrue(db.isClosed());
        } finally {
            Database.request("start it");
        }
    }

    @Test
    void connectionsSurviveARestartOfTheProxy() throws Exception {
        try (Connection other = Database.connect()) {
            other.setAutoCommit(false);
            names(other);
            db.setAutoCommit(false);
            add(db, "pen");
            Database.request("restart the proxy");
            assertRetryable(db::commit);
            assertRetryable(() -> names(other));
        }
        add(db, "ink");
        db.commit();
        assertCommitted("ink");
    }

    /** Half of the threads use transactions, and the others batches in auto-commit mode. */
    @Test
    void everyOutcomeIsKnownAndTrueWhileLeadersDie() throws Exception {
        run(db, "CREATE TABLE parts(unit)");
        Set<String> committed = ConcurrentHashMap.newKeySet();
        AtomicInteger units = new AtomicInteger();
        AtomicBoolean isOver = new AtomicBoolean();
        ExecutorService threads = Executors.newCachedThreadPool();
        List<Future<Void>> workers = new ArrayList<>();
        for (int i = 0; i < 6; i++) {
            boolean autoCommit = i % 2 == 0;
            workers.add(threads.submit(() -> {
                try (Connection own = Database.connect()) {
                    own.setAutoCommit(autoCommit);
                    while (!isOver.get()) {
                        String unit = String.valueOf(units.incrementAndGet());
                        if (insertTwice(own, unit)) {
                            committed.add(unit + "x2");
                        }
                    }
                }
                return null;
            }));
        }
        try {
            for (int kill = 0; kill < 3; kill++) {
                int wanted = committed.size() + 30;
                while (committed.size() < wanted && workers.stream().noneMatch(Future::isDone)) {
                    Thread.sleep(20);
                }
                Database.request("kill the leader");
            }
        } finally {
            isOver.set(true);
            threads.shutdown();
        }
        for (Future<Void> worker : workers) {
            worker.get();
        }
        assertEquals(committed,
                Set.copyOf(column(observer, "SELECT unit || 'x' || count(*) FROM parts GROUP BY unit")));
        System.out.println("  " + committed.size() + " of " + units + " units committed");
    }

    private static boolean insertTwice(Connection connection, String unit) throws SQLException {
        try (Statement sql = connection.createStatement()) {
            sql.addBatch("INSERT INTO parts VALUES(" + unit + ")");
            sql.addBatch("INSERT INTO parts VALUES(" + unit + ")");
            sql.executeBatch();
            if (!connection.getAutoCommit()) {
                connection.commit();
            }
            return true;
        } catch (SQLException e) {
            if (!e.getSQLState().equals("40001")) {
                throw e;
            }
            if (!connection.getAutoCommit()) {
                connection.rollback();
            }
            return false;
        }
    }
}
