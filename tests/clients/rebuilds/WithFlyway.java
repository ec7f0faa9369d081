import org.flywaydb.core.Flyway;

/** Makes book.title NOT NULL with Flyway. */
public final class WithFlyway {
    private WithFlyway() {
    }

    public static void main(String[] arguments) {
        String url = "jdbc:rq:" + System.getenv("DATABASE_URL") + "/";
        Flyway.configure().dataSource(url, "", System.getenv("DATABASE_TOKEN"))
                .locations("filesystem:flyway").baselineOnMigrate(true).load().migrate();
    }
}
