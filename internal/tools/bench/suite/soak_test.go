package suite

import (
	"io"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
)

func TestSoakVerdict(t *testing.T) {
	a := soakResponse{outcome: checker.Acknowledged, value: "a"}
	b := soakResponse{outcome: checker.Acknowledged, value: "b"}
	for _, test := range []struct {
		name    string
		final   []soakResponse
		failed  int
		problem string
		want    string // part of the error, or "" for success
	}{
		{name: "healthy", final: []soakResponse{a, a}, failed: maxFailedPercent},
		{name: "replicas differ", final: []soakResponse{a, b}, want: "incorrect"},
		{name: "final read fails", final: []soakResponse{{outcome: checker.Failed}}, want: "incorrect"},
		{name: "unavailable", failed: maxFailedPercent + 1, want: "requests failed"},
		{name: "reshard fails", problem: "timeout", want: "timeout"},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newSoakTest(io.Discard)
			if err := s.stream.Add(checker.Operation{Kind: checker.Write, Key: "k", Value: "a", Version: "a", Outcome: checker.Acknowledged}); err != nil {
				t.Fatal(err)
			}
			s.requests, s.unavailable = 100, test.failed
			s.faults = []faultRecord{{name: "reshard", problem: test.problem}}
			s.checkFinalReads(0, test.final)
			if err := s.reportVerdict(); (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
				t.Errorf("got error %v, want %q", err, test.want)
			}
		})
	}
}
