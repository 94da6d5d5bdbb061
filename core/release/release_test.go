package release

import "testing"

func TestParse(t *testing.T) {
	for text, want := range map[string]Number{
		"0.1.0": V010, "0.4.0": V040, "0.10.2": 10_002, "1.0.0": 1_000_000,
		"": 0, "0.4": 0, "0.4.0.0": 0, "0.0.4.0": 0, "v0.4.0": 0, "0.04.0": 0, "0.4.x": 0, "0.4.-1": 0, "0.0.1000": 0, "9999.0.0": 0,
	} {
		if got := Parse(text); got != want {
			t.Errorf("%q is read as %d, want %d", text, got, want)
		}
	}
}

func TestTable(t *testing.T) {
	all := All()
	if last := all[len(all)-1]; last.Number != Current {
		t.Errorf("the table ends with %v, want %v", last.Number, Current)
	}
	for i, r := range Earlier() {
		if next := all[i+1]; r.Commit == "" || r.Number >= next.Number || r.Date > next.Date {
			t.Errorf("%v lacks its commit, or does not come before %v", r, next)
		}
	}
}
