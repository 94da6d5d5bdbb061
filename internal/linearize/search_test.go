package linearize

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// request is the input of all test models. Value is unique in a history.
type request struct{ kind, client, value int }

// object is a sequential data type, whose states are comparable.
type object struct {
	name    string
	initial any
	apply   func(state any, r request) (next any, output int)
}

var objects = []object{
	{"register", 0, func(state any, r request) (any, int) {
		if r.kind%2 == 0 {
			return r.value, 0
		}
		return state, state.(int)
	}},
	{"compare-and-set", 0, func(state any, r request) (any, int) {
		switch {
		case r.kind%3 == 0:
			return r.value % 5, 0
		case r.kind%3 == 1 && state == r.value/5%5:
			return r.value % 5, -1
		}
		return state, state.(int)
	}},
	{"counter", 0, func(state any, r request) (any, int) {
		if r.kind%2 == 0 {
			return state.(int) + 1, 0
		}
		return state, state.(int)
	}},
	{"sum", 0, func(state any, r request) (any, int) { return state.(int) + r.value%7, state.(int) }},
	{"lock", [2]int{}, func(state any, r request) (any, int) {
		holder, token := state.([2]int)[0], state.([2]int)[1]
		switch {
		case r.kind%2 == 0 && holder == 0:
			return [2]int{r.client + 1, token + 1}, token + 1
		case r.kind%2 == 1 && holder == r.client+1:
			return [2]int{0, token}, 0
		}
		return state, -1
	}},
	{"queue", "", func(state any, r request) (any, int) {
		switch queue := []rune(state.(string)); {
		case r.kind%2 == 0:
			return string(append(queue, rune(r.value))), 0
		case len(queue) > 0:
			return string(queue[1:]), int(queue[0])
		}
		return state, -1
	}},
}

func (o object) model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return o.initial },
		Step: func(state, input, output any) (bool, any) {
			next, want := o.apply(state, input.(request))
			return output == nil || output == want, next
		},
	}
}

const end = math.MaxInt32

// history returns a linearizable history of three clients, in which about the given percentage of the operations is
// open. Half of those take effect, some of them long after their call.
func (o object) history(seed uint64, size, percentOpen int) []porcupine.Operation {
	random := rand.New(rand.NewPCG(seed, 0))
	history := make([]porcupine.Operation, size)
	var free [3]int64
	var effective []*porcupine.Operation // Metadata is the time of the effect
	for i := range history {
		client := i % len(free)
		call := free[client] + 1 + random.Int64N(100)
		effect := call + random.Int64N(20)
		free[client] = effect + random.Int64N(20)
		history[i] = porcupine.Operation{ClientId: client, Input: request{random.IntN(6), client, i + 1}, Call: call, Return: free[client]}
		if random.IntN(100) < percentOpen {
			if history[i].Return = end + 1; random.IntN(2) == 0 {
				continue
			}
			if random.IntN(4) == 0 {
				effect += random.Int64N(500)
			}
		}
		history[i].Metadata = effect
		effective = append(effective, &history[i])
	}
	slices.SortStableFunc(effective, func(a, b *porcupine.Operation) int { return cmp.Compare(a.Metadata.(int64), b.Metadata.(int64)) })
	state := o.initial
	for _, op := range effective {
		if state, op.Output = o.apply(state, op.Input.(request)); op.Return > end {
			op.Output = nil
		}
	}
	return history
}

// corrupt gives a completed operation the output of another one.
func corrupt(history []porcupine.Operation, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1))
	for range 100 {
		a, b := &history[random.IntN(len(history))], &history[random.IntN(len(history))]
		if a.Output != nil && b.Output != nil && a.Output != b.Output {
			a.Output = b.Output
			return
		}
	}
}

// TestAgreesWithPorcupine compares the verdicts on histories that are small enough for porcupine.
func TestAgreesWithPorcupine(t *testing.T) {
	tier.Slow(t)
	for _, o := range objects {
		verdicts := map[porcupine.CheckResult]int{}
		for seed := range uint64(1000) {
			history := o.history(seed, 6+int(seed%9), 40)
			if seed%8 > 0 {
				corrupt(history, seed)
			}
			want := porcupine.CheckOperationsTimeout(o.model(), history, 0)
			if got := Check(o.model(), history, end, 1<<24); got != want {
				t.Fatalf("%s, seed %d: got %s, want %s", o.name, seed, got, want)
			}
			verdicts[want]++
		}
		if verdicts[porcupine.Ok] < 30 || verdicts[porcupine.Illegal] < 30 {
			t.Errorf("%s: the histories are too uniform: %v", o.name, verdicts)
		}
	}
}

// TestManyOpenOperations checks histories of 150 operations with about 45 open ones, far too many for porcupine.
func TestManyOpenOperations(t *testing.T) {
	for _, o := range objects {
		for seed := range uint64(10) {
			if got := Check(o.model(), o.history(seed, 150, 30), end, 200_000); got != porcupine.Ok {
				t.Errorf("%s, seed %d: got %s for a linearizable history", o.name, seed, got)
			}
		}
	}
}

// TestLongOutage checks a counter of which 100 open increments have taken effect between two reads.
func TestLongOutage(t *testing.T) {
	var history []porcupine.Operation
	for i := range int64(140) {
		history = append(history, porcupine.Operation{Input: request{kind: 0}, Call: 2 * i, Return: end + 1})
		if sum, isRead := map[int64]int{9: 5, 19: 10, 39: 20, 139: 120}[i]; isRead {
			history = append(history, porcupine.Operation{Input: request{kind: 1}, Output: sum, Call: 2*i + 1, Return: 2*i + 1})
		}
	}
	if got := Check(objects[2].model(), history, end, 100_000); got != porcupine.Ok {
		t.Errorf("got %s", got)
	}
}

// TestLateViolation checks that an impossible last response is proved wrong, which needs an exhaustive search.
func TestLateViolation(t *testing.T) {
	for _, o := range objects[:3] {
		history := append(o.history(1, 150, 30), porcupine.Operation{Input: request{kind: 5}, Output: 1000, Call: end - 1, Return: end})
		if got := Check(o.model(), history, end, 1_000_000); got != porcupine.Illegal {
			t.Errorf("%s: got %s", o.name, got)
		}
		if got := Check(o.model(), history, end, 500); got != porcupine.Unknown {
			t.Errorf("%s: got %s with a budget that is too small", o.name, got)
		}
	}
}

// TestClientOrder checks a read that begins at the instant at which a write returns.
func TestClientOrder(t *testing.T) {
	for reader, want := range []porcupine.CheckResult{porcupine.Illegal, porcupine.Ok} {
		history := []porcupine.Operation{
			{ClientId: 0, Input: request{kind: 0, value: 7}, Output: 0, Call: 1, Return: 2},
			{ClientId: reader, Input: request{kind: 1}, Output: 0, Call: 2, Return: 3},
		}
		if got := Check(objects[0].model(), history, end, 100); got != want {
			t.Errorf("a stale read by client %d: got %s, want %s", reader, got, want)
		}
	}
}

// TestNondeterministicModel checks a model with Equal and StepContext, whose states cannot be compared with ==.
func TestNondeterministicModel(t *testing.T) {
	lossy := porcupine.NondeterministicModel{
		Init: func() []any { return []any{0} },
		Step: func(state, input, output any) []any {
			if input == "add one or two" {
				return []any{state.(int) + 1, state.(int) + 2}
			}
			return slices.DeleteFunc([]any{state}, func(state any) bool { return state != output })
		},
	}
	for sum, want := range map[int]porcupine.CheckResult{0: porcupine.Ok, 3: porcupine.Ok, 5: porcupine.Illegal} {
		history := []porcupine.Operation{
			{Input: "add one or two", Call: 1, Return: end + 1},
			{Input: "add one or two", Call: 2, Return: end + 1},
			{Input: "read", Output: sum, Call: 3, Return: 4},
		}
		if got := Check(lossy.ToModel(), history, end, 1000); got != want {
			t.Errorf("a sum of %d: got %s, want %s", sum, got, want)
		}
	}
}
