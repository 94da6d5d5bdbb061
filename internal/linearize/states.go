package linearize

import (
	"context"

	"github.com/anishathalye/porcupine"
)

// state is a state of the model. Equal states have the same address, so the search compares them without the model.
type state struct {
	value   any
	effects []*state // the results of states.step for the first open operations
}

// states calls the model's functions, and charges them to the budget.
type states struct {
	model  porcupine.Model
	known  map[any][]*state // by value, or by hash if the model has Equal
	budget int
}

func newStates(model porcupine.Model, budget int) *states {
	if step := model.StepContext; step != nil {
		model.Step = func(state, input, output any) (bool, any) { return step(context.Background(), state, input, output) }
	}
	return &states{model: model, known: map[any][]*state{}, budget: budget}
}

func (s *states) initial() *state { return s.intern(s.model.Init()) }

// step returns the state after an operation, or nil if the model rejects it.
func (s *states) step(before *state, o *operation) *state {
	s.budget--
	ok, after := s.model.Step(before.value, o.Input, o.Output)
	if !ok {
		return nil
	}
	return s.intern(after)
}

// effects returns the result of step for each of open, which must be a prefix of history.open.
func (s *states) effects(before *state, open []*operation) []*state {
	for len(before.effects) < len(open) {
		before.effects = append(before.effects, s.step(before, open[len(before.effects)]))
	}
	return before.effects[:len(open)]
}

func (s *states) intern(value any) *state {
	var key any
	switch {
	case s.model.Equal == nil:
		key = value
	case s.model.Hash != nil:
		key = s.model.Hash(value)
	}
	for _, known := range s.known[key] {
		if s.model.Equal == nil || s.model.Equal(known.value, value) {
			return known
		}
		s.budget--
	}
	fresh := &state{value: value}
	s.known[key] = append(s.known[key], fresh)
	return fresh
}

// classes groups the first open operations by their effects in the states seen so far. Operations of one class, such as
// the increments of a counter, are interchangeable. That is only a guess until the search has seen all its states.
type classes struct {
	of       []int  // by operation: the first operation of its class
	trusted  []bool // by class: the search has skipped a member in favor of another
	mistaken bool   // a trusted class was split, so the search must start again
	seen     map[*state]bool
}

func newClasses(operations int) *classes {
	return &classes{of: make([]int, operations), trusted: make([]bool, operations), seen: map[*state]bool{}}
}

// refine splits the classes whose members have different effects in a state.
func (c *classes) refine(in *state, effects []*state) {
	if c.seen[in] {
		return
	}
	c.seen[in] = true
	type behavior struct {
		class  int
		effect *state
	}
	split := map[behavior]int{}
	for i, class := range c.of {
		if effects[i] == effects[class] {
			continue
		}
		b := behavior{class, effects[i]}
		if _, ok := split[b]; !ok {
			split[b] = i
		}
		c.of[i], c.mistaken = split[b], c.mistaken || c.trusted[class]
	}
}

// takeMistake reports whether the search must start again, and prepares for that.
func (c *classes) takeMistake() bool {
	mistaken := c.mistaken
	c.mistaken = false
	clear(c.trusted)
	return mistaken
}
