// Package wire is what nodes say to each other: the messages and their canonical encoding.
//
// A new message is a type that implements Body, with a new kind in wire.go. The body of a released
// kind never changes. A node passes over a kind that it does not know (ErrUnknownKind), but releases
// before 0.4.0 drop all that follows one, so they must not get it.
//
// # Reading order
//
//	wire.go                 a message, its kinds, and how it is written and read
//	forming.go              hello, welcome and the other messages of forming and of the configuration log
//	replication.go          heartbeats, batches, and copies
//	request.go              a request that is forwarded, and its reply; operations and statuses
//	condition.go            the condition of a write
//	change.go               a write with an id, of several keys, of a counter, a set or a lease; its outcome
//	listing.go              a question for keys or changes, and the parts that answer it
//	holdings.go, notice.go  what a node holds; its clocks, whether it stops, and its release
//	mandate.go              the lease for conditional writes
//	disguise.go             the form in which releases before 0.4.0 read some of these
package wire
