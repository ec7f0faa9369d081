package rq.jdbc;

import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.io.Reader;
import java.io.StringReader;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.sql.Array;
import java.sql.Blob;
import java.sql.Clob;
import java.sql.Date;
import java.sql.NClob;
import java.sql.Ref;
import java.sql.ResultSetMetaData;
import java.sql.RowId;
import java.sql.SQLException;
import java.sql.SQLWarning;
import java.sql.SQLXML;
import java.sql.Statement;
import java.sql.Time;
import java.sql.Timestamp;
import java.util.Calendar;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** A cursor over rows that are already in memory. */
final class RqResultSet extends LabeledResultSet {
    private final RqConnection connection;
    private final RqStatement statement;
    private final List<Column> columns;
    private final Map<String, Integer> indexesByLabel = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    private final List<Object[]> rows;
    /** Counted from 1. */
    private int row;
    private int fetchSize;
    private boolean wasNull;
    private boolean isClosed;

    RqResultSet(RqConnection connection, RqStatement statement, Result result) {
        this.connection = connection;
        this.statement = statement;
        columns = result.columns;
        rows = result.rows;
        for (int i = 0; i < columns.size(); i++) {
            indexesByLabel.putIfAbsent(columns.get(i).name, i + 1);
        }
    }

    private void requireOpen() throws SQLException {
        if (isClosed()) {
            throw Errors.create("the result set is closed", "24000");
        }
    }

    /** As in sqlite-jdbc, the first row can be read before next(). Null if there is no row. */
    private Object[] currentRow() {
        int index = Math.max(row, 1) - 1;
        return index < rows.size() ? rows.get(index) : null;
    }

    private Object value(int index) throws SQLException {
        return InvalidText.decoded(storedValue(index));
    }

    private Object storedValue(int index) throws SQLException {
        requireOpen();
        int offset = RqResultSetMetaData.offsetOf(index, columns);
        Object[] values = currentRow();
        if (values == null) {
            throw Errors.create("the result set has no current row. Check the result of next()", "24000");
        }
        wasNull = values[offset] == null;
        return values[offset];
    }

    @Override
    public boolean next() throws SQLException {
        requireOpen();
        row = Math.min(row, rows.size()) + 1;
        return row <= rows.size();
    }

    @Override
    public void close() {
        isClosed = true;
        statement.onClose(this);
    }

    @Override
    public boolean isClosed() {
        return isClosed || statement.isClosed();
    }

    @Override
    public boolean wasNull() throws SQLException {
        requireOpen();
        return wasNull;
    }

    @Override
    public int findColumn(String label) throws SQLException {
        requireOpen();
        Integer index = label == null ? null : indexesByLabel.get(label);
        if (index == null) {
            throw Errors.create("no such column: '" + label + "'. The result has " + indexesByLabel.keySet(), "42S22");
        }
        return index;
    }

    @Override
    public ResultSetMetaData getMetaData() throws SQLException {
        requireOpen();
        return new RqResultSetMetaData(columns, this::currentRow);
    }

    @Override
    public Statement getStatement() throws SQLException {
        requireOpen();
        return statement;
    }

    @Override
    public int getRow() throws SQLException {
        requireOpen();
        return row <= rows.size() ? row : 0;
    }

    @Override
    public boolean isBeforeFirst() throws SQLException {
        requireOpen();
        return row == 0 && !rows.isEmpty();
    }

    @Override
    public boolean isAfterLast() throws SQLException {
        requireOpen();
        return row > rows.size() && !rows.isEmpty();
    }

    @Override
    public boolean isFirst() throws SQLException {
        return getRow() == 1;
    }

    @Override
    public boolean isLast() throws SQLException {
        return getRow() == rows.size() && !rows.isEmpty();
    }

    @Override
    public int getFetchSize() throws SQLException {
        requireOpen();
        return fetchSize;
    }

    @Override
    public void setFetchSize(int size) throws SQLException {
        requireOpen();
        if (size < 0) {
            throw Errors.invalidArgument("the fetch size is negative");
        }
        fetchSize = size;
    }

    @Override
    public int getHoldability() throws SQLException {
        requireOpen();
        return HOLD_CURSORS_OVER_COMMIT;
    }

    @Override
    public SQLWarning getWarnings() throws SQLException {
        requireOpen();
        return null;
    }

    @Override
    public void clearWarnings() throws SQLException {
        requireOpen();
    }

    @Override
    public String getString(int index) throws SQLException {
        return Values.text(value(index));
    }

    @Override
    public String getNString(int index) throws SQLException {
        return getString(index);
    }

    @Override
    public boolean getBoolean(int index) throws SQLException {
        return Values.isTrue(value(index));
    }

    @Override
    public byte getByte(int index) throws SQLException {
        return (byte) Values.integer(value(index), Byte.SIZE);
    }

    @Override
    public short getShort(int index) throws SQLException {
        return (short) Values.integer(value(index), Short.SIZE);
    }

    @Override
    public int getInt(int index) throws SQLException {
        return (int) Values.integer(value(index), Integer.SIZE);
    }

    @Override
    public long getLong(int index) throws SQLException {
        return Values.integer(value(index), Long.SIZE);
    }

    @Override
    public float getFloat(int index) throws SQLException {
        return (float) getDouble(index);
    }

    @Override
    public double getDouble(int index) throws SQLException {
        return Values.real(value(index));
    }

    @Override
    public BigDecimal getBigDecimal(int index) throws SQLException {
        return Values.decimal(value(index));
    }

    @Deprecated
    @Override
    public BigDecimal getBigDecimal(int index, int scale) throws SQLException {
        BigDecimal decimal = getBigDecimal(index);
        return decimal == null ? null : decimal.setScale(scale, RoundingMode.HALF_UP);
    }

    @Override
    public byte[] getBytes(int index) throws SQLException {
        Object stored = storedValue(index);
        return Values.bytes(stored instanceof InvalidText ? ((InvalidText) stored).bytes : stored);
    }

    @Override
    public Date getDate(int index) throws SQLException {
        return getDate(index, null);
    }

    @Override
    public Date getDate(int index, Calendar calendar) throws SQLException {
        Timestamp time = getTimestamp(index, calendar);
        return time == null ? null : new Date(time.getTime());
    }

    @Override
    public Time getTime(int index) throws SQLException {
        return getTime(index, null);
    }

    @Override
    public Time getTime(int index, Calendar calendar) throws SQLException {
        Timestamp time = getTimestamp(index, calendar);
        return time == null ? null : new Time(time.getTime());
    }

    @Override
    public Timestamp getTimestamp(int index) throws SQLException {
        return getTimestamp(index, null);
    }

    @Override
    public Timestamp getTimestamp(int index, Calendar calendar) throws SQLException {
        return connection.dates.timestamp(value(index), calendar);
    }

    @Override
    public InputStream getBinaryStream(int index) throws SQLException {
        byte[] bytes = getBytes(index);
        return bytes == null ? null : new ByteArrayInputStream(bytes);
    }

    @Override
    public InputStream getAsciiStream(int index) throws SQLException {
        String text = getString(index);
        return text == null ? null : new ByteArrayInputStream(text.getBytes(StandardCharsets.US_ASCII));
    }

    @Deprecated
    @Override
    public InputStream getUnicodeStream(int index) throws SQLException {
        throw Errors.unsupported("getUnicodeStream(): use getCharacterStream()");
    }

    @Override
    public Reader getCharacterStream(int index) throws SQLException {
        String text = getString(index);
        return text == null ? null : new StringReader(text);
    }

    @Override
    public Reader getNCharacterStream(int index) throws SQLException {
        return getCharacterStream(index);
    }

    @Override
    public Blob getBlob(int index) throws SQLException {
        return Lobs.blobOf(getBytes(index));
    }

    @Override
    public Clob getClob(int index) throws SQLException {
        return getNClob(index);
    }

    @Override
    public NClob getNClob(int index) throws SQLException {
        return Lobs.clobOf(getString(index));
    }

    @Override
    public Object getObject(int index) throws SQLException {
        return Values.object(value(index));
    }

    @Override
    public Object getObject(int index, Map<String, Class<?>> map) throws SQLException {
        if (map != null && !map.isEmpty()) {
            throw Errors.unsupported("type maps");
        }
        return getObject(index);
    }

    @Override
    public <T> T getObject(int index, Class<T> type) throws SQLException {
        return Values.as(type, value(index), connection.dates);
    }

    @Override
    public URL getURL(int index) throws SQLException {
        throw Errors.unsupported("getURL(): use getString()");
    }

    @Override
    public Array getArray(int index) throws SQLException {
        throw Errors.unsupported("arrays");
    }

    @Override
    public Ref getRef(int index) throws SQLException {
        throw Errors.unsupported("Ref");
    }

    @Override
    public RowId getRowId(int index) throws SQLException {
        throw Errors.unsupported("RowId");
    }

    @Override
    public SQLXML getSQLXML(int index) throws SQLException {
        throw Errors.unsupported("SQLXML");
    }
}
