import java.sql.Connection;
import java.sql.DriverManager;
import liquibase.Liquibase;
import liquibase.database.jvm.JdbcConnection;
import liquibase.resource.ClassLoaderResourceAccessor;

/** Drops book.title with Liquibase, which renames the table first and then rebuilds it. */
public final class WithLiquibase {
    private WithLiquibase() {
    }

    public static void main(String[] arguments) throws Exception {
        String url = "jdbc:rq:" + System.getenv("DATABASE_URL") + "/";
        try (Connection connection = DriverManager.getConnection(url, "", System.getenv("DATABASE_TOKEN"))) {
            new Liquibase("liquibase.yaml", new ClassLoaderResourceAccessor(), new JdbcConnection(connection))
                    .update("");
        }
    }
}
