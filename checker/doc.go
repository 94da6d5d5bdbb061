// Package checker checks which consistency levels a recorded history of a key-value store satisfies,
// and explains each violation. It depends only on the standard library.
//
//	checker.Check(t, history)                        // in a test: causal convergence
//	checker.Check(t, history, checker.ReadAtomic)    // or other levels
//	report, err := checker.Judge(history, checker.Options{}) // all levels that apply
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
// Every level requires that co has no cycle, and that each read returns the last write of its own node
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
//	history.go, list.go                the input
//	level.go, verdict.go               levels and results; report.go for several levels
//	judge.go                           Judge and Check: selecting the levels and their algorithms
//	check.go, budget.go                CheckCausal, the steps from a history to a verdict, and their limits
//	index.go, versions.go              validating and indexing a history; matching reads to writes
//	unversioned.go, tokens.go          matching reads to writes without a version; the origin of a token
//	links.go, list_order.go            the dependencies of each transaction; the order of appends
//	graph.go, vector_clocks.go         the nodes in topological order; their vector clocks
//	converge.go, conflicts.go          causal convergence; conflicts between writes, and their cycles
//	isolation.go                       read committed and read atomic
//	stale.go                           causal, and the session guarantees
//	views.go                           PRAM and causal memory
//	choose.go, choose_search.go        reads that match several writes; the exhaustive search
//	guess.go, guess_plan.go            the heuristic replay that guesses their writes; its order
//	guess_pick.go, guess_backtrack.go  picking a write for a read; undoing wrong picks
//	witness.go, shortest_path.go       the shortest witness of a violation; shrink.go minimizes cycles
//	invalid_reads.go                   reads that no level allows
//	lost_updates.go                    lost updates, which most levels allow
//	anomalies.go                       Elle's anomalies and the three levels they decide; cycles: internal/adya
//	anomaly_lists.go                   dependencies from lists; anomaly_registers.go for registers
//	anomaly_order.go                   dependencies from sessions, tokens and real time
//	anomaly_explain.go                 the explanation of each anomaly; anomaly_format.go has the helpers
//	explain.go, explain_report.go      explanations of verdicts and of reports; times: internal/timetext
//	explain_operations.go              their text for operations; explain_transactions.go for transactions
//	stream.go, stream_window.go        Stream, the incremental check; the operations that it retains
//	stream_proof.go, stream_arcs.go    the proof that a stream is consistent; its write order
//	stream_whole.go                    a history that fits in memory although its check does not
//	stream_evict.go                    evicting operations; stream_evictionlog.go remembers them
//	stream_violations.go               violations that do not depend on evicted operations
//	agreement.go                       CheckAgreement: do the replicas hold the same data?
//	final.go, final_explain.go         CheckNothingLost: was any acknowledged write lost?
//
// # Sources
//
// A. Bouajjani, C. Enea, R. Guerraoui, J. Hamza: On Verifying Causal Consistency, POPL 2017 (the three
// causal levels, and the names of patterns). R. Biswas, C. Enea: On the Complexity of Checking
// Transactional Consistency, OOPSLA 2019 (the levels of transactions). AWDIT: An Optimal Weak Database
// Isolation Tester, PLDI 2025 (the last visible write of each session suffices). D. Terry et al.:
// Session Guarantees for Weakly Consistent Replicated Data, PDIS 1994.
package checker
