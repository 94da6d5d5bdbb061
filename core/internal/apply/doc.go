// Package apply decides what a request does to the keys. It turns a write, a step of a transaction or a quorum read into
// versions and a reply (SPEC §22 to §25). It has no state, and changes nothing: its node decides when a request runs, stores
// the versions, and does all waiting.
//
// # Running a request
//
//	apply.Run(&input, &view, &request, &result)
//	// Persist result.Expired, whatever the verdict.
//	if result.Verdict == apply.Done {
//		// Replicate result.Writes, or add them to the next entry of the log.
//		// Send result.Reply once they and result.After are durable.
//	}
//
// A node may discard a result, and run the request again later.
//
// # Reading order
//
//	api.go                Request, Input and View
//	result.go             Result and Reply
//	validate.go           the writes that a coordinator rejects without reading any key
//	evaluation.go         Run; reading keys, and numbering the writes
//	values.go             reading a value, which may be cold
//	change.go             the effect of one change on one key
//	single.go             a write of one key, plain or logged; imports
//	guard.go              the keys that only commands may write
//	admit.go              the checks that can reject a write, in order
//	expiry.go             the expiry times that a request sets and observes
//	records.go            finding, replaying and keeping idempotency records
//	records_streams.go    streams, which keep only their latest record; deadlines
//	records_names.go      finding a record if nodes disagree about the name of a client
//	records_earlier.go    the records that earlier releases stored
//	transaction.go        the commands of a transaction: lock, commit, decide, resolve
//	transaction_table.go  where intents and decisions are stored
//	transaction_plain.go  the steps of a transaction without a quorum
//	locks.go              which intents block a command
//	read.go               reads with a quorum
//
// The scripts in testdata show these rules by example, and modes_test.go names the differences between the modes.
package apply
