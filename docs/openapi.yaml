# The HTTP API of an rq node. docs/http-api.md explains it; tests/lint and tests/system/http_api/openapi.py hold this file against
# the gateway. Flags count as set by their presence, whatever their value: leave them out, or send true.
openapi: 3.1.0
info:
  title: rq
  version: '0.2'
  summary: SQLite's full SQL, replicated, over HTTP
  description: |
    Speaks the HTTP API of rqlite v10. Any node serves every request.
    The names behind `basic` and `token` are the permissions that a request needs, on nodes with `-auth`.
    A response has an `X-Rq-Warning` header for each parameter or value that was ignored, for a reused `Idempotency-Key`, and for loaded data that rq treats differently from its source.
    Every response with a status from 400 on has an `X-Rq-Error` header, whose value is an `ErrorCode`.
servers:
  - url: http://localhost:4001
  - url: http://localhost:4001/databases/{database}
    description: A named database. It has the paths for SQL, sessions, Hrana and data, and refuses unknown parameters
    variables: {database: {default: default}}
paths:
  /db/execute:
    post:
      operationId: execute
      summary: Run statements as a write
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
          description: One result for each string. An SQL error is part of its result
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says what stands against it'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/query:
    get:
      operationId: queryByUrl
      summary: Run a read whose SQL stands in the URL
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
          description: Its result
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
            text/csv: {}
            application/x-ndjson: {}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says what stands against it'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '410': {description: This node does not have that past state}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    post:
      operationId: query
      summary: Run reads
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
          description: One result for each string
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
            text/csv: {}
            application/x-ndjson: {}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says what stands against it'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '410': {description: This node does not have that past state}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/request:
    post:
      operationId: request
      summary: Run reads and writes mixed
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
          description: One result for each string
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says what stands against it'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/tx:
    post:
      operationId: beginTransaction
      summary: Begin a transaction over several requests
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/write'}
        - {$ref: '#/components/parameters/concurrent'}
        - {$ref: '#/components/parameters/exclusive'}
        - {$ref: '#/components/parameters/pretty'}
        - {$ref: '#/components/parameters/timings'}
        - {$ref: '#/components/parameters/transaction'}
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
          description: The results, and `transaction`, its name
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
      summary: Run its next statements
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
        - {$ref: '#/components/parameters/timings'}
        - {$ref: '#/components/parameters/transaction'}
        - {$ref: '#/components/parameters/associative'}
        - {$ref: '#/components/parameters/blob_array'}
        - {$ref: '#/components/parameters/qualify_columns'}
        - {$ref: '#/components/parameters/typed'}
        - {$ref: '#/components/parameters/raft_index'}
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/Statements'}
      responses:
        '200':
          description: 'The results. `ended`: a statement has ended the transaction, and nothing of it is kept'
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '421': {description: The transaction is open at another node}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: rollbackTransaction
      summary: Roll it back
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: Nothing of it is kept
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '421': {description: The transaction is open at another node}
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
      summary: Keep all of it, or nothing
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/raft_index'}
        - {$ref: '#/components/parameters/token'}
      responses:
        '200':
          description: All of it is kept
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says what stands against it'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '421': {description: 'The transaction is open at another node, and the user may not write'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /session:
    post:
      operationId: beginSession
      summary: Name a session, to which all belongs that is sent below its path
      security: [{basic: [query]}, {token: [query]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
      responses:
        '200':
          description: Its name, and its `path`, or with `-http-self-url` its `url`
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
      summary: End it, and roll back its transaction
      security: [{basic: [query]}, {token: [query]}]
      responses:
        '200': {description: It has ended}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '421': {description: The session is at another node}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /changes:
    get:
      operationId: readAllChanges
      summary: Follow the changes of all databases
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
          description: One JSON object a line, or server-sent events, without end
          content:
            application/x-ndjson: {}
            text/event-stream: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '409': {description: 'A member runs a version before 0.6, or `min_index` is of another epoch'}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /db/changes:
    get:
      operationId: readChanges
      summary: Follow every committed change of a row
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
          description: One JSON object a line, or server-sent events, without end
          content:
            application/x-ndjson: {}
            text/event-stream: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '409': {description: '`min_index` is of another epoch. Reread the tables'}
        '410': {description: These changes are gone from this node. `oldest` is the first index that it has}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
    put:
      operationId: keepChanges
      summary: Keep changes from now on, on all nodes
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The index from which on they are kept
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says what stands against it'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: dropChanges
      summary: Keep changes no more, and delete them
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The index from which on none are kept
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says what stands against it'}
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
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The state, and how many of each there are
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessStatus'}}
        default: {$ref: '#/components/responses/AccessRefused'}
    put:
      operationId: enableAccess
      summary: Enable access control. Every full node must respond, have a file user with `all`, and give `*` no access to data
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
      summary: Disable access control. The catalog is kept. Every full node must respond, and have a file user with `all`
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
      security: [{basic: []}, {token: []}, {}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: As this node enforces them
          content:
            application/json: {schema: {$ref: '#/components/schemas/OwnRights'}}
        default: {$ref: '#/components/responses/AccessRefused'}
  /access/check:
    get:
      operationId: checkAccess
      summary: List ineffective grants and other problems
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
      summary: Export roles, users and JWT keys, without hashes or tokens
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
      summary: List the rights that an import would add and remove. Changes nothing
      security: [{basic: [access]}, {token: [access]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/AccessExport'}}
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
      summary: Replace roles, users and JWT keys. Users that remain keep their passwords and tokens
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
      summary: Restore the roles, users, tokens and JWT keys of an archive. Load its databases first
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
              required: [catalog]
              properties:
                catalog: {type: string, description: "The archive's file access.catalog, in base64"}
                replace:
                  type: boolean
                  description: Without it, the status is 409 if the cluster has ever had users or roles, or if access control is enabled here but was disabled in the archive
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
      summary: Replace a user's password, roles, or both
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
      summary: Delete a user, and revoke its tokens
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
      summary: List the tokens, without their secrets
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
      summary: Create a token. A retry with the same Idempotency-Key creates none, and gets 409 ALREADY_APPLIED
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
      summary: Remove a key, and so revoke all its JWTs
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
        '409': {description: 'Nothing was done: the text says why'}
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
        '409': {description: 'Nothing was done: the text says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    put:
      operationId: createDatabase
      summary: Create a database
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
                concurrent: {type: boolean, default: false, description: Run its transactions concurrently}
                owner: {$ref: '#/components/schemas/AccessName', description: 'Also create a role and a user of this name, with all privileges in the database, and a token'}
                expires: {$ref: '#/components/schemas/Expiry', description: "Of the owner's token; default: never"}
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
        '409': {description: 'Nothing was done: the text says why'}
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
        '409': {description: 'Nothing was done: the text says why'}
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
      summary: Copy a database, optionally as of a point in time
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
                concurrent: {type: boolean, description: 'Default: as in the source'}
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
        '409': {description: 'Nothing was done: the text says why'}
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
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/timeout'}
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
        '409': {description: 'Nothing was done: the text says why'}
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
      summary: Delete the dropped databases of this name for good
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/timeout'}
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
        '409': {description: 'Nothing was done: the text says why'}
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
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/path_database'}
        - {$ref: '#/components/parameters/timeout'}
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
        '409': {description: 'Nothing was done: the text says why'}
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
      summary: Create a database, as in libSQL's admin API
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
          description: It is created
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says why'}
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
      summary: Copy a database, as in libSQL's admin API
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
          description: It is copied
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says why'}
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
      summary: Drop a database, as in libSQL's admin API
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
          description: It is dropped
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {$ref: '#/components/responses/NoDatabase'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says why'}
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
      summary: Whether foreign keys are enforced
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
        '409': {description: 'Nothing was done: the text says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    put:
      operationId: enforceForeignKeys
      summary: Enforce foreign keys on all nodes. Existing rows are not checked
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
        '409': {description: 'Nothing was done: the text says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: ignoreForeignKeys
      summary: Stop enforcing foreign keys on all nodes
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
        '409': {description: 'Nothing was done: the text says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/concurrent:
    put:
      operationId: enableConcurrent
      summary: Run the transactions of the database concurrently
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
        '409': {description: 'Nothing was done: the text says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: disableConcurrent
      summary: Run the transactions of the database one at a time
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
        '409': {description: 'Nothing was done: the text says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/read-only:
    put:
      operationId: enableReadOnly
      summary: Make writes to the database fail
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
        '409': {description: 'Nothing was done: the text says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: disableReadOnly
      summary: Allow writes to the database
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
        '409': {description: 'Nothing was done: the text says why'}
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
        '409': {description: 'Nothing was done: the text says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /usage:
    get:
      operationId: usage
      summary: The size of each database, and its requests summed over the nodes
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
        '409': {description: 'Nothing was done: the text says why'}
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
        '409': {description: 'Nothing was done: the text says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/history:
    put:
      operationId: keepHistory
      summary: Keep past states from now on, on all nodes
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The index from which on they are kept
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says what stands against it'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    delete:
      operationId: dropHistory
      summary: Keep past states no more, and delete them
      security: [{basic: [all]}, {token: [all]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The index from which on none are kept
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says what stands against it'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/history/forget:
    post:
      operationId: forgetHistory
      summary: Delete all past states and changes of rows, on all nodes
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
        '409': {description: 'Nothing was done: the text says what stands against it'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/branches:
    get:
      operationId: listBranches
      summary: List the client's branches at this node
      security: [{basic: [branch]}, {token: [branch]}]
      responses:
        '200':
          description: The member branches has the id, user, age, idle time and size of each
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such database}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {description: rq-store is of an older version}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: makeBranch
      summary: Make a copy to write to, at this node
      security: [{basic: [branch]}, {token: [branch]}]
      parameters:
        - {$ref: '#/components/parameters/as_of'}
        - {$ref: '#/components/parameters/level'}
      responses:
        '200':
          description: Its id, and the state that it begins with
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '410': {description: This node does not have that past state}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/branches/{id}/changes:
    get:
      operationId: readBranchChanges
      summary: The changes of rows of a branch
      security: [{basic: [branch]}, {token: [branch]}]
      parameters:
        - {$ref: '#/components/parameters/branch_id'}
        - {$ref: '#/components/parameters/tables'}
      responses:
        '200':
          description: One JSON object a line
          content:
            application/x-ndjson: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '410': {description: The branch has more changes than it keeps}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/branches/{id}/apply:
    post:
      operationId: applyBranch
      summary: Make the changes of a branch in the database
      security: [{basic: [branch, load]}, {token: [branch, load]}]
      parameters:
        - {$ref: '#/components/parameters/branch_id'}
        - {$ref: '#/components/parameters/undo_to'}
        - {$ref: '#/components/parameters/strict'}
      responses:
        '200':
          description: How many changes were made, or why none was
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '409': {description: 'Nothing was done: the text says what stands against it'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/branches/{id}:
    delete:
      operationId: deleteBranch
      summary: Throw a branch away
      security: [{basic: [branch]}, {token: [branch]}]
      parameters:
        - {$ref: '#/components/parameters/branch_id'}
      responses:
        '200':
          description: It is gone
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/undo:
    get:
      operationId: lookAtChanges
      summary: Show which requests have changed most rows, and what would be taken back
      security: [{basic: [query, past]}, {token: [query, past]}]
      parameters:
        - {$ref: '#/components/parameters/undo_from'}
        - {$ref: '#/components/parameters/undo_to'}
        - {$ref: '#/components/parameters/strict'}
        - {$ref: '#/components/parameters/tables'}
      responses:
        '200':
          description: Changes of rows by table, and the largest requests
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '410': {description: This node does not have these changes any more}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: takeBackChanges
      summary: Take back what these requests have changed
      security: [{basic: [load, past]}, {token: [load, past]}]
      parameters:
        - {$ref: '#/components/parameters/undo_from'}
        - {$ref: '#/components/parameters/undo_to'}
        - {$ref: '#/components/parameters/strict'}
        - {$ref: '#/components/parameters/tables'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
      responses:
        '200':
          description: How many changes were taken back, and which rows stayed
          content:
            application/json: {schema: {$ref: '#/components/schemas/Results'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '409': {description: 'Nothing was done: the text says what stands against it'}
        '410': {description: This node does not have these changes any more}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/sql:
    get:
      operationId: explainByUrl
      summary: Return the SQL of the URL as it would run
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
      summary: Return the SQL as it would run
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
      summary: Load a SQLite file, SQL, CSV or JSON of any size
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
        - {$ref: '#/components/parameters/preview'}
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timings'}
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/File'}
      responses:
        '200':
          description: The result of the last statement, or the number of rows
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
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
    put:
      operationId: loadByPut
      summary: The same as POST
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
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /backup:
    get:
      operationId: backupAll
      summary: Copy all databases and their settings, as a tar archive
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
      responses:
        '200':
          description: The archive. All databases are as of the log entry in `X-Rq-Index`. Without its last chunk, it is incomplete
          content:
            application/octet-stream: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/backup:
    get:
      operationId: backup
      summary: Copy the database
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
        - {$ref: '#/components/parameters/branch'}
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: The file. `X-Rq-Index` names the entry of the log that it shows. Without its last chunk it is no backup
          content:
            application/octet-stream: {}
            application/sql: {}
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '410': {description: This node does not have that past state}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /db/pages:
    post:
      operationId: pages
      summary: Pages that a mirror lacks, or has otherwise
      description: What `rqctl mirror` asks. `common/database/page_stream.h` describes body and answer
      security: [{basic: [backup]}, {token: [backup]}]
      parameters:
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
          description: The database hasn't come to `min_index` in time
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /boot:
    post:
      operationId: boot
      summary: Load a SQLite file into the only node of a cluster
      security: [{basic: [load]}, {token: [load]}]
      parameters:
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/File'}
      responses:
        '200':
          description: It is the database now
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
    put:
      operationId: bootByPut
      summary: The same as POST
      security: [{basic: [load]}, {token: [load]}]
      parameters:
        - {$ref: '#/components/parameters/Idempotency-Key'}
        - {$ref: '#/components/parameters/key_timeout'}
      requestBody: {$ref: '#/components/requestBodies/File'}
      responses:
        '200':
          description: It is the database now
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
  /db/stats:
    get:
      operationId: statementCosts
      summary: Show a database's statement statistics, slow statements and users at this node
      security: [{basic: [status]}, {token: [status]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
      responses:
        '200':
          description: The figures
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {$ref: '#/components/responses/Older'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: forgetStatementCosts
      summary: Begin these figures anew
      security: [{basic: [all]}, {token: [all]}]
      responses:
        '204':
          description: They are forgotten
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
      description: A user with any grant needs no permission, and gets no `lag` or `error`.
      security: [{basic: [status]}, {token: [status]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
        - {$ref: '#/components/parameters/ver'}
        - {$ref: '#/components/parameters/nonvoters'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: An object by node id, or with `ver=2` a list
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
      summary: Say who leads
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
      summary: Hand leadership over
      security: [{basic: [leader-ops]}, {token: [leader-ops]}]
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/OptionalNodeId'}
      responses:
        '200':
          description: 'The handover has begun; with `wait`: another node leads'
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
      security: [{basic: [remove]}, {token: [remove]}]
      parameters:
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/NodeId'}
      responses:
        '200':
          description: It has left the cluster, or wasn't a member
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
      security: [{basic: [promote]}, {token: [promote]}]
      parameters:
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/NodeId'}
      responses:
        '200':
          description: It is a voter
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
      security: [{basic: [demote]}, {token: [demote]}]
      parameters:
        - {$ref: '#/components/parameters/redirect'}
        - {$ref: '#/components/parameters/timeout'}
      requestBody: {$ref: '#/components/requestBodies/NodeId'}
      responses:
        '200':
          description: It is a read replica
        '301': {$ref: '#/components/responses/Moved'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: The cluster has no such node}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says why'}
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
      summary: Say whether the node can be stopped
      security: [{basic: [leader-ops]}, {token: [leader-ops]}]
      responses:
        '200':
          description: How far it is
          content:
            application/json: {schema: {$ref: '#/components/schemas/Drain'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: drain
      summary: Take work away from the node
      security: [{basic: [leader-ops]}, {token: [leader-ops]}]
      responses:
        '200':
          description: How far it is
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
      summary: Give the node work again
      security: [{basic: [leader-ops]}, {token: [leader-ops]}]
      responses:
        '200':
          description: How far it is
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
      summary: Say what the last comparison of all nodes' databases has found
      security: [{basic: [status]}, {token: [status]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
      responses:
        '200':
          description: What it has found
          content:
            application/json: {schema: {$ref: '#/components/schemas/Comparison'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    post:
      operationId: compare
      summary: Compare the databases of all nodes
      security: [{basic: [status, snapshot]}, {token: [status, snapshot]}]
      parameters:
        - {$ref: '#/components/parameters/pretty'}
      responses:
        '200':
          description: It has begun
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
      summary: Say whether the node serves reads and writes
      security: [{basic: [ready]}, {token: [ready]}]
      parameters:
        - {$ref: '#/components/parameters/sync'}
        - {$ref: '#/components/parameters/noleader'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: It does
          content:
            text/plain: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    head:
      operationId: readyHead
      summary: The same, without the lines
      security: [{basic: [ready]}, {token: [ready]}]
      parameters:
        - {$ref: '#/components/parameters/sync'}
        - {$ref: '#/components/parameters/noleader'}
        - {$ref: '#/components/parameters/timeout'}
      responses:
        '200':
          description: It does
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /status:
    get:
      operationId: status
      summary: Describe the node
      description: A user with any grant needs no permission, and gets only the version and the leader, marked as `reduced`.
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
      summary: The same, without the document
      security: [{basic: [status]}, {token: [status]}]
      responses:
        '200':
          description: The node answers
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /debug/vars:
    get:
      operationId: counters
      summary: Tell counters, by rqlite's names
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
      summary: Tell figures for Prometheus
      security: [{basic: [status]}, {token: [status]}]
      responses:
        '200':
          description: Text of Prometheus, or OpenMetrics if the client accepts that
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
      summary: Write a checkpoint of what the node has applied
      security: [{basic: [snapshot]}, {token: [snapshot]}]
      parameters:
        - {$ref: '#/components/parameters/timeout'}
        - {$ref: '#/components/parameters/trailing_logs'}
      responses:
        '200':
          description: It is durable
        '204':
          description: There was nothing new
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
      summary: Set the cluster's clock to the leader's time, also backward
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
        '409': {description: 'Some member runs a version before 0.6'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /clock/confirm:
    post:
      operationId: confirmClock
      summary: Let the jumps of the cluster's clock count as time that has passed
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
        '409': {description: 'Some member runs a version before 0.6'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '500': {$ref: '#/components/responses/Failed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /reap:
    post:
      operationId: reap
      summary: 'Nothing: a node never has more than one snapshot'
      security: [{basic: [snapshot]}, {token: [snapshot]}]
      responses:
        '200':
          description: Zeros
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
      summary: List the node's requests and WebSockets, with their databases and users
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
      summary: Cancel a request, or close a WebSocket
      security: [{basic: [all]}, {token: [all]}]
      responses:
        '200':
          description: It ends
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'Nothing was done: the text says what stands against it'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /licenses:
    get:
      operationId: licenses
      summary: Show the libraries in rq, and their licences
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
      summary: Say that the node speaks Hrana 2
      security: []
      responses:
        '200':
          description: It does
          content:
            text/plain: {}
        '400': {$ref: '#/components/responses/BadRequest'}
    head:
      operationId: hrana2Head
      summary: The same, without a text
      security: []
      responses:
        '200':
          description: It does
        '400': {$ref: '#/components/responses/BadRequest'}
  /v3:
    get:
      operationId: hrana3
      summary: Say that the node speaks Hrana 3
      security: []
      responses:
        '200':
          description: It does
          content:
            text/plain: {}
        '400': {$ref: '#/components/responses/BadRequest'}
    head:
      operationId: hrana3Head
      summary: The same, without a text
      security: []
      responses:
        '200':
          description: It does
        '400': {$ref: '#/components/responses/BadRequest'}
  /v3-protobuf:
    get:
      operationId: hrana3Protobuf
      summary: Say that the node speaks Hrana 3 in Protobuf
      security: []
      responses:
        '200':
          description: It does
          content:
            text/plain: {}
        '400': {$ref: '#/components/responses/BadRequest'}
    head:
      operationId: hrana3ProtobufHead
      summary: The same, without a text
      security: []
      responses:
        '200':
          description: It does
        '400': {$ref: '#/components/responses/BadRequest'}
  /v1/execute:
    post:
      operationId: hrana1Execute
      summary: Run a statement of Hrana 1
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
          description: The answers
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v1/batch:
    post:
      operationId: hrana1Batch
      summary: Run a batch of Hrana 1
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
          description: The answers
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v2/pipeline:
    post:
      operationId: hrana2Pipeline
      summary: Run requests of a stream of Hrana 2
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
          description: The answers
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v3/pipeline:
    post:
      operationId: hrana3Pipeline
      summary: Run requests of a stream of Hrana 3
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
          description: The answers
          content:
            application/json: {schema: {$ref: '#/components/schemas/Document'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v3/cursor:
    post:
      operationId: hrana3Cursor
      summary: Run a batch of Hrana 3, answered by one JSON document a line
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
          description: The answers
          content:
            application/json: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v3-protobuf/pipeline:
    post:
      operationId: hrana3ProtobufPipeline
      summary: Run requests of a stream of Hrana 3 in Protobuf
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
          description: The answers
          content:
            application/x-protobuf: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v3-protobuf/cursor:
    post:
      operationId: hrana3ProtobufCursor
      summary: Run a batch of Hrana 3 in Protobuf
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
          description: The answers
          content:
            application/x-protobuf: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '403': {$ref: '#/components/responses/Foreign'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /v3/socket:
    get:
      operationId: hranaSocket
      summary: Open a WebSocket of Hrana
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
      description: A user with any grant needs no permission.
      security: [{basic: [ui]}, {token: [ui]}]
      responses:
        '200':
          description: The page
          content:
            text/html: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
    head:
      operationId: consoleHead
      summary: The same, without the page
      security: [{basic: [ui]}, {token: [ui]}]
      responses:
        '200':
          description: The page is there
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /console:
    get:
      operationId: consoleMoved
      summary: Lead to the web console
      security: []
      responses:
        '301':
          description: To `console/` beside this path, also behind a path of a proxy
        '400': {$ref: '#/components/responses/BadRequest'}
  /:
    get:
      operationId: root
      summary: Lead to the web console
      security: []
      responses:
        '302':
          description: To `console/` beside this path, also behind a path of a proxy
        '400': {$ref: '#/components/responses/BadRequest'}
    post:
      operationId: beforeHrana
      summary: Run statements by libSQL's older HTTP API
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
        '404': {description: There is no such thing, or not any more. Nothing was done}
        '408': {$ref: '#/components/responses/Late'}
        '409': {description: 'The Idempotency-Key was used before, and the first response cannot be repeated: the message says why'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/BadEncoding'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        '504': {$ref: '#/components/responses/TimedOut'}
  /info:
    get:
      operationId: embeddedInfo
      summary: Lead a client of libSQL that wants an embedded replica to /export/
      security: [{basic: [query]}, {token: [query]}]
      responses:
        '200':
          description: What the client expects
          content:
            application/json: {schema: {type: object, properties: {current_generation: {type: integer}}}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /export/:
    get:
      operationId: embeddedExport
      summary: Say what to use in place of an embedded replica
      security: [{basic: [query]}, {token: [query]}]
      responses:
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Denied'}
        '429': {$ref: '#/components/responses/Slowed'}
        '501': {description: There are no embedded replicas}
        '503': {$ref: '#/components/responses/Unavailable'}
  /dump:
    get:
      operationId: dump
      summary: The same as `/db/backup?fmt=sql`, for libSQL's tools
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
      summary: Liveness, as in libSQL's server
      security: []
      responses:
        '200':
          description: The node serves HTTP. For readiness, use `/readyz`
        '400': {$ref: '#/components/responses/BadRequest'}
    head:
      operationId: healthHead
      summary: Liveness, as in libSQL's server
      security: []
      responses:
        '200':
          description: The node serves HTTP. For readiness, use `/readyz`
        '400': {$ref: '#/components/responses/BadRequest'}
  /version:
    get:
      operationId: version
      summary: Tell the version, as libSQL's server does
      security: []
      responses:
        '200':
          description: A line such as `rq 0.6.0 (replicated SQLite)`
          content:
            text/plain: {}
        '400': {$ref: '#/components/responses/BadRequest'}
    head:
      operationId: versionHead
      summary: The same, without the line
      security: []
      responses:
        '200':
          description: There is a version
        '400': {$ref: '#/components/responses/BadRequest'}
components:
  securitySchemes:
    basic: {type: http, scheme: basic}
    token: {type: http, scheme: bearer, description: '`user:password` in base64'}
  parameters:
    preserve_row_ids:
      name: preserve_row_ids
      in: query
      description: A SQL dump includes the rowids of tables without an INTEGER PRIMARY KEY
      schema: {type: string, enum: ['true', 'false']}
    pretty:
      name: pretty
      in: query
      description: Indents the JSON
      schema: {type: boolean, const: true}
    timings:
      name: timings
      in: query
      description: Adds `time` in seconds, for each result and for the whole request
      schema: {type: boolean, const: true}
    transaction:
      name: transaction
      in: query
      description: All statements take effect, or none
      schema: {type: boolean, const: true}
    associative:
      name: associative
      in: query
      description: Rows are objects
      schema: {type: boolean, const: true}
    blob_array:
      name: blob_array
      in: query
      description: A BLOB is an array of numbers, instead of base64
      schema: {type: boolean, const: true}
    session:
      name: session
      in: query
      description: Goes on where the last request of this session ended. Empty for a new one, else the `session` of the last answer
      allowEmptyValue: true
      schema: {type: string}
    qualify_columns:
      name: qualify_columns
      in: query
      description: Names columns with their table
      schema: {type: boolean, const: true}
    typed:
      name: typed
      in: query
      description: Each value with its type, as it is stored
      schema: {type: boolean, const: true}
    raft_index:
      name: raft_index
      in: query
      description: Adds the index in the log, if the request went through it
      schema: {type: boolean, const: true}
    token:
      name: token
      in: query
      description: Adds `token`, for `min_index`
      schema: {type: boolean, const: true}
    level:
      name: level
      in: query
      description: How current the read is
      schema: {type: string, enum: [none, weak, linearizable, strong, auto], default: weak}
    freshness:
      name: freshness
      in: query
      description: 'With `level=none`: limit for the age of the data'
      schema: {$ref: '#/components/schemas/Duration'}
    freshness_strict:
      name: freshness_strict
      in: query
      description: 'Needs `freshness`: all that was committed at the last contact with the leader must be there, too'
      schema: {type: boolean, const: true}
    linearizable_timeout:
      name: linearizable_timeout
      in: query
      description: Time limit for confirming the leader
      schema: {$ref: '#/components/schemas/Duration'}
    min_index:
      name: min_index
      in: query
      description: Waits until the node has applied this index, or this token
      schema: {type: string, pattern: '^([0-9a-f]{16}\.)?[0-9]{1,18}$'}
    timeout:
      name: timeout
      in: query
      description: Time limit for the whole request; 30s if it is missing
      schema: {$ref: '#/components/schemas/Duration'}
    db_timeout:
      name: db_timeout
      in: query
      description: Time limit for running a read, or for putting a write on its way
      schema: {$ref: '#/components/schemas/Duration'}
    redirect:
      name: redirect
      in: query
      description: Answers 301 to the leader instead of serving the request here
      schema: {type: boolean, const: true}
    retries:
      name: retries
      in: query
      description: 'Checked, and without effect: a write is never sent twice'
      schema: {type: integer, minimum: 0, maximum: 1000}
    queue:
      name: queue
      in: query
      description: Answers before the write is made
      schema: {type: boolean, const: true}
    wait:
      name: wait
      in: query
      description: Waits until it is done
      schema: {type: boolean, const: true}
    noleader:
      name: noleader
      in: query
      description: Does without a leader
      schema: {type: boolean, const: true}
    q:
      name: q
      in: query
      description: The SQL
      required: true
      schema: {type: string, minLength: 1}
    format:
      name: fmt
      in: query
      description: The rows of the only statement as a file
      schema: {type: string, enum: [csv, ndjson, json]}
    for:
      name: for
      in: query
      description: CSV that is safe to open in a spreadsheet
      schema: {type: string, enum: [spreadsheet]}
    key:
      name: key
      in: query
      description: 'Selects a part of the document: `a.b.c`'
      schema: {type: string}
    ver:
      name: ver
      in: query
      description: '2: a list instead of an object'
      schema: {type: string, enum: ['1', '2']}
    nonvoters:
      name: nonvoters
      in: query
      description: Read replicas, too
      schema: {type: boolean, const: true}
    sync:
      name: sync
      in: query
      description: Checks also that the node has applied all that a majority had committed
      schema: {type: boolean, const: true}
    trailing_logs:
      name: trailing_logs
      in: query
      description: Checked, and without effect
      schema: {type: integer, minimum: 0, maximum: 1000000}
    encoding:
      name: encoding
      in: query
      description: 'Encoding of the text; missing: UTF-8 or UTF-16. `bytes`: as it is'
      schema: {type: string, examples: [latin1]}
    table:
      name: table
      in: query
      description: Loads rows of CSV or JSON into this table
      schema: {type: string, minLength: 1}
    separator:
      name: separator
      in: query
      description: Of CSV
      schema: {type: string, examples: [comma, semicolon, tab, pipe]}
    header:
      name: header
      in: query
      description: Whether the first line of CSV has the names of the columns
      schema: {type: string, enum: ['yes', 'no']}
    decimal:
      name: decimal
      in: query
      description: '`1.234,50` is 1234.5, or `1,234.50` is'
      schema: {type: string, enum: [comma, point]}
    numbers:
      name: numbers
      in: query
      description: The columns of CSV or JSON to read as numbers, separated by commas. Each is a name, or a position such as `@3`
      schema: {type: string}
    escape:
      name: escape
      in: query
      description: Whether a backslash in CSV changes the meaning of what follows it
      schema: {type: string, enum: [backslash, none]}
    'null':
      name: 'null'
      in: query
      description: The word that stands for NULL in CSV
      schema: {type: string, examples: ['NULL', NA]}
    ask:
      name: ask
      in: query
      schema: {type: string, enum: ['yes', 'no', numbers]}
      description: Whether an ambiguous CSV file is rejected. `no` reads it as SQLite's shell does. `numbers` rejects only ambiguous numbers
    preview:
      name: preview
      in: query
      schema: {type: string, enum: [whole, part]}
      description: Shows the first 20 rows of CSV or JSON as a load would store them, and stores nothing. part says that the body is only the beginning of the file
    on-error:
      name: on-error
      in: query
      description: Loads all rows without an error
      schema: {type: string, enum: [skip]}
    backup_format:
      name: fmt
      in: query
      description: A SQLite file in WAL mode, one in rollback mode, or SQL text
      schema: {type: string, enum: [binary, delete, sql]}
    only:
      name: only
      in: query
      description: With `tables`, no views but those among them
      schema: {type: boolean, const: true}
    vacuum:
      name: vacuum
      in: query
      description: Not with `fmt`
      schema: {type: boolean, const: true}
    compress:
      name: compress
      in: query
      description: Packs the file with gzip
      schema: {type: boolean, const: true}
    tables:
      name: tables
      in: query
      description: Only these tables. Write a comma in a name as %2C
      schema: {type: string, examples: ['users,orders']}
    databases:
      name: databases
      in: query
      description: Only the databases that match this shell-style pattern
      schema: {type: string, examples: ['shop-*']}
    from:
      name: from
      in: query
      description: 'The first index, or INDEX.SEQUENCE; missing: from now on'
      schema: {type: string, pattern: '^[0-9]{1,18}(\.[0-9]{1,9})?$'}
    as_of:
      name: as_of
      in: query
      description: Read the database as it was. The index of a request, a time before now, or an RFC 3339 timestamp (UTC unless it has an offset). Needs the permission `past`, too. If the node has only an earlier state, a fork gets 410, and the field `as_of` of a query or a branch has `incomplete`
      schema: {type: string, pattern: '^([0-9]{1,18}|-[0-9]{1,5}[smh]|20[0-9]{2}-0[1-9]-[0-2][1-8]T[01][0-9]:[0-5][0-9]:[0-5][0-9]Z)$'}
    branch:
      name: branch
      in: query
      description: The request is for this branch. It needs the permission `branch` in place of `query` and `execute`
      schema: {type: string, format: uuid}
    branch_id:
      name: id
      in: path
      required: true
      schema: {type: string, format: uuid}
    undo_from:
      name: from
      in: query
      description: The index of a request, a time before now, or an RFC 3339 timestamp (UTC unless it has an offset). POST takes indexes only
      schema: {type: string, pattern: '^([0-9]{1,18}|-[0-9]{1,5}[smh]|20[0-9]{2}-0[1-9]-[0-2][1-8]T[01][0-9]:[0-5][0-9]:[0-5][0-9]Z)$'}
    strict:
      name: strict
      in: query
      description: Revert everything or nothing
      schema: {type: boolean, const: true}
    undo_to:
      name: to
      in: query
      description: 'Likewise. Missing: the same request, or until now'
      schema: {type: string, pattern: '^([0-9]{1,18}|-[0-9]{1,5}[smh]|20[0-9]{2}-0[1-9]-[0-2][1-8]T[01][0-9]:[0-5][0-9]:[0-5][0-9]Z)$'}
    once:
      name: once
      in: query
      description: Ends when all that is there now was told
      schema: {type: boolean, const: true}
    write:
      name: write
      in: query
      description: The writes of others wait for this transaction from its beginning, as for `BEGIN IMMEDIATE`
      schema: {type: boolean, const: true}
    concurrent:
      name: concurrent
      in: query
      description: Begins a concurrent transaction, as `BEGIN CONCURRENT` does
      schema: {type: boolean, const: true}
    force:
      name: force
      in: query
      description: Accepts the nearest earlier state, or a restore that cannot be reversed
      schema: {type: boolean, const: true}
    exclusive:
      name: exclusive
      in: query
      description: Takes the write lock even in a database with the setting `concurrent`, as `BEGIN EXCLUSIVE` does
      schema: {type: boolean, const: true}
    row_ids_only:
      name: row_ids_only
      in: query
      description: No values
      schema: {type: boolean, const: true}
    changes_format:
      name: fmt
      in: query
      description: '`sse`: server-sent events'
      schema: {type: string, enum: [ndjson, sse]}
    Idempotency-Key:
      name: Idempotency-Key
      in: header
      description: A write with this key is done once, however often it is sent. A different request with the same key gets the first result and a warning; another user gets an error. The headers X-Rq-Deadline and X-Rq-Attempt keep a late copy of the request from writing
      schema: {type: string, minLength: 1, maxLength: 128, pattern: '^[!-~]+$'}
    key_timeout:
      name: key_timeout
      in: query
      description: How long the Idempotency-Key is remembered, at most a day
      schema: {$ref: '#/components/schemas/Duration'}
    Last-Event-ID:
      name: Last-Event-ID
      in: header
      description: The `id` of the last event that the client has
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
      description: The name that POST /session answered
      schema: {type: string, pattern: '^[0-9a-f]{32}$'}
    path_transaction:
      name: transaction
      in: path
      required: true
      description: The name that its begin was answered with
      schema: {type: string, pattern: '^[0-9a-f]{32}$'}
    path_id:
      name: id
      in: path
      required: true
      description: As GET names it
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
      description: A SQLite file, SQL, CSV or JSON, also packed with gzip or zstd
      content:
        application/octet-stream: {}
    NodeId:
      required: true
      content:
        application/json: {schema: {$ref: '#/components/schemas/NodeId'}}
    OptionalNodeId:
      description: Who is to lead; missing, somebody else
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
      description: As the protocol of libSQL says
      content:
        application/json: {schema: {$ref: '#/components/schemas/Document'}}
    Protobuf:
      required: true
      description: As the protocol of libSQL says
      content:
        application/x-protobuf: {}
  responses:
    Moved:
      description: The leader's address, with the same path and query
      headers:
        Location: {schema: {type: string}}
    BadRequest:
      description: A parameter or the body is wrong, and nothing was done. The text says what
    Denied:
      description: The credentials are missing or wrong. If the permission is missing, the body says which
      headers:
        X-Rq-Reason: {description: 'Why the credentials were refused, and the remedy', schema: {type: string}}
        Www-Authenticate: {schema: {type: string}}
    Foreign:
      description: A web page of another site may not write here
    AccessRefused: {description: 'One line of text, with its code in X-Rq-Error. 409 CONFLICT: the name exists, the role is in use, a limit is reached, or a node is not fit'}
    NoDatabase:
      description: There is no such database
    Late:
      description: The request did not arrive in time, or a queued write wasn't made in time
    TooLarge:
      description: The body is larger than `-max-body-size`
    BadEncoding:
      description: '`Content-Encoding` is neither gzip nor missing'
    Slowed:
      description: Too many wrong passwords. `Retry-After` says how long to wait
    Failed:
      description: Refused, or the result is lost. The text says which
    Older:
      description: A service of the node is of an older version. Nothing was done
    Unavailable:
      description: Nothing was done. Try again, or ask another node
    TimedOut:
      description: The time limit passed. Of a write nobody knows whether it happened; the text says so
  schemas:
    ErrorCode:
      description: See errors.md. A later version may add codes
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
        DATABASE_EXISTS, DATABASE_FULL, NO_DATABASE, TOO_MANY_DATABASES,
        NO_OTHER_VOTER, UNCLASSIFIED, QUERY_TIMEOUT, READ_MEMORY_EXCEEDED, RESULT_TOO_LARGE,
        STEP_BUDGET_EXCEEDED, TRANSACTION_LEFT_OPEN, WRITE_IN_QUERY, DISK_FULL, LEADER_CHANGED, LOAD_ABORTED, NO_LEADER, OVERLOADED,
        RATE_LIMITED, STALE_READ, STALE_RIGHTS, STOPPING, TIMEOUT, TRANSACTION_CONFLICT, UNAVAILABLE, UPGRADE_PENDING, CANCELED, CONFLICT, FORBIDDEN,
        GONE, INVALID_REQUEST, KEY_OF_OTHER_USER, METHOD_NOT_ALLOWED, NOT_COMMITTED, NOT_FOUND, NO_TRANSACTION,
        READ_ONLY, REQUEST_TOO_LARGE, SESSION_EXPIRED, UNAUTHORIZED, UNSUPPORTED, WRITE_SKIPPED, WRONG_EPOCH, WRONG_NODE, INTERNAL,
        OUTCOME_UNKNOWN, ALREADY_APPLIED, RESULT_LOST, DEADLINE_PASSED, SUPERSEDED, SERVICE_CRASHED]
    Duration:
      type: string
      description: As in Go
      pattern: '^([0-9]{1,5}(ms|s|m)){1,3}$'
      examples: [1m30s, 250ms]
    Value:
      description: An integer beyond 64 bits is a REAL. A string x'HEX' or an array of bytes is a BLOB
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
        error: {type: string, description: The statement failed}
        code: {$ref: '#/components/schemas/ErrorCode'}
        extended_code: {$ref: '#/components/schemas/ErrorCode', description: With `typed`}
        last_insert_id: {type: integer}
        rows_affected: {type: integer}
        columns: {type: array, items: {type: string}}
        types:
          description: The declared types; with `associative` by the names of the columns
          anyOf:
            - {type: array, items: {type: string}}
            - {type: object, additionalProperties: {type: string}}
        values: {type: array, items: {type: array}}
        rows:
          description: With `associative` objects, with `typed` lists
          type: array
          items: {type: [object, array]}
        cols: {type: array, items: {type: object}, description: With `typed`}
        time: {type: number}
    Results:
      type: object
      required: [results]
      properties:
        results: {type: array, items: {$ref: '#/components/schemas/Result'}}
        error: {type: string, description: About the request as a whole}
        code: {$ref: '#/components/schemas/ErrorCode'}
        extended_code: {$ref: '#/components/schemas/ErrorCode', description: With `typed`}
        time: {type: number}
        raft_index: {type: integer}
        token: {type: string}
        sequence_number: {type: integer, description: Of a queued write}
        omitted: {type: array, items: {type: object, required: [kind, name, why]}, description: 'Of an undo: the changes other than skipped rows that it did not revert'}
        virtual_only: {type: boolean, description: 'Of an undo: it reverted only rows of virtual tables, which are not counted'}
        transaction: {type: string, description: The name of the transaction that was begun}
        session: {type: string, description: For the next request of the session}
        warnings: {type: array, maxItems: 4, items: {type: string}, description: The same texts as the X-Rq-Warning headers}
        ended: {type: boolean}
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
        addr: {type: string, description: For other nodes}
        api_addr: {type: string, description: For clients}
        version: {type: string}
        voter: {type: boolean}
        witness: {type: boolean, description: Only for a witness}
        leader: {type: boolean}
        reachable: {type: boolean}
        time: {type: number, description: The last round trip to it in seconds}
        time_s: {type: string}
        lag: {type: integer, description: Entries of the log that it doesn't have yet; the leader tells it}
        error: {type: string}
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
        requests: {type: integer, description: With data, in work}
        transactions: {type: integer, description: That are open}
        drained: {type: boolean, description: The node can be stopped}
    Comparison:
      type: object
      required: [state]
      properties:
        state: {enum: [none, running, done, failed]}
        problem: {type: string}
        databases: {type: integer, description: How many were compared. Absent without named databases}
        differences: {type: array, items: {type: object}, description: 'Each has table and nodes, and database unless it is the default one'}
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
        removed: {type: array, items: {type: string}, description: 'Likewise, the rights that are gone'}
    Grant:
      type: object
      additionalProperties: false
      required: [database, privileges]
      properties:
        database: {type: [string, 'null'], description: The default database is called default}
        table: {type: string, minLength: 1, maxLength: 255, description: 'A table or view. Absent: the whole database'}
        privileges: {type: array, minItems: 1, items: {enum: [select, insert, update, delete, schema, past, branch, backup, load]}}
        database_id: {type: integer, minimum: 1, description: 'Of a dropped database. Among requests, only a revocation takes it'}
        dropped: {type: boolean}
    ClusterPermissions:
      type: array
      items: {enum: [all, access, status, ready, ui, snapshot, remove, promote, demote, leader-ops, join, join-read-replica]}
    RoleRights:
      type: object
      additionalProperties: false
      properties:
        permissions: {$ref: '#/components/schemas/ClusterPermissions'}
        audit: {type: boolean, description: 'Log the statements of its users. In grant and revoke, only true'}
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
        password: {type: [string, 'null'], minLength: 1, maxLength: 255, description: 'null: only tokens are accepted'}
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
        expires: {type: string, format: date-time, description: 'Absent: never'}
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
        permissions: {type: array, items: {type: string}, description: 'With all, every name. Those of a file user apply to all databases'}
        grants: {type: array, items: {$ref: '#/components/schemas/Grant'}}
    Database:
      type: object
      description: The default database has only name, id, state, concurrent and read_only
      required: [name, id, state]
      properties:
        name: {type: string}
        id: {type: integer, description: Never reused; 0 for the default database}
        state: {enum: [live, dropped, staged, purged]}
        bytes: {type: integer, description: 'Its size on this node, without free pages. Absent for a user without select on the database'}
        size_limit: {type: integer, description: 'Bytes; 0 for no limit'}
        concurrent: {type: boolean, description: Its transactions run concurrently. Absent if that is off}
        read_only: {type: boolean, description: Writes fail. Absent if that is off}
        removed: {type: object, description: 'After a drop with_owner: the names of `users` and `roles`'}
        created: {type: string, format: date-time}
        forked_from: {type: integer, description: The id of its source. Absent for a fork of a past state}
        dropped: {type: string, format: date-time}
        expires: {type: string, format: date-time, description: When it is deleted for good}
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
      description: Only a check has the fields after index. Each list has at most 100 items, and names are cut at 256 bytes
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
