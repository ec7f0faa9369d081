import org.flywaydb.core.Flyway;
import rq.jdbc.RqDataSource;

/** Makes book.title NOT NULL with Flyway. */
public final class WithFlyway {
    private WithFlyway() {
    }

    public static void main(String[] arguments) {
        var database = new RqDataSource();
        database.setUrl("jdbc:rq:" + System.getenv("DATABASE_URL") + "/");
        database.setPassword(System.getenv("DATABASE_TOKEN"));
        Flyway.configure().dataSource(database).locations("filesystem:flyway").baselineOnMigrate(true).load().migrate();
    }
}
