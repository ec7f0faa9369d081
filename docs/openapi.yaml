# The HTTP API of an rq node. docs/reference/http-api.md is generated from this file by packaging/reference/generate.
# tests/lint and tests/system/http_api/openapi.py compare it with the gateway.
# A Boolean parameter without a value is true. x-rq-extension marks additions to rqlite's data endpoints.
openapi: 3.1.0
info:
  title: rq
  version: '0.2'
  summary: SQLite's full SQL, replicated, over HTTP
  description: |
    rq implements the HTTP API of rqlite v10. Any node serves every request.
    The names after `basic` and `token` are the permissions that a request needs, on nodes with `-auth`.
    A response has an `X-Rq-Warning` header for loaded data that rq treats differently from its source.
    Every response with a status of 400 or above has an `X-Rq-Error` header, whose value is an `ErrorCode`.
servers:
  - url: http://localhost:4001
  - url: http://localhost:4001/databases/{database}
    description: A named database. It has the paths for SQL, sessions, Hrana and data
    variables: {database: {default: default}}
tags:
  - name: SQL
  - name: Transactions and sessions
  - name: Databases
    description: |
      See [named databases](databases.md).

      Requests that create, fork, drop, undrop or purge a database, or set `size-limit`, `/db/transactions`, `/db/concurrent` or `/db/read-only`, accept an [idempotency key](http-api.md#idempotency-keys). For 24 hours, a retry of a successful request does nothing, even if another database now has the name. The cluster keeps the newest 30,000 such keys.
  - name: Loads and backups
  - name: Change streams
  - name: History and undo
    description: 'See [undo](undo.md).'
  - name: Branches
    description: |
      See [branches](branches.md) for what they are for.

      ```sh
      curl -XPOST localhost:4001/db/branches
      # {"branch":"3f1c9a52-7d0e-4b8a-9c41-5e2f6a7b8c9d","as_of":{"index":4711,"time":"2026-12-20T16:05:00.120433Z"}}
      curl -XPOST "localhost:4001/db/execute?branch=$ID" -H 'Content-Type: application/json' -d '["UPDATE orders SET price = price * 2"]'
      curl localhost:4001/db/branches/$ID/changes
      curl -XPOST localhost:4001/db/branches/$ID/apply
      curl -XDELETE localhost:4001/db/branches/$ID
      ```

      With `branch=ID`, `/db/query`, `/db/execute` and `/db/request` run statements on the branch, one request at a time. They need `branch`, and each statement's [grants](access.md#what-a-statement-needs). `/db/backup` downloads the branch, and needs `branch` and `backup`.

      For users in the `-auth` file, the `branch` permission replaces grants: they can read all current data, and use any branch whose ID they know. [Users stored in the cluster](access.md) can use only their own branches. The list has only the client's own branches, so an anonymous client's list is empty. A user of the `-auth` file with `all` sees every branch, as does every client of a node without users.

      On a branch, `-max-read-memory` limits the memory of both reads and writes.

      To keep pragmas, temporary tables and `last_insert_rowid()` between requests, use the [`session`](http-api.md#sessions) parameter or `rqsql --branch`. On a branch, a transaction can't span requests.

      Branches don't support [session URLs](http-api.md#session-urls), `/db/tx`, Hrana (libSQL's protocol), loads, queued writes, `Idempotency-Key` or `VACUUM`.
  - name: Access control
    description: |
      These endpoints manage [users, roles and tokens](access.md). They reject unknown JSON fields.

      When a request removes rights, the response's `unconfirmed` array lists the nodes that don't enforce the change yet. Every change accepts an [idempotency key](http-api.md#idempotency-keys). A new token is shown only once: if you retry the request that created it, you get `ALREADY_APPLIED` and the token's ID.
  - name: Nodes and leader
  - name: Readiness
  - name: Monitoring
  - name: Requests in progress
  - name: Hrana
    description: |
      rq supports versions 1 to 3 of Hrana, [libSQL's protocol](https://github.com/tursodatabase/libsql/blob/main/docs/HRANA_3_SPEC.md). Use a node's address as a [client's](languages.md) URL:

      ```javascript
      import { createClient } from "@libsql/client";
      const db = createClient({ url: "http://localhost:4001" });
      await db.batch([
          "CREATE TABLE items(id INTEGER PRIMARY KEY, name TEXT)",
          { sql: "INSERT INTO items(name) VALUES(?)", args: ["pen"] },
      ], "write");
      ```

      - **A transactional batch** runs as one atomic request.
      - **Transactions** behave like [interactive transactions](http-api.md#interactive-transactions). Behind a load balancer, set [`-http-self-url`](proxy.md#load-balancers), so that each transaction stays on one node.
      - **The authentication token** is a [token or JWT](access.md), or `user:password` in base64. Every endpoint accepts this token in an `Authorization: Bearer` header. If the user has only the `query` permission, writes fail with `SQLITE_AUTH`.
      - **The database URL** can include the query parameters `level`, `timeout` and `db_timeout`.
      - **Two results differ from Turso's.** In JSON, an infinite REAL is `1e999`, not `null`; Turso's Go driver and Python's `libsql` fail such a query. A batch's condition `error` is false for a skipped step, as Hrana specifies.

      **A Hrana *stream* acts as one connection,** like a [session](http-api.md#sessions). However, many clients open a new stream for each `execute()` call. With such a client, `execute("BEGIN")` would not affect later calls. Over HTTP, rq therefore rejects a stream that contains only `BEGIN` or a pragma. Over a WebSocket, rq accepts such a stream, but rejects the connection's next write. To avoid the error, use `batch()`, `transaction()` or a [session URL](http-api.md#session-urls). `PRAGMA foreign_keys=ON` is always accepted. If a stream leaves `PRAGMA foreign_keys=OFF` unused, rq [refuses cascades](migrations.md#a-lost-pragma) for a while. The mode `"read"` of `batch()` and `transaction()` refuses writes.

      **Errors** carry SQLite's result code name in the `code` field. The connection stays usable after these errors:

      | `code` | meaning | action |
      |---|---|---|
      | `SQLITE_BUSY` | Nothing was done. If `extended_code` is `TRANSACTION_CONFLICT` or `NOT_COMMITTED`, the transaction was rolled back | Retry the statement or transaction |
      | `SQLITE_ABORT` | The transaction was lost because of a restart, a timeout or a switch to another node, or a script failed between its `BEGIN` and `COMMIT` | Send `ROLLBACK` or `COMMIT` to clear the error. Other statements fail until then |
      | `RESULT_LOST`, `ALREADY_APPLIED` | The write ran, but its result is unavailable | Don't repeat it |
      | `OUTCOME_UNKNOWN` | The write or `COMMIT` may have been applied | After `COMMIT`, check the outcome as described below |

      To learn the outcome of a commit, send `COMMIT` again: it fails if the transaction was rolled back. Or send `ROLLBACK`, which fails if the transaction committed. `BEGIN` starts a new transaction without checking the outcome.

      If a response is lost, check the outcome the same way, with the last `baton` (Hrana's stream token) that you received. Without a baton, there is nothing to check: `ROLLBACK` always succeeds as the first statement of a new stream.

      **An [idempotency key](http-api.md#idempotency-keys)** covers one `/pipeline` or `/cursor` request, and never matches a key used on another path. A retry keeps the stream's pragmas, but not SQL that earlier requests stored.

      | case | rule |
      |---|---|
      | retrying a Hrana request | Writes that already completed return their stored results, and the remaining statements run |
      | Hrana returned `SQLITE_BUSY` | You can reuse the key |
      | the response to a Hrana `COMMIT` was lost | Resend the request with the same `baton`. If you get 404, the transaction was rolled back: run it again with a new key. If the database has since moved to another cluster, you can get 400, and must look for its rows |
      | a Hrana retry that uses `sql_id` gets 409 | The stream's stored SQL no longer exists. Resend the request with the same key, and with `sql` in place of `sql_id` |
  - name: Legacy libSQL API
    description: |
      [DBeaver's built-in driver](java.md#dbeaver) uses libSQL's older API:

      ```bash
      curl localhost:4001 -H 'Content-Type: application/json' -d '{"statements": ["SELECT 1", {"q": "SELECT ? + 1", "params": [1]}]}'
      ```

      ```json
      [{"results":{"columns":["1"],"rows":[[1]],"rows_written":0}},{"results":{"columns":["? + 1"],"rows":[[2]],"rows_written":0}}]
      ```

      In the legacy API, transactions can't span requests.
  - name: Other libSQL endpoints
  - name: Console
    description: 'See [the web console](console.md).'
paths:
  /db/execute:
    post:
      operationId: execute
      summary: Run writes
      tags: [SQL]
      description: Rows are returned only for statements with `RETURNING`.
      security: [{basic: [execute]}, {token: [execute]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
        - {$ref: '#/components/parameters/timings'}
        - {$ref: '#/components/parameters/transaction'}
        - {$ref: '#/components/parameters/associative'}
        - {$ref: '#/components/parameters/session'}
        - {$ref: '#/components/parameters/blob_array'}
        - {$ref: '#/components/parameters/qualify_columns'}
        - {$ref: '#/components/parameters/typed'}
        - {$ref: '#/components/parameters/raft_index'}
        - {$ref: '#/components/parameters/token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/db_timeout'}
        - {$ref: '#/components/parameters/branch'}
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/retries'}
        - {$ref: '#/components/parameters/queue'}
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/noleader'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/Statements'}
      responses:
        '200':
          description: One result per statement. A SQL error is part of its statement's result
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '404': {$ref: '#/components/responses/NotFound'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/query:
    get:
      operationId: queryByUrl
      summary: Run a read whose SQL is in the URL
      tags: [SQL]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/q'}
        - {$ref: '#/components/parameters/pretty'}
        - {$ref: '#/components/parameters/timings'}
        - {$ref: '#/components/parameters/transaction'}
        - {$ref: '#/components/parameters/associative'}
        - {$ref: '#/components/parameters/session'}
        - {$ref: '#/components/parameters/blob_array'}
        - {$ref: '#/components/parameters/qualify_columns'}
        - {$ref: '#/components/parameters/typed'}
        - {$ref: '#/components/parameters/raft_index'}
        - {$ref: '#/components/parameters/token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/db_timeout'}
        - {$ref: '#/components/parameters/as_of'}
        - {$ref: '#/components/parameters/complete'}
        - {$ref: '#/components/parameters/branch'}
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/retries'}
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/freshness'}
        - {$ref: '#/components/parameters/freshness_strict'}
        - {$ref: '#/components/parameters/linearizable_timeout'}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/format'}
        - {$ref: '#/components/parameters/for'}
      responses:
        '200':
          description: The result
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
            text/csv: {}
            application/x-ndjson: {}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '404': {$ref: '#/components/responses/NotFound'}
        '410': {description: This node does not have that past state}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    post:
      operationId: query
      summary: Run reads
      tags: [SQL]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
        - {$ref: '#/components/parameters/timings'}
        - {$ref: '#/components/parameters/transaction'}
        - {$ref: '#/components/parameters/associative'}
        - {$ref: '#/components/parameters/session'}
        - {$ref: '#/components/parameters/blob_array'}
        - {$ref: '#/components/parameters/qualify_columns'}
        - {$ref: '#/components/parameters/typed'}
        - {$ref: '#/components/parameters/raft_index'}
        - {$ref: '#/components/parameters/token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/db_timeout'}
        - {$ref: '#/components/parameters/as_of'}
        - {$ref: '#/components/parameters/complete'}
        - {$ref: '#/components/parameters/branch'}
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/retries'}
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/freshness'}
        - {$ref: '#/components/parameters/freshness_strict'}
        - {$ref: '#/components/parameters/linearizable_timeout'}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/format'}
        - {$ref: '#/components/parameters/for'}
      requestBody: {$ref: '#/components/requestBodies/Statements'}
      responses:
        '200':
          description: One result per statement
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
            text/csv: {}
            application/x-ndjson: {}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '404': {$ref: '#/components/responses/NotFound'}
        '410': {description: This node does not have that past state}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/request:
    post:
      operationId: request
      summary: Run a mix of reads and writes
      tags: [SQL]
      security: [{basic: [query, execute]}, {token: [query, execute]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
        - {$ref: '#/components/parameters/timings'}
        - {$ref: '#/components/parameters/transaction'}
        - {$ref: '#/components/parameters/associative'}
        - {$ref: '#/components/parameters/session'}
        - {$ref: '#/components/parameters/blob_array'}
        - {$ref: '#/components/parameters/qualify_columns'}
        - {$ref: '#/components/parameters/typed'}
        - {$ref: '#/components/parameters/raft_index'}
        - {$ref: '#/components/parameters/token'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/db_timeout'}
        - {$ref: '#/components/parameters/branch'}
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/retries'}
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/freshness'}
        - {$ref: '#/components/parameters/freshness_strict'}
        - {$ref: '#/components/parameters/linearizable_timeout'}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/Statements'}
      responses:
        '200':
          description: One result per statement
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '404': {$ref: '#/components/responses/NotFound'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/tx:
    post:
      operationId: beginTransaction
      summary: Begin an interactive transaction
      tags: [Transactions and sessions]
      description: 'See [interactive transactions](http-api.md#interactive-transactions).'
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/write'}
        - {$ref: '#/components/parameters/concurrent'}
        - {$ref: '#/components/parameters/exclusive'}
        - {$ref: '#/components/parameters/atomic'}
        - {$ref: '#/components/parameters/pretty'}
        - {$ref: '#/components/parameters/timings'}
        - {$ref: '#/components/parameters/associative'}
        - {$ref: '#/components/parameters/session'}
        - {$ref: '#/components/parameters/blob_array'}
        - {$ref: '#/components/parameters/qualify_columns'}
        - {$ref: '#/components/parameters/typed'}
        - {$ref: '#/components/parameters/raft_index'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/level'}
      requestBody: {$ref: '#/components/requestBodies/OptionalStatements'}
      responses:
        '200':
          description: 'The results, and the transaction''s name in `transaction`'
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/tx/{transaction}:
    parameters:
      - {$ref: '#/components/parameters/path_transaction'}
    post:
      operationId: continueTransaction
      summary: Run statements in a transaction
      tags: [Transactions and sessions]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/atomic'}
        - {$ref: '#/components/parameters/pretty'}
        - {$ref: '#/components/parameters/timings'}
        - {$ref: '#/components/parameters/associative'}
        - {$ref: '#/components/parameters/blob_array'}
        - {$ref: '#/components/parameters/qualify_columns'}
        - {$ref: '#/components/parameters/typed'}
        - {$ref: '#/components/parameters/raft_index'}
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/Statements'}
      responses:
        '200':
          description: The results. `ended` is true if a statement has aborted the transaction
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '421': {description: The transaction belongs to another node}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: rollbackTransaction
      summary: Roll back a transaction
      tags: [Transactions and sessions]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The transaction was rolled back
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '421': {description: The transaction belongs to another node}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/tx/{transaction}/commit:
    parameters:
      - {$ref: '#/components/parameters/path_transaction'}
    post:
      operationId: commitTransaction
      summary: Commit a transaction
      tags: [Transactions and sessions]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/raft_index'}
        - {$ref: '#/components/parameters/token'}
      responses:
        '200':
          description: The transaction is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'A serialization conflict rolled the transaction back, or a concurrent transaction lost a race for a unique key. After a deferred foreign key violation, it is still open'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '421': {description: 'The transaction belongs to another node, and the user may not write'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /session:
    post:
      operationId: beginSession
      summary: Create a session URL
      tags: [Transactions and sessions]
      description: |
        All requests under the returned path share one session. See [session URLs](http-api.md#session-urls).

        - If a Hrana stream begins a transaction and stays open, the transaction belongs to that stream. Other writes wait until the transaction ends.
        - All requests to a session URL share a transaction that was begun through a data endpoint. They also share the transaction of a Hrana stream that closes right after `BEGIN`.
        - A load cannot use a session's temporary tables or open transaction. If the session has either, `/db/load` returns 400.
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
      responses:
        '200':
          description: 'The session''s name, and its `path` or, with `-http-self-url`, its `url`'
          content:
            application/json:
              schema:
                type: object
                required: [session]
                properties:
                  session: {type: string}
                  path: {type: string}
                  url: {type: string}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /session/{session}:
    parameters:
      - {$ref: '#/components/parameters/path_session'}
    delete:
      operationId: endSession
      summary: 'End a session, and roll back its open transaction'
      tags: [Transactions and sessions]
      security: [{basic: [query]}, {token: [query]}]
      responses:
        '200': {description: The session has ended}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '421': {description: The session belongs to another node}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /changes:
    get:
      operationId: readAllChanges
      summary: Stream the row changes of all databases
      tags: [Change streams]
      description: 'See [the changes of all databases](changes.md#all-databases).'
      security: [{basic: [query, past]}, {token: [query, past]}]
      parameters:
        - {$ref: '#/components/parameters/databases'}
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/tables'}
        - {$ref: '#/components/parameters/row_ids_only'}
        - {$ref: '#/components/parameters/once'}
        - {$ref: '#/components/parameters/changes_format'}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/Last-Event-ID'}
      responses:
        '200':
          description: 'A continuous stream, with one JSON object per line or as server-sent events'
          content:
            application/x-ndjson: {}
            text/event-stream: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '409': {description: 'A member must be upgraded first, or `min_index` belongs to another epoch'}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /db/changes:
    get:
      operationId: readChanges
      summary: Stream the database's committed row changes
      tags: [Change streams]
      description: 'See [change data capture](changes.md) for the events, and how to resume.'
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/tables'}
        - {$ref: '#/components/parameters/row_ids_only'}
        - {$ref: '#/components/parameters/once'}
        - {$ref: '#/components/parameters/changes_format'}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/Last-Event-ID'}
      responses:
        '200':
          description: 'A continuous stream, with one JSON object per line or as server-sent events'
          content:
            application/x-ndjson: {}
            text/event-stream: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '404': {description: The change stream is not enabled}
        '409': {description: '`min_index` belongs to another epoch. Reread the tables'}
        '410': {description: This node no longer has these changes. `oldest` is the first index that it retains}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: keepChanges
      summary: Enable the change stream on all nodes
      tags: [Change streams]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The log index at which recording starts
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: dropChanges
      summary: 'Disable the change stream, and delete the changes that undo does not need'
      tags: [Change streams]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The log index at which recording stops
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /access:
    get:
      operationId: accessStatus
      summary: Show whether access control is enabled
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: 'The state, and the number of users, roles, tokens and keys'
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessStatus'}}
        default: {$ref: '#/components/responses/AccessRefused'}
    put:
      operationId: enableAccess
      summary: 'Enable access control. Every full node must respond, have a file user with `all`, and give `*` no access to data'
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      responses:
        '200':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
    delete:
      operationId: disableAccess
      summary: 'Disable access control. The catalog is kept. Every full node must respond, and have a file user with `all`'
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      responses:
        '200':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/me:
    get:
      operationId: ownRights
      summary: Show the client's own effective rights
      tags: [Access control]
      security: [{basic: []}, {token: []}, {}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The rights that this node enforces
          content:
            application/json: {schema: {$ref: '#/components/schemas/OwnRights'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/check:
    get:
      operationId: checkAccess
      summary: List ineffective grants and other problems
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The problems
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessProblems'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/export:
    get:
      operationId: exportAccess
      summary: 'Export roles, users and JWT keys, without hashes or tokens'
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The export
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessExport'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/diff:
    post:
      operationId: diffAccess
      summary: List the rights that an import or a restore would add and remove. Changes nothing
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json: {schema: {oneOf: [{$ref: '#/components/schemas/AccessExport'}, {$ref: '#/components/schemas/AccessRestore'}]}}
      responses:
        '200':
          description: The differences
          content:
            application/json:
              schema:
                type: object
                required: [added, removed]
                properties:
                  added: {type: array, items: {type: string}}
                  removed: {type: array, items: {type: string}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/import:
    post:
      operationId: importAccess
      summary: 'Replace roles, users and JWT keys. Users that remain keep their passwords and tokens'
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/AccessExport'}}
      responses:
        '200':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/restore:
    post:
      operationId: restoreAccess
      summary: 'Restore the roles, users, tokens and JWT keys of an archive. Load its databases first'
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/AccessRestore'}}
      responses:
        '200':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/roles:
    get:
      operationId: listRoles
      summary: List the roles
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The roles
          content:
            application/json: {schema: {type: object, required: [roles], properties: {roles: {type: array, items: {$ref: '#/components/schemas/Role'}}}}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/roles/{name}:
    get:
      operationId: getRole
      summary: Describe a role
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The role
          content:
            application/json: {schema: {$ref: '#/components/schemas/Role'}}
        default: {$ref: '#/components/responses/AccessRefused'}
    put:
      operationId: createRole
      summary: Create a role
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        content:
          application/json: {schema: {$ref: '#/components/schemas/RoleRights'}}
      responses:
        '201':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
    delete:
      operationId: dropRole
      summary: Delete a role that no user or key has
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      responses:
        '200':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/roles/{name}/grant:
    post:
      operationId: grant
      summary: Add privileges or permissions to a role
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        required: true
        content:
          application/json: {schema: {anyOf: [{$ref: '#/components/schemas/Grant'}, {$ref: '#/components/schemas/RoleRights'}]}}
      responses:
        '200':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/roles/{name}/revoke:
    post:
      operationId: revoke
      summary: Remove exactly these privileges or permissions from a role
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        required: true
        content:
          application/json: {schema: {anyOf: [{$ref: '#/components/schemas/Grant'}, {$ref: '#/components/schemas/RoleRights'}]}}
      responses:
        '200':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/users:
    get:
      operationId: listUsers
      summary: List the cluster's users
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The users
          content:
            application/json: {schema: {type: object, required: [users], properties: {users: {type: array, items: {$ref: '#/components/schemas/User'}}}}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/users/{name}:
    get:
      operationId: getUser
      summary: Describe a user
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The user
          content:
            application/json: {schema: {$ref: '#/components/schemas/User'}}
        default: {$ref: '#/components/responses/AccessRefused'}
    put:
      operationId: createUser
      summary: Create a user
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        content:
          application/json: {schema: {$ref: '#/components/schemas/UserSettings'}}
      responses:
        '201':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
    post:
      operationId: changeUser
      summary: 'Replace a user''s password, roles, or both'
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/UserSettings'}}
      responses:
        '200':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
    delete:
      operationId: dropUser
      summary: 'Delete a user, and revoke its tokens'
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      responses:
        '200':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/users/{name}/tokens:
    get:
      operationId: listUserTokens
      summary: List a user's tokens
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The tokens
          content:
            application/json: {schema: {type: object, required: [tokens], properties: {tokens: {type: array, items: {$ref: '#/components/schemas/Token'}}}}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/tokens:
    get:
      operationId: listTokens
      summary: 'List the tokens, without their secrets'
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The tokens
          content:
            application/json: {schema: {type: object, required: [tokens], properties: {tokens: {type: array, items: {$ref: '#/components/schemas/Token'}}}}}
        default: {$ref: '#/components/responses/AccessRefused'}
    post:
      operationId: createToken
      summary: 'Create a token. A retry with the same Idempotency-Key creates none, and gets 409 ALREADY_APPLIED'
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [user, expires]
              properties:
                user: {$ref: '#/components/schemas/AccessName'}
                expires: {$ref: '#/components/schemas/Expiry'}
                comment: {type: string, maxLength: 255}
      responses:
        '201':
          description: The only response that contains the secret
          content:
            application/json: {schema: {$ref: '#/components/schemas/Token'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/tokens/{name}:
    get:
      operationId: getToken
      summary: Describe the token with this id
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The token
          content:
            application/json: {schema: {$ref: '#/components/schemas/Token'}}
        default: {$ref: '#/components/responses/AccessRefused'}
    delete:
      operationId: revokeToken
      summary: Revoke the token with this id
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      responses:
        '200':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/jwt-keys:
    get:
      operationId: listJwtKeys
      summary: List the keys that verify JWTs
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The keys
          content:
            application/json: {schema: {type: object, required: [jwt_keys], properties: {jwt_keys: {type: array, items: {$ref: '#/components/schemas/JwtKey'}}}}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/jwt-keys/{name}:
    get:
      operationId: getJwtKey
      summary: Describe a key
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The key
          content:
            application/json: {schema: {$ref: '#/components/schemas/JwtKey'}}
        default: {$ref: '#/components/responses/AccessRefused'}
    put:
      operationId: addJwtKey
      summary: Accept JWTs for an Ed25519 public key
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [public_key, role]
              properties:
                public_key: {type: string, description: 'PEM, or 32 bytes in base64url. Further PEM blocks become the keys NAME.2, NAME.3 and so on'}
                role: {$ref: '#/components/schemas/AccessName'}
                claims: {type: array, items: {type: string, minLength: 1, maxLength: 255}, description: Unregistered claims that its JWTs may have}
      responses:
        '201':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
    delete:
      operationId: removeJwtKey
      summary: 'Remove a key, and so revoke all its JWTs'
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      responses:
        '200':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/jwt-keys/{name}/revoke:
    post:
      operationId: revokeJwt
      summary: Refuse the key's JWTs with this jti
      tags: [Access control]
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/path_access_name'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [jti]
              properties:
                jti: {type: string, minLength: 1, maxLength: 255}
      responses:
        '200':
          description: The change is committed
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessChanged'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /databases:
    get:
      operationId: listDatabases
      summary: List the databases
      tags: [Databases]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The live databases, and those that are dropped or still being loaded
          content:
            application/json: {schema: {$ref: '#/components/schemas/Databases'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /databases/{database}:
    get:
      operationId: getDatabase
      summary: Describe a database
      tags: [Databases]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The database
          content:
            application/json: {schema: {$ref: '#/components/schemas/Database'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    put:
      operationId: createDatabase
      summary: Create a database
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                foreign_keys: {type: boolean, default: true}
                size_limit: {type: integer, minimum: 0, description: 'Bytes; 0 for no limit'}
                transactions: {type: string, enum: [deferred, immediate, concurrent], default: deferred, description: 'Its [transaction mode](transactions.md#choose-a-mode)'}
                concurrent: {type: boolean, default: false, description: '`true` is the same as `"transactions":"concurrent"`'}
                owner: {$ref: '#/components/schemas/AccessName', description: 'Also create a role and a user of this name, with all privileges in the database, and a token'}
                expires: {$ref: '#/components/schemas/Expiry', description: 'The expiry of the owner''s token (default: never)'}
      responses:
        '201':
          description: The new database
          content:
            application/json: {schema: {$ref: '#/components/schemas/Database'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: dropDatabase
      summary: Drop a database. It can be restored for 24 hours
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                id: {type: integer, minimum: 1, description: Only the database with this id}
                with_owner: {type: boolean, description: Also remove the users and roles that exist only for it}
      responses:
        '200':
          description: The dropped database
          content:
            application/json: {schema: {$ref: '#/components/schemas/Database'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /databases/{database}/fork/{fork}:
    post:
      operationId: forkDatabase
      summary: 'Copy a database, optionally as of a point in time'
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/path_fork'}
        - {$ref: '#/components/parameters/as_of'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                size_limit: {type: integer, minimum: 0, description: 'Bytes; 0 for no limit'}
                transactions: {type: string, enum: [deferred, immediate, concurrent], description: 'Default: as in the source'}
                concurrent: {type: boolean, description: 'Switches the mode `concurrent` on or off. Default: as in the source'}
      responses:
        '201':
          description: The new database
          content:
            application/json: {schema: {$ref: '#/components/schemas/Database'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '410': {description: This node no longer has that state}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
        '507': {description: That state is larger than the size limit}
  /databases/{database}/undrop:
    post:
      operationId: undropDatabase
      summary: Restore the database of this name that was dropped last
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                id: {type: integer, minimum: 1, description: Only the database with this id}
      responses:
        '200':
          description: The restored database
          content:
            application/json: {schema: {$ref: '#/components/schemas/Database'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /databases/{database}/purge:
    post:
      operationId: purgeDatabase
      summary: Delete the dropped databases of this name permanently
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                id: {type: integer, minimum: 1, description: Only the database with this id}
      responses:
        '200':
          description: An empty object
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /databases/{database}/size-limit:
    put:
      operationId: setSizeLimit
      summary: Set the size limit of a database
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [size_limit]
              properties:
                size_limit: {type: integer, minimum: 0, description: 'Bytes; 0 for no limit'}
      responses:
        '200':
          description: The database
          content:
            application/json: {schema: {$ref: '#/components/schemas/Database'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v1/namespaces/{database}/create:
    post:
      operationId: createNamespace
      summary: 'Create a database, as in libSQL''s admin API'
      tags: [Other libSQL endpoints]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                max_db_size: {type: [integer, string], examples: [10 MiB]}
      responses:
        '200':
          description: The database was created
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v1/namespaces/{database}/fork/{fork}:
    post:
      operationId: forkNamespace
      summary: 'Copy a database, as in libSQL''s admin API'
      tags: [Other libSQL endpoints]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/path_fork'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                timestamp: {type: string, description: A time in UTC, examples: ['2026-12-20T16:05:00']}
      responses:
        '200':
          description: The database was copied
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '410': {description: This node no longer has that state}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
        '507': {description: That state is larger than the size limit}
  /v1/namespaces/{database}:
    delete:
      operationId: deleteNamespace
      summary: 'Drop a database, as in libSQL''s admin API'
      tags: [Other libSQL endpoints]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                keep_backup: {type: boolean, description: No effect. A drop never deletes backups}
      responses:
        '200':
          description: The database was dropped
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/foreign-keys:
    get:
      operationId: getForeignKeys
      summary: Show whether foreign keys are enforced
      tags: [Databases]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The setting
          content:
            application/json: {schema: {$ref: '#/components/schemas/ForeignKeys'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    put:
      operationId: enforceForeignKeys
      summary: Enforce foreign keys on all nodes. Existing rows are not checked
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The log index after which they are enforced
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: ignoreForeignKeys
      summary: Stop enforcing foreign keys on all nodes
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The log index after which they are not enforced
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/transactions:
    put:
      operationId: setTransactionMode
      summary: Choose the transaction mode of the database
      description: The [mode](transactions.md#choose-a-mode) applies to transactions that begin afterwards.
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [transactions]
              additionalProperties: false
              properties:
                transactions: {type: string, enum: [deferred, immediate, concurrent], description: '`deferred`, `immediate` or `concurrent`'}
            example: {transactions: immediate}
      responses:
        '200':
          description: The log index after which the mode applies
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/concurrent:
    put:
      operationId: enableConcurrent
      summary: Choose the transaction mode `concurrent`
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      responses:
        '200':
          description: The log index after which the setting is on
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: disableConcurrent
      summary: Return from the transaction mode `concurrent` to `deferred`
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      responses:
        '200':
          description: The log index after which the setting is off
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/read-only:
    put:
      operationId: enableReadOnly
      summary: Make the database read-only
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      responses:
        '200':
          description: The log index after which the setting is on
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: disableReadOnly
      summary: Allow writes to the database
      tags: [Databases]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      responses:
        '200':
          description: The log index after which the setting is off
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/restore:
    post:
      operationId: restore
      summary: Replace the content of the database with its state at `as_of`
      tags: [History and undo]
      description: 'See [restoring in place](databases.md#restore-in-place).'
      security: [{basic: [load, past]}, {token: [load, past]}]
      parameters:
        - {$ref: '#/components/parameters/as_of'}
        - {$ref: '#/components/parameters/force'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: '`index` of the restore, `as_of` of the restored state, whether that is `exact`, and `previous`: the `as_of` that reverses it, or null'
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '404': {description: History is off}
        '410': {description: 'This node lacks that state, or could not keep the current one'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /usage:
    get:
      operationId: usage
      summary: 'Show the size of each database, and its requests summed over all nodes'
      tags: [Databases]
      description: |
        Each entry of `databases` has `name`, `id`, `size_limit` and these fields:

        | field | meaning |
        |---|---|
        | `bytes` | in use, without free pages and history |
        | `refusals` | requests that met a limit, a missing privilege or a read-only database |
        | `writes` | other requests that write: statements, steps and commits of write transactions, queued writes and loads |
        | `reads` | all remaining requests to the database |
        | `seconds` | how long the requests took in the nodes, including their wait for replication |
        | `errors` | requests in which anything failed, including refusals |

        Each entry of `nodes` has the time `since` which it has counted; a restart resets its counts. Below a base URL, only that database is returned. A cluster user sees the databases on which it has `select`.
      security: [{basic: [query, status]}, {token: [query, status]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: '`databases`, the `nodes` that were counted, and those that are `missing`'
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/foreign-keys/check:
    get:
      operationId: checkForeignKeys
      summary: Find violations of foreign keys. The default timeout is 24 hours
      tags: [Databases]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The setting, and the problems found
          content:
            application/json: {schema: {$ref: '#/components/schemas/ForeignKeys'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/history:
    put:
      operationId: keepHistory
      summary: Enable history on all nodes
      tags: [History and undo]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The log index at which recording starts
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: dropHistory
      summary: 'Disable history, and delete it'
      tags: [History and undo]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The log index at which recording stops
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/history/forget:
    post:
      operationId: forgetHistory
      summary: Erase the history and the change stream on all nodes
      tags: [History and undo]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The index of the oldest state that is left
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/branches:
    get:
      operationId: listBranches
      summary: List your branches of this database on this node
      tags: [Branches]
      security: [{basic: [branch]}, {token: [branch]}]
      responses:
        '200':
          description: 'The array `branches`, oldest first. Each has `branch`, `user`, `age_seconds`, `idle_seconds`, and its `bytes` on disk'
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: 'With the code `NO_DATABASE`: there is no such database'}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {description: '`rq-store` must be upgraded first'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: makeBranch
      summary: 'Create a branch, a writable copy of the database, on this node'
      tags: [Branches]
      security: [{basic: [branch]}, {token: [branch]}]
      parameters:
        - {$ref: '#/components/parameters/as_of'}
        - {$ref: '#/components/parameters/complete'}
        - {$ref: '#/components/parameters/level'}
      responses:
        '200':
          description: 'The ID in `branch`, and the starting state in `as_of`'
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '410': {description: This node does not have that past state}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/branches/{id}/changes:
    get:
      operationId: readBranchChanges
      summary: List a branch's row changes
      tags: [Branches]
      description: 'The format is that of [`/db/changes`](changes.md). The `index` field numbers the branch''s writes from 1.'
      security: [{basic: [branch]}, {token: [branch]}]
      parameters:
        - {$ref: '#/components/parameters/branch_id'}
        - {$ref: '#/components/parameters/tables'}
      responses:
        '200':
          description: One JSON object per line
          content:
            application/x-ndjson: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '410': {description: The branch has more changes than it keeps}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/branches/{id}/apply:
    post:
      operationId: applyBranch
      summary: Apply a branch's changes to the database
      tags: [Branches]
      security: [{basic: [branch, load]}, {token: [branch, load]}]
      parameters:
        - {$ref: '#/components/parameters/branch_id'}
        - {$ref: '#/components/parameters/apply_to'}
        - {$ref: '#/components/parameters/strict'}
      responses:
        '200':
          description: 'The number of applied changes, or why none was applied'
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Conflict'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/branches/{id}:
    delete:
      operationId: deleteBranch
      summary: Discard a branch
      tags: [Branches]
      security: [{basic: [branch]}, {token: [branch]}]
      parameters:
        - {$ref: '#/components/parameters/branch_id'}
      responses:
        '200':
          description: The branch was discarded
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/undo:
    get:
      operationId: lookAtChanges
      summary: 'Preview an undo, and list the requests that changed the most rows'
      tags: [History and undo]
      description: |
        Without `plan`, the response sums up the recorded changes. If the `from` time precedes the oldest retained change, it has `"incomplete":true`, and `oldest_timestamp` gives the oldest change's time, in milliseconds.

        With `plan`, the node runs the undo on a private copy, and changes nothing. The response has the `results` and `omitted` of the `POST`. If the undo would fail, `results` has an `error`, or the status is that of the `POST`. Two fields are added:

        - `plan` lists each table that the undo writes, with the number of rows that it `restores`, `reverts` and `deletes`, or with `"virtual":true`.
        - `loses` is present if the undo is refused because it may remove [the last copy of values](undo.md#migrations). It is `dropped_tables` if restoring the tables that these requests dropped would resolve that, and otherwise `values`.

        A node before version 0.7 ignores `plan`, or responds with 400, so check that the response has that field.
      security: [{basic: [query, past]}, {token: [query, past]}]
      parameters:
        - {$ref: '#/components/parameters/undo_from'}
        - {$ref: '#/components/parameters/undo_to'}
        - {$ref: '#/components/parameters/strict'}
        - {$ref: '#/components/parameters/tables'}
        - {name: plan, in: query, description: 'Previews the undo. `from` and `to` must be log indexes', schema: {type: boolean}}
        - {$ref: '#/components/parameters/undo_force'}
        - {$ref: '#/components/parameters/complete'}
      responses:
        '200':
          description: 'The row changes by table, and the largest requests; or the preview'
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '404': {description: History is off}
        '409': {description: 'With `plan`: as for the `POST`, or the database is read-only'}
        '410': {description: This node no longer has the row changes of these requests}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '507': {description: 'With `plan`: the size limit would refuse the undo'}
    post:
      operationId: takeBackChanges
      summary: Revert the row changes of a range of requests
      tags: [History and undo]
      description: |
        ```sh
        curl 'localhost:4001/db/undo?from=-10m'                         # the largest requests, and all changes by table
        curl 'localhost:4001/db/undo?from=4711'                         # one request
        curl 'localhost:4001/db/undo?from=4711&plan'                    # what its undo would do
        curl -XPOST 'localhost:4001/db/undo?from=4711&to=4715&tables=orders'
        # {"results":[{"rows_affected":999997},{"columns":["table","row","why"],"types":["text","text","text"],"values":[["orders","17","another row has its key now"]]}]}
        ```

        In `tables`, you can give the old or the new name of a renamed table.

        The second element of `results` lists the skipped rows. The `row` column identifies each row with SQL literals, such as the key `17` above. Long values are shortened. If a whole table was skipped, `row` is `null`. `rows_affected` doesn't count rows of virtual tables; if only those were reverted, the response has `"virtual_only":true`.

        If the undo [leaves out anything else](undo.md#what-an-undo-leaves-out), the response has an `omitted` array. Each entry has `kind`, `name`, `why` and, if known, the `index` of the first request that made the change. After 100 entries of one kind, an entry whose `name` is `null` stands for the rest. Without `plan`, the `GET` response has `omitted` too, but without columns, virtual tables and `autoincrement`; it lists schema changes in `schema`.

        `POST /db/undo` reverts only rows. To restore a table that request 4711 dropped:

        1. Dump the table with `GET /db/backup?fmt=sql&only&tables=orders&as_of=4710`.
        2. Check that the response header `X-Rq-Index` is 4710. With a lower index, the dump may lack changes.
        3. Send the dump to `POST /db/load`.
        4. Send `POST /db/undo?from=4711`, which removes and lists the rows that have [lost their parent](undo.md#migrations). After step 3, `GET /db/undo?from=4711&plan` shows them.
      security: [{basic: [load, past]}, {token: [load, past]}]
      parameters:
        - {$ref: '#/components/parameters/undo_from'}
        - {$ref: '#/components/parameters/undo_to'}
        - {$ref: '#/components/parameters/strict'}
        - {$ref: '#/components/parameters/tables'}
        - {$ref: '#/components/parameters/undo_force'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      responses:
        '200':
          description: 'The number of reverted changes, and the skipped rows. If `results` has an `error`, nothing was reverted'
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: History is off}
        '409': {description: 'A SQLite file was loaded during or after the selected requests, or later writes changed too many of the affected rows'}
        '410': {description: This node no longer has the row changes of these requests}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {description: 'Nothing was reverted, and you can retry. Possible causes are a concurrent write or migration, a running load, or a node that must be upgraded first (`UPGRADE_PENDING`)'}
        '504': {description: The outcome is unknown. It is safe to repeat the undo}
        '507': {description: 'Nothing was reverted, because of the database''s [size limit](databases.md#size-limits)'}
  /db/sql:
    get:
      operationId: explainByUrl
      summary: Echo the SQL in the URL without running it
      tags: [SQL]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/q'}
        - {$ref: '#/components/parameters/pretty'}
      responses:
        '200':
          description: The SQL as it was sent
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: explain
      summary: Echo the SQL without running it
      tags: [SQL]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
      requestBody: {$ref: '#/components/requestBodies/Statements'}
      responses:
        '200':
          description: The SQL as it was sent
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /db/load:
    post:
      operationId: load
      summary: 'Load a SQLite file, SQL, CSV or JSON of any size'
      tags: [Loads and backups]
      description: |
        The load is atomic, and the format is detected from the content. See [loading a file](import-export.md#load-over-http).

        | status | meaning |
        |---|---|
        | 400 with an `error` in `results` | A statement failed. Nothing was loaded |
        | 400 `nothing was loaded: …` | The file is corrupt, truncated or of an unsupported format, or it fails a [check](import-export.md#checks) |
        | 503 | Nothing was loaded. Possible causes: another load is running, this load was aborted, there is no leader, or a node [lacks disk space](reference/limits.md#loads-backups-changes-and-history) |
        | 504 | The file may or may not have been loaded. You can safely resend a SQLite file. For other formats, first check whether the data was loaded |
        | 500 `committed at index N, …` | The file was loaded, but the result was lost. Don't resend the file |
      security: [{basic: [load]}, {token: [load]}]
      parameters:
        - {$ref: '#/components/parameters/encoding'}
        - {$ref: '#/components/parameters/table'}
        - {$ref: '#/components/parameters/separator'}
        - {$ref: '#/components/parameters/header'}
        - {$ref: '#/components/parameters/decimal'}
        - {$ref: '#/components/parameters/numbers'}
        - {$ref: '#/components/parameters/escape'}
        - {$ref: '#/components/parameters/null'}
        - {$ref: '#/components/parameters/on-error'}
        - {$ref: '#/components/parameters/ask'}
        - {$ref: '#/components/parameters/load_force'}
        - {$ref: '#/components/parameters/preview'}
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timings'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/File'}
      responses:
        '200':
          description: The result of the last statement, or the number of rows. `X-Rq-Index` is the log entry that completed the load
          content:
            application/json:
              schema:
                anyOf:
                  - {$ref: '#/components/schemas/Results'}
                  - {type: object, required: [rows], description: With `preview`}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    put:
      operationId: loadByPut
      summary: 'Load a file, as `POST /db/load` does'
      tags: [Loads and backups]
      security: [{basic: [load]}, {token: [load]}]
      parameters:
        - {$ref: '#/components/parameters/encoding'}
        - {$ref: '#/components/parameters/table'}
        - {$ref: '#/components/parameters/separator'}
        - {$ref: '#/components/parameters/header'}
        - {$ref: '#/components/parameters/decimal'}
        - {$ref: '#/components/parameters/numbers'}
        - {$ref: '#/components/parameters/escape'}
        - {$ref: '#/components/parameters/null'}
        - {$ref: '#/components/parameters/on-error'}
        - {$ref: '#/components/parameters/ask'}
        - {$ref: '#/components/parameters/load_force'}
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timings'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/File'}
      responses:
        '200':
          description: The result of the last statement, or the number of rows
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /backup:
    get:
      operationId: backupAll
      summary: Download all databases and their settings as a tar archive
      tags: [Loads and backups]
      description: 'After a crash, a node may be unable to make an archive until it has a leader; back up its databases separately.'
      security: [{basic: [backup]}, {token: [backup]}]
      parameters:
        - {$ref: '#/components/parameters/vacuum'}
        - {$ref: '#/components/parameters/compress'}
        - {$ref: '#/components/parameters/noleader'}
        - {$ref: '#/components/parameters/timeout'}
        - name: on-error
          in: query
          description: A damaged database is named in `manifest.json`, instead of aborting the download
          schema: {type: string, enum: [skip]}
        - name: databases
          in: query
          description: 'The name of one database, other than the default one. The archive then has only that database and [its own users](databases.md#which-users-move)'
          schema: {type: string, examples: [shop]}
      responses:
        '200':
          description: The archive. All databases are as of the log entry in `X-Rq-Index`. Without its last chunk, it is incomplete
          content:
            application/octet-stream: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '404': {description: The database in `databases` does not exist}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/backup:
    get:
      operationId: backup
      summary: Download a backup of the database
      tags: [Loads and backups]
      description: |
        The backup is a consistent snapshot that includes every write acknowledged before the request. With the `noleader` parameter, the node doesn't contact the leader, so the backup may lack recent writes.

        | parameter | body |
        |---|---|
        | none | SQLite file in WAL mode |
        | `fmt=delete` | SQLite file in rollback journal mode |
        | `vacuum` | vacuumed SQLite file in rollback journal mode. Can't be combined with `fmt` |
        | `fmt=sql` | SQL like SQLite's `.dump`, with `user_version` and `application_id`. Also served at sqld's `/dump`. `preserve_row_ids=true` keeps hidden rowids |
        | `fmt=sql&tables=a,b` | the listed tables, their indexes and triggers, and all views. Add the `only` parameter to omit views that you didn't list |
        | `compress` | the chosen format, compressed with gzip |

        See [backups](import-export.md#export-a-database).
      security: [{basic: [backup]}, {token: [backup]}]
      parameters:
        - {$ref: '#/components/parameters/backup_format'}
        - {$ref: '#/components/parameters/vacuum'}
        - {$ref: '#/components/parameters/compress'}
        - {$ref: '#/components/parameters/only'}
        - {$ref: '#/components/parameters/preserve_row_ids'}
        - {$ref: '#/components/parameters/tables'}
        - {$ref: '#/components/parameters/noleader'}
        - {$ref: '#/components/parameters/as_of'}
        - {$ref: '#/components/parameters/complete'}
        - {$ref: '#/components/parameters/branch'}
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: 'The file, as of the log entry in `X-Rq-Index`. Without its last chunk, it is incomplete'
          content:
            application/octet-stream: {}
            application/sql: {}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '404': {$ref: '#/components/responses/NotFound'}
        '410': {description: This node does not have that past state}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/pages:
    post:
      operationId: pages
      summary: Fetch the database pages that a mirror needs
      tags: [Loads and backups]
      description: '[`rqctl mirror`](read-locally.md) uses this endpoint. `common/database/mirror_protocol.h` describes the request and the response, and `common/database/page_stream.h` those of versions before 0.7.'
      security: [{basic: [backup]}, {token: [backup]}]
      parameters:
        - {name: mirror, in: query, description: The mirror's name. Only its first 100 bytes are kept, schema: {type: string}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/timeout'}
      requestBody:
        content:
          application/octet-stream: {}
      responses:
        '200':
          description: The pages
          content:
            application/octet-stream: {}
        '204':
          description: The mirror waited, and the database did not change in time
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /mirrors:
    get:
      operationId: mirrors
      summary: List the mirrors that any node has served in the last 7 days
      tags: [Loads and backups]
      description: |
        Each entry of `mirrors` has these fields. One that is not known is `null`.

        | field | meaning |
        |---|---|
        | `database`, `name`, `user`, `token_id` | which mirror it is. Mirrors before version 0.7 have no name |
        | `address`, `via` | where its last request came from. With `via`, that proxy has reported the address in `X-Forwarded-For` |
        | `node` | the node that got its last request |
        | `state` | [`current`, `catching_up`, `first_copy` or `silent`](monitoring.md#mirrors) |
        | `index` | the log index of its file, or of the last update that it was sent |
        | `lag_seconds` | the time since it was last known to be current |
        | `last_contact_seconds` | the time since its last request began |

        Below a base URL, only that database's mirrors are returned. A cluster user sees the databases on which it has `schema` and `backup`. With the permission `status`, `select` is enough.
      security: [{basic: [query, status]}, {token: [query, status]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: '`mirrors`, the `nodes` that have reported theirs, and those that are `missing`'
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /boot:
    post:
      operationId: boot
      summary: Load a SQLite file into a single-node cluster
      tags: [Loads and backups]
      security: [{basic: [load]}, {token: [load]}]
      parameters:
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/File'}
      responses:
        '200':
          description: The file has replaced the database
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    put:
      operationId: bootByPut
      summary: 'Load a SQLite file, as `POST /boot` does'
      tags: [Loads and backups]
      security: [{basic: [load]}, {token: [load]}]
      parameters:
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/File'}
      responses:
        '200':
          description: The file has replaced the database
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/stats:
    get:
      operationId: statementCosts
      summary: 'Show a database''s statement statistics, slow statements and users at this node'
      tags: [Monitoring]
      description: |
        ```
        $ curl 'http://localhost:4001/db/stats?pretty'
        {
            "database": "default",
            "since": "2026-12-21T20:23:11Z",
            "statements": [
                {
                    "sql": "SELECT * FROM orders WHERE customer IN (?, ...)",
                    "writes": false,
                    "calls": 3120,
                    "errors": 0,
                    "rows": 41733,
                    "seconds": 12.81,
                    "max_seconds": 0.094
                }
            ],
            "slow": [],
            "users": [
                {"user": "checkout", "requests": 3120, "statements": 3120, "errors": 0, "seconds": 13.4}
            ]
        }
        ```

        - Statements are grouped if they differ only in literal values or list lengths. The statistics never include values, so they also hide a double-quoted name where SQLite could take it for a string, as in `WHERE "name" = ?`.
        - A database keeps its 500 most expensive groups. The rest is summed up in the group `(others)`. If all databases together have more than 10,000 groups that are not in use, those with the most groups give some up.
        - The `rows` field counts returned or changed rows. The `seconds` field excludes time spent waiting for the client.
        - Statistics are per node. Every node counts every replicated write. Reads, uncommitted statements and statements on a branch are counted only on the node that serves them. Statements inside a load aren't counted, but rq's own queries of `sqlite_rq_answers` are.
        - A transaction's statements run twice on the node that serves it: when they are sent, and at commit. Both runs add to `seconds`, but only one adds to `calls`.
        - `slow` lists the database's last 50 statements that exceeded `-slow-statement`, newest first, with their `user`. `waited_seconds` is the time spent waiting outside SQLite, for example for a free thread.
        - `users` has the [database's metrics](reference/metrics.md#each-database) for its first 32 users. The entry whose `user` is `null` has the other users, anonymous clients, and the time of queued writes.
      security: [{basic: [status]}, {token: [status]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
      responses:
        '200':
          description: 'The [statistics](monitoring.md#slow-queries)'
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: forgetStatementCosts
      summary: Reset the statement statistics
      tags: [Monitoring]
      security: [{basic: [all]}, {token: [all]}]
      responses:
        '204':
          description: The statistics were reset
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /nodes:
    get:
      operationId: nodes
      summary: List the members
      tags: [Nodes and leader]
      description: A user with any grant needs no permission, and gets no `lag` or `error`.
      security: [{basic: [status]}, {token: [status]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
        - {$ref: '#/components/parameters/ver'}
        - {$ref: '#/components/parameters/nonvoters'}
        - {$ref: '#/components/parameters/noprobe'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: 'The voters, keyed by ID. With `ver=2`, they are an array in the `nodes` field'
          content:
            application/json: {schema: {$ref: '#/components/schemas/Nodes'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /leader:
    get:
      operationId: leader
      summary: Show the leader
      tags: [Nodes and leader]
      description: The status is 503 if there is no leader.
      security: [{basic: [leader-ops]}, {token: [leader-ops]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
      responses:
        '200':
          description: The leader's entry
          content:
            application/json: {schema: {$ref: '#/components/schemas/Node'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: stepDown
      summary: Transfer leadership
      tags: [Nodes and leader]
      description: |
        If `POST /leader` has no body, the leader chooses its successor. To name the successor, send its ID in a JSON body:

        ```bash
        curl -XPOST 'localhost:4001/leader?wait' -H 'Content-Type: application/json' -d '{"id": "n2"}'
        ```

        After 500 or 503, nothing changed. After 504, check `GET /leader`.
      security: [{basic: [leader-ops]}, {token: [leader-ops]}]
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/OptionalNodeId'}
      responses:
        '200':
          description: 'The transfer has started or, with `wait`, finished'
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /remove:
    delete:
      operationId: remove
      summary: Remove a member
      tags: [Nodes and leader]
      description: |
        ```bash
        curl -XDELETE localhost:4001/remove -d '{"id": "n3"}'       # the body may have no other key
        ```

        Status 500 means that the removal was rejected, for example because quorum would be lost. After 503, nothing changed. After 504, check `GET /nodes`.
      security: [{basic: [remove]}, {token: [remove]}]
      parameters:
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/NodeId'}
      responses:
        '200':
          description: 'The node was removed, or wasn''t a member'
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /promote:
    post:
      operationId: promote
      summary: Make a read replica a voter
      tags: [Nodes and leader]
      description: |
        ```bash
        curl -XPOST localhost:4001/promote -d '{"id": "n4"}'
        ```

        After 504, the replica will become a voter once it has caught up. After 500 (promotion rejected) or 503, nothing changed.
      security: [{basic: [promote]}, {token: [promote]}]
      parameters:
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/NodeId'}
      responses:
        '200':
          description: The node is a voter
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /demote:
    post:
      operationId: demote
      summary: Make a voter a read replica
      tags: [Nodes and leader]
      description: 'After 404 or 409 (rejected), nothing changed. After 504, check `GET /nodes`.'
      security: [{basic: [demote]}, {token: [demote]}]
      parameters:
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/NodeId'}
      responses:
        '200':
          description: The node is a read replica
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: The cluster has no such node}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /drain:
    get:
      operationId: drainState
      summary: Show the progress of draining
      tags: [Nodes and leader]
      security: [{basic: [leader-ops]}, {token: [leader-ops]}]
      responses:
        '200':
          description: The progress of draining
          content:
            application/json: {schema: {$ref: '#/components/schemas/Drain'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: drain
      summary: Drain the node before a shutdown
      tags: [Nodes and leader]
      description: |
        To shut down a node without failing requests, first send it `POST /drain`:

        1. The node transfers leadership, returns 503 from `/readyz`, and closes each connection after its next response.
        2. After 10 s, the node rejects new data requests with 503. Open transactions continue.
        3. The node closes WebSockets and change streams, so that their clients reconnect.

        `GET /drain` shows progress; stop the node once `drained` is true. `DELETE /drain` or a restart cancels draining.

        ```json
        {"draining":true,"leader":false,"requests":0,"transactions":0,"drained":true}
        ```
      security: [{basic: [leader-ops]}, {token: [leader-ops]}]
      responses:
        '200':
          description: The progress of draining
          content:
            application/json: {schema: {$ref: '#/components/schemas/Drain'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: undrain
      summary: Cancel draining
      tags: [Nodes and leader]
      security: [{basic: [leader-ops]}, {token: [leader-ops]}]
      responses:
        '200':
          description: The progress of draining
          content:
            application/json: {schema: {$ref: '#/components/schemas/Drain'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /consistency:
    get:
      operationId: comparison
      summary: Show the result of the last consistency check that this node started
      tags: [Nodes and leader]
      description: |
        The result also has these fields:

        | key | meaning |
        |---|---|
        | `majority`, in an entry of `differences` | Whether a majority of nodes agree. If false, `nodes` lists the nodes outside the largest group with identical data |
        | `more_differences` | Number of differing tables beyond the first 100 |
        | `damaged` | One entry for each damaged copy of a database: `node`, `database` (its name, unless it is the default database), `database_id`, `cause` and `repair`. `repair` is `running`, `no_source` (no reachable node has an intact copy) or `disabled` (an operator must act). The name and the cause need `select` on the database |
        | `more_damaged` | Number of damaged copies beyond the first 100 |
        | `unread` | Number of database chunks that the responding node couldn't read |
      security: [{basic: [status]}, {token: [status]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
      responses:
        '200':
          description: The state and result of the check
          content:
            application/json: {schema: {$ref: '#/components/schemas/Comparison'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: compare
      summary: Start a consistency check
      tags: [Nodes and leader]
      description: 'The check compares the rows on all nodes at the same log index. Writes continue during the check. A node that differs from a majority is [repaired automatically](troubleshooting.md#when-nodes-differ). `GET /consistency` on the same node returns the result.'
      security: [{basic: [status, snapshot]}, {token: [status, snapshot]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
      responses:
        '200':
          description: The check has started
          content:
            application/json: {schema: {$ref: '#/components/schemas/Comparison'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /readyz:
    get:
      operationId: ready
      summary: Check whether the node is ready to serve reads and writes
      tags: [Readiness]
      description: |
        `GET /readyz` returns 200 if all checks pass, otherwise 503. The body lists the checks up to the first failure. Rely on the status code, because even failed checks start with `[+]`, as in rqlite.

        | line | passes if | on failure |
        |---|---|---|
        | `[+]node ok` | the gateway responds. With the `noleader` parameter, this is the only check | – |
        | `[+]leader ok` | the node knows a leader | `[+]leader does not exist` |
        | `[+]store ok` | the database matches the Raft log, and the node isn't draining. A node that is joining as a voter must also have become a voter | `[+]store not ready` |
        | `[+]db ok` | a `weak` read succeeds within `timeout` (default: 5 s) | `[+]db not ok: …` |
        | `[+]sync ok`, only with the `sync` parameter | the node has applied everything committed before the request | `[+]sync …` |
        | `[+]local reads ok`, with the `local` parameter, instead of all but the first | a read at level `none` succeeds, the node isn't draining or still joining, and [`-access-staleness`](access.md#revocation-and-failures) has not run out | `[+]local reads not ok: …` |

        A node stays ready during a long write, even if [queries time out](http-api.md#reads-and-consistency-levels) waiting for that write. A node stops being ready if it lags behind another node for 10 s, or if applying writes fails or hangs for 5 s.

        `/databases/NAME/readyz` applies these rules to one [named database](databases.md), and needs the same permission. Plain `/readyz` also fails while the node catches up with a named database, and `sync` waits for their acknowledged writes. A long write in a named database doesn't make it fail, and neither does a damaged page in any database.

        Use `/readyz` as a [load balancer's](proxy.md#load-balancers) health check. With authentication, send credentials, or grant the `ready` permission to everyone (user `*`). `OPTIONS` without an `Origin` header is treated as `GET`, so HAProxy's `option httpchk /readyz` works too.

        For proxies, `/readyz` sends these headers with 200 and 503, once the node belongs to a cluster:

        | header | value |
        |---|---|
        | `X-Rq-Cluster` | The ID of the cluster's data, in 32 hexadecimal digits. It survives a forced recovery |
        | `X-Rq-Epoch` | The first part of a `min_index` token. A forced recovery changes it |
        | `X-Rq-Clock` | This node's estimate of cluster time, in microseconds: the time since 1970 without the [jumps of the clock](clocks.md). When a clock is set, the estimate can fall back to the time of the last log entry. The log's own cluster time, which enforces deadlines, never falls |
        | `X-Rq-Node`, `X-Rq-Leader` | The IDs of this node and of the leader, percent-encoded. Without a leader the second is absent |
        | `X-Rq-Health` | `ready`, `draining`, `unready`, or `busy` if the check found no free reader in time |
        | `X-Rq-Users` | A number that changes with the `-auth` file and the access catalog; 0 without users |
        | `X-Rq-Drops` | A number that changes when a database is dropped; 0 until the first drop since the node started |
        | `X-Rq-Features` | `deadlines`, if all members enforce [deadlines](reference/http-api.md#deadline-headers) |
        | `X-Rq-Role` | `replica` on a read replica, otherwise `voter` |
        | `X-Rq-Read-Level` | the node's `-read-level`, unless that is `weak` |
      security: [{basic: [ready]}, {token: [ready]}]
      parameters:
        - {$ref: '#/components/parameters/local'}
        - {$ref: '#/components/parameters/sync'}
        - {$ref: '#/components/parameters/noleader'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The check passed
          content:
            text/plain: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    head:
      operationId: readyHead
      summary: 'The same as GET, without a body'
      tags: [Readiness]
      security: [{basic: [ready]}, {token: [ready]}]
      parameters:
        - {$ref: '#/components/parameters/local'}
        - {$ref: '#/components/parameters/sync'}
        - {$ref: '#/components/parameters/noleader'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The check passed
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /status:
    get:
      operationId: status
      summary: Show the node's state and alarms
      tags: [Monitoring]
      description: A user with any grant needs no permission, and gets only the version and the leader, marked as `reduced`. With `select` on the database, it can also ask for `key=store.damage`, which says whether this node's copy is damaged or was repaired.
      security: [{basic: [status]}, {token: [status]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
        - {$ref: '#/components/parameters/key'}
      responses:
        '200':
          description: The document, or the part that `key` names
          content:
            application/json: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    head:
      operationId: statusHead
      summary: 'The same as GET, without a body'
      tags: [Monitoring]
      security: [{basic: [status]}, {token: [status]}]
      responses:
        '200':
          description: The node responds
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /debug/vars:
    get:
      operationId: counters
      summary: 'Show counters, under rqlite''s names'
      tags: [Monitoring]
      security: [{basic: [status]}, {token: [status]}]
      parameters:
        - {$ref: '#/components/parameters/key'}
      responses:
        '200':
          description: The counters
          content:
            application/json: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /metrics:
    get:
      operationId: metrics
      summary: Return the node's Prometheus metrics
      tags: [Monitoring]
      security: [{basic: [status]}, {token: [status]}]
      responses:
        '200':
          description: 'The [metrics](reference/metrics.md) in Prometheus text format, or in OpenMetrics if the client accepts that'
          content:
            text/plain: {}
            application/openmetrics-text: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /snapshot:
    post:
      operationId: snapshot
      summary: Checkpoint the database
      tags: [Nodes and leader]
      security: [{basic: [snapshot]}, {token: [snapshot]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/trailing_logs'}
      responses:
        '200':
          description: The checkpoint is on disk
        '204':
          description: Nothing has changed since the last checkpoint
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /clock/reset:
    post:
      operationId: resetClock
      summary: 'Set the cluster''s clock to the leader''s time, even if that is earlier'
      tags: [Nodes and leader]
      description: 'See [clocks](clocks.md).'
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The index of its log entry
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: A member must be upgraded first}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /clock/confirm:
    post:
      operationId: confirmClock
      summary: Accept the jumps of the cluster's clock as elapsed time
      tags: [Nodes and leader]
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The index of its log entry
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: A member must be upgraded first}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /log/jump:
    post:
      operationId: jumpLog
      summary: Make the log index jump, so that positions from another cluster get 410
      tags: [Nodes and leader]
      description: 'See [positions after a recovery or restore](changes.md#after-a-recovery-or-restore).'
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The index of its log entry
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: A member must be upgraded first}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /reap:
    post:
      operationId: reap
      summary: Do nothing. This endpoint exists for rqlite's tools
      tags: [Nodes and leader]
      security: [{basic: [snapshot]}, {token: [snapshot]}]
      responses:
        '200':
          description: Counts that are always 0
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /requests:
    get:
      operationId: requests
      summary: 'List the node''s requests and WebSockets, with their databases and users'
      tags: [Requests in progress]
      description: |
        `GET /requests` lists this node's active requests, of all databases. A field is omitted if it doesn't apply.

        | field | meaning |
        |---|---|
        | `id`, `path`, `seconds` | its ID, its endpoint and its age |
        | `database`, `branch` | what it uses |
        | `user`, `token_id`, `client`, `request_id` | who sent it, from which address, and its `X-Request-Id` |
        | `state` | `receiving`, `waiting`, `running` or `answering`; for a WebSocket, `connected` |
        | `sql`, `statements`, `writes` | the beginning of its SQL, its number of statements so far, and whether it goes through the Raft log. A change stream or a load has no `sql`: its `path` identifies it |
        | `streams` | for a WebSocket, its number of streams |
        | `socket` | for a request on a WebSocket, that socket's `id` |

        The list has at most 1,000 entries, which the databases share equally. `omitted` is the number of further requests. Behind `rq-proxy`, a WebSocket's requests appear as HTTP requests, and the socket itself isn't listed.
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
      responses:
        '200':
          description: The requests
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /requests/{id}:
    parameters:
      - {$ref: '#/components/parameters/path_id'}
    delete:
      operationId: endRequest
      summary: 'Cancel a request, or close a WebSocket'
      tags: [Requests in progress]
      description: '`DELETE /requests/ID` cancels a transaction, a query, a load, a download, a change stream, or a write that waits for the write lock. The request fails with the code `CANCELED`, and status 500 if its response hasn''t begun. A WebSocket is closed, and its transactions are rolled back. `DELETE` returns 409 for a write that may already be in the Raft log.'
      security: [{basic: [all]}, {token: [all]}]
      responses:
        '200':
          description: The request is being cancelled
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /licenses:
    get:
      operationId: licenses
      summary: Show the licenses of third-party libraries
      tags: [Monitoring]
      security: [{basic: [status]}, {token: [status]}]
      responses:
        '200':
          description: The text
          content:
            text/plain: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /v2:
    get:
      operationId: hrana2
      summary: Check for support of Hrana 2
      tags: [Hrana]
      security: []
      responses:
        '200':
          description: The check passed
          content:
            text/plain: {}
        '400': {$ref: '#/components/responses/BadRequest'}
    head:
      operationId: hrana2Head
      summary: 'The same as GET, without a body'
      tags: [Hrana]
      security: []
      responses:
        '200':
          description: The check passed
        '400': {$ref: '#/components/responses/BadRequest'}
  /v3:
    get:
      operationId: hrana3
      summary: Check for support of Hrana 3
      tags: [Hrana]
      security: []
      responses:
        '200':
          description: The check passed
          content:
            text/plain: {}
        '400': {$ref: '#/components/responses/BadRequest'}
    head:
      operationId: hrana3Head
      summary: 'The same as GET, without a body'
      tags: [Hrana]
      security: []
      responses:
        '200':
          description: The check passed
        '400': {$ref: '#/components/responses/BadRequest'}
  /v3-protobuf:
    get:
      operationId: hrana3Protobuf
      summary: Check for support of Hrana 3 with Protobuf
      tags: [Hrana]
      security: []
      responses:
        '200':
          description: The check passed
          content:
            text/plain: {}
        '400': {$ref: '#/components/responses/BadRequest'}
    head:
      operationId: hrana3ProtobufHead
      summary: 'The same as GET, without a body'
      tags: [Hrana]
      security: []
      responses:
        '200':
          description: The check passed
        '400': {$ref: '#/components/responses/BadRequest'}
  /v1/execute:
    post:
      operationId: hrana1Execute
      summary: Run a Hrana 1 statement
      tags: [Hrana]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/db_timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/Hrana'}
      responses:
        '200':
          description: The results
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v1/batch:
    post:
      operationId: hrana1Batch
      summary: Run a Hrana 1 batch
      tags: [Hrana]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/db_timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/Hrana'}
      responses:
        '200':
          description: The results
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v2/pipeline:
    post:
      operationId: hrana2Pipeline
      summary: Run requests on a Hrana 2 stream
      tags: [Hrana]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/db_timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/Hrana'}
      responses:
        '200':
          description: The results
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v3/pipeline:
    post:
      operationId: hrana3Pipeline
      summary: Run requests on a Hrana 3 stream
      tags: [Hrana]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/db_timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/Hrana'}
      responses:
        '200':
          description: The results
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v3/cursor:
    post:
      operationId: hrana3Cursor
      summary: 'Run a Hrana 3 batch, and return one JSON document per line'
      tags: [Hrana]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/db_timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/Hrana'}
      responses:
        '200':
          description: The results
          content:
            application/json: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v3-protobuf/pipeline:
    post:
      operationId: hrana3ProtobufPipeline
      summary: 'Run requests on a Hrana 3 stream, with Protobuf'
      tags: [Hrana]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/db_timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/Protobuf'}
      responses:
        '200':
          description: The results
          content:
            application/x-protobuf: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v3-protobuf/cursor:
    post:
      operationId: hrana3ProtobufCursor
      summary: 'Run a Hrana 3 batch, with Protobuf'
      tags: [Hrana]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/db_timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/Protobuf'}
      responses:
        '200':
          description: The results
          content:
            application/x-protobuf: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v3/socket:
    get:
      operationId: hranaSocket
      summary: Open a Hrana WebSocket
      tags: [Hrana]
      description: The handshake needs no credentials. The client authenticates in Hrana's `hello` message.
      security: []
      responses:
        '101':
          description: The WebSocket is open
        '400': {$ref: '#/components/responses/BadRequest'}
        '403': {$ref: '#/components/responses/Foreign'}
  /console/rights:
    get:
      operationId: consoleRights
      summary: Show the rights of the user who is logged in to the web console
      tags: [Console]
      security: [{basic: [ui]}, {token: [ui]}]
      responses:
        '200':
          description: The same document as `/access/me`
          content:
            application/json: {schema: {$ref: '#/components/schemas/OwnRights'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /console/:
    get:
      operationId: console
      summary: Show the web console
      tags: [Console]
      description: A user with any grant needs no permission.
      security: [{basic: [ui]}, {token: [ui]}]
      responses:
        '200':
          description: The page
          content:
            text/html: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '404': {$ref: '#/components/responses/NotFound'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    head:
      operationId: consoleHead
      summary: 'The same as GET, without a body'
      tags: [Console]
      security: [{basic: [ui]}, {token: [ui]}]
      responses:
        '200':
          description: The page exists
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '404': {$ref: '#/components/responses/NotFound'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /console:
    get:
      operationId: consoleMoved
      summary: Redirect to the web console
      tags: [Console]
      security: []
      responses:
        '301':
          description: 'A relative redirect to `console/`, which also works under a proxy''s path prefix'
        '400': {$ref: '#/components/responses/BadRequest'}
  /:
    get:
      operationId: root
      summary: Redirect to the web console
      tags: [Console]
      security: []
      responses:
        '302':
          description: 'A relative redirect to `console/`, which also works under a proxy''s path prefix'
        '400': {$ref: '#/components/responses/BadRequest'}
    post:
      operationId: beforeHrana
      summary: Run statements with libSQL's legacy HTTP API
      tags: [Legacy libSQL API]
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/level'}
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/db_timeout'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/BeforeHrana'}
      responses:
        '200':
          description: A result, an error or null for each statement
          content:
            application/json: {schema: {type: array, items: {}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NotFound'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '422': {$ref: '#/components/responses/KeyReused'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /info:
    get:
      operationId: embeddedInfo
      summary: Direct a libSQL client that wants an embedded replica to `/export/`
      tags: [Other libSQL endpoints]
      security: [{basic: [query]}, {token: [query]}]
      responses:
        '200':
          description: The document that the client expects
          content:
            application/json: {schema: {type: object, properties: {current_generation: {type: integer}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /export/:
    get:
      operationId: embeddedExport
      summary: Explain what to use instead of an embedded replica
      tags: [Other libSQL endpoints]
      security: [{basic: [query]}, {token: [query]}]
      responses:
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {description: rq does not support embedded replicas}
        '503': {$ref: '#/components/responses/Unavailable'}
  /dump:
    get:
      operationId: dump
      summary: 'Download the database as SQL, for libSQL''s tools. This is the same as `/db/backup?fmt=sql`'
      tags: [Loads and backups]
      security: [{basic: [backup]}, {token: [backup]}]
      parameters:
        - {$ref: '#/components/parameters/preserve_row_ids'}
      responses:
        '200':
          description: The database as SQL
          content:
            application/sql: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /health:
    get:
      operationId: health
      summary: 'Check liveness, as in sqld. This needs no leader'
      tags: [Readiness]
      security: []
      responses:
        '200':
          description: The node serves HTTP. For readiness, use `/readyz`
        '400': {$ref: '#/components/responses/BadRequest'}
    head:
      operationId: healthHead
      summary: 'The same as GET, without a body'
      tags: [Readiness]
      security: []
      responses:
        '200':
          description: The node serves HTTP. For readiness, use `/readyz`
        '400': {$ref: '#/components/responses/BadRequest'}
  /version:
    get:
      operationId: version
      summary: 'Show the version, as sqld does'
      tags: [Monitoring]
      security: []
      responses:
        '200':
          description: A line such as `rq 0.8.0 (replicated SQLite)`
          content:
            text/plain: {}
        '400': {$ref: '#/components/responses/BadRequest'}
    head:
      operationId: versionHead
      summary: 'The same as GET, without a body'
      tags: [Monitoring]
      security: []
      responses:
        '200':
          description: The node responds
        '400': {$ref: '#/components/responses/BadRequest'}
components:
  securitySchemes:
    basic: {type: http, scheme: basic}
    token: {type: http, scheme: bearer, description: 'A token, a JWT, or `user:password` in base64'}
  parameters:
    load_force: {name: force, in: query, x-rq-extension: true, description: 'Skips the [checks](import-export.md#checks) of foreign keys and full-text indexes. With the permission `all`, it also loads into a [read-only database](databases.md#read-only-databases)', schema: {type: boolean}}
    apply_to: {name: to, in: query, description: 'Applies only the writes up to this `index` of the branch', schema: {type: string, pattern: '^[0-9]{1,18}$'}}
    preserve_row_ids:
      name: preserve_row_ids
      in: query
      description: A SQL dump includes the rowids of tables without an INTEGER PRIMARY KEY
      schema: {type: boolean}
    pretty:
      name: pretty
      in: query
      description: Indents the JSON
      schema: {type: boolean}
    timings:
      name: timings
      in: query
      description: Adds `time` in seconds, for each result and for the whole request
      schema: {type: boolean}
    transaction:
      name: transaction
      in: query
      description: 'A write request is [atomic](sql.md#statements-and-transactions) by default. `false` runs its statements independently. `true` makes it one transaction, whose results end at the first error'
      schema: {type: boolean}
    atomic:
      name: atomic
      in: query
      x-rq-extension: true
      description: '`false` runs the statements independently, also inside a transaction. `/db/execute` and `/db/request` take it too, like `transaction=false`'
      schema: {type: boolean}
    associative:
      name: associative
      in: query
      description: Returns rows as objects
      schema: {type: boolean}
    blob_array:
      name: blob_array
      in: query
      description: Returns BLOBs as arrays of numbers instead of base64
      schema: {type: boolean}
    session:
      name: session
      in: query
      x-rq-extension: true
      description: 'Starts a [session](http-api.md#sessions) if empty. To continue one, pass the `session` of its last response'
      allowEmptyValue: true
      schema: {type: string}
    qualify_columns:
      name: qualify_columns
      in: query
      description: 'Prefixes column names with the table, as in `t.id`'
      schema: {type: boolean}
    typed:
      name: typed
      in: query
      x-rq-extension: true
      description: 'Returns [typed values](reference/http-api.md#typed-values), exactly as they are stored'
      schema: {type: boolean}
    raft_index:
      name: raft_index
      in: query
      description: 'Adds the request''s Raft log index to the response, if it has one'
      schema: {type: boolean}
    token:
      name: token
      in: query
      x-rq-extension: true
      description: Adds a `token` to the response. Pass it as `min_index` to read your own writes
      schema: {type: boolean}
    level:
      name: level
      in: query
      description: 'The [read consistency level](http-api.md#reads-and-consistency-levels)'
      schema: {type: string, enum: [none, weak, linearizable, strong, auto], default: weak}
    freshness:
      name: freshness
      in: query
      description: 'With `level=none`, the maximum time since the node last heard from the leader'
      schema: {$ref: '#/components/schemas/Duration'}
    freshness_strict:
      name: freshness_strict
      in: query
      description: 'With `freshness`, the read also sees every write that was committed before the node last heard from the leader'
      schema: {type: boolean}
    linearizable_timeout:
      name: linearizable_timeout
      in: query
      description: Time limit for a majority to confirm the leader
      schema: {$ref: '#/components/schemas/Duration'}
    min_index:
      name: min_index
      in: query
      x-rq-extension: true
      description: First waits until the node has applied the write with this `token` or `raft_index`. A token's epoch is checked too
      schema: {type: string, pattern: '^([0-9a-f]{16}\.)?[0-9]{1,18}$'}
    timeout:
      name: timeout
      in: query
      description: 'Time limit for the whole request. If it is absent or 0, the limit is 30 s. For backups, it limits the wait for the first byte, and in `/backup` for each database (default: one hour)'
      schema: {$ref: '#/components/schemas/Duration'}
    db_timeout:
      name: db_timeout
      in: query
      description: 'For a read, the time limit for executing the SQL; exceeding it returns the error `query timeout`. For a write, the time limit for submitting it to the Raft log'
      schema: {$ref: '#/components/schemas/Duration'}
    redirect:
      name: redirect
      in: query
      description: '[Redirects to the leader](reference/http-api.md#forwarding) instead of forwarding the request'
      schema: {type: boolean}
    retries:
      name: retries
      in: query
      description: 'Validated, but ignored: a node never sends a write twice'
      schema: {type: integer, minimum: 0, maximum: 1000}
    queue:
      name: queue
      in: query
      description: 'Responds as soon as the write is [queued](http-api.md#queued-writes), unless it has an `Idempotency-Key`'
      schema: {type: boolean}
    wait:
      name: wait
      in: query
      description: Responds only when the queued write or the leadership transfer has finished
      schema: {type: boolean}
    noleader:
      name: noleader
      in: query
      description: Serves the request even if there is no leader
      schema: {type: boolean}
    local:
      name: local
      in: query
      x-rq-extension: true
      description: Checks only whether the node serves reads at level `none`, without contacting another node
      schema: {type: boolean}
    q:
      name: q
      in: query
      description: The SQL text
      required: true
      schema: {type: string, minLength: 1}
    format:
      name: fmt
      in: query
      x-rq-extension: true
      description: 'Returns the rows of a single statement [as a file](import-export.md#rows-as-csv-or-ndjson)'
      schema: {type: string, enum: [csv, ndjson, json]}
    for:
      name: for
      in: query
      x-rq-extension: true
      description: Makes CSV safe to open in a spreadsheet
      schema: {type: string, enum: [spreadsheet]}
    key:
      name: key
      in: query
      description: 'Returns only part of the document, as in `key=store.raft.state`'
      schema: {type: string}
    ver:
      name: ver
      in: query
      description: 'With `2`, returns an array instead of an object'
      schema: {type: string, enum: ['1', '2']}
    nonvoters:
      name: nonvoters
      in: query
      description: Includes read replicas
      schema: {type: boolean}
    noprobe:
      name: noprobe
      in: query
      x-rq-extension: true
      description: Reports what the node knows already, instead of contacting every member
      schema: {type: boolean}
    sync:
      name: sync
      in: query
      description: Also checks that the node has applied everything that was committed before the request
      schema: {type: boolean}
    trailing_logs:
      name: trailing_logs
      in: query
      description: 'Validated, but ignored'
      schema: {type: integer, minimum: 0, maximum: 1000000}
    encoding:
      name: encoding
      in: query
      description: 'The text encoding, such as `latin1` or any name from `iconv -l`. By default, UTF-8 or UTF-16 is detected. `bytes` loads the text unchanged'
      schema: {type: string, examples: [latin1]}
    table:
      name: table
      in: query
      description: Loads rows of CSV or JSON into this table
      schema: {type: string, minLength: 1}
    separator:
      name: separator
      in: query
      description: 'The CSV delimiter: `comma`, `semicolon`, `tab`, `pipe`, or any single character'
      schema: {type: string, examples: [comma, semicolon, tab, pipe]}
    header:
      name: header
      in: query
      description: 'Whether the first line of CSV names the columns. With `no`, values are assigned by position, and a new table gets the columns `c1`, `c2` and so on'
      schema: {type: string, enum: ['yes', 'no']}
    decimal:
      name: decimal
      in: query
      description: 'The decimal separator. `comma` reads `1.234,50` as 1234.5, and `point` reads `1,234.50` as 1234.5'
      schema: {type: string, enum: [comma, point]}
    numbers:
      name: numbers
      in: query
      description: The columns of CSV or JSON to read as numbers, separated by commas. Each is a name, or a position such as `@3`
      schema: {type: string}
    escape:
      name: escape
      in: query
      description: Whether a backslash in CSV starts an escape sequence
      schema: {type: string, enum: [backslash, none]}
    'null':
      name: 'null'
      in: query
      description: 'The word in CSV that is loaded as NULL. With an empty value, no word is'
      schema: {type: string, examples: ['NULL', NA]}
    ask:
      name: ask
      in: query
      schema: {type: string, enum: ['yes', 'no', numbers]}
      description: Whether an ambiguous CSV file is rejected. `no` reads it as SQLite's shell does, and also stores text among numbers, in JSON too. `numbers` rejects only ambiguous numbers
    preview:
      name: preview
      in: query
      schema: {type: string, enum: [whole, part]}
      description: 'Returns the first 20 rows of CSV or JSON as a load would store them, and stores nothing. Use `part` if the body is only the start of the file'
    on-error:
      name: on-error
      in: query
      description: 'Skips invalid rows. `results[1]` lists the first 100, each with its `line` and `error`'
      schema: {type: string, enum: [skip]}
    backup_format:
      name: fmt
      in: query
      description: A SQLite file in WAL mode, one in rollback mode, or SQL text
      schema: {type: string, enum: [binary, delete, sql]}
    only:
      name: only
      in: query
      description: 'With `tables`, omits the views that are not listed'
      schema: {type: boolean}
    vacuum:
      name: vacuum
      in: query
      description: Vacuums the copy. It cannot be combined with `fmt`
      schema: {type: boolean}
    compress:
      name: compress
      in: query
      description: Compresses the file with gzip
      schema: {type: boolean}
    tables:
      name: tables
      in: query
      description: 'Includes only these tables, such as `users,orders`. Write a comma in a name as `%2C`, which is `%252C` in a URL'
      schema: {type: string, examples: ['users,orders']}
    databases:
      name: databases
      in: query
      description: Only the databases that match this shell-style pattern
      schema: {type: string, examples: ['shop-*']}
    from:
      name: from
      in: query
      description: 'Where to start: an index, `INDEX.SEQUENCE`, or `0` for the oldest change that this node retains. By default, only new changes are sent'
      schema: {type: string, pattern: '^[0-9]{1,18}(\.[0-9]{1,9})?$'}
    as_of:
      name: as_of
      in: query
      x-rq-extension: true
      description: 'Uses a [past state](undo.md#querying-historical-data) of the database: a request''s log index, a relative time (`-10m`), or an RFC 3339 timestamp (UTC unless it has an offset). It also needs the permission `past`. A time more than a minute in the future gets 400. If the node has only an earlier state, the response is 410. For a time, a query, backup or branch accepts a state that lacks less than a second of changes, and reports `incomplete`'
      schema: {type: string, pattern: '^([0-9]{1,18}|-[0-9]{1,5}[smh]|20[0-9]{2}-0[1-9]-[0-2][1-8]T[01][0-9]:[0-5][0-9]:[0-5][0-9]Z)$'}
    branch:
      name: branch
      in: query
      x-rq-extension: true
      description: 'Runs the request on this [branch](reference/http-api.md#branches). It needs the permission `branch` instead of `query` and `execute`'
      schema: {type: string, format: uuid}
    branch_id:
      name: id
      in: path
      required: true
      schema: {type: string, format: uuid}
    undo_from:
      name: from
      in: query
      description: 'The start of the range: a request''s log index, a relative time (`-10m`), or an RFC 3339 timestamp (UTC unless it has an offset). The default for `GET` is `-1h`. `POST` accepts only log indexes, so that it reverts exactly the requests that you previewed'
      schema: {type: string, pattern: '^([0-9]{1,18}|-[0-9]{1,5}[smh]|20[0-9]{2}-0[1-9]-[0-2][1-8]T[01][0-9]:[0-5][0-9]:[0-5][0-9]Z)$'}
    strict:
      name: strict
      in: query
      description: 'Makes all changes or none. A refusal has an `error` with the code `CONFLICT`, followed by the usual lists'
      schema: {type: boolean}
    undo_force: {name: force, in: query, description: 'Allows the undo to remove [the last copy of values](undo.md#migrations). Without it, such an undo has an `error` with the code `CONFLICT`', schema: {type: boolean}}
    complete: {name: complete, in: query, x-rq-extension: true, description: 'If true, responds with 410 instead of any earlier state than `as_of`, or a part of the period. `rq-proxy` then asks the other nodes. If false, accepts any earlier state. The default for a log index is true', schema: {type: boolean}}
    undo_to:
      name: to
      in: query
      description: 'The end of the range, in the same formats as `from`. If `from` is a log index, the default is that index. If `from` is a time, the default is now'
      schema: {type: string, pattern: '^([0-9]{1,18}|-[0-9]{1,5}[smh]|20[0-9]{2}-0[1-9]-[0-2][1-8]T[01][0-9]:[0-5][0-9]:[0-5][0-9]Z)$'}
    once:
      name: once
      in: query
      description: Ends the stream after the existing changes
      schema: {type: boolean}
    write:
      name: write
      in: query
      x-rq-extension: true
      description: 'Takes the [write lock](transactions.md#the-write-lock) immediately, as `BEGIN IMMEDIATE` does'
      schema: {type: boolean}
    concurrent:
      name: concurrent
      in: query
      x-rq-extension: true
      description: 'Begins a [concurrent transaction](transactions.md#concurrent-transactions), as `BEGIN CONCURRENT` does'
      schema: {type: boolean}
    force:
      name: force
      in: query
      x-rq-extension: true
      description: Accepts the nearest earlier state, or a restore that cannot be reversed
      schema: {type: boolean}
    exclusive:
      name: exclusive
      in: query
      x-rq-extension: true
      description: Takes the write lock even in a database with concurrent transactions, as `BEGIN EXCLUSIVE` does
      schema: {type: boolean}
    row_ids_only:
      name: row_ids_only
      in: query
      description: Omits column values
      schema: {type: boolean}
    changes_format:
      name: fmt
      in: query
      description: 'The format of the stream. `sse` means server-sent events, the default for `Accept: text/event-stream`'
      schema: {type: string, enum: [ndjson, sse]}
    Idempotency-Key:
      name: Idempotency-Key
      in: header
      description: 'Makes the request [safe to retry](http-api.md#idempotency-keys): it is applied only once. A different request with the same key gets 422; another user gets an error. The [deadline headers](reference/http-api.md#deadline-headers) prevent a late copy of the request from writing'
      schema: {type: string, minLength: 1, maxLength: 128, pattern: '^[!-~]+$'}
    key_timeout:
      name: key_timeout
      in: query
      x-rq-extension: true
      description: 'Lifetime of the `Idempotency-Key`, at most 24 hours'
      schema: {$ref: '#/components/schemas/Duration'}
    Last-Event-ID:
      name: Last-Event-ID
      in: header
      description: The `id` of the last event that the client received
      schema: {type: string, pattern: '^[0-9]{1,18}(\.[0-9]{1,9})?$'}
    path_database:
      name: database
      in: path
      required: true
      schema: {type: string, pattern: '^[a-z0-9][a-z0-9_-]{0,62}$'}
    path_access_name:
      name: name
      in: path
      required: true
      schema: {$ref: '#/components/schemas/AccessName'}
    path_fork:
      name: fork
      in: path
      required: true
      description: The name of the new database
      schema: {type: string, pattern: '^[a-z0-9][a-z0-9_-]{0,62}$'}
    path_session:
      name: session
      in: path
      required: true
      description: The name that `POST /session` returned
      schema: {type: string, pattern: '^[0-9a-f]{32}$'}
    path_transaction:
      name: transaction
      in: path
      required: true
      description: The name that `POST /db/tx` returned
      schema: {type: string, pattern: '^[0-9a-f]{32}$'}
    path_id:
      name: id
      in: path
      required: true
      description: The `id` in `GET /requests`
      schema: {type: string, pattern: '^[0-9]{1,18}$'}
  requestBodies:
    Statements:
      required: true
      content:
        application/json: {schema: {$ref: '#/components/schemas/Statements'}}
        text/plain: {schema: {type: string, description: One SQL string}}
    OptionalStatements:
      content:
        application/json: {schema: {$ref: '#/components/schemas/Statements'}}
    File:
      required: true
      description: 'The file, optionally compressed with gzip or zstd'
      content:
        application/octet-stream: {}
    NodeId:
      required: true
      content:
        application/json: {schema: {$ref: '#/components/schemas/NodeId'}}
    OptionalNodeId:
      description: The new leader
      content:
        application/json: {schema: {$ref: '#/components/schemas/NodeId'}}
    BeforeHrana:
      required: true
      content:
        application/json:
          schema:
            type: object
            required: [statements]
            properties:
              statements:
                type: array
                items:
                  anyOf:
                    - {type: string}
                    - {type: object, required: [q], properties: {q: {type: string}, params: {anyOf: [{type: array}, {type: object}]}}}
    Hrana:
      required: true
      description: A message as defined by the Hrana specification
      content:
        application/json: {schema: {$ref: '#/components/schemas/Document'}}
    Protobuf:
      required: true
      description: A message as defined by the Hrana specification
      content:
        application/x-protobuf: {}
  responses:
    NotFound: {description: 'The database, transaction, session, branch or other object does not exist, or has expired. Nothing was done'}
    Conflict: {description: 'The request is not allowed in the current state, and nothing was done. The message says why'}
    KeyReused: {description: 'The `Idempotency-Key` was first used with a different request. Nothing was done'}
    Moved:
      description: 'With `redirect`: `Location` has the leader''s address, with the same path and query'
      headers:
        Location: {schema: {type: string}}
    BadRequest:
      description: 'A parameter or the body is invalid, and nothing was done. The message says why'
    Denied:
      description: The credentials are missing or wrong. If the permission is missing, the body says which
      headers:
        X-Rq-Reason: {description: 'Why the credentials were refused, and the remedy', schema: {type: string}}
        Www-Authenticate: {schema: {type: string}}
    Foreign:
      description: 'The user lacks a privilege, or a web page of another origin tried to write'
    AccessRefused: {description: 'An error of an access control endpoint is one line of text. 409 `CONFLICT` means that the name exists, the role is in use, a limit is reached, or a node does not meet the requirements'}
    NoDatabase:
      description: 'With the code `NO_DATABASE`: there is no such database'
    Late:
      description: 'The request did not arrive in time, or the wait for a queued write timed out'
    TooLarge:
      description: The body is larger than `-max-body-size`
    BadEncoding:
      description: The `Content-Encoding` is not supported. Use gzip or none
    Slowed:
      description: Too many wrong passwords. `Retry-After` says how long to wait
    Failed:
      description: 'The request was rejected, or its result was lost. The message says which'
    Older:
      description: One of the node's services must be upgraded first. Nothing was done
    Unavailable:
      description: Nothing was done. Try again, or ask another node. With the code `DATABASE_DAMAGED`, only another node can serve the request until this one is repaired
    TimedOut:
      description: The request timed out. The message says whether a write may have been applied
  schemas:
    ErrorCode:
      description: 'An [error code](reference/errors.md). A later version may add codes'
      type: string
      enum: [
        SQLITE_ERROR, SQLITE_ERROR_MISSING_COLLSEQ, SQLITE_INTERNAL, SQLITE_PERM, SQLITE_ABORT, SQLITE_ABORT_ROLLBACK,
        SQLITE_BUSY, SQLITE_LOCKED, SQLITE_LOCKED_VTAB, SQLITE_NOMEM, SQLITE_READONLY, SQLITE_INTERRUPT, SQLITE_IOERR,
        SQLITE_CORRUPT, SQLITE_CORRUPT_INDEX, SQLITE_CORRUPT_SEQUENCE, SQLITE_CORRUPT_VTAB, SQLITE_NOTFOUND,
        SQLITE_FULL, SQLITE_CANTOPEN, SQLITE_PROTOCOL, SQLITE_SCHEMA, SQLITE_TOOBIG, SQLITE_CONSTRAINT,
        SQLITE_CONSTRAINT_CHECK, SQLITE_CONSTRAINT_DATATYPE, SQLITE_CONSTRAINT_FOREIGNKEY, SQLITE_CONSTRAINT_FUNCTION,
        SQLITE_CONSTRAINT_NOTNULL, SQLITE_CONSTRAINT_PINNED, SQLITE_CONSTRAINT_PRIMARYKEY, SQLITE_CONSTRAINT_ROWID,
        SQLITE_CONSTRAINT_TRIGGER, SQLITE_CONSTRAINT_UNIQUE, SQLITE_CONSTRAINT_VTAB, SQLITE_MISMATCH, SQLITE_MISUSE,
        SQLITE_NOLFS, SQLITE_AUTH, SQLITE_RANGE, SQLITE_NOTADB,
        DATABASE_DAMAGED, DATABASE_EXISTS, DATABASE_FULL, NO_DATABASE, TOO_MANY_DATABASES,
        NO_OTHER_VOTER, UNCLASSIFIED, QUERY_TIMEOUT, READ_MEMORY_EXCEEDED, RESULT_TOO_LARGE,
        ROLLED_BACK, STEP_BUDGET_EXCEEDED, TRANSACTION_LEFT_OPEN, WRITE_IN_QUERY, WRITE_TOO_LARGE, DISK_FULL, LEADER_CHANGED, LOAD_ABORTED, NO_LEADER, OVERLOADED,
        RATE_LIMITED, STALE_READ, STALE_RIGHTS, STOPPING, TIMEOUT, TRANSACTION_CONFLICT, UNAVAILABLE, UPGRADE_PENDING, CANCELED, CONFLICT, FORBIDDEN,
        GONE, INVALID_REQUEST, KEY_OF_OTHER_USER, METHOD_NOT_ALLOWED, NOT_COMMITTED, NOT_FOUND, NO_TRANSACTION,
        READ_ONLY, REQUEST_TOO_LARGE, SESSION_EXPIRED, UNAUTHORIZED, UNSUPPORTED, WRITE_SKIPPED, WRONG_EPOCH, WRONG_NODE, INTERNAL,
        OUTCOME_UNKNOWN, ALREADY_APPLIED, RESULT_LOST, DEADLINE_PASSED, SUPERSEDED, SERVICE_CRASHED]
      x-enumDescriptions:
        QUERY_TIMEOUT: the query exceeded `db_timeout`
        READ_MEMORY_EXCEEDED: a read exceeded the memory that `-max-read-memory` allows
        RESULT_TOO_LARGE: the result exceeded `-max-answer-rows` or `-max-answer-size`
        ROLLED_BACK: 'this statement was undone or not run, because another one of its [request](sql.md#statements-and-transactions) failed'
        STEP_BUDGET_EXCEEDED: the write exceeded `-write-step-budget`
        TRANSACTION_LEFT_OPEN: 'a `BEGIN` had no `COMMIT`, so the transaction was rolled back'
        UNCLASSIFIED: an older version recorded the error without a code
        WRITE_IN_QUERY: a write was sent to `/db/query`
        DATABASE_DAMAGED: 'this node''s copy of the database is damaged, or is being repaired; use another node'
        WRITE_TOO_LARGE: the write stores or sorts more than the [size limit](databases.md#size-limits) allows for one request
        DISK_FULL: the disk is full
        LEADER_CHANGED: a failover dropped the request
        LOAD_ABORTED: 'a load, undo or branch apply was interrupted and discarded'
        NO_LEADER: no leader is known
        OVERLOADED: 'a queue is full, or memory is low'
        RATE_LIMITED: too many wrong passwords
        STALE_READ: the node's data is older than the `freshness` parameter allows
        STALE_RIGHTS: the user's privileges changed while the request was under way
        STOPPING: the node is stopping or draining
        TIMEOUT: the request timed out before it changed anything
        TRANSACTION_CONFLICT: a serialization conflict; run the whole transaction again
        UNAVAILABLE: a service of the node is down or not ready
        UPGRADE_PENDING: a member or a service runs an older version
        CANCELED: 'an administrator cancelled the request, or its session URL was deleted during a transaction'
        CONFLICT: 'the request isn''t allowed in the current state; for example, a user or role already exists'
        DATABASE_EXISTS: the name is taken
        DATABASE_FULL: the database exceeds its size limit
        FORBIDDEN: the user lacks a permission
        GONE: this node no longer has the requested row changes or earlier database state
        INVALID_REQUEST: 'a bad body, parameter or header'
        KEY_OF_OTHER_USER: another user has used this idempotency key. If the request is a retry, check whether the write was applied before you repeat it
        METHOD_NOT_ALLOWED: the path doesn't support this HTTP method
        NOT_COMMITTED: the transaction ended without a commit; run the whole transaction again
        NOT_FOUND: 'no such path, database, branch, node, user, role, token or key'
        NO_DATABASE: no such database
        NO_OTHER_VOTER: no other node can take over leadership
        NO_TRANSACTION: the transaction isn't open. A session that has lost its temporary tables may also get this code
        READ_ONLY: 'a load, undo, restore or queued write was sent to a [read-only database](databases.md#read-only-databases). A statement gets `SQLITE_READONLY`'
        REQUEST_TOO_LARGE: 'the request exceeds a [limit](reference/limits.md)'
        SERVICE_CRASHED: 'a service was lost twice during this read, which may be the cause; check the node''s log'
        SESSION_EXPIRED: the session or its temporary tables no longer exist
        TOO_MANY_DATABASES: the database limit is reached; drop or purge a database
        SUPERSEDED: 'a retry of this request has begun, so this attempt writes nothing more'
        UNAUTHORIZED: credentials are missing or wrong
        UNSUPPORTED: rq doesn't implement the feature
        WRITE_SKIPPED: 'all nodes skipped this write as a [poison entry](troubleshooting.md#a-write-that-crashes-or-hangs-the-store)'
        WRONG_EPOCH: 'the `min_index` token was issued before a [recovery from quorum loss](members.md#recovering-from-quorum-loss)'
        WRONG_NODE: 'the request must go to the leader, or to the node that has its session or transaction'
        DEADLINE_PASSED: 'a write with an idempotency key missed its [deadline](reference/http-api.md#deadline-headers); an earlier attempt may have been applied'
        INTERNAL: an unexpected failure
        OUTCOME_UNKNOWN: 'the request was sent or queued, and no result came in time'
        ALREADY_APPLIED: an earlier attempt was already committed
        RESULT_LOST: 'the write was committed, but its result is unavailable'
    Duration:
      type: string
      description: A duration in Go's syntax
      pattern: '^([0-9]{1,5}(ms|s|m)){1,3}$'
      examples: [1m30s, 250ms]
    Value:
      description: An integer beyond 64 bits is refused, unless it is how results write a REAL. A string x'HEX' or an array of bytes is a BLOB
      anyOf:
        - {type: [string, number, boolean, 'null']}
        - {type: array, items: {type: integer, minimum: 0, maximum: 255}}
    Statements:
      type: array
      minItems: 1
      items:
        anyOf:
          - {type: string, description: SQL}
          - type: array
            description: SQL and its parameters, by position or as an object of names
            minItems: 1
            prefixItems: [{type: string}]
            items:
              anyOf:
                - {$ref: '#/components/schemas/Value'}
                - {type: object, additionalProperties: {$ref: '#/components/schemas/Value'}}
      examples:
        - [['INSERT INTO t(name) VALUES(?)', fiona], SELECT * FROM t]
    Result:
      type: object
      properties:
        error: {type: string, description: 'The message, if the statement failed'}
        code: {$ref: '#/components/schemas/ErrorCode'}
        extended_code: {$ref: '#/components/schemas/ErrorCode', description: Present with `typed`}
        last_insert_id: {type: integer}
        rows_affected: {type: integer}
        columns: {type: array, items: {type: string}}
        types:
          description: 'The declared column types. With `associative`, they are keyed by column name'
          anyOf:
            - {type: array, items: {type: string}}
            - {type: object, additionalProperties: {type: string}}
        values: {type: array, items: {type: array}, description: The rows. Absent if there are none}
        rows:
          description: 'Objects with `associative`, or arrays with `typed`'
          type: array
          items: {type: [object, array]}
        cols: {type: array, items: {type: object}, description: Present with `typed`}
        time: {type: number, description: 'Seconds, with `timings`'}
    Results:
      type: object
      required: [results]
      properties:
        results: {type: array, items: {$ref: '#/components/schemas/Result'}}
        error: {type: string, description: An error of the whole request}
        code: {$ref: '#/components/schemas/ErrorCode'}
        extended_code: {$ref: '#/components/schemas/ErrorCode', description: Present with `typed`}
        time: {type: number, description: 'Seconds, with `timings`'}
        raft_index: {type: integer, description: 'The log index, with the parameter `raft_index`'}
        token: {type: string, description: 'A value for `min_index`, with the parameter `token`'}
        sequence_number: {type: integer, description: The number of a queued write}
        omitted: {type: array, items: {type: object, required: [kind, name, why]}, description: 'The changes that an undo did not revert, other than skipped rows'}
        virtual_only: {type: boolean, description: 'True if an undo reverted only rows of virtual tables, which are not counted'}
        transaction: {type: string, description: The name of the transaction that was begun}
        session: {type: string, description: The token for the session's next request}
        warnings: {type: array, maxItems: 4, items: {type: string}, description: The same texts as the X-Rq-Warning headers}
        ended: {type: boolean, description: True if a statement has aborted the transaction}
    NodeId:
      type: object
      required: [id]
      properties:
        id: {type: string, minLength: 1}
      additionalProperties: false
    Node:
      type: object
      required: [id, addr, leader, reachable]
      properties:
        id: {type: string}
        addr: {type: string, description: The Raft address}
        api_addr: {type: string, description: The HTTP address}
        version: {type: string, description: The HTTP API version}
        voter: {type: boolean}
        witness: {type: boolean, description: 'Present only for a [witness](witness.md), which has no `api_addr`'}
        leader: {type: boolean}
        reachable: {type: boolean, description: 'As seen by the responding node, like `voter` and `leader`'}
        time: {type: number, description: 'The last round-trip time to the member, in seconds'}
        time_s: {type: string, description: The same time as text}
        lag: {type: integer, description: 'Replication lag in log entries, according to the leader'}
        error: {type: string, description: Why the member is unreachable}
    Nodes:
      anyOf:
        - type: object
          required: [nodes]
          properties:
            nodes: {type: array, items: {$ref: '#/components/schemas/Node'}}
        - {type: object, additionalProperties: {$ref: '#/components/schemas/Node'}}
    Drain:
      type: object
      required: [draining, leader, requests, transactions, drained]
      properties:
        draining: {type: boolean}
        leader: {type: boolean}
        requests: {type: integer, description: Data requests in progress}
        transactions: {type: integer, description: Open transactions}
        drained: {type: boolean, description: The node can be stopped}
    Comparison:
      type: object
      required: [state]
      properties:
        state: {enum: [none, running, done, failed]}
        problem: {type: string, description: Why the check failed}
        silent: {type: array, description: 'Nodes that weren''t compared, because they didn''t respond or were lagging'}
        tables: {type: integer, description: Tables compared}
        rows: {type: integer, description: Rows compared}
        bytes: {type: integer, description: Bytes compared}
        seconds: {type: number, description: The duration of the check}
        databases: {type: integer, description: The number of databases compared. Absent without named databases}
        differences: {type: array, items: {type: object}, description: 'One entry per differing table, up to 100. `table` is its name (`sqlite_schema` for the schema), and `nodes` lists the nodes that disagree with the majority. `database` is absent for the default database'}
    AccessName: {type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9_.@-]{0,63}$'}
    Expiry: {type: string, description: 'A duration (30d, 12h), a date, a time with its zone, or never', examples: [30d]}
    AccessStatus:
      type: object
      required: [enabled, index, users, roles, tokens, jwt_keys]
      properties:
        enabled: {type: boolean}
        index: {type: integer, description: The log entry that last changed the catalog}
        users: {type: integer}
        roles: {type: integer}
        tokens: {type: integer}
        jwt_keys: {type: integer}
    AccessChanged:
      type: object
      required: [index]
      properties:
        index: {type: integer}
        unconfirmed:
          type: array
          items: {type: string}
          description: If the change can remove rights, the nodes that did not confirm it within 5 seconds
        warnings:
          type: array
          items: {type: string}
          description: A role did not have a revoked privilege, or still has it; a new user's name is also in the -auth file; what became of further public keys; or what to do after a restore
        added: {type: array, items: {type: string}, description: 'After an import, or a restore that replaces users: the new rights, as text'}
        removed: {type: array, items: {type: string}, description: 'After an import or such a restore: the removed rights, as text'}
    Grant:
      type: object
      additionalProperties: false
      required: [database, privileges]
      properties:
        database: {type: [string, 'null'], description: The default database is called default}
        table: {type: string, minLength: 1, maxLength: 255, description: 'A table or view. Absent: the whole database'}
        privileges: {type: array, minItems: 1, items: {enum: [select, insert, update, delete, schema, past, branch, backup, load]}}
        database_id: {type: integer, minimum: 1, description: The ID of a dropped database. The only request that accepts it is a revocation}
        dropped: {type: boolean}
    ClusterPermissions:
      type: array
      items: {enum: [all, access, status, ready, ui, snapshot, remove, promote, demote, leader-ops, join, join-read-replica]}
    RoleRights:
      type: object
      additionalProperties: false
      properties:
        permissions: {$ref: '#/components/schemas/ClusterPermissions'}
        audit: {type: boolean, description: Logs the statements of the role's users. A grant or revocation accepts only `true`}
        grants: {type: array, items: {$ref: '#/components/schemas/Grant'}}
    Role:
      type: object
      required: [name]
      properties:
        name: {$ref: '#/components/schemas/AccessName'}
        permissions: {$ref: '#/components/schemas/ClusterPermissions'}
        audit: {type: boolean}
        grants: {type: array, items: {$ref: '#/components/schemas/Grant'}}
    UserSettings:
      type: object
      additionalProperties: false
      properties:
        password: {type: [string, 'null'], minLength: 1, maxLength: 255, description: 'With `null`, the user logs in only with tokens'}
        roles: {type: array, items: {$ref: '#/components/schemas/AccessName'}}
    User:
      type: object
      required: [name]
      properties:
        name: {$ref: '#/components/schemas/AccessName'}
        roles: {type: array, items: {$ref: '#/components/schemas/AccessName'}}
        has_password: {type: boolean, description: Not in an export}
    Token:
      type: object
      required: [id, user, comment, created, expired]
      properties:
        id: {type: string}
        user: {$ref: '#/components/schemas/AccessName'}
        comment: {type: string}
        created: {type: string, format: date-time}
        expires: {type: string, format: date-time, description: Absent if the token never expires}
        expired: {type: boolean}
        token: {type: string, description: 'The secret, only in the response that creates it'}
    JwtKey:
      type: object
      required: [name, role, public_key]
      properties:
        name: {$ref: '#/components/schemas/AccessName'}
        role: {$ref: '#/components/schemas/AccessName'}
        public_key: {type: string, description: 32 bytes in base64url}
        claims: {type: array, items: {type: string}}
        revoked: {type: array, items: {type: string}, description: Values of the claim jti}
    AccessRestore:
      type: object
      additionalProperties: false
      required: [catalog]
      properties:
        catalog: {type: string, description: "The archive's file access.catalog, in base64"}
        replace:
          type: boolean
          description: Without it, the status is 409 if the cluster has ever had users or roles, or if access control is enabled here but was disabled in the archive
        database:
          type: string
          description: For the archive of one database, the name of that database here. Its users are added, and all others stay. The status is 409 if one of their names exists, or if a role already has a grant on the database
    AccessExport:
      type: object
      additionalProperties: false
      required: [format, roles, users, jwt_keys]
      properties:
        format: {const: 1}
        roles: {type: array, items: {$ref: '#/components/schemas/Role'}}
        users: {type: array, items: {$ref: '#/components/schemas/User'}}
        jwt_keys: {type: array, items: {$ref: '#/components/schemas/JwtKey'}}
    AccessProblems:
      type: object
      required: [enabled, problems]
      properties:
        enabled: {type: boolean}
        problems:
          type: array
          items:
            type: object
            description: Also has role, database, database_id, table, user, token or node, where they apply
            required: [kind, message]
            properties:
              kind: {enum: [no_table, no_database, no_effect, no_roles, also_in_file, expired_token, unchecked, silent_member, member_behind, no_file_admin, open_to_everybody]}
              message: {type: string}
    OwnRights:
      type: object
      required: [user, source, enabled, permissions, grants]
      properties:
        user: {type: [string, 'null'], description: 'For a JWT, the name of its key'}
        source: {enum: [file, catalog, jwt, anonymous]}
        enabled: {type: boolean}
        permissions: {type: array, items: {type: string}, description: 'With `all`, every permission is listed. Those of a user in the `-auth` file apply to all databases'}
        grants: {type: array, items: {$ref: '#/components/schemas/Grant'}}
    Database:
      type: object
      description: The default database has only name, id, state, transactions, concurrent and read_only
      required: [name, id, state]
      properties:
        name: {type: string}
        id: {type: integer, description: Never reused; 0 for the default database}
        state: {enum: [live, dropped, staged, purged]}
        bytes: {type: integer, description: 'Its size on this node, without free pages. Absent for a user without select on the database'}
        size_limit: {type: integer, description: 'Bytes; 0 for no limit'}
        transactions: {type: string, enum: [immediate, concurrent], description: Its transaction mode. Absent if that is `deferred`}
        concurrent: {type: boolean, description: Its transaction mode is `concurrent`. Absent otherwise}
        read_only: {type: boolean, description: Writes fail. Absent if that is off}
        removed: {type: object, description: 'After a drop with_owner: the names of `users` and `roles`'}
        created: {type: string, format: date-time}
        forked_from: {type: integer, description: The id of its source. Absent for a fork of a past state}
        dropped: {type: string, format: date-time}
        expires: {type: string, format: date-time, description: When a dropped database is deleted permanently}
        owner: {$ref: '#/components/schemas/Token', description: Only in the response that creates it}
        warnings: {type: array, items: {type: string}, description: 'After a creation, fork or undrop: which grants apply to it'}
    Databases:
      type: object
      required: [databases, dropped]
      properties:
        databases: {type: array, items: {$ref: '#/components/schemas/Database'}}
        dropped: {type: array, items: {$ref: '#/components/schemas/Database'}}
    ForeignKeys:
      type: object
      description: 'Only a check has the fields after `index`. Each list has at most 100 items, and names are truncated to 256 bytes'
      required: [enforced, tables, index]
      properties:
        enforced: {type: boolean}
        tables: {type: integer, description: The number of tables that declare foreign keys}
        index: {type: integer, description: The report reflects no later log entry}
        violations: {type: integer, description: The number of references to rows that do not exist}
        violated_keys_count: {type: integer}
        violated_keys:
          type: array
          items:
            type: object
            properties:
              table: {type: string}
              parent: {type: string}
              columns: {type: array, items: {type: string}}
              rows: {type: integer}
              rowids: {type: array, items: {type: integer}, description: 'The first five; none in a WITHOUT ROWID table'}
        malformed_tables_count: {type: integer}
        malformed_tables:
          type: array
          description: Tables that cannot be checked, because a parent key is missing or not unique
          items: {type: object, properties: {table: {type: string}, error: {type: string}}}
    Document:
      type: object
