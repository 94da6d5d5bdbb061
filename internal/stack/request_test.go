//go:build !js && !wasip1

package stack

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func TestParseSetting(t *testing.T) {
	s := Scenario{nodes: 3}
	for flag, want := range map[string]string{"setting=strong": "", "setting=available": "setting=available"} {
		r, err := s.ParseRequest(&lab.Operation{}, []string{"read", "n0"}, []string{flag})
		if err != nil {
			t.Fatalf("%s: %v", flag, err)
		}
		if _, got := r.Text(); got != want {
			t.Errorf("%s: got the flags %q, want %q", flag, got, want)
		}
	}
	if _, err := s.ParseRequest(&lab.Operation{}, []string{"read", "n0"}, []string{"setting=weak"}); err == nil {
		t.Error("setting=weak was accepted")
	}
}
