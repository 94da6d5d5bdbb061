openapi: 3.1.0
info:
  title: Sequitur
  version: "1"
  summary: A sharded, replicated key-value store with causal consistency.
  description: |
    Any node can serve any request. The manual is `docs/store/api.md` in the repository.

    - Send the `causal-metadata` of your last response with your next request, to any node. You then
      never read data that is older than data you have already seen.
    - The `code` of an error indicates whether the request took effect.
    - An unknown query parameter or body field gets 400, except the parameter `_` in a GET. An operation without a
      described body accepts one with `causal-metadata`, and checks its size and encoding like any other.
    - HEAD works wherever GET does, except for backups and snapshots. OPTIONS returns 204 and an unsupported method
      405, both with `Allow`. An unknown path returns 404.
    - A response echoes the request's `X-Request-Id`, except for operations with the tag `node`.
    - Every operation except `listNodes` checks the header `Sequitur-Cluster` as the operations on keys do, and can
      then return 400 or 503.
    - Later releases may add fields to responses.
servers:
  - {url: /, description: The node that serves this description.}
tags:
  - {name: keys, description: "Reading, writing, listing and watching keys."}
  - {name: view, description: Cluster membership.}
  - {name: shards, description: The assignment of keys and members to shards.}
  - {name: node, description: Monitoring and backup of one node. Available in every state of the cluster.}

paths:
  /key-value-store/{key}:
    parameters: &keyParameters
      - name: key
        in: path
        required: true
        description: >-
          The rest of the path, URL-decoded once. A key may contain any bytes, by default up to 1,024.
          The prefix `%FF%00%FE%01sq%00%FF` is reserved: keys of 11 bytes or more that have it get 400.
          Many clients resolve `.` and `..` in a path, so encode the slashes next to them as `%2F`.
        schema: {type: string, minLength: 1}
      - $ref: "#/components/parameters/TokenHeader"
      - $ref: "#/components/parameters/TokenQuery"
      - $ref: "#/components/parameters/Session"
      - $ref: "#/components/parameters/SessionMarker"
      - $ref: "#/components/parameters/IfMatch"
      - $ref: "#/components/parameters/IfNoneMatch"
      - $ref: "#/components/parameters/RequestId"
      - $ref: "#/components/parameters/Cluster"
    get:
      operationId: getKey
      tags: [keys]
      summary: Read a key.
      security: [{secret: [read]}, {}]
      parameters: &getParameters
        - $ref: "#/components/parameters/Quorum"
        - {name: consistent, in: query, deprecated: true, schema: {$ref: "#/components/schemas/ForeignQuorum"}}
        - {name: consistent-read, in: query, deprecated: true, schema: {$ref: "#/components/schemas/ForeignQuorum"}}
        - {name: linearizable, in: query, deprecated: true, schema: {$ref: "#/components/schemas/ForeignQuorum"}}
        - {name: strong, in: query, deprecated: true, schema: {$ref: "#/components/schemas/ForeignQuorum"}}
        - {name: consistency, in: query, deprecated: true, schema: {$ref: "#/components/schemas/ForeignQuorum"}}
        - {name: consistency-level, in: query, deprecated: true, schema: {$ref: "#/components/schemas/ForeignQuorum"}}
        - {name: read-consistency, in: query, deprecated: true, schema: {$ref: "#/components/schemas/ForeignQuorum"}}
        - {name: read-concern, in: query, deprecated: true, schema: {$ref: "#/components/schemas/ForeignQuorum"}}
      responses:
        "200": {$ref: "#/components/responses/Found"}
        "304": &notModified
          description: The value matches a tag in `If-None-Match`.
          headers:
            X-Causal-Metadata: {$ref: "#/components/headers/Token"}
            ETag: {$ref: "#/components/headers/ETag"}
            Sequitur-Revision: {$ref: "#/components/headers/Revision"}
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
        A conditional write and `keep-ttl` require a quorum and the read permission.
        Without options, the write waits for a majority of the replicas; see `confirmed`.
        Once a command has changed a key based on its state, the key is guarded: until it is deleted or
        expires, every write of it requires a quorum.
      security: [{secret: [write]}, {}]
      parameters: &putParameters
        - $ref: "#/components/parameters/W"
        - $ref: "#/components/parameters/Quorum"
        - $ref: "#/components/parameters/Until"
        - $ref: "#/components/parameters/IdempotencyKey"
        - $ref: "#/components/parameters/Deadline"
        - $ref: "#/components/parameters/IfRevision"
        - $ref: "#/components/parameters/Previous"
        - {name: ttl, in: query, schema: {$ref: "#/components/schemas/TTL"}}
        - {name: keep-ttl, in: query, schema: {$ref: "#/components/schemas/KeepTTL"}}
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
                keep-ttl: {$ref: "#/components/schemas/KeepTTL"}
                w: {$ref: "#/components/schemas/W"}
                quorum: {$ref: "#/components/schemas/Quorum"}
                until: {$ref: "#/components/schemas/Until"}
                if-revision: {$ref: "#/components/schemas/IfRevision"}
                causal-metadata: {$ref: "#/components/schemas/SentToken"}
      responses: &putResponses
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
    delete:
      operationId: deleteKey
      tags: [keys]
      summary: Delete a key.
      description: It waits for replicas, or requires a quorum, like `putKey`.
      security: [{secret: [write]}, {}]
      parameters: &deleteParameters
        - $ref: "#/components/parameters/W"
        - $ref: "#/components/parameters/Quorum"
        - $ref: "#/components/parameters/Until"
        - $ref: "#/components/parameters/IdempotencyKey"
        - $ref: "#/components/parameters/Deadline"
        - $ref: "#/components/parameters/IfRevision"
        - $ref: "#/components/parameters/Previous"
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                w: {$ref: "#/components/schemas/W"}
                quorum: {$ref: "#/components/schemas/Quorum"}
                until: {$ref: "#/components/schemas/Until"}
                if-revision: {$ref: "#/components/schemas/IfRevision"}
                causal-metadata: {$ref: "#/components/schemas/SentToken"}
      responses: &deleteResponses
        "200": {$ref: "#/components/responses/Deleted"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NoKey"}
        "409": {$ref: "#/components/responses/Unfit"}
        "412": {$ref: "#/components/responses/NotMet"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "422": {$ref: "#/components/responses/Reused"}
        "503": {$ref: "#/components/responses/WriteFailed"}
    post:
      operationId: changeKey
      tags: [keys]
      summary: Add to a counter, update a set, set a time to live, or acquire or wait for a lease.
      description: >-
        The body has one action: `add`; `insert` and `remove`; `touch` or `lease` with `ttl`; `wait`; or
        `leave`. The request also requires the read
        permission, and a quorum unless `w` asks for a plain write.
      security: [{secret: [write]}, {}]
      parameters:
        - $ref: "#/components/parameters/W"
        - $ref: "#/components/parameters/Quorum"
        - $ref: "#/components/parameters/Until"
        - $ref: "#/components/parameters/IdempotencyKey"
        - $ref: "#/components/parameters/Deadline"
        - $ref: "#/components/parameters/IfRevision"
        - {name: ttl, in: query, schema: {$ref: "#/components/schemas/TTL"}}
        - {name: keep-ttl, in: query, schema: {$ref: "#/components/schemas/KeepTTL"}}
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
                wait: {type: string, description: "Waits in the queue for the lease. It is the `ticket` of the last response, or empty at first."}
                leave: {type: string, description: "Leaves the queue for the lease. It is the `ticket` of the last response."}
                refresh: {$ref: "#/components/schemas/Refresh"}
                touch: {$ref: "#/components/schemas/Touch"}
                ttl: {$ref: "#/components/schemas/TTL"}
                keep-ttl: {$ref: "#/components/schemas/KeepTTL"}
                w: {$ref: "#/components/schemas/W"}
                quorum: {$ref: "#/components/schemas/Quorum"}
                until: {$ref: "#/components/schemas/Until"}
                if-revision: {$ref: "#/components/schemas/IfRevision"}
                causal-metadata: {$ref: "#/components/schemas/SentToken"}
      responses:
        "200": {$ref: "#/components/responses/Changed"}
        "201": {$ref: "#/components/responses/Written"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NoKey"}
        "409": {$ref: "#/components/responses/Unfit"}
        "412": {$ref: "#/components/responses/NotMet"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "422": {$ref: "#/components/responses/Reused"}
        "503": {$ref: "#/components/responses/WriteFailed"}

  /key-value-store-bytes/{key}:
    parameters: *keyParameters
    get:
      operationId: getBytes
      tags: [keys]
      summary: Read a key as bytes.
      description: A browser's request for a script or a worker is rejected with 403.
      security: [{secret: [read]}, {}]
      parameters: *getParameters
      responses:
        "200":
          description: The stored bytes with their content type. Any other value is returned as `application/json`.
          headers:
            Sequitur-Quorum: {$ref: "#/components/headers/NoQuorum"}
            X-Causal-Metadata: {$ref: "#/components/headers/Token"}
            ETag: {$ref: "#/components/headers/ETag"}
            Sequitur-Revision: {$ref: "#/components/headers/Revision"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
            Sequitur-Leader: {$ref: "#/components/headers/Leader"}
            Content-Disposition: {description: Always `attachment`., schema: {type: string}}
            Content-Security-Policy: {description: A sandbox without scripts., schema: {type: string}}
            Cross-Origin-Resource-Policy: {description: Always `same-origin`., schema: {type: string}}
            X-Content-Type-Options: {description: Always `nosniff`., schema: {type: string}}
          content: {"*/*": {schema: {type: string, format: binary}}}
        "304": *notModified
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "404": {$ref: "#/components/responses/NoKey"}
        "412": {$ref: "#/components/responses/NotMet"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "503": {$ref: "#/components/responses/Unavailable"}
    put:
      operationId: putBytes
      tags: [keys]
      summary: Write the body and its content type to a key.
      description: The options are those of `putKey`.
      security: [{secret: [write]}, {}]
      parameters: *putParameters
      requestBody: &bytesBody
        description: >-
          By default up to 1 MiB. A missing content type, and `application/x-www-form-urlencoded`, are stored as
          `application/octet-stream`.
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
          "*/*": {schema: {type: string, format: binary}}
      responses: *putResponses
    post:
      operationId: postBytes
      tags: [keys]
      summary: The same as `putBytes`.
      description: >-
        A body that looks like that of `changeKey` is rejected with 400: a JSON object with the field `touch`, `ttl`, `add`,
        `insert`, `remove`, `lease`, `wait` or `leave`.
      security: [{secret: [write]}, {}]
      parameters: *putParameters
      requestBody: *bytesBody
      responses: *putResponses
    delete:
      operationId: deleteBytes
      tags: [keys]
      summary: The same as `deleteKey`.
      security: [{secret: [write]}, {}]
      parameters: *deleteParameters
      responses: *deleteResponses

  /key-value-store-keys:
    get:
      operationId: listKeys
      tags: [keys]
      summary: List keys, read a snapshot of several keys, or watch keys.
      description: >-
        The response is a page of keys in byte order. With `Accept: text/event-stream` it is a watch
        stream: all keys with the prefix, followed by an event for each update. A parameter with
        `x-only` applies to only one of the two forms.
      security: [{secret: [read]}, {secretCookie: [read]}, {}]
      parameters:
        - {name: prefix, in: query, description: Return only keys with this prefix., schema: {type: string}}
        - name: values
          in: query
          description: Whether to include values. The default is false for a page and true for a stream.
          schema: {type: boolean}
        - name: delimiter
          in: query
          x-only: page
          description: >-
            Return the keys that contain this text after the prefix as child prefixes, which end with it. Children count
            towards `limit`, and `after` skips the whole child that it names.
          schema: {type: string}
        - name: partial
          in: query
          x-only: page
          description: >-
            Accept a page that may not be causally consistent, which otherwise gets 503. Also read from replicas that
            may lack writes because their disk or memory is full. The page is marked as torn. Ignored with a quorum.
          schema: {type: boolean}
        - {name: after, in: query, x-only: page, description: Return only keys after this one., schema: {type: string}}
        - name: after-prefix
          in: query
          x-only: page
          description: Like `after`, with the prefix omitted.
          schema: {type: string}
        - {name: end, in: query, x-only: page, description: Return only keys before this one., schema: {type: string}}
        - name: end-prefix
          in: query
          x-only: page
          description: Like `end`, with the prefix omitted.
          schema: {type: string}
        - name: reverse
          in: query
          x-only: page
          description: List in descending order. `after` remains the lower bound, and `end` the upper one.
          schema: {type: boolean}
        - name: limit
          in: query
          x-only: page
          description: The maximum number of keys on a page, by default 1,000. Not allowed with `key`.
          schema: {type: integer, minimum: 1, maximum: 10000}
        - name: key
          in: query
          description: >-
            Keys to read as one consistent snapshot, or to watch instead of a prefix. In a read, it can be combined
            only with `quorum` and `session`.
          schema: {type: array, items: {type: string}}
        - {name: quorum, in: query, x-only: page, schema: {$ref: "#/components/schemas/Quorum"}}
        - name: session
          in: query
          x-only: page
          description: Keep the session's tokens in cookies.
          schema: {type: string, enum: [cookie]}
        - name: pulse
          in: query
          x-only: stream
          description: The heartbeat interval in seconds. If no key was updated, an empty event is sent.
          schema: {type: integer, minimum: 1, maximum: 15}
        - name: causal-metadata
          in: query
          x-only: stream
          description: An alternative to the header `X-Causal-Metadata`.
          schema: {type: string}
        - name: last-event-id
          in: query
          x-only: stream
          description: An alternative to the header `Last-Event-ID`.
          schema: {type: string}
        - name: Prefer
          in: header
          description: With `tags`, each entry that has a value also has its entity tag. With `revisions`, each entry has its revision.
          schema: {type: string}
        - name: Last-Event-ID
          in: header
          x-only: stream
          description: Resumes a stream at any node, after the event with this id.
          schema: {type: string}
        - $ref: "#/components/parameters/TokenHeader"
        - $ref: "#/components/parameters/SessionMarker"
        - $ref: "#/components/parameters/RequestId"
        - $ref: "#/components/parameters/Cluster"
      responses:
        "200":
          description: A page of keys, or a watch stream.
          headers:
            Sequitur-Quorum: {$ref: "#/components/headers/NoQuorum"}
            X-Causal-Metadata: {$ref: "#/components/headers/Token"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Page"}
            text/event-stream:
              schema:
                type: string
                description: >-
                  Server-sent events. The `data` of each event is an `Event`, and its `id` is an opaque position.
                  Without `pulse`, a comment with the current `id` is sent at least every 15 s. When a
                  stream ends, reconnect to another node with `Last-Event-ID`.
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
      summary: Write several keys in a transaction.
      description: >-
        Either all changes are applied or none. The size limit of one value applies to all their
        values together. A key that is only
        checked requires the read permission. A conditional write, a counter, a set, a lease, `touch`
        or `keep-ttl` requires both the read and the write permission. A transaction requires a quorum
        unless `w` asks for a plain write.
      security: [{secret: [write]}, {}]
      parameters:
        - $ref: "#/components/parameters/W"
        - $ref: "#/components/parameters/Quorum"
        - $ref: "#/components/parameters/Until"
        - $ref: "#/components/parameters/IdempotencyKey"
        - $ref: "#/components/parameters/Deadline"
        - {name: Prefer, in: header, description: "With `revisions`, each result or failure has its revision.", schema: {type: string}}
        - $ref: "#/components/parameters/TokenHeader"
        - $ref: "#/components/parameters/TokenQuery"
        - $ref: "#/components/parameters/Session"
        - $ref: "#/components/parameters/SessionMarker"
        - $ref: "#/components/parameters/RequestId"
        - $ref: "#/components/parameters/Cluster"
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
                quorum: {$ref: "#/components/schemas/Quorum"}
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

  /key-value-store-read:
    post:
      operationId: readKeys
      tags: [keys]
      summary: Read a snapshot of more keys than fit into a URL.
      description: >-
        The response is that of `listKeys` with `key`. The request writes nothing, so it is safe to retry. Its body may
        have up to 2 MiB.
      security: [{secret: [read]}, {}]
      parameters:
        - $ref: "#/components/parameters/Quorum"
        - {name: Prefer, in: header, description: "With `tags`, each entry also has its entity tag, and with `revisions` its revision.", schema: {type: string}}
        - $ref: "#/components/parameters/TokenHeader"
        - $ref: "#/components/parameters/TokenQuery"
        - $ref: "#/components/parameters/Session"
        - $ref: "#/components/parameters/SessionMarker"
        - $ref: "#/components/parameters/RequestId"
        - $ref: "#/components/parameters/Cluster"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [keys]
              properties:
                keys: {type: array, minItems: 1, maxItems: 10000, items: {$ref: "#/components/schemas/Key"}}
                quorum: {$ref: "#/components/schemas/Quorum"}
                causal-metadata: {$ref: "#/components/schemas/SentToken"}
      responses:
        "200":
          description: The keys that exist, in byte order, with their values.
          headers:
            X-Causal-Metadata: {$ref: "#/components/headers/Token"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Page"}}}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /key-value-store-watch:
    post:
      operationId: watchKeys
      tags: [keys]
      summary: Watch more keys than fit into a URL.
      description: >-
        The response is the stream of `listKeys` with `key`. The request writes nothing, and its body may have up to
        2 MiB.
      security: [{secret: [read]}, {}]
      parameters:
        - {name: values, in: query, description: Whether to include values. The default is true., schema: {type: boolean}}
        - {name: pulse, in: query, description: The heartbeat interval in seconds., schema: {type: integer, minimum: 1, maximum: 15}}
        - {name: last-event-id, in: query, description: An alternative to the header `Last-Event-ID`., schema: {type: string}}
        - {name: Last-Event-ID, in: header, description: Resumes a stream of the same keys., schema: {type: string}}
        - {name: Prefer, in: header, description: "With `tags`, each entry also has its entity tag, and with `revisions` its revision.", schema: {type: string}}
        - $ref: "#/components/parameters/TokenHeader"
        - $ref: "#/components/parameters/TokenQuery"
        - $ref: "#/components/parameters/SessionMarker"
        - $ref: "#/components/parameters/RequestId"
        - $ref: "#/components/parameters/Cluster"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [keys]
              properties:
                keys: {type: array, minItems: 1, maxItems: 10000, items: {$ref: "#/components/schemas/Key"}}
                causal-metadata: {$ref: "#/components/schemas/SentToken"}
      responses:
        "200":
          description: A watch stream.
          content:
            text/event-stream:
              schema: {type: string}
              x-event-data: {$ref: "#/components/schemas/Event"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /sequitur/release:
    post:
      operationId: releaseStreams
      tags: [keys]
      summary: Let the idempotency records of finished streams expire early.
      description: A record that does not match its key and checksum stays until its stream ends. The request is safe to retry.
      security: [{secret: [write]}, {}]
      parameters:
        - name: Sequitur-Deadline
          in: header
          required: true
          description: The latest deadline that was sent on these streams.
          schema: {type: integer, format: int64, minimum: 1}
        - $ref: "#/components/parameters/RequestId"
        - $ref: "#/components/parameters/Cluster"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [streams]
              properties:
                streams:
                  type: array
                  minItems: 1
                  maxItems: 1024
                  items:
                    type: object
                    required: [key, slot, checksum]
                    properties:
                      key: {type: string, description: The idempotency key of the stream's last call.}
                      slot: {type: integer, minimum: 0, maximum: 1023}
                      checksum: {type: string, description: "The exclusive or of the numbers of all its calls, in decimal."}
      responses:
        "200":
          description: The records that match expire at the deadline.
          content: {application/json: {schema: {type: object, required: [message], properties: {message: {type: string}}}}}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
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
                  view: {type: string, description: "A sorted, comma-separated list of addresses."}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}
    put:
      operationId: addNode
      tags: [view]
      summary: Add a member without a shard.
      description: For a draining member, this cancels the removal. For other members, the response is 404 with the code `invalid`.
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
      description: >-
        Deleting the last member of a shard is rejected with 400. The response is 409 if fewer than half of the shard's
        replicas are up, since they may lack committed writes. A cluster with a replica count first moves the member's
        replica, and also responds with 409 if the deletion would cost a quorum or a copy.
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
          description: The shard ids.
          content:
            application/json:
              schema:
                type: object
                required: [message, shard-ids]
                properties:
                  message: {$ref: "#/components/schemas/Message"}
                  shard-ids: {type: array, items: {$ref: "#/components/schemas/ShardId"}}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /key-value-store-shard/node-shard-id:
    parameters:
      - $ref: "#/components/parameters/RequestId"
    get:
      operationId: getNodeShard
      tags: [shards]
      summary: Get the shard of this node.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: The shard id. A node without a shard responds with 404.
          content:
            application/json:
              schema:
                type: object
                required: [message, shard-id]
                properties:
                  message: {$ref: "#/components/schemas/Message"}
                  shard-id: {$ref: "#/components/schemas/ShardId"}
        "400": {$ref: "#/components/responses/Invalid"}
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
          description: The addresses of the members.
          content:
            application/json:
              schema:
                type: object
                required: [message, shard-id-members]
                properties:
                  message: {$ref: "#/components/schemas/Message"}
                  shard-id-members: {type: array, items: {$ref: "#/components/schemas/Address"}}
        "400": {$ref: "#/components/responses/Invalid"}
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
          description: The number of keys at one replica.
          content:
            application/json:
              schema:
                type: object
                required: [message, shard-id-key-count]
                properties:
                  message: {$ref: "#/components/schemas/Message"}
                  shard-id-key-count: {type: integer}
        "400": {$ref: "#/components/responses/Invalid"}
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
      summary: Assign a member to a shard.
      description: If the member is down, belongs to another shard or has too little memory, the response is 400.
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
      summary: Get the progress of the last reshard.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: The progress, as far as this node knows it.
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
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}
    put:
      operationId: reshard
      tags: [shards]
      summary: Redistribute all keys and nodes across a number of shards.
      description: >-
        Each shard needs two nodes that are up, or as many as the replica count. The response is sent once the new
        replicas are serving. It is 400 if the data would not fit into the memory of some node.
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

  /sequitur/plan:
    parameters:
      - $ref: "#/components/parameters/RequestId"
    get:
      operationId: getPlan
      tags: [view]
      summary: Get the steps that the cluster still has to take for its members and shards.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: The current plan.
          content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}
    post:
      operationId: previewClusterChange
      tags: [view]
      summary: Preview a change of the members or shards.
      security: [{secret: [administer]}, {}]
      requestBody: {$ref: "#/components/requestBodies/ClusterChange"}
      responses:
        "200":
          description: The plan for the change, or the reason why it would be refused. Nothing has changed.
          content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/Compressed"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /sequitur/change:
    parameters:
      - $ref: "#/components/parameters/RequestId"
    post:
      operationId: startClusterChange
      tags: [view]
      summary: Remove members, or set the replica count.
      description: >-
        The action must be `remove-members` or `set-replica-count`. A removal needs a cluster with a replica count, and
        skips addresses that are not members. A change that would cost a quorum or a copy gets 409, unless it is forced.
      security: [{secret: [administer]}, {}]
      requestBody: {$ref: "#/components/requestBodies/ClusterChange"}
      responses:
        "200":
          description: The change is decided, and continues in the background.
          content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}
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
      summary: Check whether the process is serving HTTP.
      security: [{secret: [observe]}, {}]
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}

  /readyz:
    get:
      operationId: getReadiness
      tags: [node]
      summary: Check whether the node is ready.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: The node is ready.
          content:
            application/json:
              schema:
                type: object
                required: [message]
                properties:
                  message: {$ref: "#/components/schemas/Message"}
                  warning: {type: string, description: Present while the node has no quorum of its shard.}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /startupz:
    get:
      operationId: getStartup
      tags: [node]
      summary: Check whether the node has been ready at any time since it started.
      security: [{secret: [observe]}, {}]
      responses:
        "200": {$ref: "#/components/responses/Done"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /metrics:
    get:
      operationId: getMetrics
      tags: [node]
      summary: Get the metrics.
      security: [{secret: [observe]}, {}]
      parameters:
        - name: name[]
          in: query
          description: The names of the metrics to return. The default is all metrics.
          schema: {type: array, items: {type: string}}
      responses:
        "200":
          description: The metrics in the Prometheus text format.
          content:
            text/plain:
              schema: {type: string}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}

  /sequitur/status:
    get:
      operationId: getStatus
      tags: [node]
      summary: Get the status of the node.
      security: [{secret: [observe]}, {}]
      responses:
        "200":
          description: The status.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Status"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}

  /sequitur/nodes:
    get:
      operationId: listNodes
      tags: [node]
      summary: List the nodes that a client can use.
      security: [{secret: []}, {}]
      responses:
        "200":
          description: The members that are up. A node that is not serving returns an empty list.
          headers:
            Sequitur-Time: {$ref: "#/components/headers/Time"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Nodes"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}

  /sequitur/verification:
    get:
      operationId: getVerification
      tags: [node]
      summary: Get the progress of the comparison with the other replicas, and the repaired keys.
      security: [{secret: [administer]}, {}]
      responses:
        "200":
          description: The state of the comparison.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Verification"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}
    post:
      operationId: startVerification
      tags: [node]
      summary: Start to compare the node's keys with the other replicas of its shard.
      description: >-
        The node repairs its own copy only. It also checks and repairs its files. The request ends the problem
        replicas-differed, and disk-damaged if the files are repaired.
      security: [{secret: [administer]}, {}]
      responses:
        "200":
          description: The comparison has started.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Verification"}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /sequitur/set-aside:
    get:
      operationId: listSetAsideKeys
      tags: [node]
      summary: List the keys whose writes only the node's earlier data has.
      description: It requires the read permission for all keys.
      security: [{secret: [read]}, {}]
      responses:
        "200":
          description: A line for each key, with written, deleted, updated or unknown, and the key as a quoted Go string.
          content:
            text/plain:
              schema: {type: string}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}
    delete:
      operationId: discardSetAside
      tags: [node]
      summary: Delete the data that the problem data-set-aside names.
      security: [{secret: [administer]}, {}]
      parameters:
        - {name: force, in: query, description: Delete it even if the cluster may be missing its writes., schema: {type: boolean}}
      responses:
        "409": {$ref: "#/components/responses/Conflict"}
        "200":
          description: The directories that were deleted.
          content:
            application/json:
              schema:
                type: object
                required: [discarded]
                properties:
                  discarded: {type: array, items: {type: string}}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /sequitur/backup:
    get:
      operationId: getBackup
      tags: [node]
      summary: Download a backup of the node.
      description: An in-memory node responds with 409.
      security: [{secret: [read]}, {}]
      responses:
        "200":
          description: A backup file. Downloading it requires the read permission for all keys.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "409": {$ref: "#/components/responses/Conflict"}
        "503": {$ref: "#/components/responses/Unavailable"}
    post:
      operationId: reportBackup
      tags: [node]
      summary: Report that a snapshot of all keys was stored and verified.
      description: It requires the read permission for all keys. The status and the metrics show the age of the newest one.
      security: [{secret: [read]}, {}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [time]
              properties:
                time: {type: string, format: date-time, description: The time in the header of the snapshot.}
      responses:
        "200":
          description: The cluster has recorded this backup, or a newer one.
          content:
            application/json:
              schema:
                type: object
                required: [message]
                properties:
                  message: {type: string}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /sequitur/snapshot:
    get:
      operationId: getSnapshot
      tags: [node]
      summary: Download a consistent snapshot of the cluster.
      description: The source of `kvnode backup` and `kvnode export`.
      security: [{secret: [read]}, {}]
      parameters:
        - {name: prefix, in: query, description: Only keys with this prefix., schema: {type: string}}
        - name: Prefer
          in: header
          description: >-
            With idempotency-records and without a prefix, the stream includes those records and the guards of keys. It
            has format 5, or format 4 until the cluster is upgraded to 0.8.0.
          schema: {type: string}
      responses:
        "200":
          description: A stream in the backup format, in which the last entry of each key counts.
          headers:
            Trailer:
              description: Announces the trailer X-Snapshot-Error, which gives the reason if the stream is incomplete.
              schema: {type: string}
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /sequitur/openapi.yaml:
    get:
      operationId: getDescription
      tags: [node]
      summary: Get this OpenAPI description.
      security: [{secret: []}, {}]
      responses:
        "200":
          description: The description of the release that the node runs.
          content:
            application/yaml:
              schema: {type: string}
        "400": {$ref: "#/components/responses/Invalid"}
        "401": {$ref: "#/components/responses/NoSecret"}
        "403": {$ref: "#/components/responses/NoRight"}

components:
  securitySchemes:
    secret:
      type: http
      scheme: bearer
      description: >-
        A secured cluster requires HTTPS and a client secret. Each operation lists the permission that
        it requires. An operation that lists none is available to every authenticated client. An
        unsecured cluster requires no secret.
    secretCookie:
      type: apiKey
      in: cookie
      name: sequitur_secret
      description: The client secret, for watch streams only, because an `EventSource` cannot set headers.

  parameters:
    TokenHeader:
      name: X-Causal-Metadata
      in: header
      description: >-
        The token from the client's last response. Several tokens, separated by commas, are merged. A
        `causal-metadata` string in a JSON body overrides all other tokens, even in a GET.
      schema: {type: string}
    TokenQuery:
      name: causal-metadata
      in: query
      description: An alternative to the header `X-Causal-Metadata`.
      schema: {type: string}
    Session:
      name: session
      in: query
      description: Keep the session's tokens in cookies.
      schema: {type: string, enum: [cookie]}
    SessionMarker:
      name: sequitur-session
      in: cookie
      description: >-
        Marks a session that has no token yet. Each token is stored in a separate cookie, whose name
        begins with `sequitur-`. Send all cookies back unchanged.
      schema: {type: string}
    IfMatch:
      name: If-Match
      in: header
      description: The key must exist (`*`), or must have a value with one of these tags.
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
        Identifies a write, so that it can be retried safely: 1 to 255 printable ASCII characters,
        optionally in double quotes. A retry by the same client at any node within
        `repeat-window-seconds` gets the original response. A key that begins with `sequitur-auto-` is
        kept for at most 5 minutes. A write with a key requires a quorum. Only a key with that prefix is ignored
        in an unconditional PUT or DELETE that has `w=1` or `w=local`, and not `quorum=true`.
      schema: {type: string, minLength: 1, maxLength: 257}
    Deadline:
      name: Sequitur-Deadline
      in: header
      description: >-
        The time from which this request is not applied, counted from `Sequitur-Time`. It needs an `Idempotency-Key` of
        the form `sequitur-auto-s.NAME-END.N`, whose record expires at `END`.
      schema: {type: integer, format: int64, minimum: 1}
    RequestId:
      name: X-Request-Id
      in: header
      description: Printable ASCII without spaces, quotes or backslashes. It appears in the response and the log.
      schema: {type: string, minLength: 1, maxLength: 128}
    Cluster:
      name: Sequitur-Cluster
      in: header
      description: >-
        The `cluster` from `/sequitur/nodes`. A node that is not in that cluster returns 503 without executing the
        request. If it is in another one, the response has `Sequitur-Cluster: other`.
      schema: {type: string}
    W: {name: w, in: query, schema: {$ref: "#/components/schemas/W"}}
    Quorum: {name: quorum, in: query, schema: {$ref: "#/components/schemas/Quorum"}}
    Until: {name: until, in: query, schema: {$ref: "#/components/schemas/Until"}}
    IfRevision: {name: if-revision, in: query, schema: {$ref: "#/components/schemas/IfRevision"}}
    Previous: {name: previous, in: query, schema: {$ref: "#/components/schemas/Previous"}}
    ShardId: {name: id, in: path, required: true, schema: {$ref: "#/components/schemas/ShardId"}}

  headers:
    Time:
      description: >-
        The cluster's time in Unix milliseconds, from which deadlines count. It is 0 if clients should state none, and
        `unknown` if only other nodes can say.
        In the response to a write, it shows that this request came after its deadline, and wrote nothing.
      schema: {type: string}
    Token:
      description: The `causal-metadata` of the response. Absent if that is empty.
      schema: {$ref: "#/components/schemas/Token"}
    ETag:
      description: The entity tag of the value, in quotes.
      schema: {type: string}
    Revision:
      description: The revision of the value that was found, or of the write.
      schema: {type: string, pattern: "^[0-9]{20}$"}
    SetCookie:
      description: Adds the response's token to the session cookies, and removes the tokens that it covers.
      schema: {type: string}
    Replayed:
      description: The response is replayed from an earlier request with the same `Idempotency-Key`.
      schema: {type: string, enum: ["true"]}
    NoQuorum:
      description: >-
        The node sees no quorum of a shard that it has read, so another node may have newer values. In the response to
        a write, it means the same as `"confirmed":false`.
      schema: {type: string, enum: [none]}
    Leader:
      description: >-
        The address of the leader of this node's shard, in the response to a command or a linearizable read of a key.
        Such requests are fastest at the leader, but any node accepts them. Absent if the leader is unknown, or the
        request was rejected.
      schema: {$ref: "#/components/schemas/Address"}
    RetryAfter:
      description: The number of seconds to wait before a retry.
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
    ClusterChange:
      required: true
      content:
        application/json:
          schema:
            type: object
            description: A field that does not belong to the action is an error.
            required: [action]
            properties:
              action: {type: string, enum: [add-members, remove-members, reshard, set-replica-count]}
              addresses:
                type: array
                description: Required for `add-members` and `remove-members`.
                items: {$ref: "#/components/schemas/Address"}
              shard-id: {type: string, description: For `add-members`. The default is to add spares.}
              count: {type: integer, minimum: 1, description: Required for `reshard` and `set-replica-count`.}
              merge: {type: boolean, description: For `remove-members`. Reshard to as many shards as the other members can fill.}
              force: {type: boolean, description: For `remove-members` and `set-replica-count`. Accept an unsafe change.}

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
        Sequitur-Quorum: {$ref: "#/components/headers/NoQuorum"}
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Sequitur-Revision: {$ref: "#/components/headers/Revision"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Sequitur-Leader: {$ref: "#/components/headers/Leader"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Found"}}}
    Written:
      description: The value was written. The status is 201 if the key is new.
      headers:
        Sequitur-Quorum: {$ref: "#/components/headers/NoQuorum"}
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Sequitur-Revision: {$ref: "#/components/headers/Revision"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
        Sequitur-Leader: {$ref: "#/components/headers/Leader"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Written"}}}
    Changed:
      description: The key was updated, or a wait for its lease has ended.
      headers:
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Sequitur-Revision: {$ref: "#/components/headers/Revision"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
        Sequitur-Leader: {$ref: "#/components/headers/Leader"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}
    Deleted:
      description: The key existed and was deleted.
      headers:
        Sequitur-Quorum: {$ref: "#/components/headers/NoQuorum"}
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Sequitur-Revision: {$ref: "#/components/headers/Revision"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
        Sequitur-Leader: {$ref: "#/components/headers/Leader"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Deleted"}}}
    Results:
      description: The transaction took effect.
      headers:
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
        Sequitur-Leader: {$ref: "#/components/headers/Leader"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Results"}}}
    Invalid:
      description: The request is invalid, or its token is corrupt or from another cluster.
      x-codes: [invalid, drop-metadata]
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NoSecret:
      description: The secret is missing or unknown.
      x-codes: [denied]
      headers:
        WWW-Authenticate: {schema: {type: string}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NoRight:
      description: >-
        The client lacks the permission, the node does not allow the request's host, or the request is a cross-site
        POST whose content type is not JSON.
      x-codes: [denied]
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NoKey:
      description: The key does not exist. This response also has a token, which the client should keep.
      x-codes: [not-found]
      headers:
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        Sequitur-Quorum: {$ref: "#/components/headers/NoQuorum"}
        ETag: {$ref: "#/components/headers/ETag"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
        Sequitur-Leader: {$ref: "#/components/headers/Leader"}
      content: {application/json: {schema: {$ref: "#/components/schemas/KeyError"}}}
    NotFound:
      description: The shard or member does not exist, or the path has no key.
      x-codes: [not-found, invalid]
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Conflict:
      description: The request conflicts with the current state, such as a running reshard. The error has the details.
      x-codes: [conflict]
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NotMet:
      description: The condition does not hold. The response to a write includes the current value.
      x-codes: [not-met]
      headers:
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Sequitur-Revision: {$ref: "#/components/headers/Revision"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
        Sequitur-Leader: {$ref: "#/components/headers/Leader"}
      content: {application/json: {schema: {$ref: "#/components/schemas/KeyError"}}}
    Unfit:
      description: The value is not a counter or not a set, would become too large, or is too large for `previous`. The response includes it.
      x-codes: [invalid]
      headers:
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Sequitur-Revision: {$ref: "#/components/headers/Revision"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
        Sequitur-Leader: {$ref: "#/components/headers/Leader"}
      content: {application/json: {schema: {$ref: "#/components/schemas/KeyError"}}}
    Reused:
      description: The `Idempotency-Key` was already used for a different write.
      x-codes: [invalid]
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    TooLarge:
      description: The body, the value, or the values of a snapshot read or a transaction are too large.
      x-codes: [invalid]
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Compressed:
      description: The body is compressed or has a `Content-Encoding`, which is not supported.
      x-codes: [invalid]
      headers:
        Accept-Encoding: {schema: {type: string}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Unavailable:
      description: Retry later, or at another node. A node that may be isolated closes the connection, unless `Host` is its own address.
      x-codes: [unavailable]
      headers:
        Retry-After: {$ref: "#/components/headers/RetryAfter"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    WriteFailed:
      description: The code indicates whether the write took effect. Without an `Idempotency-Key`, retry only after `unavailable`.
      x-codes: [unavailable, took-effect, unknown]
      headers:
        Retry-After: {$ref: "#/components/headers/RetryAfter"}
        X-Causal-Metadata: {$ref: "#/components/headers/Token"}
        ETag: {$ref: "#/components/headers/ETag"}
        Sequitur-Revision: {$ref: "#/components/headers/Revision"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        Idempotent-Replayed: {$ref: "#/components/headers/Replayed"}
        Sequitur-Time: {$ref: "#/components/headers/Time"}
        Sequitur-Leader: {$ref: "#/components/headers/Leader"}
      content: {application/json: {schema: {$ref: "#/components/schemas/KeyError"}}}
    ChangeFailed:
      description: The code indicates whether the change took effect. It is safe to retry.
      x-codes: [unavailable, took-effect, unknown]
      headers:
        Retry-After: {$ref: "#/components/headers/RetryAfter"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}

  schemas:
    Message: {type: string, description: A human-readable message.}
    Value:
      description: >-
        Any JSON value, including `null`, by default up to 1 MiB. A write accepts up to 500 levels of nesting. It is
        returned as the same text, minus insignificant white space.
        Bytes have the form `{"$bytes":"BASE64","content-type":"TYPE"}`, and count with their decoded size.
    Token: {type: string, pattern: "^[A-Za-z0-9_-]*$", description: Covers everything that the client has seen up to this response.}
    SentToken: {type: string, description: "The token from the client's last response. It overrides all other tokens, even if it is empty. `null` is ignored."}
    Address: {type: string, description: "`host:port`, with an IPv6 address in brackets."}
    ShardId: {type: string, pattern: "^[1-9][0-9]*$"}
    Expires: {type: string, format: date-time, description: When the key expires. Absent if it never does.}
    TTL: {type: integer, minimum: 1, maximum: 4294967295, description: The time to live of the key in seconds.}
    W:
      type: string
      enum: ["1", local, majority, all]
      description: >-
        How many replicas must have the write before the response. With `1`, or another value and `quorum=false`, a
        POST is a plain write, unless it has an `Idempotency-Key`, depends on a key's state, or writes a guarded key.
    Quorum:
      type: boolean
      description: >-
        If true, a quorum must commit a write, and a read includes all committed writes. Without a quorum,
        the request is rejected with 503 and has no effect. It cannot be combined with `w=1`.
    ForeignQuorum:
      type: string
      description: Another database's name for `quorum`. It is true if it is empty, `true`, `majority` or `strong`, and false if it is `false`, `off`, `eventual` or `LOCAL_ONE`.
    Committed:
      type: boolean
      description: >-
        Whether a quorum committed the write. If false, it is only as durable as a plain write. A PUT
        or DELETE has this field only if it is true, and a read only with `quorum=true`.
    Confirmed:
      type: boolean
      const: false
      description: >-
        Present if a PUT or DELETE without options has taken effect, but is not known to be on the disks of a majority
        of the replicas. It can be lost.
    Until: {type: string, format: date-time, description: "A deadline. A write whose last byte arrives later is rejected with 503 and has no effect."}
    Amount:
      type: integer
      format: int64
      minimum: -9007199254740991
      maximum: 9007199254740991
      description: The amount to add to a counter. A missing key counts as 0.
    Bound:
      type: integer
      format: int64
      minimum: -9007199254740991
      maximum: 9007199254740991
      description: The minimum or maximum value that the counter may have after the addition.
    Elements: {type: array, items: {$ref: "#/components/schemas/Value"}, description: Elements of a set. Removals are applied before insertions.}
    Removed: {type: integer, description: How many distinct elements of `remove` were in the set.}
    KeepTTL: {type: boolean, description: "The key keeps its expiry time, and `ttl` applies only if it has none. Requires a quorum."}
    Touch: {type: boolean, description: "Makes an existing key expire after `ttl`, and keeps its value. Requires a quorum."}
    Refresh: {type: boolean, description: "Restarts the `ttl` of a counter or set, which otherwise applies only if the key has none."}
    Revision:
      type: string
      pattern: "^[0-9]{20}$"
      description: "Identifies a write of a key, and rises with each of its commands. Requires `Prefer: revisions`."
    IfRevision: {type: string, description: The key must exist and have this revision. Requires a quorum and the read permission.}
    Previous:
      type: boolean
      description: >-
        Returns the value that is replaced or deleted. If that exceeds 4 KiB, the response is 409, and nothing is
        written. At most 16 changes of a transaction can have it. Requires a quorum and the read permission.
    PreviousValue: {description: "The value that was replaced or deleted, if it was requested and the key existed."}
    Holder: {description: Any JSON value that identifies the holder. The lease is acquired if the key does not exist.}
    Tags:
      description: "`*`, a tag, or a list of tags. Tags are values of `ETag`, with or without quotes."
      oneOf:
        - {type: string}
        - {type: array, minItems: 1, maxItems: 256, items: {type: string}}
    Phase: {type: string, enum: [idle, copying, switched]}
    Key:
      description: A key. If it is not valid UTF-8, it is URL-encoded and wrapped in an object.
      oneOf:
        - {type: string}
        - {type: object, required: [url], properties: {url: {type: string}}}
    KeyChange:
      type: object
      description: >-
        One change of a transaction. It has at most one action, and at most one condition in addition
        to `if-lease` and `if-revision`. A change without an action only checks its conditions.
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
        refresh: {$ref: "#/components/schemas/Refresh"}
        keep-ttl: {$ref: "#/components/schemas/KeepTTL"}
        touch: {$ref: "#/components/schemas/Touch"}
        previous: {$ref: "#/components/schemas/Previous"}
        if-match: {$ref: "#/components/schemas/Tags"}
        if-none-match: {$ref: "#/components/schemas/Tags"}
        if-value: {$ref: "#/components/schemas/Value"}
        if-revision: {$ref: "#/components/schemas/IfRevision"}
        if-lease: {type: integer, format: int64, minimum: 1, description: The key must be a lease with this fencing token.}
    Results:
      type: object
      required: [message, committed, results, causal-metadata]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        committed: {$ref: "#/components/schemas/Committed"}
        results: {type: array, items: {$ref: "#/components/schemas/Result"}}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Result:
      type: object
      description: The result of one change. Results are in the same order as the changes.
      required: [key, existed]
      properties:
        key: {$ref: "#/components/schemas/Key"}
        existed: {type: boolean}
        value: {description: The new value of a counter or a lease.}
        removed: {$ref: "#/components/schemas/Removed"}
        previous: {$ref: "#/components/schemas/PreviousValue"}
        tag: {type: string, description: "The entity tag of the written value, counter or lease, in quotes."}
        expires: {$ref: "#/components/schemas/Expires"}
        revision: {$ref: "#/components/schemas/Revision"}
    Code:
      type: string
      enum: [invalid, denied, not-found, conflict, not-met, drop-metadata, unavailable, took-effect, unknown]
      description: |
        | code | took effect? | what to do |
        |---|---|---|
        | `invalid` | no | correct the request |
        | `denied` | no | obtain the permission |
        | `not-found` | no | check the key, shard, member or path |
        | `conflict` | no | wait for the operation that the error names |
        | `not-met` | no | see the current value in the response |
        | `drop-metadata` | no | retry without the token |
        | `unavailable` | no | retry later, or at another node |
        | `took-effect` | yes | nothing; it is not yet as replicated or complete as requested |
        | `unknown` | maybe | retry the write with its `Idempotency-Key`; without one, read first |
    Error:
      type: object
      required: [code, message]
      properties:
        error: {type: string, description: The error text. A reshard with too few nodes has it in `message` instead.}
        code: {$ref: "#/components/schemas/Code"}
        message: {$ref: "#/components/schemas/Message"}
        needs: {type: string, enum: [quorum, release], description: The unmet requirement of this read.}
        allowed-prefixes:
          type: array
          description: If a listing is outside the client's prefixes, those that it may read.
          items: {$ref: "#/components/schemas/Key"}
        warning: {type: string, description: Present in the response to a probe while the node has no quorum of its shard.}
        shard-id: {$ref: "#/components/schemas/ShardId"}
    KeyError:
      type: object
      description: An error with the current state of the key, if known. For a transaction, `key` is the key that failed.
      required: [error, code, message]
      properties:
        error: {type: string}
        code: {$ref: "#/components/schemas/Code"}
        message: {$ref: "#/components/schemas/Message"}
        needs: {type: string, enum: [quorum, release], description: The unmet requirement of this write.}
        key: {$ref: "#/components/schemas/Key"}
        committed: {$ref: "#/components/schemas/Committed"}
        confirmed: {$ref: "#/components/schemas/Confirmed"}
        results: {type: array, items: {$ref: "#/components/schemas/Result"}}
        removed: {$ref: "#/components/schemas/Removed"}
        previous: {$ref: "#/components/schemas/PreviousValue"}
        doesExist: {type: boolean}
        value: {$ref: "#/components/schemas/Value"}
        shard-id: {$ref: "#/components/schemas/ShardId"}
        expires: {$ref: "#/components/schemas/Expires"}
        revision: {$ref: "#/components/schemas/Revision"}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Found:
      type: object
      required: [message, doesExist, value, shard-id, causal-metadata]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        doesExist: {type: boolean, const: true}
        value: {$ref: "#/components/schemas/Value"}
        committed: {$ref: "#/components/schemas/Committed"}
        shard-id: {$ref: "#/components/schemas/ShardId"}
        expires: {$ref: "#/components/schemas/Expires"}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Written:
      type: object
      required: [message, replaced, shard-id, causal-metadata]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        replaced: {type: boolean}
        committed: {$ref: "#/components/schemas/Committed"}
        confirmed: {$ref: "#/components/schemas/Confirmed"}
        value: {description: The new value of a counter or a lease.}
        removed: {$ref: "#/components/schemas/Removed"}
        previous: {$ref: "#/components/schemas/PreviousValue"}
        shard-id: {$ref: "#/components/schemas/ShardId"}
        expires: {$ref: "#/components/schemas/Expires"}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Changed:
      type: object
      description: The response to `wait` or `leave` has only `ready` and `ticket`. Any other one is like `Written`.
      properties:
        ready: {type: boolean, description: "Acquire the lease now. If false, repeat the request at once."}
        ticket: {type: string, description: The caller's place in the queue.}
        message: {$ref: "#/components/schemas/Message"}
        replaced: {type: boolean}
        committed: {$ref: "#/components/schemas/Committed"}
        value: {description: The new value of a counter.}
        removed: {$ref: "#/components/schemas/Removed"}
        shard-id: {$ref: "#/components/schemas/ShardId"}
        expires: {$ref: "#/components/schemas/Expires"}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Deleted:
      type: object
      required: [message, doesExist, shard-id, causal-metadata]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        doesExist: {type: boolean, const: true}
        committed: {$ref: "#/components/schemas/Committed"}
        confirmed: {$ref: "#/components/schemas/Confirmed"}
        previous: {$ref: "#/components/schemas/PreviousValue"}
        shard-id: {$ref: "#/components/schemas/ShardId"}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Page:
      type: object
      description: A page has `entries` if values were requested, and `keys` otherwise.
      required: [message, causal-metadata]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        keys: {type: array, items: {$ref: "#/components/schemas/Key"}}
        entries: {type: array, items: {$ref: "#/components/schemas/Entry"}}
        prefixes: {type: array, items: {$ref: "#/components/schemas/Key"}, description: The children of a listing with `delimiter`.}
        next: {type: string, description: The path of the next page. Even a short or empty page may have one.}
        committed: {$ref: "#/components/schemas/Committed"}
        torn: {type: boolean, description: "The page may not be causally consistent. Requires `partial=true`."}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Entry:
      type: object
      required: [key, value]
      properties:
        key: {$ref: "#/components/schemas/Key"}
        value: {$ref: "#/components/schemas/Value"}
        expires: {$ref: "#/components/schemas/Expires"}
        revision: {$ref: "#/components/schemas/Revision"}
        tag: {type: string, description: "The entity tag of the value, in quotes. Requires `Prefer: tags`."}
    Event:
      type: object
      description: A watch event. Apply its entries together, since they lead from one consistent state to the next.
      required: [entries]
      properties:
        entries: {type: array, items: {$ref: "#/components/schemas/Change"}}
        all: {type: boolean, description: Discard the local copy. This event starts a full state.}
        more: {type: boolean, description: The next event continues this one. Discard this one if the stream ends first.}
        age-ms: {type: integer, description: The time since the node last heard from every watched shard and a majority of its replicas or of the members.}
        elapsed-ms: {type: integer, description: The time since the stream began at the node.}
        no-quorum:
          type: array
          description: The watched shards of which the node sees no quorum, if any. Another node may have newer values.
          items: {$ref: "#/components/schemas/ShardId"}
        causal-metadata: {$ref: "#/components/schemas/Token"}
    Change:
      type: object
      required: [key]
      properties:
        key: {$ref: "#/components/schemas/Key"}
        value: {$ref: "#/components/schemas/Value"}
        expires: {$ref: "#/components/schemas/Expires"}
        revision: {$ref: "#/components/schemas/Revision"}
        tag: {type: string, description: "The entity tag of the value, in quotes. Requires `Prefer: tags`."}
        deleted: {type: boolean, description: The key was deleted or has expired.}
    Nodes:
      type: object
      required: [message, address, cluster, nodes]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        address: {$ref: "#/components/schemas/Address"}
        cluster: {type: string, description: The cluster id. Empty until the cluster has bootstrapped.}
        repeat-window-seconds: {type: integer, description: How long idempotency keys are remembered.}
        min-release: {type: string, description: The release whose formats the configuration has. No member may run an older one.}
        restored: {type: boolean, description: Present if the cluster comes from the backup or the recovery of a whole cluster.}
        multi-region-shards:
          type: array
          description: The shards whose replicas are in more than one region.
          items: {$ref: "#/components/schemas/ShardId"}
        nodes:
          type: array
          items:
            type: object
            required: [address, shard-id]
            properties:
              address: {$ref: "#/components/schemas/Address"}
              shard-id: {type: string, description: Empty if the node has no shard.}
              zone: {type: string}
              region: {type: string}
    Plan:
      type: object
      description: Empty fields are absent.
      required: [message, epoch]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        epoch: {type: integer, description: The plan takes all changes up to this version of the configuration into account.}
        refusal: {type: string, description: "Why the change would be refused, and what to do."}
        needs-nodes: {type: boolean, description: The refusal may end once more nodes are up.}
        steps:
          type: array
          description: The remaining steps in order, including those in progress.
          items:
            type: object
            required: [kind, text]
            properties:
              kind: {type: string, description: "One of copy, release, leave, evict and reshard. Later releases may add kinds."}
              member: {$ref: "#/components/schemas/Address"}
              text: {type: string}
        obstacles: {type: array, items: {type: string}, description: What is still wrong after the steps.}
        shards:
          type: array
          description: The members of each shard after the steps, beginning with shard 1.
          items: {type: array, items: {$ref: "#/components/schemas/Address"}}
        spares: {type: array, items: {$ref: "#/components/schemas/Address"}, description: The spares after the steps.}
    Verification:
      type: object
      required: [message, obstacle, replicas, repaired, unreviewed, keys]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        obstacle: {type: string, description: Why the node cannot compare now; empty if it can.}
        replicas:
          type: array
          items:
            type: object
            required: [address, up, slots, slots-left]
            properties:
              address: {type: string}
              up: {type: boolean}
              slots: {type: integer}
              slots-left: {type: integer, description: Zero once the comparison with this replica is complete.}
        repaired: {type: integer, description: Repairs since the node started.}
        unreviewed: {type: integer, description: Repairs since the previous POST.}
        keys:
          type: array
          description: The keys of the last 100 repairs, oldest first. An internal key is an empty string.
          items: {type: string}
        disk:
          type: object
          description: The check of the node's files; absent for a node in memory.
          required: [checking, bytes, damaged, repaired, error, unreadable]
          properties:
            checking: {type: boolean, description: True until a requested check and its repairs have ended.}
            bytes: {type: integer, description: Bytes read or rewritten since the node started.}
            damaged: {type: array, items: {type: string}, description: The files that are not repaired yet.}
            repaired: {type: array, items: {type: string}, description: The last 100 files repaired since the previous POST.}
            error: {type: string, description: Why the last check or repair failed; empty if it did not.}
            unreadable: {type: integer, description: The number of keys whose values the disk cannot deliver.}
    Status:
      type: object
      required: [message, address, serving, members]
      properties:
        message: {$ref: "#/components/schemas/Message"}
        address: {$ref: "#/components/schemas/Address"}
        release: {type: string}
        uptime-seconds: {type: number}
        serving: {type: boolean}
        obstacle: {type: string, description: Why the node is not serving.}
        unready: {type: string, description: Why the node is not ready.}
        in-memory: {type: boolean, description: The node stores nothing on disk.}
        require-quorum: {type: boolean, description: The node treats every request as if it had `quorum=true`.}
        replace-after-seconds: {type: number, description: How long a member may be down before it is replaced; 0 means never.}
        replica-count: {type: integer, description: The declared number of replicas of each shard; 0 if the cluster has none.}
        cluster: {type: string, description: The cluster id. Empty until the cluster has bootstrapped.}
        epoch: {type: integer, description: The version of the configuration.}
        leader: {type: string, description: The leader of the configuration log. Empty if unknown.}
        voters: {type: integer}
        voters-lost:
          type: boolean
          description: >-
            Too many of the voters that this node knows have lost their data. If another node knows a leader, this one
            only lags behind.
        shard-id: {type: string, description: Empty if the node has no shard.}
        shard-count: {type: integer}
        shard-leader: {type: boolean, description: "The node is the leader of its shard's log, and has a quorum."}
        problems: {type: array, items: {$ref: "#/components/schemas/ProblemStatus"}}
        lag-seconds:
          type: number
          description: >-
            How long the node has lacked a write that a replica which is up has reported, or has been copying its shard.
            While it has the problem `lag`, all its responses have the header `Sequitur-Lagging: true`.
        transfer:
          type: object
          description: The progress of the long state transfers that the node is receiving. Absent if there are none.
          properties:
            slots: {type: integer}
            slots-done: {type: integer}
            bytes: {type: integer, description: The data received so far.}
            seconds-left: {type: number, description: An estimate. Zero if unknown.}
        reshard:
          type: object
          properties:
            phase: {$ref: "#/components/schemas/Phase"}
            keys-moved: {type: integer}
            keys-to-move: {type: integer}
        life: {type: string, description: The incarnation of the node.}
        replica: {type: integer}
        have: {type: object, additionalProperties: {type: integer}, description: The sequence number of the last applied write of each replica id.}
        members: {type: array, items: {$ref: "#/components/schemas/MemberStatus"}}
        keys: {type: integer}
        tombstones: {type: integer}
        tombstones-kept-for: {type: string, description: The member that is delaying the removal of tombstones.}
        tombstones-kept-why: {type: string}
        min-release: {type: string}
        placement-risks: {type: array, items: {type: string}, description: "What the loss of one region, zone, host or copy would stop."}
        placement-advice: {type: string, description: "The next step against these risks, for the operator."}
        warnings: {type: array, items: {type: string}, description: "Likely mistakes in the node's settings. Absent if there are none."}
        upgrade-waits-for: {type: array, items: {type: string}}
        waiting: {type: integer, description: Requests waiting for dependencies or other nodes.}
        parked: {type: integer, description: Requests waiting for dependencies.}
        forwarded: {type: integer, description: Requests waiting for other nodes.}
        copying: {type: boolean, description: A state transfer from another replica is in progress.}
        keys-restored: {type: integer}
        keys-to-restore: {type: integer}
        restore-seconds-left: {type: number, description: An estimate. Zero if unknown.}
        log-position: {type: integer}
        log-durable: {type: integer}
        disk-full: {type: boolean}
        disk-accepts-deletions: {type: boolean, description: "Present if the disk is full, but the node is not read-only."}
        disk-free-bytes: {type: integer}
        disk-least-bytes: {type: integer, description: The free space required for writing.}
        slowest-sync-seconds: {type: number, description: The longest sync of the last 10 s. Zero if there was none.}
        memory-full: {type: boolean}
        memory-live-bytes: {type: integer, description: "The live memory, without the values that can be ejected."}
        memory-most-bytes: {type: integer, description: The live memory above which the node rejects values.}
        resident-value-bytes: {type: integer, description: The size of the values in memory that are of an ejectable kind.}
        cold-values: {type: integer, description: The number of values that are only on disk.}
        cold-value-bytes: {type: integer, description: Their size.}
        idempotency-record-bytes: {type: integer, description: The approximate memory of the idempotency records.}
        idempotency-budget-bytes: {type: integer, description: The memory that they may use now; 0 without a limit.}
        clock-lead-seconds: {type: integer, description: How far the newest write is ahead of the node's clock.}
        last-backup: {type: string, format: date-time, description: When the last verified backup of the cluster began.}
        backup-age-seconds: {type: integer, description: The age of that backup; 0 if there is none.}
        certificate-end: {type: string, format: date-time}
    ProblemStatus:
      type: object
      description: A lasting fault that the node observes.
      required: [kind, text]
      properties:
        kind:
          type: string
          description: >-
            One of one-way-link, broken-link, lossy-link, slow-disk, no-quorum, failing-commands, lag,
            replicas-differed, disk-damaged, unreadable-keys, volume-missing, volume-outdated, second-cluster,
            tombstones-blocked, replacement-blocked, removal-blocked, missing-replica, restore-too-large, restore-incomplete,
            data-set-aside, data-lost, disk-full, memory-full, records-full, directory-removed, clone, wrong-clock, clock-lead,
            misspelled-location, certificate-expiry and bad-credentials. Later releases may add kinds.
        member: {type: string, description: "The other end of a link, the node of a disk, or the node that lags or is down."}
        shard-id: {type: string, description: "The shard that has no quorum or misses a replica, or whose commands fail."}
        text: {type: string, description: A description for the operator.}
    MemberStatus:
      type: object
      required: [address, state, up]
      properties:
        address: {$ref: "#/components/schemas/Address"}
        state: {type: string, enum: [invited, unassigned, learning, serving, leaving]}
        draining: {type: boolean, description: "Present if the member is being removed, and serves until its replica has moved."}
        shard-id: {type: string, description: Empty if the node has no shard.}
        replica: {type: integer}
        up: {type: boolean}
        silent-seconds: {type: integer}
        zone: {type: string}
        region: {type: string}
        physical-host: {type: string}
        disk-full: {type: boolean}
        unconfirmed: {type: integer, description: Writes of this node that the member has not acknowledged.}
        release: {type: string}
