package core_test

import (
	"math"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// counterModel adds commands to a model's actions. Each increments one counter, so their results show their order.
type counterModel struct {
	*model
	floors   map[core.RequestID]int // the highest result that was acknowledged when a command was sent
	results  map[int]bool
	highest  int
	rejected int // commands rejected with the guarantee that nothing was written
}

func (m *counterModel) increment(name string) core.RequestID {
	write := wire.Write{Changes: []wire.Change{{Key: "n", Action: wire.Add, Amount: 1, Bounds: &wire.Bounds{Max: math.MaxInt32}}}}
	m.floors[m.request+1] = m.highest
	return m.do(name, core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &write)})
}

// deliverRounds delivers the messages in flight, then their responses, and so on.
func (m *counterModel) deliverRounds(count int) {
	for range count {
		round := m.inflight
		m.inflight = nil
		for _, e := range round {
			m.deliver(e)
		}
		m.advance(0) // wakes the nodes that have work left
	}
}

// reply checks that each result is unique, and exceeds those that were acknowledged before its command was sent.
func (m *counterModel) reply(name string, r core.Response, token string) {
	floor, isCommand := m.floors[r.ID]
	switch {
	case !isCommand:
		m.model.reply(name, r, token)
	case r.Status == wire.StatusAnswered:
		outcome, _ := wire.ReadOutcome(r.Value)
		result, _ := strconv.Atoi(string(outcome.Effects[0].Value))
		if result <= floor || m.results[result] {
			m.t.Fatalf("%s returns %d; %d was acknowledged earlier, and all results are %v", name, result, floor, m.results)
		}
		m.results[result], m.highest = true, max(m.highest, result)
	case r.Status != wire.StatusUnknown:
		m.rejected++
	}
}

// TestCommandsAtRandom checks that commands are linearizable under random faults, that none is applied twice or after
// its rejection, and that the log makes progress once the faults end.
func TestCommandsAtRandom(t *testing.T) {
	runs, committed := 0, 0
	rapid.Check(t, func(rt *rapid.T) {
		m := &counterModel{model: newModel(t, rt, false), floors: map[core.RequestID]int{}, results: map[int]bool{}}
		m.hooks.replied = m.reply
		actions := m.actions()
		for _, name := range []string{"put again", "get again", "increment"} {
			actions[name] = func(t *rapid.T) {
				if rapid.Bool().Draw(t, "recover") { // faults accumulate, and most would prevent any commit
					m.clearFaults()
					m.held["*->*"] = true
				}
				m.increment(m.running())
				m.deliverRounds(10 - rapid.IntRange(0, 10).Draw(t, "rounds left")) // enough for a forward, an election and a commit
			}
		}
		rt.Repeat(actions)
		runs, committed = runs+1, committed+len(m.results)
		m.heal()
		last := m.increment(m.node())
		m.advance(time.Second)
		if m.replies[last].Status != wire.StatusAnswered || m.highest > len(m.floors)-m.rejected {
			rt.Fatalf("the counter is %d after %d commands, of which %d were rejected; the last: %s", m.highest, len(m.floors), m.rejected, m.answer(last))
		}
	})
	if committed < runs/2 {
		t.Errorf("only %d commands were committed in %d runs", committed, runs)
	}
}
