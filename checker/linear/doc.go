// Package linear decides whether a history is linearizable: whether each operation can have taken effect atomically
// at one moment between its request and its response.
//
//	report, err := checker.Judge(history, checker.Options{Linearizer: linear.Judge})
//	linear.Check(t, history) // in a test
//
// # Definition
//
// A history is linearizable if its transactions and standalone operations have a total order in which each observes
// the state left by the earlier ones. The order respects real time, session order and tokens. Equal times count as
// overlapping, except within a session or along a token.
//
//   - An Indeterminate operation takes effect at any time after its request, or never.
//   - An Unmet swap finds a version other than the expected one. In an Unmet transaction, one swap does.
//   - A Write replaces a list with a single element, and a Delete empties it.
//   - Unless the history is Exact, a version that no write has matches the Indeterminate writes without a version
//     whose value was read with it. If a missing value makes that impossible to determine, the read is ignored, and
//     the history is at best undecided.
//
// A history without times is undecided. So is one in which a request was sent before the previous request of its
// session returned, or before its token was issued.
//
// # Algorithm
//
// Porcupine searches for the order. For each state that it visits it keeps a set as large as its input, so it is
// never given a long history. The history is partitioned by key, and each partition is cut into windows of a few dozen
// operations. Porcupine enumerates the orders of one window, and all configurations that are possible at its end are
// carried into the next. The model rejects each step for which another one is provably as good.
//
// Limits.Steps bounds the main search, and separately the searches for the culprit (the first response that no order
// explains) and for a small witness. Limits.Bytes bounds the live memory in addition to the history; the garbage
// collector needs its usual headroom on top.
//
// # Reading order
//
//	judge.go           Judge and Check; the limits, and how partitions share them
//	timeline.go        transactions, their times, and the order that times do not show
//	unversioned.go     matching reads to writes without a version
//	partition.go       which keys must be searched together
//	model.go           keys, versions and lists as numbers; the effects of an operation
//	plan.go            facts derived without a search, mainly about unknown outcomes
//	search.go          the search from window to window
//	window.go          one window, as a model for porcupine; task_set.go has its sets
//	window_moves.go    which steps are worth trying
//	relaxation.go      relaxed versions of a partition, used to diagnose a violation
//	witness.go         the culprit, and the operations needed to show the violation
//	explain_values.go  the values that the culprit could have read
//	explain.go         the explanation; explain_format.go has the helpers
package linear
