// Package client is the Go client for Sequitur, a sharded, causally consistent key-value store.
//
//	store, err := client.New(client.Config{Nodes: []string{"127.0.0.1:8081"}})
//	ctx := client.WithSession(context.Background())
//	err = store.Put(ctx, "greeting", "hello")
//	exists, err := store.Get(ctx, "greeting", &text)
//
// Values are encoded with encoding/json. A [Store] is safe for concurrent use. A failed call returns an [*Error],
// whose [Code] indicates whether a write was applied.
//
// # Consistency
//
// By default, calls are [Strong]: a quorum commits every write, reads are linearizable, and both fail without a quorum.
// With [Available], calls are causally consistent, and need only the nearest replica. Choose the [Consistency] in
// [Config], or for a call with [WithConsistency].
//
// # Sessions
//
// A session is the unit of causal consistency: each call observes everything that the session has written or read
// before. [WithSession] starts a session and stores it in a context. Calls whose context has no session share the
// default session of their Store, so a program that ignores sessions still reads its own writes.
//
// To propagate a session between HTTP services, use [Transport] in the caller and [Handler] in the callee.
// [CookieHandler] keeps the session in a browser's cookies. For other channels, such as a message queue, send the
// result of [SessionState] with the message, and pass it to WithSession in the receiver.
//
// A session stays small however many calls run concurrently: the client drops redundant tokens, and asks a
// node to merge the rest.
//
// # Discovery and failover
//
// The client discovers the members of the cluster from the nodes in [Config]. It sends each request to the nearest
// replica of the key, and fails over to the next node on an error. Among the replicas of a zone, commands and
// linearizable reads prefer the shard's leader. A slow read is hedged: it is also sent to another node. An unresponsive
// node is tried last until it responds again, and one without a quorum for a few seconds.
//
// Discovery finds only nodes that are reachable at the address by which the other members know them. If ports are
// mapped, list all URLs in the Config. The address of a load balancer is enough by itself.
//
// # Retries and idempotency keys
//
// A command carries a generated idempotency key. If the response is lost, the client retries at any node, and the
// cluster replays the original response. A command is therefore applied exactly once, and the caller learns its
// outcome, even during node failures and resharding. A causal write has no idempotency key, and moves to another node
// only if it was certainly not applied.
//
// A write fails with [Unknown] if a response is lost and it has no idempotency key, if the context or Config.Patience
// expires first, or if there has been no quorum for 10 s. After Unknown, read the key and decide whether to write
// again. The read may miss a causal write for as long as the node that accepted it is down.
//
// [Repeatable] marks a command that is safe to apply twice. [IdempotencyKey] sets your own idempotency key, so that
// another process can retry the write.
//
// # Transactions, counters, sets and leases
//
// [Store.Write] changes several keys atomically. [Update] and [Store.Transact] perform an optimistic
// read-modify-write of one key and of several keys. [Store.Add] adds to a counter, and [Store.Insert] and
// [Store.Remove] change a set. [Store.Acquire] acquires a [Lease], which is a lock with a time to live and a fencing
// token. [Holding] makes a write conditional on a lease. [Store.Watch] streams the changes under a prefix.
//
// # Expiry and listings
//
// [TTL] makes a key expire, [Store.Touch] restarts its time to live, and [KeepTTL] preserves it. [Store.Keys] and
// [Store.Entries] list a prefix, [Store.RangeKeys] and [Store.RangeEntries] list a [Range], and [Store.DeletePrefix]
// deletes a prefix. [Store.List] can list a prefix like a directory.
//
// # Revisions, previous values and bytes
//
// [Store.GetItem], [Store.ReadItems], [Store.List], [Watcher.StepRevisions] and [ReturnRevision] return a [Revision],
// and [IfRevision] makes it a condition. [Previous] and [Store.Take] return the value that a write replaces. [Bytes] is
// a binary value with a content type.
//
// # Testing
//
// Package storetest runs a real cluster inside a test, and can hang, kill and partition its nodes.
//
// # Reading order
//
//	store.go, errors.go                  Config and New; Error and its codes
//	consistency.go                       the settings
//	get_put_delete.go, write_options.go  Get, Put, Delete and Touch; write options
//	counter_set.go                       Add, Insert and Remove
//	write_parts.go, write.go             the change to one key; Write, and the encoding of all writes
//	jsonv2.go, nojsonv2.go               JSON encoding with and without encoding/json/v2
//	read_keys.go                         Read
//	update.go, transact.go               Update; Transact
//	lease.go, lease_queue.go             acquiring, renewing and releasing leases; waiting in order of arrival
//	lease_abandoned.go                   releasing a lease whose acquisition had an unknown outcome
//	list.go, batch.go                    listings, Snapshot and ETags; PutAll, GetAll and DeletePrefix
//	list_items.go                        List
//	revision.go, previous.go             revisions and Item; Previous and Take
//	bytes.go, binary_string.go           Bytes; strings that are not valid UTF-8
//	put_entry.go                         PutEntry
//	internal/policy                      choosing nodes, abandoning requests and bounding retries, without IO
//	route.go, probe.go                   the clock, the waiting and the probes for that policy
//	failover.go, http_request.go         the retry state of all calls; a single HTTP request
//	response_json.go                     decoding the common responses without package json
//	read_call.go                         hedged reads and linearizable reads
//	write_call.go, write_attempt.go      the retries of a write; the parameters of one attempt
//	idempotency.go                       whether a write may have been applied, and when retries stop
//	idempotency_stream.go                generating idempotency keys
//	idempotency_deadline.go              their deadlines, and releasing their records
//	upload_time.go                       the extra time that a large value needs on a slow link
//	node_set.go, discovery.go            the known nodes and their clocks; member discovery
//	session.go, token_prune.go           the tokens of a session; pruning redundant tokens
//	token_merge.go                       merging the remaining tokens on a node
//	cluster_identity.go                  which cluster the client belongs to, and when it follows a new one
//	cluster_prefix.go                    filtering out the tokens of other clusters
//	session_middleware.go                Handler, CookieHandler and Transport
//	watch.go, watch_scope.go             Watch; its prefix or keys, and their positions
//	watch_failover.go, watch_stream.go   choosing a watch's node; reading the event stream
//	watch_stall.go                       reporting stalls
package client
