package rq.jdbc;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The response to a Hrana pipeline. Its steps run until one fails, so it has results and at most one failure. */
final class Response {
    static final JsonFactory JSON = JsonFactory.builder()
            .streamReadConstraints(StreamReadConstraints.builder().maxStringLength(Integer.MAX_VALUE).build()).build();

    private interface Member {
        /** The parser is at the member's value. Whatever this leaves unread is skipped. */
        void read(String name) throws IOException;
    }

    private interface Element {
        void read() throws IOException;
    }

    /** Of the steps before the failure. */
    final List<Result> results = new ArrayList<>();
    Failure failure;
    String baton;
    /** Where the stream continues, if not at the connection's URL. */
    String baseUrl;
    /** Null if the response doesn't say. */
    Boolean isAutocommit;

    private final JsonParser json;

    private Response(JsonParser json) {
        this.json = json;
    }

    static Response parse(byte[] body) throws IOException {
        try (JsonParser json = JSON.createParser(body)) {
            Response response = new Response(json);
            json.nextToken();
            response.readMembers(response::readEnvelope);
            return response;
        } catch (IllegalArgumentException e) {
            throw new IOException("a value is malformed", e);
        }
    }

    /** The message of an error body, which is Hrana's JSON or plain text. */
    static String messageOf(String body) {
        try (JsonParser json = JSON.createParser(body)) {
            json.nextToken();
            return new Response(json).readFailure().getMessage();
        } catch (IOException e) {
            return body.strip();
        }
    }

    /** The objects around the results have no member name in common, so one function reads them all. */
    private void readEnvelope(String name) throws IOException {
        switch (name) {
            case "baton":
                baton = json.getValueAsString();
                break;
            case "base_url":
                baseUrl = json.getValueAsString();
                break;
            case "is_autocommit":
                isAutocommit = json.getBooleanValue();
                break;
            case "results":
                readElements(() -> readMembers(this::readEnvelope));
                break;
            case "response":
            case "result":
                readMembers(this::readEnvelope);
                break;
            case "cols":
                results.add(new Result(readColumns(new ArrayList<>()), List.of()));
                break;
            case "step_results":
                readSteps();
                break;
            case "step_errors":
                readElements(this::noteFailure);
                break;
            case "error":
                noteFailure();
                break;
            default:
                break;
        }
    }

    private void readSteps() throws IOException {
        boolean[] hasStopped = {false};
        readElements(() -> {
            hasStopped[0] |= json.currentToken() == JsonToken.VALUE_NULL;
            if (!hasStopped[0]) {
                results.add(readResult());
            }
        });
    }

    private void noteFailure() throws IOException {
        if (failure == null && json.currentToken() != JsonToken.VALUE_NULL) {
            failure = readFailure();
        }
    }

    private Failure readFailure() throws IOException {
        Map<String, String> error = readTexts();
        if (error.get("message") == null) {
            throw new JsonParseException(json, "an error has no message");
        }
        String code = error.getOrDefault("extended_code", error.getOrDefault("code", "INTERNAL"));
        return new Failure(code, error.get("code"), error.get("message"), null);
    }

    private Result readResult() throws IOException {
        List<Column> columns = new ArrayList<>();
        List<Object[]> rows = new ArrayList<>();
        Long[] changesAndRowid = {0L, null};
        readMembers(name -> {
            if (name.equals("cols")) {
                readColumns(columns);
            } else if (name.equals("rows")) {
                readElements(() -> rows.add(readRow()));
            } else if (name.equals("affected_row_count")) {
                changesAndRowid[0] = json.getLongValue();
            } else if (name.equals("last_insert_rowid") && json.currentToken() != JsonToken.VALUE_NULL) {
                changesAndRowid[1] = Long.valueOf(json.getText());
            }
        });
        return new Result(columns, rows, changesAndRowid[0], changesAndRowid[1]);
    }

    private List<Column> readColumns(List<Column> columns) throws IOException {
        readElements(() -> {
            Map<String, String> column = readTexts();
            columns.add(new Column(column.getOrDefault("name", ""), column.get("decltype")));
        });
        return columns;
    }

    private Object[] readRow() throws IOException {
        List<Object> values = new ArrayList<>();
        readElements(() -> values.add(readValue()));
        return values.toArray();
    }

    private Object readValue() throws IOException {
        String[] typeAndText = {"", "", ""};
        readMembers(name -> typeAndText[name.equals("type") ? 0 : name.equals("is_text") ? 2 : 1] = json.getText());
        String text = typeAndText[1];
        switch (typeAndText[0]) {
            case "null":
                return null;
            case "integer":
                return Long.valueOf(text);
            case "float":
                return Double.valueOf(text);
            case "text":
                return text;
            case "blob":
                byte[] bytes = Base64.getDecoder().decode(text);
                return typeAndText[2].equals("true") ? new InvalidText(bytes) : bytes;
            default:
                throw new JsonParseException(json, "a value has an unknown type");
        }
    }

    /** Reads an object of scalars, and omits those that are null. */
    private Map<String, String> readTexts() throws IOException {
        Map<String, String> texts = new HashMap<>();
        readMembers(name -> {
            String text = json.getValueAsString();
            if (text != null) {
                texts.put(name, text);
            }
        });
        return texts;
    }

    private void readMembers(Member member) throws IOException {
        expect(JsonToken.START_OBJECT);
        for (String name = json.nextFieldName(); name != null; name = json.nextFieldName()) {
            json.nextToken();
            member.read(name);
            json.skipChildren();
        }
    }

    private void readElements(Element element) throws IOException {
        expect(JsonToken.START_ARRAY);
        while (json.nextToken() != JsonToken.END_ARRAY) {
            element.read();
            json.skipChildren();
        }
    }

    private void expect(JsonToken token) throws JsonParseException {
        if (json.currentToken() != token) {
            throw new JsonParseException(json, "expected " + token.asString());
        }
    }
}
