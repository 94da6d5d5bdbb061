package linear

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/base/bounded"
)

// violationDiagnoser explains a violation by checking relaxations, which are weaker forms of the violating part of the
// history. If a relaxation is not linearizable, neither is the part.
type violationDiagnoser struct {
	*timeline
	*partModel
	stride      int
	steps, room int64
	responses   []int32 // the tasks that returned, in response order
	rank        []int32 // by task: its index in responses, or len(responses)
}

// relaxation is a weaker form of a part: the part as it was known after one of its responses. Tasks that were still
// open then have an unknown outcome. A task that is not kept is reduced to a write that may have taken effect within
// its interval.
type relaxation struct {
	last    int // an index into responses
	kept    func(*searchTask) bool
	effects []keyEffect // of the last task, if they are not its own
	waived  []int32     // operations whose reads are ignored
}

func (q relaxation) ignoresRead(e keyEffect) bool { return slices.Contains(q.waived, e.operation) }

func keepAllTasks(*searchTask) bool { return true }

func newViolationDiagnoser(t *timeline, m *partModel, stride int, steps, room int64) *violationDiagnoser {
	in := &violationDiagnoser{timeline: t, partModel: m, stride: stride, steps: steps, room: room}
	for i := range m.tasks {
		if m.tasks[i].mode != unknown {
			in.responses = append(in.responses, int32(i))
		}
	}
	slices.SortStableFunc(in.responses, func(a, b int32) int { return cmp.Compare(m.tasks[a].ret, m.tasks[b].ret) })
	in.rank = slices.Repeat([]int32{int32(len(in.responses))}, len(m.tasks))
	for rank, id := range in.responses {
		in.rank[id] = int32(rank)
	}
	return in
}

// responseAt returns the task with the given rank among the responses.
func (in *violationDiagnoser) responseAt(rank int) *searchTask { return &in.tasks[in.responses[rank]] }

// tasksCalledBy returns the tasks that had been called by the time of the response with rank last.
func (in *violationDiagnoser) tasksCalledBy(last int) []searchTask {
	return in.tasks[:exponentialSearch(0, len(in.tasks),
		func(i int) bool { return in.tasks[i].call > in.responseAt(last).ret })]
}

func (in *violationDiagnoser) hasReturned(t *searchTask, last int) bool {
	return int(in.rank[t.id]) <= last
}

func (in *violationDiagnoser) operationOf(e keyEffect) *checker.Operation {
	return &in.history.Operations[e.operation]
}

// checkRelaxation checks a relaxation. It spends at most half of the remaining steps, so that a hard one leaves some
// for others.
func (in *violationDiagnoser) checkRelaxation(q relaxation) checker.Status {
	steps := in.steps / 2
	if steps < int64(len(in.tasks)) {
		return checker.Undecided
	}
	budget := bounded.Budget{Steps: steps - int64(len(in.tasks)), Bytes: in.room}
	status, _ := in.searchForOrder(in.tasksFor(q), in.stride, &budget)
	in.steps -= steps - max(budget.Steps, 0)
	return status
}

func (in *violationDiagnoser) isViolated(q relaxation) bool {
	return in.checkRelaxation(q) == checker.Violated
}

// tasksFor returns the tasks of a relaxation.
func (in *violationDiagnoser) tasksFor(q relaxation) []searchTask {
	known := in.tasksCalledBy(q.last)
	start := afterAllTimes // the first call that is kept
	if i := indexOfFirstKept(known, q.kept); i >= 0 {
		start = known[i].call
	}
	register := in.keys == 1 && !slices.ContainsFunc(known, func(t searchTask) bool {
		return slices.ContainsFunc(t.effects, func(e keyEffect) bool { return e.kind == add })
	})
	offered := make([]bool, 2*len(in.last))
	tasks := make([]searchTask, 0, len(known))
	for i := range known {
		t, kept, answered := known[i], q.kept(&known[i]), in.hasReturned(&known[i], q.last)
		if (!kept || !answered) && !t.hasWrite() {
			continue
		}
		switch {
		case !answered:
			t.mode, t.ret = unknown, afterAllTimes
			t.effects = copyWithout(t.effects, func(e keyEffect) bool { return !in.operationOf(e).Kind.Writes() })
		case !kept:
			t.mode = possible
		case t.id == in.responses[q.last] && q.effects != nil:
			t.effects = q.effects
		}
		t.effects = copyWithout(t.effects, func(e keyEffect) bool { return !e.isWrite() && (!kept || q.ignoresRead(e)) })
		if len(t.effects) == 0 {
			continue
		}
		if t.after = nil; kept {
			t.after = in.keptPredecessors(&known[i], q)
		}
		if register && t.mode == possible && t.ret < start {
			// Only the last write before the kept tasks matters, so one per content is enough.
			at := len(in.last) + int(t.effects[len(t.effects)-1].content)
			if offered[at] {
				continue
			}
			offered[at] = true
		}
		tasks = append(tasks, t)
	}
	return tasks
}

// keptPredecessors returns the tasks that relaxation q keeps and that must precede t, either directly or through
// omitted tasks of t's session.
func (in *violationDiagnoser) keptPredecessors(t *searchTask, q relaxation) (before []int32) {
	session := func(t *searchTask) int { return in.operationOf(t.effects[0]).Session }
	lost := func(id int32) bool { return !in.hasReturned(&in.tasks[id], q.last) || !q.kept(&in.tasks[id]) }
	before = copyWithout(t.after, lost)
	for {
		at := slices.IndexFunc(t.after, func(id int32) bool {
			return id < t.id && session(&in.tasks[id]) == session(t)
		})
		if at < 0 {
			return before
		}
		if t = &in.tasks[t.after[at]]; !lost(t.id) {
			if slices.Contains(before, t.id) {
				return before
			}
			return append(slices.Clip(before), t.id)
		}
	}
}

func indexOfFirstKept(tasks []searchTask, kept func(*searchTask) bool) int {
	for i := range tasks {
		if kept(&tasks[i]) {
			return i
		}
	}
	return -1
}

// copyWithout is like slices.DeleteFunc, but does not modify its argument.
func copyWithout[E any](all []E, unwanted func(E) bool) []E {
	if !slices.ContainsFunc(all, unwanted) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), unwanted)
}

// exponentialSearch returns the first number in [from, to) for which the monotone predicate holds, or to. It uses
// exponential search, trying numbers near from first.
func exponentialSearch(from, to int, holds func(int) bool) int {
	for leap := 1; from < to; leap = min(2*leap, to) {
		try := from + min(leap-1, (to-from)/2)
		if holds(try) {
			to = try
		} else {
			from = try + 1
		}
	}
	return from
}
