// Package oracle is the reference implementation for the tests of package checker. It decides the levels of small
// histories directly from their definitions, by trying every assignment of writes to reads and every total order. It
// uses no patterns, and shares only the types with the checker.
//
// The definitions are in the comment of package checker. For lists, the oracle interprets them as follows:
//
//   - A read that follows appends of its own transaction must end with them. The elements before them are an external
//     read.
//   - An external read contains all of a transaction's appends to the key, contiguous and in order, or none of them.
//     Any other list violates every level.
//
// An ignored operation neither receives nor uses a token. A read whose write cannot be determined is ignored;
// HasReadWithUnknownSource reports whether there is one.
//
// # Reading order
//
//	decide.go         Decide and DecideAll: the search for the writes that reads returned
//	nodes.go          a history as nodes, and the writes that match each read
//	unversioned.go    matching reads to writes without a version
//	lists.go          the constraints from list reads
//	levels.go         the definitions
//	order.go          sets of nodes, and the search for a total order
//	random.go         Random: small histories with all features
//	random_store.go   the simulated stores that produce most of them
//	random_mutate.go  the templates that the others start from, and mutations of both
//	features.go       Features: the features of a history, for coverage counts
//	shrink.go         Subhistory and Shrink: parts of a history
//	text.go           Format and Parse
package oracle
