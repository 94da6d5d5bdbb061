package tier

import "testing"

func TestChoose(t *testing.T) {
	tests := []struct {
		name              string
		hasPattern, short bool
		want              level
	}{
		{want: quick},
		{short: true, want: quick},
		{name: "long", want: long},
		{name: "long", short: true, want: slow},
		{hasPattern: true, want: full},
		{hasPattern: true, short: true, want: slow},
		{name: "quick", hasPattern: true, want: quick},
	}
	for _, test := range tests {
		if got, err := choose(test.name, test.hasPattern, test.short); got != test.want || err != nil {
			t.Errorf("%+v: got %d, %v", test, got, err)
		}
	}
	if _, err := choose("all", false, false); err == nil {
		t.Error("an unknown tier is accepted")
	}
}
