package rq.jdbc;

import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.sql.Types;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The columns of a result. A SQLite column can hold values of any type, so, as in sqlite-jdbc, its JDBC type depends on
 * both its declared type and the current row. Hrana doesn't say which table a column comes from.
 */
final class RqResultSetMetaData extends Unwrappable implements ResultSetMetaData {
    private static final Pattern CAST =
            Pattern.compile("cast\\(.*?\\sas\\s+(\\w[\\w ]*(?:\\([\\d, ]*\\))?)\\s*\\)$", Pattern.CASE_INSENSITIVE);
    private static final Pattern SIZE = Pattern.compile("\\(\\s*(\\d{1,9})\\s*(?:,\\s*(\\d{1,9})\\s*)?\\)");
    /** For each class of value, the JDBC types of the declared types that such a value fits. */
    private static final Map<Class<?>, Map<String, Integer>> TYPES = Map.of(
            Long.class, Map.of("BOOLEAN", Types.BOOLEAN, "TINYINT", Types.TINYINT, "SMALLINT", Types.SMALLINT,
                    "INT2", Types.SMALLINT, "BIGINT", Types.BIGINT, "INT8", Types.BIGINT,
                    "UNSIGNED BIG INT", Types.BIGINT, "DATE", Types.DATE, "DATETIME", Types.TIMESTAMP,
                    "TIMESTAMP", Types.TIMESTAMP),
            Double.class, Map.of("DECIMAL", Types.DECIMAL, "DOUBLE", Types.DOUBLE, "DOUBLE PRECISION", Types.DOUBLE,
                    "NUMERIC", Types.NUMERIC, "REAL", Types.REAL, "FLOAT", Types.FLOAT),
            String.class, Map.of("CHAR", Types.CHAR, "CHARACTER", Types.CHAR, "NCHAR", Types.CHAR,
                    "NATIVE CHARACTER", Types.CHAR, "CLOB", Types.CLOB, "DATE", Types.DATE,
                    "DATETIME", Types.TIMESTAMP, "TIMESTAMP", Types.TIMESTAMP),
            byte[].class, Map.of("BINARY", Types.BINARY, "BLOB", Types.BLOB));
    /** Further declared types, which matter only if the value is NULL. */
    private static final Map<String, Integer> TYPES_OF_NULL = Map.of("INT", Types.INTEGER, "INTEGER", Types.INTEGER,
            "MEDIUMINT", Types.INTEGER, "VARCHAR", Types.VARCHAR, "VARYING CHARACTER", Types.VARCHAR,
            "NVARCHAR", Types.VARCHAR, "TEXT", Types.VARCHAR);
    private static final Map<Class<?>, Integer> TYPES_OF_VALUES = Map.of(Integer.class, Types.INTEGER,
            Long.class, Types.BIGINT, Double.class, Types.FLOAT, String.class, Types.VARCHAR, byte[].class, Types.BLOB);
    private static final Map<Class<?>, String> NAMES_OF_VALUES = Map.of(Long.class, "INTEGER", Double.class, "FLOAT",
            String.class, "TEXT", byte[].class, "BLOB");

    private final List<Column> columns;
    /** It supplies null if there is no row. */
    private final Supplier<Object[]> currentRow;

    RqResultSetMetaData(List<Column> columns, Supplier<Object[]> currentRow) {
        this.columns = columns;
        this.currentRow = currentRow;
    }

    static int offsetOf(int index, List<Column> columns) throws SQLException {
        if (index < 1 || index > columns.size()) {
            throw Errors.create("there is no column " + index + ": the result has " + columns.size(), "07009");
        }
        return index - 1;
    }

    private Column column(int index) throws SQLException {
        return columns.get(offsetOf(index, columns));
    }

    private Object value(int index) throws SQLException {
        int offset = offsetOf(index, columns);
        Object[] row = currentRow.get();
        return row == null ? null : InvalidText.decoded(row[offset]);
    }

    /** An unnamed CAST also declares a type. Null if there is none. */
    private String declaredType(int index) throws SQLException {
        Column column = column(index);
        Matcher cast = CAST.matcher(column.name);
        return column.declaredType == null && cast.lookingAt() ? cast.group(1) : column.declaredType;
    }

    private int size(int index, int group) throws SQLException {
        Matcher size = SIZE.matcher(String.valueOf(declaredType(index)));
        return size.find() && size.group(group) != null ? Integer.parseInt(size.group(group)) : 0;
    }

    @Override
    public int getColumnCount() {
        return columns.size();
    }

    @Override
    public String getColumnName(int index) throws SQLException {
        return column(index).name;
    }

    @Override
    public String getColumnLabel(int index) throws SQLException {
        return column(index).name;
    }

    @Override
    public int getColumnType(int index) throws SQLException {
        String name = getColumnTypeName(index);
        Object value = value(index);
        if (value == null) {
            return TYPES.values().stream().filter(types -> types.containsKey(name)).map(types -> types.get(name))
                    .findAny().orElse(TYPES_OF_NULL.getOrDefault(name, Types.NUMERIC));
        }
        return TYPES.get(value.getClass()).getOrDefault(name, TYPES_OF_VALUES.get(Values.object(value).getClass()));
    }

    @Override
    public String getColumnTypeName(int index) throws SQLException {
        String declared = declaredType(index);
        if (declared != null) {
            return declared.split("\\(", 2)[0].strip().toUpperCase(Locale.ROOT);
        }
        Object value = value(index);
        return value == null ? "NUMERIC" : NAMES_OF_VALUES.get(value.getClass());
    }

    @Override
    public String getColumnClassName(int index) throws SQLException {
        Object value = value(index);
        return (value == null || value instanceof byte[] ? Object.class : Values.object(value).getClass()).getName();
    }

    @Override
    public int getPrecision(int index) throws SQLException {
        return size(index, 1);
    }

    @Override
    public int getScale(int index) throws SQLException {
        return size(index, 2);
    }

    @Override
    public boolean isSigned(int index) throws SQLException {
        return List.of(Types.TINYINT, Types.SMALLINT, Types.INTEGER, Types.BIGINT, Types.REAL, Types.FLOAT,
                Types.DOUBLE, Types.DECIMAL, Types.NUMERIC).contains(getColumnType(index));
    }

    @Override
    public int getColumnDisplaySize(int index) throws SQLException {
        column(index);
        return Integer.MAX_VALUE;
    }

    @Override
    public String getCatalogName(int index) throws SQLException {
        column(index);
        return "";
    }

    @Override
    public String getSchemaName(int index) throws SQLException {
        column(index);
        return "";
    }

    @Override
    public String getTableName(int index) throws SQLException {
        column(index);
        return "";
    }

    @Override
    public int isNullable(int index) throws SQLException {
        column(index);
        return columnNullableUnknown;
    }

    @Override
    public boolean isAutoIncrement(int index) throws SQLException {
        column(index);
        return false;
    }

    @Override
    public boolean isCaseSensitive(int index) throws SQLException {
        column(index);
        return true;
    }

    @Override
    public boolean isSearchable(int index) throws SQLException {
        column(index);
        return true;
    }

    @Override
    public boolean isCurrency(int index) throws SQLException {
        column(index);
        return false;
    }

    @Override
    public boolean isReadOnly(int index) throws SQLException {
        column(index);
        return false;
    }

    @Override
    public boolean isWritable(int index) throws SQLException {
        column(index);
        return true;
    }

    @Override
    public boolean isDefinitelyWritable(int index) throws SQLException {
        column(index);
        return false;
    }
}
