// Package checker checks which consistency levels a recorded history of a key-value store satisfies,
// and explains each violation. It depends only on the standard library.
//
//	checker.Check(t, history)                        // in a test: causal convergence
//	checker.Check(t, history, checker.ReadAtomic)    // or other levels
//	report, err := checker.Judge(history, checker.Options{}) // all levels
//
// Package record records a history from any client's calls, and package format reads one from a file.
// Package linear checks linearizability.
//
// # Definitions
//
// A node is a transaction or a standalone operation. A swap is a read and a write in one
// node, and a deletion is a write. The initial state, in which every key is absent, comes before
// everything. These relations matter:
//
//	so   session order: a comes before b in one session
//	wr   reads-from: b returned a write of a. A list read reads from all of its appends
//	tk   token: b was sent with a token that a was the first to receive without having sent it
//	co   causal order: (so ∪ wr ∪ tk)⁺, the causal past of each node
//
// The ten weak levels below require that co has no cycle, and that each read returns the last write of its own node
// so far, or else the last write of another node that did not fail. The reads of a list are prefixes of
// one order of its appends, which co does not contradict. If several writes fit a read, a level holds
// if it holds for some choice.
//
// Let a read in the node n return w, and let t be another node that writes the key. The levels differ
// in when t is visible to the read, and in the consequences.
//
// Three levels require one order of all nodes that contains co, and has each visible t before w:
//
//	ReadCommitted      an earlier read of n read from t
//	ReadAtomic         t wr n, t so n, or t tk n
//	CausalConvergence  t co n
//
// Five levels only forbid a visible t that is newer than w: w co t, or a list misses t's element. Here
// u is a node that n or its session has read from, and g one whose token they have used:
//
//	Causal                  t co n
//	LevelReadYourWrites     t so n; or t is of g's session, and is g or t co g
//	LevelMonotonicReads     the session has read the key from t. Nor may it read w, another write, and w again
//	LevelMonotonicWrites    t is of u's session, and t co u; or t is u and writes several keys
//	LevelWritesFollowReads  t co u or t co g, and t is not in the session of that node
//
// Two levels require for each session an order in which each of its reads returns the last write:
//
//	PRAM          the order contains so, and wr and tk as far as they lead into the session
//	CausalMemory  the order contains co
//
// Causal memory and causal convergence are incomparable: a last-writer-wins store legally produces
// histories that causal memory forbids. PRAM ignores the reads of other sessions, so it does
// not imply the session guarantees, which define "newer" by co.
//
// The isolation levels require an execution in which each transaction reads from one snapshot:
//
//	SnapshotIsolation  of two transactions that write a key, one commits before the other takes its snapshot
//	Serializable       of any two transactions, one does
//
// Their strong session variants also require that a snapshot contains the transactions that precede it
// by so and tk. StrictSerializable adds real time. ReadUncommitted forbids only G0 cycles, duplicate
// elements, and values that no transaction wrote.
//
// # Outcomes
//
// An acknowledged node happened. A failed one did not, and is ignored. An indeterminate one (the
// client gave up waiting) happened if a node that happened read from it. It inherits the past of its
// session, but is not in the past of the session's later nodes. Its reads are ignored, except for the
// expected version of a swap. Its writes need no version: see Operation.Version for the reads that they
// match.
//
// # Algorithm
//
// The nodes are numbered in an order that contains co, as close to history order as possible. This
// order explains most reads: no other write of the key lies between the source and the read. For the
// rest, a pass with vector clocks finds the visible writes. Only where one of them comes after the
// source are all conflicts collected, and searched for a cycle. Time is O(n·k) for n operations and k
// sessions that are active at a time, without recursion.
//
// # Reading order
//
//	history.go                    the input; list.go for the results of list reads
//	level.go                      the consistency and isolation levels
//	verdict.go                    the result for one level; report.go for several levels
//	judge.go                      Judge and Check: selecting the levels and their algorithms
//	check_causal.go               CheckCausal, and the steps from a history to a verdict
//	budget.go                     the limits on memory and steps
//	history_index.go              validating and indexing a history
//	version_table.go              matching reads to writes; unversioned_writes.go for writes without a version
//	tokens.go                     finding the operation that first received each token
//	dependency_links.go           the dependencies of each transaction; list_order.go for the order of appends
//	causal_graph.go               the transactions in topological order; vector_clocks.go has their clocks
//	causal_convergence.go         checking causal convergence
//	write_conflicts.go            constraints on the order of writes, and their cycles
//	read_committed_atomic.go      checking read committed and read atomic
//	stale_reads.go                checking Causal and the session guarantees
//	pram_causal_memory.go         checking PRAM and causal memory
//	ambiguous_reads.go            reads that match several writes
//	ambiguous_reads_search.go     the exhaustive search for their writes
//	ambiguous_guess.go            the heuristic that guesses their writes by replaying the history
//	ambiguous_guess_plan.go       the order of that replay
//	ambiguous_guess_pick.go       picking a write for one read
//	ambiguous_guess_backtrack.go  detecting and undoing wrong guesses
//	witness.go                    the witness of a violation
//	witness_path.go               finding its shortest path; witness_shrink.go minimizes cycles
//	invalid_reads.go              reads that no level allows
//	lost_updates.go               lost updates, which most levels allow
//	anomalies.go                  Elle's anomalies; cycles: internal/adya
//	anomaly_lists.go              dependencies from lists; anomaly_registers.go for registers
//	anomaly_order_edges.go        dependencies from sessions, tokens and real time
//	anomaly_explain.go            the explanation of each anomaly; anomaly_format.go has the helpers
//	isolation.go                  deciding the isolation levels; isolation_witness.go minimizes their witnesses
//	explain.go                    explaining a verdict; explain_report.go for a report
//	explain_operations.go         formatting operations; explain_transactions.go for transactions
//	explain_name.go               recognizing a non-repeatable read in the witness of any level
//	stream.go                     Stream, the incremental check
//	stream_window.go              the operations that a stream retains
//	stream_proof.go               the proof that a stream is consistent; stream_proof_order.go orders its writes
//	stream_recheck.go             a history that fits in memory although its check does not
//	stream_evict.go               evicting operations; stream_evictionlog.go remembers them
//	stream_violations.go          violations that do not depend on evicted operations
//	replica_agreement.go          CheckAgreement, which compares the contents of replicas
//	lost_writes.go                CheckNothingLost, which finds lost writes; lost_writes_explain.go explains them
//
// # Sources
//
// A. Bouajjani, C. Enea, R. Guerraoui, J. Hamza: On Verifying Causal Consistency, POPL 2017 (the three
// causal levels, and the names of patterns). R. Biswas, C. Enea: On the Complexity of Checking
// Transactional Consistency, OOPSLA 2019 (the levels of transactions). AWDIT: An Optimal Weak Database
// Isolation Tester, PLDI 2025 (the last visible write of each session suffices). D. Terry et al.:
// Session Guarantees for Weakly Consistent Replicated Data, PDIS 1994. Polygraphs and their pruning:
// Cobra (OSDI 2020), PolySI (VLDB 2023), and VeriStrong for repeated values.
package checker
