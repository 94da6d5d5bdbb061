// Package sample generates large, causally convergent histories for benchmarks and soak tests. They come from a
// simulated store: replicas with skewed clocks deliver transactions in causal order and with a delay, the last writer
// wins, and now and then one replica is partitioned for a long time.
//
// The same Options give the same history everywhere. Operations needs memory only for the keys, the clients and the
// updates in flight, regardless of the length of the history.
//
// # Reading order
//
//	sample.go    Options, Operations and History
//	workload.go  the clients' requests, and recording them
//	store.go     the replicas
package sample
