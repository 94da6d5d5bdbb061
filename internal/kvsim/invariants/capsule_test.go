package invariants

import (
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/test/seeded"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestCapsuleIsTheSeed checks that a capsule survives formatting and parsing, and reproduces the run of its seed.
func TestCapsuleIsTheSeed(t *testing.T) {
	tier.Slow(t)
	for _, name := range ScenarioNames() {
		scenario, err := ScenarioNamed(name)
		if err != nil {
			t.Fatal(err)
		}
		runner := NewRunner(scenario)
		for seed := range seeded.Seeds(t, seeds(5)) {
			result := runner.Run(seed)
			recorded := lab.NewCapsule(scenario.System(), &result)
			text := recorded.Format()
			parsed, err := parseCapsule(text)
			if err != nil {
				t.Fatalf("%s, seed %d: %v\n%s", name, seed, err, text)
			}
			if diff := cmp.Diff(recorded, parsed, sameFaultGenerator); diff != "" {
				t.Errorf("%s, seed %d: it reads back differently: %s", name, seed, diff)
			}
			again := parsed.Run(nil)
			if again.Digest != result.Digest || parsed.DescribeMismatch(&again, false) != "" {
				t.Errorf("%s, seed %d: %016x becomes %016x", name, seed, result.Digest, again.Digest)
			}
		}
	}
}

// TestBranchIsInTheCapsule checks that a capsule with a branch is reproducible and differs from the run without it.
func TestBranchIsInTheCapsule(t *testing.T) {
	result := NewRunner(Standard()).Run(3)
	c := lab.NewCapsule(Standard().System(), &result)
	digests := map[uint64]bool{result.Digest: true}
	for seed := range netsim.Seed(5) {
		c.Branches = []netsim.Branch{{At: 30 * netsim.Second, Seed: 10 + seed}}
		future := c.Run(nil)
		c.Expect(&future)
		parsed, err := parseCapsule(c.Format())
		if err != nil {
			t.Fatal(err)
		}
		if again := parsed.Run(nil); parsed.DescribeMismatch(&again, false) != "" || digests[again.Digest] {
			t.Errorf("branch %d: %s, digest %016x", seed, parsed.DescribeMismatch(&again, false), again.Digest)
		}
		digests[future.Digest] = true
	}
}

const smallCapsule = `capsule 1
scenario standard
seed 7    # lucky
expect violated monotonic reads

operations
at 4s B-0 n2 get k0 within 3s fresh both
at 3s A-0 n1 put k0 {"a":[1,2]} within 2.5s
at 5s B-1 n2 delete k1 within 3s
faults
at 1s for 2s isolate n3 from n1,n2
`

func TestCapsuleIsEasyToWrite(t *testing.T) {
	c, err := parseCapsule(smallCapsule)
	if err != nil {
		t.Fatal(err)
	}
	if c.Seed != 7 || c.Phases != Standard().Phases || c.Verdict != lab.Violated || c.Rule != "monotonic reads" || c.Digest != 0 {
		t.Errorf("%+v", c)
	}
	if len(c.Faults) != 1 || c.Faults[0].Kind != netsim.Isolate || len(c.Operations) != 3 {
		t.Fatalf("%+v", c)
	}
	plan := planOfCase(&c.Case)
	a, b := plan[0], plan[1]
	if a.Client != 0 || a.Value != `{"a":[1,2]}` || a.Timeout != 2500*netsim.Millisecond || b.Client != 1 || !b.Fresh || !b.Both || b.Node != 1 {
		t.Errorf("%+v\n%+v", a, b)
	}
	result := c.Run(nil)
	if result.Verdict != lab.Holds || result.Operations != 3 {
		t.Errorf("%+v", result)
	}
	if differs := c.DescribeMismatch(&result, false); differs != "expected \"violated monotonic reads\", got \"holds\"" {
		t.Error(differs)
	}
}

// TestCapsuleEncodings parses capsules with the encodings and line endings that editors produce.
func TestCapsuleEncodings(t *testing.T) {
	want, err := parseCapsule(smallCapsule)
	if err != nil {
		t.Fatal(err)
	}
	windows := "\ufeff" + strings.ReplaceAll(smallCapsule, "\n", "\r\n")
	if got, err := parseCapsule(windows); err != nil || !cmp.Equal(got, want) {
		t.Errorf("with a byte order mark and CRLF: %v, %s", err, cmp.Diff(want, got))
	}
	const inUTF16 = "lab: the capsule is in UTF-16; save it as UTF-8"
	for _, text := range []string{"\xff\xfec\x00a\x00", "\xfe\xff\x00c\x00a", "c\x00a\x00", "\x00c\x00a"} {
		if _, err := parseCapsule(text); err == nil || err.Error() != inUTF16 {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestCapsuleErrorsNameTheLine(t *testing.T) {
	for _, test := range []struct{ old, text, want string }{
		{"capsule 1", "capsule 2", "line 1 of the capsule: unsupported capsule version \"2\" (supported: 1)"},
		{"capsule 1\n", "", `line 1 of the capsule: expected "capsule 1" as the first line, found "scenario"`},
		{"standard", "nonsense", "line 2 of the capsule: unknown scenario \"nonsense\""},
		{"seed 7", "seed -7", `line 3 of the capsule: invalid seed "-7"`},
		{"seed 7", "seed 7 8", `line 3 of the capsule: the keyword "seed" takes exactly one value`},
		{"seed 7", "seed 7\nseed 7", `line 4 of the capsule: duplicate line "seed"`},
		{"seed 7", "speed 7", `line 3 of the capsule: unknown keyword "speed" (known: scenario`},
		{"expect violated monotonic reads", "expect", "line 4 of the capsule: missing verdict"},
		{"violated monotonic reads", "violated", "line 4 of the capsule: missing rule"},
		{"violated monotonic reads", "holds monotonic reads", "line 4 of the capsule: \"expect holds\" takes no rule"},
		{"violated", "maybe", `line 4 of the capsule: unknown verdict "maybe"`},
		{"expect violated monotonic reads", "", `invalid capsule: the required "expect" line is missing`},
		{"at 4s", "when 4s", "line 7 of the capsule: invalid operation; expected a line such as"},
		{"at 4s", "at 4", "line 7 of the capsule: invalid time \"4\""},
		{"B-0", "Z-0", `line 7 of the capsule: invalid operation name "Z-0": expected A-0 to F-`},
		{"B-1", "B-0", "line 9 of the capsule: duplicate operation B-0"},
		{"n2 get", "n7 get", `line 7 of the capsule: unknown node "n7" (known: n1, n2`},
		{"n2 get", "n2 fetch", `line 7 of the capsule: unknown operation "fetch" (known: get`},
		{"get k0", "get k10", `line 7 of the capsule: unknown key "k10"`},
		{`{"a":[1,2]}`, "word", "line 8 of the capsule: word is not a JSON value"},
		{"within 3s fresh", "for 3s fresh", "line 7 of the capsule: missing timeout"},
		{"within 2.5s", "within 0s", "line 8 of the capsule: the start time and timeout of an operation must be"},
		{"fresh both", "fresh bath", `line 7 of the capsule: unexpected "bath"`},
		{"isolate n3", "isolate n9", `line 11 of the capsule: unknown node "n9"`},
		{"isolate n3 from n1,n2", "crash c1", "line 11 of the capsule: faults cannot target clients"},
		{"at 1s for 2s isolate n3 from n1,n2", "when stream.gap then pause others for 2s", "line 11 of the capsule: faults cannot target clients"},
		{"at 1s for 2s isolate n3 from n1,n2", "when stream.gap then after 601s pause met for 2s", "line 11 of the capsule: the start time and duration of a fault must not exceed 600s"},
		{"at 1s for 2s isolate n3 from n1,n2", "when stream.gap at c1 then pause met for 2s", "line 11 of the capsule: faults cannot target clients"},
		{"at 1s for 2s isolate n3 from n1,n2", "when stream.gap pause met for 2s", `line 11 of the capsule: expected "then", found "pause"`},
		{"isolate", "explode", `line 11 of the capsule: unknown fault "explode" (known:`},
		{"seed 7", "seed 7\nheals 90s", `invalid capsule: the times in the lines "heals" (90s), "settles" (80s)`},
		{"at 4s", "at 81s", "invalid capsule: operation B-0 starts at 81s, but all operations must start by"},
		{"seed 7", "seed 7\nbranch 3s", `line 4 of the capsule: a "branch" line needs a time and the seed`},
		{"seed 7", "seed 7\nbranch 3 s", `line 4 of the capsule: invalid time "3"`},
		{"seed 7", "seed 7\nbranch 3s x", `line 4 of the capsule: invalid seed "x"`},
		{"seed 7", "seed 7\nbranch 3s 1\nbranch 2s 1", `line 5 of the capsule: the "branch" line for 2s is earlier`},
		{"seed 7", "seed 7\ndigest xyz", `line 4 of the capsule: invalid digest "xyz"`},
		{"seed 7", "seed 7\njudge beauty", `line 4 of the capsule: unknown check "beauty"`},
	} {
		text := strings.Replace(smallCapsule, test.old, test.text, 1)
		if _, err := parseCapsule(text); err == nil || !strings.HasPrefix(err.Error(), "lab: "+test.want) {
			t.Errorf("%q instead of %q: %v\nwant %s", test.text, test.old, err, test.want)
		}
	}
}

func TestCapsuleOfAdministration(t *testing.T) {
	const text = "capsule 1\nscenario membership\nseed 1\nexpect holds\nfaults\noperations\n"
	for _, test := range []struct{ line, want string }{
		{"at 5s G-0 n3 invite n7 within 10s", ""},
		{"at 5s H-0 n3 remove n2 within 10s", ""},
		{"at 5s G-0 n3 add-member n7 2 within 10s", ""},
		{"at 5s G-0 n3 reshard 3 within 10s", ""},
		{"at 5s A-0 n3 reshard 3 within 10s", "client A cannot send admin requests; only the clients after F can"},
		{"at 5s G-0 n3 reshard 0 within 10s", `the number of shards must be a positive integer, got "0"`},
		{"at 5s G-0 n3 invite n9 within 10s", `unknown node "n9"`},
		{"at 5s G-0 n3 add-member n7 within 10s", "missing shard id"},
		{"at 5s G-0 n3 remove n7 for 10s", "missing timeout"},
		{"at 5s I-0 n3 reshard 3 within 10s", `invalid operation name "I-0": expected A-0 to H-`},
	} {
		c, err := parseCapsule(text + test.line + "\n")
		if test.want != "" {
			if err == nil || !strings.HasPrefix(err.Error(), "lab: line 7 of the capsule: "+test.want) {
				t.Errorf("%s: %v", test.line, err)
			}
			continue
		}
		if err != nil || !strings.HasSuffix(c.Format(), "\noperations\n"+test.line+"\n") {
			t.Errorf("%s: %v\n%s", test.line, err, c.Format())
		}
	}
}

// FuzzCapsule checks that the parser never panics and that every accepted capsule round-trips.
func FuzzCapsule(f *testing.F) {
	f.Add(smallCapsule)
	f.Add("capsule 1\nscenario single\nseed 1\njudge linearizability\nheals 2s\nsettles 3s\nends 4s\nexpect undecided x y\ndigest ff\nfaults\noperations\n")
	f.Add("capsule 1\nscenario restarts\nseed 1\nexpect holds\nfaults\nat 1s for 2s bridge n1,n2 | n4..n6 via n3\nat 1s for 1s loss 1/5 all\n" +
		"at 0s for 2s skew -250ms n1\nwhen 3rd stream.gap at n1..n3 then after 5ms bridge n1,n2 but met | n3 via met for 1s\nat 4s kill n3\noperations\nat 1s F-3 n6 put k9 null within 1us\n")
	f.Add("capsule 1\nscenario membership\nseed 1\nexpect holds\nfaults\noperations\nat 5s G-0 n3 add-member n7 2 within 10s\nat 6s H-0 n1 reshard 3 within 1s\n")
	f.Add("capsule 1\nscenario single\nseed 1\nbranch 2s 17\nbranch 2.000000001s 18446744073709551615\nexpect holds\nfaults\noperations\n")
	f.Fuzz(func(t *testing.T, text string) {
		c, err := parseCapsule(text)
		if err != nil {
			return
		}
		written := c.Format()
		again, err := parseCapsule(written)
		if err != nil {
			t.Fatalf("what was written does not read back: %v\n%s", err, written)
		}
		if diff := cmp.Diff(c, again, sameFaultGenerator); diff != "" {
			t.Fatalf("it reads back differently: %s\n%s", diff, written)
		}
	})
}

// sameFaultGenerator compares functions by address. By default cmp treats non-nil functions as unequal.
var sameFaultGenerator = cmp.Comparer(func(a, b harness.FaultGenerator) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
})
