openapi: 3.1.0
info:
  title: Sequitur
  version: "1"
  summary: A sharded, replicated key-value store with causal consistency.
  description: |
    Every node answers every request. `docs/api.md` in the repository is the manual.

    - Send the `causal-metadata` of your last answer with your next request, to any node. You then
      never read anything older than what you saw.
    - The `code` of an error says whether the request took effect.
    - HEAD works wherever GET does, except for a backup. OPTIONS gets 204, and a wrong method 405,
      both with `Allow`. An unknown path gets 404.
    - An answer repeats the request's `X-Request-Id`, except under the tag `node`.
    - Later releases may add fields to answers.
servers:
  - {url: /, description: The node that serves this description.}
tags:
  - {name: keys, description: "Reading, writing, listing and watching keys."}
  - {name: view, description: The members of the store.}
  - {name: shards, description: Which members have which keys.}
  - {name: node, description: The node itself. It answers in every state of the store.}

paths:
  /key-value-store/{key}:
    parameters:
      - name: key
        in: path
        required: true
        description: >-
          The rest of the path, URL-decoded once. Any bytes make a key, by default up to 1,024.
          Many clients resolve `.` and `..` in a path, so write the slashes next to them as `%2F`.
        schema: {type: string, minLength: 1}
      - $ref: "#/components/parameters/TokenHeader"
      - $ref: "#/components/parameters/TokenQuery"
      - $ref: "#/components/parameters/Session"
      - $ref: "#/components/parameters/SessionCookie"
      - $ref: "#/components/parameters/IfMatch"
      - $ref: "#/components/parameters/IfNoneMatch"
      - $ref: "#/components/parameters/RequestId"
    get:
      operationId: getKey
      tags: [keys]
      summary: Read a key.
      security: [{secret: [read]}, {}]
      responses:
        "200": {$ref: "#/components/responses/Found"}
        "304":
          description: The value has a tag of `If-None-Match`.
          headers:
            X-Causal-Metadata: {$ref: "#/components/headers/Token"}
            ETag: {$ref: "#/components/headers/ETag"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NoKey"}
        "412": {$ref: "#/components/responses/NotMet"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "503": {$ref: "#/components/responses/Unavailable"}
    put:
      operationId: putKey
      tags: [keys]
      summary: Write a key.
      description: >-
        Another store's name for a condition, for replicas or for expiry gets 400, such as `nx`,
        `acks` or `ex`. A condition needs a quorum, and the right to read.
      security: [{secret: [write]}, {}]
      parameters:
        - $ref: "#/components/parameters/W"
        - $ref: "#/components/parameters/Until"
        - $ref: "#/components/parameters/IdempotencyKey"
        - {name: ttl, in: query, schema: {$ref: "#/components/schemas/TTL"}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [value]
              properties:
                value: {$ref: "#/components/schemas/Value"}
                ttl: {$ref: "#/components/schemas/TTL"}
                w: {$ref: "#/components/schemas/W"}
                until: {$ref: "#/components/schemas/Until"}
                causal-metadata: {$ref: "#/components/schemas/SentToken"}
      responses:
        "200": {$ref: "#/components/responses/Written"}
        "201": {$ref: "#/components/responses/Written"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NotFound"}
        "412": {$ref: "#/components/responses/NotMet"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "422": {$ref: "#/components/responses/Reused"}
        "503": {$ref: "#/components/responses/WriteFailed"}
    delete:
      operationId: deleteKey
      tags: [keys]
      summary: Delete a key.
      security: [{secret: [write]}, {}]
      parameters:
        - $ref: "#/components/parameters/W"
        - $ref: "#/components/parameters/Until"
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                w: {$ref: "#/components/schemas/W"}
                until: {$ref: "#/components/schemas/Until"}
                causal-metadata: {$ref: "#/components/schemas/SentToken"}
      responses:
        "200": {$ref: "#/components/responses/Deleted"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NoKey"}
        "412": {$ref: "#/components/responses/NotMet"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "422": {$ref: "#/components/responses/Reused"}
        "503": {$ref: "#/components/responses/WriteFailed"}
    post:
      operationId: changeKey
      tags: [keys]
      summary: Add to a counter, change a set, or take a lease.
      description: >-
        The body has one action: `add`; `insert` and `remove`; or `lease` with `ttl`. Unknown fields
        and parameters get 400. The request needs the right to read as well.
      security: [{secret: [write]}, {}]
      parameters:
        - $ref: "#/components/parameters/W"
        - $ref: "#/components/parameters/Until"
        - $ref: "#/components/parameters/IdempotencyKey"
        - {name: ttl, in: query, schema: {$ref: "#/components/schemas/TTL"}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                add: {$ref: "#/components/schemas/Amount"}
                min: {$ref: "#/components/schemas/Bound"}
                max: {$ref: "#/components/schemas/Bound"}
                insert: {$ref: "#/components/schemas/Elements"}
                remove: {$ref: "#/components/schemas/Elements"}
                lease: {$ref: "#/components/schemas/Holder"}
                ttl: {$ref: "#/components/schemas/TTL"}
                w: {$ref: "#/components/schemas/W"}
                until: {$ref: "#/components/schemas/Until"}
                causal-metadata: {$ref: "#/components/schemas/SentToken"}
      responses:
        "200": {$ref: "#/components/responses/Written"}
        "201": {$ref: "#/components/responses/Written"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Unfit"}
        "412": {$ref: "#/components/responses/NotMet"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "422": {$ref: "#/components/responses/Reused"}
        "503": {$ref: "#/components/responses/WriteFailed"}

  /key-value-store-keys:
    get:
      operationId: listKeys
      tags: [keys]
      summary: List keys, read several as one, or watch them.
      description: >-
        The answer is a page of keys in byte order. With `Accept: text/event-stream` it is a stream:
        all keys of the prefix, and then each change. A parameter with `x-only` is for one of the
        two. Unknown parameters get 400.
      security: [{secret: [read]}, {secretCookie: [read]}, {}]
      parameters:
        - {name: prefix, in: query, description: Only keys that begin with it., schema: {type: string}}
        - name: values
          in: query
          description: Whether keys come with values. By default a page has none, and a stream has.
          schema: {type: boolean}
        - {name: after, in: query, x-only: page, description: Only keys after this one., schema: {type: string}}
        - name: after-prefix
          in: query
          x-only: page
          description: Like `after`, without the prefix.
          schema: {type: string}
        - name: limit
          in: query
          x-only: page
          description: The most keys on a page. Leave it out beside `key`. Without it, 1,000.
          schema: {type: integer, minimum: 1, maximum: 10000}
        - name: key
          in: query
          x-only: page
          description: Keys to read as one consistent snapshot. Only `session` is allowed beside it.
          schema: {type: array, items: {type: string}}
        - name: session
          in: query
          x-only: page
          description: Answers set cookies that carry the session.
          schema: {type: string, enum: [cookie]}
        - name: pulse
          in: query
          x-only: stream
          description: The most seconds between two events. Without changes, the event is empty.
          schema: {type: integer, minimum: 1, maximum: 15}
        - name: causal-metadata
          in: query
          x-only: stream
          description: In place of the header `X-Causal-Metadata`.
          schema: {type: string}
        - name: last-event-id
          in: query
          x-only: stream
          description: In place of the header `Last-Event-ID`.
          schema: {type: string}
        - name: Last-Event-ID
          in: header
          x-only: stream
          description: Resumes a stream at any node, after the event with this id.
          schema: {type: string}
        - $ref: "#/components/parameters/TokenHeader"
        - $ref: "#/components/parameters/SessionCookie"
        - $ref: "#/components/parameters/RequestId"
      responses:
        "200":
          description: A page, or a stream.
          headers:
            X-Causal-Metadata: {$ref: "#/components/headers/Token"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Page"}
            text/event-stream:
              schema:
                type: string
                description: >-
                  Server-sent events. The `data` of each is an `Event`, and its `id` a token. Without
                  `pulse`, a comment with the current `id` comes at least every 15 s. When a stream
                  ends, ask another node with `Last-Event-ID`.
              x-event-data: {$ref: "#/components/schemas/Event"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "503": {$ref: "#/components/responses/Unavailable"}
    post:
      operationId: changeKeys
      tags: [keys]
      summary: Write several keys as one.
      description: >-
        All changes are made, or none. Their values together may be as large as one value. Unknown
        fields and parameters get 400. A key that is only checked needs the right to read. A key with
        a condition, a counter, a set or a lease needs both rights.
      security: [{secret: [write]}, {}]
      parameters:
        - $ref: "#/components/parameters/W"
        - $ref: "#/components/parameters/Until"
        - $ref: "#/components/parameters/IdempotencyKey"
        - $ref: "#/components/parameters/TokenHeader"
        - $ref: "#/components/parameters/TokenQuery"
        - $ref: "#/components/parameters/Session"
        - $ref: "#/components/parameters/SessionCookie"
        - $ref: "#/components/parameters/RequestId"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [changes]
              properties:
                changes: {type: array, minItems: 1, maxItems: 128, items: {$ref: "#/components/schemas/KeyChange"}}
                w: {$ref: "#/components/schemas/W"}
                until: {$ref: "#/components/schemas/Until"}
                causal-metadata: {$ref: "#/components/schemas/SentToken"}
      responses:
        "200": {$ref: "#/components/responses/Results"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "409": {$ref: "#/components/responses/Unfit"}
        "412": {$ref: "#/components/responses/NotMet"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "422": {$ref: "#/components/responses/Reused"}
        "503": {$ref: "#/components/responses/WriteFailed"}

  /key-value-store-view:
    parameters:
      - $ref: "#/components/parameters/RequestId"
    get:
      operationId: getView
      tags: [view]
      summary: List the members that are up.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: The view.
          content:
            application/json:
              schema:
                type: object
                required: [message, view]
                properties:
                  message: {$ref: "#/components/schemas/Message"}
                  view: {type: string, description: "Addresses, sorted, with commas."}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}
    put:
      operationId: addNode
      tags: [view]
      summary: Add a member without a shard.
      description: A node that is a member already gets 404 with the code `invalid`.
      security: [{secret: [administer]}, {}]
      requestBody: {$ref: "#/components/requestBodies/Member"}
      responses:
        "201": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "503": {$ref: "#/components/responses/ChangeFailed"}
    delete:
      operationId: deleteNode
      tags: [view]
      summary: Delete a member.
      description: The last member of a shard gets 400.
      security: [{secret: [administer]}, {}]
      requestBody: {$ref: "#/components/requestBodies/Member"}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "503": {$ref: "#/components/responses/ChangeFailed"}

  /key-value-store-shard/shard-ids:
    parameters:
      - $ref: "#/components/parameters/RequestId"
    get:
      operationId: listShards
      tags: [shards]
      summary: List the shards.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: Their ids.
          content:
            application/json:
              schema:
                type: object
                required: [message, shard-ids]
                properties:
                  message: {$ref: "#/components/schemas/Message"}
                  shard-ids: {type: array, items: {$ref: "#/components/schemas/ShardId"}}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /key-value-store-shard/node-shard-id:
    parameters:
      - $ref: "#/components/parameters/RequestId"
    get:
      operationId: getNodeShard
      tags: [shards]
      summary: Name the shard of this node.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: Its id. A node without a shard answers 404.
          content:
            application/json:
              schema:
                type: object
                required: [message, shard-id]
                properties:
                  message: {$ref: "#/components/schemas/Message"}
                  shard-id: {$ref: "#/components/schemas/ShardId"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /key-value-store-shard/shard-id-members/{id}:
    parameters:
      - $ref: "#/components/parameters/ShardId"
      - $ref: "#/components/parameters/RequestId"
    get:
      operationId: listShardMembers
      tags: [shards]
      summary: List the members of a shard, up or down.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: Their addresses.
          content:
            application/json:
              schema:
                type: object
                required: [message, shard-id-members]
                properties:
                  message: {$ref: "#/components/schemas/Message"}
                  shard-id-members: {type: array, items: {$ref: "#/components/schemas/Address"}}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /key-value-store-shard/shard-id-key-count/{id}:
    parameters:
      - $ref: "#/components/parameters/ShardId"
      - $ref: "#/components/parameters/RequestId"
    get:
      operationId: countShardKeys
      tags: [shards]
      summary: Count the keys of a shard.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: The count of one replica.
          content:
            application/json:
              schema:
                type: object
                required: [message, shard-id-key-count]
                properties:
                  message: {$ref: "#/components/schemas/Message"}
                  shard-id-key-count: {type: integer}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /key-value-store-shard/add-member/{id}:
    parameters:
      - $ref: "#/components/parameters/ShardId"
      - $ref: "#/components/parameters/RequestId"
    put:
      operationId: addShardMember
      tags: [shards]
      summary: Give a member to a shard.
      description: A member that is down, or in another shard, gets 400.
      security: [{secret: [administer]}, {}]
      requestBody: {$ref: "#/components/requestBodies/Member"}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "503": {$ref: "#/components/responses/ChangeFailed"}

  /key-value-store-shard/reshard:
    parameters:
      - $ref: "#/components/parameters/RequestId"
    get:
      operationId: getReshard
      tags: [shards]
      summary: Show how far the last reshard has come.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: Its progress, as far as this node knows.
          content:
            application/json:
              schema:
                type: object
                required: [message, phase, keys-moved, keys-to-move]
                properties:
                  message: {$ref: "#/components/schemas/Message"}
                  phase: {$ref: "#/components/schemas/Phase"}
                  keys-moved: {type: integer}
                  keys-to-move: {type: integer}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}
    put:
      operationId: reshard
      tags: [shards]
      summary: Divide all keys and nodes among a number of shards.
      description: Each shard needs two nodes that are up. The answer comes once the new replicas serve.
      security: [{secret: [administer]}, {}]
      requestBody: {$ref: "#/components/requestBodies/ShardCount"}
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "409": {$ref: "#/components/responses/Conflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "503": {$ref: "#/components/responses/ChangeFailed"}

  /healthz:
    get:
      operationId: getHealth
      tags: [node]
      summary: Ask whether the process serves HTTP.
      security: [{secret: [observe]}, {}]
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}

  /readyz:
    get:
      operationId: getReadiness
      tags: [node]
      summary: Ask whether the node is ready.
      security: [{secret: [observe]}, {}]
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /startupz:
    get:
      operationId: getStartup
      tags: [node]
      summary: Ask whether the node has been ready since its start.
      security: [{secret: [observe]}, {}]
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /metrics:
    get:
      operationId: getMetrics
      tags: [node]
      summary: Read the metrics.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: The text format of Prometheus.
          content:
            text/plain:
              schema: {type: string}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}

  /sequitur/status:
    get:
      operationId: getStatus
      tags: [node]
      summary: Read the state of the node.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: The state.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Status"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}

  /sequitur/nodes:
    get:
      operationId: listNodes
      tags: [node]
      summary: Learn which other nodes a client can ask.
      security: [{secret: []}, {}]
      responses:
        "200":
          description: The members that are up. A node that does not serve names none.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Nodes"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}

  /sequitur/backup:
    get:
      operationId: getBackup
      tags: [node]
      summary: Read a backup of the node.
      description: A node that keeps nothing on disk answers 409.
      security: [{secret: [read]}, {}]
      responses:
        "200":
          description: A backup file. It needs the right to read all keys.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /sequitur/openapi.yaml:
    get:
      operationId: getDescription
      tags: [node]
      summary: Read this description.
      security: [{secret: []}, {}]
      responses:
        "200":
          description: The description of the release that the node runs.
          content:
            application/yaml:
              schema: {type: string}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}

components:
  securitySchemes:
    secret:
      type: http
      scheme: bearer
      description: >-
        A closed store needs https and the secret of a client. An operation names the right that it
        needs; one that names none is for every known client. An open store needs no secret.
    secretCookie:
      type: apiKey
      in: cookie
      name: sequitur_secret
      description: The secret, for streams only. An `EventSource` cannot send headers.

  parameters:
    TokenHeader:
      name: X-Causal-Metadata
      in: header
      description: >-
        What the client has seen. Several tokens, with commas, are merged. A field
        `causal-metadata` in a JSON body overrides all other tokens, also in a GET.
      schema: {type: string}
    TokenQuery:
      name: causal-metadata
      in: query
      description: Like the header `X-Causal-Metadata`.
      schema: {type: string}
    Session:
      name: session
      in: query
      description: Answers set cookies that carry the session.
      schema: {type: string, enum: [cookie]}
    SessionCookie:
      name: sequitur-session
      in: cookie
      description: >-
        Marks a session that has seen nothing yet. Each token is a cookie of its own, whose name
        begins with `sequitur-`. Send back all cookies as they were set.
      schema: {type: string}
    IfMatch:
      name: If-Match
      in: header
      description: The key has to exist (`*`), or to have a value with one of these tags.
      schema: {type: string}
    IfNoneMatch:
      name: If-None-Match
      in: header
      description: The key must not exist (`*`), or must not have a value with one of these tags.
      schema: {type: string}
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: >-
        The id of a write: 1 to 255 printable ASCII characters, with or without double quotes around
        them. A repetition at any node gets the first answer, within `repeat-window-seconds`.
      schema: {type: string, minLength: 1, maxLength: 257}
    RequestId:
      name: X-Request-Id
      in: header
      description: Printable ASCII without space, quote or backslash. The answer and the log repeat it.
      schema: {type: string, minLength: 1, maxLength: 128}
    W: {name: w, in: query, schema: {$ref: "#/components/schemas/W"}}
    Until: {name: until, in: query, schema: {$ref: "#/components/schemas/Until"}}
    ShardId: {name: id, in: path, required: true, schema: {$ref: "#/components/schemas/ShardId"}}

  headers:
    Token:
      description: The `causal-metadata` of the answer, unless that is empty.
      schema: {$ref: "#/components/schemas/Token"}
    ETag:
      description: The tag of the value, with its quotes.
      schema: {type: string}
    SetCookie:
      description: Adds the token of the answer to a session in cookies, and removes those that it covers.
      schema: {type: string}
    Replayed:
      description: An earlier request with the same `Idempotency-Key` has decided this answer.
      schema: {type: string, enum: ["true"]}
    RetryAfter:
      description: The seconds after which a retry may help.
      schema: {type: integer}

  requestBodies:
    Member:
      required: true
      content:
        application/json:
          schema:
            type: object
            required: [socket-address]
            properties:
              socket-address: {$ref: "#/components/schemas/Address"}
    ShardCount:
      required: true
      content:
        application/json:
          schema:
            type: object
            required: [shard-count]
            properties:
              shard-count: {type: integer, minimum: 1}

  # x-codes lists the codes that an error with this status can have.
  responses:
    Done:
      description: Success.
      content:
        application/json:
          schema:
            type: object
            required: [message]
            properties:
              message: {$ref: "#/components/schemas/Message"}
    Found:
      description: The key exists.
      headers:
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Found"}}}
    Written:
      description: The value is written. The status is 201 if the key is new.
      headers:
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Written"}}}
    Deleted:
      description: The key existed, and is deleted.
      headers:
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Deleted"}}}
    Results:
      description: All changes are made.
      headers:
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Results"}}}
    Invalid:
      description: The request is wrong, or its token is damaged or of another store.
      x-codes: [invalid, drop-metadata]
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NoSecret:
      description: The secret is missing or unknown.
      x-codes: [denied]
      headers:
        WWW-Authenticate: {schema: {type: string}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NoRight:
      description: The client lacks the right. Or a page of another site has sent a POST whose type is not JSON.
      x-codes: [denied]
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NoKey:
      description: The key does not exist. Keep the token of this answer, too.
      x-codes: [not-found]
      headers:
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
      content: {application/json: {schema: {$ref: "#/components/schemas/KeyError"}}}
    NotFound:
      description: There is no such shard or member, or the path names no key.
      x-codes: [not-found, invalid]
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Conflict:
      description: Something stands in the way, such as a reshard. The error names it.
      x-codes: [conflict]
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NotMet:
      description: The condition does not hold. The answer to a write has the current value.
      x-codes: [not-met]
      headers:
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
      content: {application/json: {schema: {$ref: "#/components/schemas/KeyError"}}}
    Unfit:
      description: The value is no counter or no set, or would become too large. The answer has it.
      x-codes: [invalid]
      headers:
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
      content: {application/json: {schema: {$ref: "#/components/schemas/KeyError"}}}
    Reused:
      description: The `Idempotency-Key` is that of another write.
      x-codes: [invalid]
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    TooLarge:
      description: The body, the value, or the values that are read or written as one are too large.
      x-codes: [invalid]
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Compressed:
      description: The body is compressed.
      x-codes: [invalid]
      headers:
        Accept-Encoding: {schema: {type: string}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Unavailable:
      description: Ask again later, or ask another node.
      x-codes: [unavailable]
      headers:
        Retry-After: {$ref: "#/components/headers/RetryAfter"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    WriteFailed:
      description: The code says whether the write was made. Without an `Idempotency-Key`, repeat it only after `unavailable`.
      x-codes: [unavailable, took-effect, unknown]
      headers:
        Retry-After: {$ref: "#/components/headers/RetryAfter"}
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
      content: {application/json: {schema: {$ref: "#/components/schemas/KeyError"}}}
    ChangeFailed:
      description: The code says whether the change was made. Repeating it is safe.
      x-codes: [unavailable, took-effect, unknown]
      headers:
        Retry-After: {$ref: "#/components/headers/RetryAfter"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}

  schemas:
    Message: {type: string, description: A sentence for people.}
    Value: {description: "Any JSON value, `null` too; by default up to 1 MiB. It comes back as the same text."}
    Token: {type: string, pattern: "^[A-Za-z0-9_-]*$", description: All that the client has seen with this answer.}
    SentToken: {type: [string, "null"], description: What the client has seen. It overrides all other tokens.}
    Address: {type: string, description: "`host:port`, with an IPv6 address in brackets."}
    ShardId: {type: string, pattern: "^[1-9][0-9]*$"}
    Expires: {type: string, format: date-time, description: When the key expires. Absent for never.}
    TTL: {type: integer, minimum: 1, maximum: 4294967295, description: The seconds after which the key expires.}
    W: {type: string, enum: ["1", majority, all], description: How many replicas the answer waits for.}
    Until: {type: string, format: date-time, description: "A write that arrives later gets 503, and is not made."}
    Amount:
      type: integer
      format: int64
      minimum: -9007199254740991
      maximum: 9007199254740991
      description: What is added to a counter. A missing key counts as 0.
    Bound:
      type: integer
      format: int64
      minimum: -9007199254740991
      maximum: 9007199254740991
      description: The least or the greatest sum that the addition may lead to.
    Elements: {type: array, items: {$ref: "#/components/schemas/Value"}, description: Elements of a set. Removals come first.}
    Holder: {description: Any JSON value. It takes the key as a lease if the key does not exist.}
    Tags:
      description: "`*`, a tag, or a list of tags. Tags are those of `ETag`, with or without quotes."
      oneOf:
        - {type: string}
        - {type: array, minItems: 1, maxItems: 256, items: {type: string}}
    Phase: {type: string, enum: [idle, copying, switched]}
    Key:
      description: A key that is not UTF-8 is URL-encoded, in an object.
      oneOf:
        - {type: string}
        - {type: object, required: [url], properties: {url: {type: string}}}
    KeyChange:
      type: object
      description: >-
        It has at most one action, and at most one condition beside `if-lease`. Without an action the
        key only has to meet its conditions.
      required: [key]
      properties:
        key: {$ref: "#/components/schemas/Key"}
        value: {$ref: "#/components/schemas/Value"}
        delete: {type: boolean}
        add: {$ref: "#/components/schemas/Amount"}
        min: {$ref: "#/components/schemas/Bound"}
        max: {$ref: "#/components/schemas/Bound"}
        insert: {$ref: "#/components/schemas/Elements"}
        remove: {$ref: "#/components/schemas/Elements"}
        lease: {$ref: "#/components/schemas/Holder"}
        ttl: {$ref: "#/components/schemas/TTL"}
        if-match: {$ref: "#/components/schemas/Tags"}
        if-none-match: {$ref: "#/components/schemas/Tags"}
        if-value: {$ref: "#/components/schemas/Value"}
        if-lease: {type: integer, format: int64, minimum: 1, description: The key is the lease with this number.}
    Results:
      type: object
      required: [message, results, causal-metadata]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        results: {type: array, items: {$ref: "#/components/schemas/Result"}}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Result:
      type: object
      description: What a change did. Results stand in the order of the changes.
      required: [key, existed]
      properties:
        key: {$ref: "#/components/schemas/Key"}
        existed: {type: boolean}
        value: {description: The new value of a counter or a lease.}
        tag: {type: string, description: "The tag of a value written, a counter or a lease, with its quotes."}
        expires: {$ref: "#/components/schemas/Expires"}
    Code:
      type: string
      enum: [invalid, denied, not-found, conflict, not-met, drop-metadata, unavailable, took-effect, unknown]
      description: |
        | code | was it done? | what to do |
        |---|---|---|
        | `invalid` | no | correct the request |
        | `denied` | no | get the right to it |
        | `not-found` | no | check the key, shard, member or path |
        | `conflict` | no | wait for the operation that the error names |
        | `not-met` | no | see the current value in the answer |
        | `drop-metadata` | no | ask again without the token |
        | `unavailable` | no | ask again, or ask another node |
        | `took-effect` | yes | nothing; it is not yet as safe or as complete as you asked for |
        | `unknown` | perhaps | repeat the write with its `Idempotency-Key`; without one, read first |
    Error:
      type: object
      required: [code, message]
      properties:
        error: {type: string, description: What is wrong. A reshard with too few nodes says it in `message`.}
        code: {$ref: "#/components/schemas/Code"}
        message: {$ref: "#/components/schemas/Message"}
    KeyError:
      type: object
      description: An error, with what the node knows of the key. A write of several keys names that key.
      required: [error, code, message]
      properties:
        error: {type: string}
        code: {$ref: "#/components/schemas/Code"}
        message: {$ref: "#/components/schemas/Message"}
        needs: {type: string, enum: [quorum, release], description: What the store lacks for this write.}
        key: {$ref: "#/components/schemas/Key"}
        results: {type: array, items: {$ref: "#/components/schemas/Result"}}
        doesExist: {type: boolean}
        value: {$ref: "#/components/schemas/Value"}
        shard-id: {$ref: "#/components/schemas/ShardId"}
        expires: {$ref: "#/components/schemas/Expires"}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Found:
      type: object
      required: [message, doesExist, value, shard-id, causal-metadata]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        doesExist: {type: boolean, const: true}
        value: {$ref: "#/components/schemas/Value"}
        shard-id: {$ref: "#/components/schemas/ShardId"}
        expires: {$ref: "#/components/schemas/Expires"}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Written:
      type: object
      required: [message, replaced, shard-id, causal-metadata]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        replaced: {type: boolean}
        value: {description: The new value of a counter or a lease.}
        shard-id: {$ref: "#/components/schemas/ShardId"}
        expires: {$ref: "#/components/schemas/Expires"}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Deleted:
      type: object
      required: [message, doesExist, shard-id, causal-metadata]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        doesExist: {type: boolean, const: true}
        shard-id: {$ref: "#/components/schemas/ShardId"}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Page:
      type: object
      description: It has `entries` if values were asked for, and `keys` otherwise.
      required: [message, causal-metadata]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        keys: {type: array, items: {$ref: "#/components/schemas/Key"}}
        entries: {type: array, items: {$ref: "#/components/schemas/Entry"}}
        next: {type: string, description: The path of the next page. A short or empty page may have one.}
        torn: {type: boolean, description: The page may not be causally consistent.}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Entry:
      type: object
      required: [key, value]
      properties:
        key: {$ref: "#/components/schemas/Key"}
        value: {$ref: "#/components/schemas/Value"}
        expires: {$ref: "#/components/schemas/Expires"}
    Event:
      type: object
      description: Apply its entries together. They lead from one consistent state to the next.
      required: [entries]
      properties:
        entries: {type: array, items: {$ref: "#/components/schemas/Change"}}
        all: {type: boolean, description: Forget what you have. A full state begins.}
        more: {type: boolean, description: The next event belongs to this one. Drop both if the stream ends between.}
        age-ms: {type: integer, description: The time since the node heard from every shard and most members.}
        elapsed-ms: {type: integer, description: The time since the stream began at the node.}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Change:
      type: object
      required: [key]
      properties:
        key: {$ref: "#/components/schemas/Key"}
        value: {$ref: "#/components/schemas/Value"}
        expires: {$ref: "#/components/schemas/Expires"}
        deleted: {type: boolean, description: The key was deleted or has expired.}
    Nodes:
      type: object
      required: [message, address, cluster, nodes]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        address: {$ref: "#/components/schemas/Address"}
        cluster: {type: string, description: The id of the store. Empty until it has formed.}
        repeat-window-seconds: {type: integer, description: How long the id of a write is remembered. Absent before 0.4.0.}
        nodes:
          type: array
          items:
            type: object
            required: [address, shard-id]
            properties:
              address: {$ref: "#/components/schemas/Address"}
              shard-id: {type: string, description: Empty for none.}
    Status:
      type: object
      required: [message, address, serving, members]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        address: {$ref: "#/components/schemas/Address"}
        release: {type: string}
        uptime-seconds: {type: number}
        serving: {type: boolean}
        obstacle: {type: string, description: Why the node does not serve.}
        unready: {type: string, description: Why the node is not ready.}
        in-memory: {type: boolean, description: The node keeps nothing on disk.}
        cluster: {type: string, description: The id of the store. Empty until it has formed.}
        epoch: {type: integer, description: The number of the configuration.}
        leader: {type: string, description: The member that leads the voters. Empty if none is known.}
        voters: {type: integer}
        shard-id: {type: string, description: Empty for none.}
        shard-count: {type: integer}
        reshard:
          type: object
          properties:
            phase: {$ref: "#/components/schemas/Phase"}
            keys-moved: {type: integer}
            keys-to-move: {type: integer}
        life: {type: string, description: The incarnation of the node.}
        replica: {type: integer}
        have: {type: object, additionalProperties: {type: integer}, description: Applied writes by replica id.}
        members: {type: array, items: {$ref: "#/components/schemas/MemberStatus"}}
        keys: {type: integer}
        tombstones: {type: integer}
        tombstones-kept-for: {type: string, description: The member that delays their removal.}
        tombstones-kept-why: {type: string}
        waiting: {type: integer, description: Requests that wait.}
        parked: {type: integer, description: Requests that wait for dependencies.}
        forwarded: {type: integer, description: Requests that wait for other nodes.}
        copying: {type: boolean, description: The node copies keys from a sibling.}
        keys-restored: {type: integer}
        keys-to-restore: {type: integer}
        log-position: {type: integer}
        log-durable: {type: integer}
        disk-full: {type: boolean}
        disk-free-bytes: {type: integer}
        disk-least-bytes: {type: integer, description: The free space that writing needs.}
        memory-full: {type: boolean}
        memory-live-bytes: {type: integer}
        memory-most-bytes: {type: integer, description: The live memory up to which the node takes values.}
        clock-lead-seconds: {type: integer, description: How far the newest write is ahead of the node's clock.}
        certificate-end: {type: string, format: date-time}
    MemberStatus:
      type: object
      required: [address, state, up]
      properties:
        address: {$ref: "#/components/schemas/Address"}
        state: {type: string, enum: [invited, unassigned, learning, serving, leaving]}
        shard-id: {type: string, description: Empty for none.}
        replica: {type: integer}
        up: {type: boolean}
        silent-seconds: {type: integer}
        disk-full: {type: boolean}
        unconfirmed: {type: integer, description: Writes of this node that the member has not confirmed.}
        release: {type: string}
