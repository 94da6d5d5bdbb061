package workload

import (
	"reflect"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
)

func generated(seeds int) (all []Request) {
	shape := Shape{Nodes: 6, Failing: 1, Local: true, From: netsim.Second, To: 11 * netsim.Second, Round: netsim.Second, Probe: 16 * netsim.Second}
	for seed := range netsim.Seed(seeds) {
		shape.Consistency = []Consistency{"", Strong, AllSettings}[seed%3]
		shape.Revisions = seed%2 == 1
		shape.Strings = seed%3 == 1
		for _, o := range Generate(seed, shape) {
			all = append(all, o.Request.(Request))
		}
	}
	return all
}

// TestTextRoundTrip checks that every generated request, and each of its simpler forms, survives a capsule.
func TestTextRoundTrip(t *testing.T) {
	for _, r := range generated(30) {
		for _, form := range append(r.Simpler(), r) {
			if form == nil {
				continue
			}
			text, flags := form.Text()
			if parsed, err := Parse(strings.Fields(text), strings.Fields(flags)); err != nil || !reflect.DeepEqual(parsed, form) {
				t.Fatalf("%q %q parses to %+v, %v; want %+v", text, flags, parsed, err, form)
			}
		}
	}
}

// TestKeysGetEveryKindOfWrite checks that a number and a set get each of their actions in each mode.
func TestKeysGetEveryKindOfWrite(t *testing.T) {
	type use struct {
		key                          string
		action                       oracle.Action
		conditional, withID, several bool
	}
	seen := make(map[use]bool)
	for _, r := range generated(400) {
		for _, c := range r.Changes {
			seen[use{c.Key, c.Action, c.If != oracle.Always, r.ID != "", len(r.Changes) > 1}] = true
		}
	}
	for key, actions := range map[string][]oracle.Action{
		"n0": {oracle.Put, oracle.Delete, oracle.Add},
		"s0": {oracle.Put, oracle.Delete, oracle.Insert, oracle.Remove},
	} {
		for _, action := range actions {
			for mode := range 8 {
				if u := (use{key, action, mode&1 != 0, mode&2 != 0, mode&4 != 0}); !seen[u] {
					t.Errorf("never generated: %+v", u)
				}
			}
		}
	}
}

// TestTransactionsOfValues checks that transactions which need no quorum are sent both plain and as commands.
func TestTransactionsOfValues(t *testing.T) {
	seen := make(map[bool]bool)
	for _, r := range generated(30) {
		if len(r.Changes) > 1 && r.ID == "" && !oracle.NeedsQuorum(r.Changes) {
			seen[r.isPlain()] = true
		}
	}
	if !seen[true] || !seen[false] {
		t.Errorf("generated results of isPlain: %v, want both", seen)
	}
}

func TestParseErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                              "missing",
		"get n0":                        "unknown request",
		"read":                          "at least one key",
		"read k1":                       "unknown key",
		"write":                         "needs a key",
		"write n0 put 7":                "invalid change",
		"write n0 add 2":                "invalid change",
		"write s0 add 1":                "invalid change",
		"write n0 delete and n0 add 1":  "changed twice",
		`write l0 acquire "a" ttl=99`:   "unexpected",
		"write n0 delete if-absent|w=1": "w=1",
		"write n0 delete|w=1 quorum":    "w=1",
		"write n0 delete|plain":         "option w",
		"write n0 delete|w=1 id=auto":   "w=1",
		"write n0 delete|stream":        "id=auto",
		"watch|quorum":                  "does not apply",
		"write n0 delete|w=2":           "unknown option",
		"read n0|id=x":                  "does not apply",
		"list after=s1":                 "no key",
		"list limit=0":                  "positive",
		"watch end=n0":                  "does not apply",
		"write n0 touch":                "invalid change",
		"write n0 add 1 keep-ttl":       "invalid change",
		"resend":                        "id=NAME",
		"reshard 0":                     "positive",
	} {
		request, flags, _ := strings.Cut(text, "|")
		if _, err := Parse(strings.Fields(request), strings.Fields(flags)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got error %v, want one with %q", text, err, want)
		}
	}
}
