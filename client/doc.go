// Package client reads and writes the keys of a store.
//
//	store, err := client.New(client.Config{Nodes: []string{"127.0.0.1:8081"}})
//	ctx := client.WithSession(context.Background())
//	err = store.Put(ctx, "greeting", "hello")
//	exists, err := store.Get(ctx, "greeting", &text)
//
// # Sessions
//
// Calls of one session see what it has written and read before. The session is in the context: WithSession begins one. Calls whose
// context has none share one, that of their Store, so a program that does not care about sessions sees its own writes, too.
//
// Between services a session travels by itself: Transport takes it along with a request, and Handler receives it. CookieHandler gives
// it to browsers. With news by another way, such as a queue, send Seen, and let the receiver begin its session WithSession of that.
//
// A session stays small however many calls run concurrently: the client drops tokens that others cover, and has a node merge the rest.
//
// # Nodes
//
// A client learns the other nodes from those it is given. It asks the nearest one that has a key, and the next one if that fails. A read
// whose node is slow is sent to another one as well. A node that has fallen silent is asked last until it answers again.
// Only nodes that it reaches by the address that members know are learned: behind a
// balancer, or if ports are mapped, give all URLs that there are.
//
// # Exactly once
//
// Each write carries a random id. If its answer does not come, the client sends it again, to any node, and the store gives the first
// answer. So a write is made once, and its caller learns the outcome, while nodes fail or shards change.
//
// The error Unknown remains if the context or the Patience ends first, if no quorum has been up for 10 s, or if the write had no id.
// A write has none with WithoutID, in PutAll, while a node is of a release before 0.4.0, and where it goes on without a quorum. Then
// read the key, and decide; as long as the node that took the write is away, a read may miss it. A write that may well be made twice
// says so by Repeatable. ID lets a repetition come from another process.
//
// # Several keys, counters, sets and leases
//
// Store.Write changes several keys as one, and Store.Transact does so depending on their values. Store.Add counts; Store.Insert and
// Store.Remove change a set. Store.Acquire takes a Lease, and Holding lets a write demand it.
//
// Package storetest has a store for tests, whose nodes can hang, be killed and be cut off.
//
// # Reading order
//
//	store.go, errors.go     Config and New; Error and its codes
//	keys.go, option.go      Get, Put and Delete; the options of writes
//	merge.go                Add, Insert and Remove
//	part.go, write.go       the change of one key; Write, and the request that any write becomes
//	update.go, transact.go  the retries of Update; Read, and the retries of Transact
//	lease.go                taking, renewing, demanding and releasing a lease
//	list.go, batch.go       Keys, Entries, Snapshot and the tag of a value; PutAll and GetAll
//	call.go, ask.go         retries, and a second node for a slow read; one HTTP request
//	once.go                 the id of a write: when it is sent, repeated or dropped
//	nodes.go, look.go       which node is asked first, its patience, the until= of a write; how members are learned
//	session.go, brand.go    the tokens of a session; dropping the tokens of another store
//	token.go, compact.go    dropping tokens that others cover; having a node merge the rest
//	pass.go                 Handler, Transport, CookieHandler: sessions between services, and in cookies
//	watch.go, stream.go     Watch, its Age, and going on at another node; parsing the event stream, and its silence
package client
