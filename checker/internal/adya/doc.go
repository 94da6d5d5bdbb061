// Package adya finds the cycles among transactions that Adya's isolation levels forbid (Weak Consistency, MIT 1999).
// Transactions and operations are plain numbers here.
//
// The caller adds the dependencies between transactions to a Graph. Graph.CyclicSubgraph keeps the arcs that lie on a
// cycle. Its method Cycles classifies the cycles, and Graph.FindOrder decides snapshot isolation and serializability
// when the order of some writes, or the source of some reads, is unknown.
//
// Memory is linear in the size of the input. A relation with a quadratic number of pairs, such as real time, passes
// through relays: auxiliary nodes that are not transactions and do not count towards the length of a cycle.
//
// # Reading order
//
//	graph.go        the dependency graph and its relay nodes
//	adjacency.go    adjacency lists and their strongly connected components
//	cycle_class.go  the classes of cycles, and the graph to search for each
//	cycles.go       the shortest cycle of each class
//	write_order.go  the search for an order of the writes that no read reveals
//	solver.go       choosing dependencies, and learning from the cycles that they close
//	event_order.go  a topological order that follows these choices
package adya
