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
// replica of the key, and fails over to the next node on an error. A slow read is hedged: it is also sent to another
// node. An unresponsive node is tried last until it responds again.
//
// Discovery finds only nodes that are reachable at the address by which the other members know them. Behind a load
// balancer, or if ports are mapped, list all URLs in the Config.
//
// # Retries and idempotency keys
//
// Each write carries a random idempotency key. If the response is lost, the client retries at any node, and the
// cluster replays the original response. A write is therefore applied exactly once, and the caller learns its
// outcome, even during node failures and resharding. The exception is an unconditional Put or Delete, which by default
// does not wait for a quorum: it can be applied twice if its retry overtakes the replication of the first attempt.
//
// A write still fails with [Unknown] if the context or Config.Patience expires first, if there has been no quorum for
// 10 s, or if it had no idempotency key. A write has no idempotency key with [WithoutIdempotencyKey], in
// [Store.PutAll], while a node runs a release before 0.4.0, and if it proceeds without a quorum. After Unknown, read
// the key and decide whether to write again. The read may miss the write for as long as the node that accepted it is
// down.
//
// [Repeatable] marks a write that is safe to apply twice. [IdempotencyKey] sets your own idempotency key, so that
// another process can retry the write.
//
// # Transactions, counters, sets and leases
//
// [Store.Write] changes several keys atomically. [Update] and [Store.Transact] perform an optimistic
// read-modify-write of one key and of several keys. [Store.Add] adds to a counter, and [Store.Insert] and
// [Store.Remove] change a set. [Store.Acquire] acquires a [Lease], which is a lock with a time to live and a fencing
// token. [Holding] makes a write conditional on a lease. [Store.Watch] streams the changes under a prefix.
//
// # Testing
//
// Package storetest runs a real cluster inside a test, and can hang, kill and partition its nodes.
//
// # Reading order
//
//	store.go, errors.go                  Config and New; Error and its codes
//	get_put_delete.go, write_options.go  Get, Put and Delete; write options
//	counter_set.go                       Add, Insert and Remove
//	write_parts.go, write.go             the change to one key; Write, and the encoding of all writes
//	update.go, transact.go               Update; Read and Transact
//	lease.go, lease_queue.go             acquiring, renewing and releasing leases; waiting in order of arrival
//	list.go, batch.go                    Keys, Entries, Pages, Snapshot and ETags; PutAll and GetAll
//	failover.go, http_request.go         retries, failover and hedged reads; a single HTTP request
//	health_check.go                      detects a node that hangs while requests wait for it
//	idempotency.go                       when an idempotency key is sent, reused or dropped
//	upload_time.go                       the extra time that a large value needs on a slow link
//	node_selection.go, discovery.go      node preference, hedging delay and write deadlines; member discovery
//	session.go, token_prune.go           the tokens of a session; pruning redundant tokens
//	token_merge.go                       merging the remaining tokens on a node
//	cluster_prefix.go                    filtering out the tokens of other clusters
//	session_middleware.go                Handler, CookieHandler and Transport
//	watch.go, watch_stream.go            Watch and its failover; reading the event stream
//	deprecated.go                        older names
package client
