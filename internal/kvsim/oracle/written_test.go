package oracle

import "testing"

func TestCanResultIn(t *testing.T) {
	h := History{Calls: []Call{
		{Changes: []Change{{Key: "n0", Action: Put, Value: "10000000000000"}, {Key: "s0", Action: Put, Value: InitialSetValue("A-0")}}},
		{Changes: []Change{{Key: "n0", Action: Add, Value: "3"}, {Key: "s0", Action: Insert, Value: `"A-1"`}}},
		{Changes: []Change{{Key: "l0", Action: Acquire, Value: `"A-2"`}}},
	}}
	for _, test := range []struct {
		key, value string
		want       bool
	}{
		{"n0", "10000000000003", true},
		{"n0", "6", true},
		{"n0", "9", true},
		{"n0", "1", false},
		{"n0", "20000000000003", false},
		{"n1", "3", false},
		{"s0", `["=A-0","A-1"]`, true},
		{"s0", `["A-1","B-1"]`, false},
		{"s0", `["=B-0"]`, false},
		{"l0", `{"number":7,"holder":"A-2"}`, true},
		{"l0", `{"number":7,"holder":"B-2"}`, false},
	} {
		if got := h.CanResultIn(test.key, test.value); got != test.want {
			t.Errorf("%s = %s: got %t", test.key, test.value, got)
		}
	}
}
