package merge

import "testing"

func spellings(texts ...string) (elements [][]byte) {
	for _, text := range texts {
		elements = append(elements, []byte(text))
	}
	return elements
}

func TestElementsAreComparedByValue(t *testing.T) {
	const stored = `["caf\u00e9",2,2.0,9007199254740992,9007199254740993,{"b":1,"a":2}]`
	s, _ := Found(Rank{Clock: 1}, []byte(stored))
	if got := string(s.Value()); got != stored {
		t.Errorf("an existing set reads as %s, want %s", got, stored)
	}
	remove := spellings(`"café"`, `20e-1`, `2`, `9007199254740992.0`, `"missing"`)
	if got := s.Count(remove); got != 3 {
		t.Errorf("Count = %d, want 3", got)
	}
	s.Amend(Mark{Author: 1, Seq: 1, Time: 2}, spellings(`{"a":2,"b":1}`, `10`, `10.0`), remove)
	if got, want := string(s.Value()), `[10,9007199254740993,{"a":2,"b":1}]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestConcurrentSpellingsAreOneElement(t *testing.T) {
	var a, b State
	a.Amend(Mark{Author: 1, Seq: 1, Time: 1}, spellings(`"&"`, `1.50`), nil)
	b.Amend(Mark{Author: 2, Seq: 1, Time: 2}, spellings(`"\u0026"`, `1.5`), nil)
	for _, s := range []State{Join(&a, &b), Join(&b, &a)} {
		if got, want := string(s.Value()), `["&",1.5]`; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		s.Amend(Mark{Author: 3, Seq: 1}, nil, spellings(`"&"`, `1.5`))
		for _, old := range []*State{&a, &b} {
			if merged := Join(&s, old); string(merged.Value()) != "[]" {
				t.Errorf("after the removal, got %s", merged.Value())
			}
		}
	}
}
