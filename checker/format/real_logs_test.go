package format

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
)

func TestOutputOfRealTools(t *testing.T) {
	const aborted = "1 :invoke :write 3\n1 :fail :write 3 ERROR: deadlock\n  Detail: 7 waits for 8\n"
	for _, c := range []struct{ input, want string }{
		{"{:process 1 :type :invoke :f :txn :value [[:r :k]]}\n{:process 1 :type :ok :f :txn :value [[:r :k 2]]}", "1: read k 2"},
		{"{:process 1 :type :ok :f :txn :value [[:r :k]]}", "invalid operation"},
		{`{:process 1 :type :ok :f :txn :value [[:w :k 4] [:r :k "4"]]}`, `1: {write k 4, read k "4"}`},
		{aborted + "2 :ok :read 5", "2: read register 5"},
		{aborted + "2 :okay :read 5", "invalid Jepsen log line"},
		{"1 :ok :read 5\n{:valid? false,\n :count 1}\nAnalysis invalid!", "1: read register 5."},
		{"INFO jepsen.util - 1 :ok :read 5\nInconsistent:\n1 :ok :read 6\nEnd", "1: read register 5."},
		{"1 :fail :cas [1 2]", "1>2 failed"},
		{"1 :fail :cas [1 2] :unmet", "1>2 unmet"},
		{`{"session":1,"op":"list","key":"k","list":null}`, "read list k []"},
		{"a write k 1 start=2 end=3ms\na write k 2 start=2.5", "earlier times were read as nanoseconds"},
		{"a write k 1 start=20000000000\na write k 2 start=2.5", "earlier times were read as nanoseconds"},
		{":nemesis :info :start nil\n0 ok :read nil", "invalid Jepsen log line"},
		{"a write k 1 start=1767225600000.5", "too large for seconds"},
		{aborted + "p2 :ok :read 5", "invalid Jepsen log line"},
		{"INFO jepsen.util - 1 :ok :read 5\n1 :ok :read 6", "1: read register 6."},
	} {
		h, err := readDetected(c.input)
		got := brief(h) + "."
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s\ngot %q, want %q", c.input, got, c.want)
		}
	}
}

func TestTimesInSeconds(t *testing.T) {
	for input, want := range map[string][2]int64{
		`{"session":1,"op":"delete","key":"k","start":1800000000.0,"end":1800000000.000000001}`: {18e17, 18e17 + 1},
		`{"session":1,"op":"delete","key":"k","start":1.5,"end":2}`:                             {15e8, 2e9},
		`{"session":1,"op":"delete","key":"k","start":1,"end":2.0}`:                             {1, 2},
		`{"session":1,"op":"delete","key":"k","start":0.0,"end":20000000000.0}`:                 {0, 2e10},
		`{"session":1,"start":1,"ops":[{"op":"delete","key":"k","end":1.5}]}`:                   {1e9, 15e8},
		"a delete k start=1 end=2.0\nb delete k start=2 end=2.5":                                {1e9, 2e9},
		"a begin\na delete k start=1 end=2\na delete m start=2.5\na commit":                     {1e9, 2e9},
		"{:type :invoke :f :read :time 1}\n{:type :ok :f :read :time 1.25E1}":                   {1e9, 125e8},
		"a delete k start=0 end=0.25":                                                           {0, 25e7},
		"{:type :invoke :f :read :time 0.5}\n{:type :ok :f :read :time 1}":                      {5e8, 1e9},
	} {
		if h, err := readDetected(input); err != nil || [2]int64{h.Operations[0].Invoked, h.Operations[0].Returned} != want {
			t.Errorf("%s\ngot %v, %v, want the times %v", input, h.Operations, err, want)
		}
	}
}

func TestWarningsAboutAmbiguousInput(t *testing.T) {
	const write = `{"session":1,"op":"write","key":"k","value":4}` + "\n"
	for input, want := range map[string]string{
		write + `{"session":1,"op":"swap","key":"k","expected":"4","value":5}`: "the same version",
		write + `{"session":1,"op":"list","key":"m","list":["4"]}`:             "the same version",
		"1 :fail :cas [1 2]": "add :unmet",
	} {
		r, err := NewReader(strings.NewReader(input+"\n"), Auto)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := r.ReadAll(); err != nil || !strings.Contains(strings.Join(r.Warnings(), "\n"), want) {
			t.Errorf("%s\ngot %q, %v, want %q", input, r.Warnings(), err, want)
		}
	}
}

func readDetected(input string) (checker.History, error) {
	r, err := NewReader(strings.NewReader(input+"\n"), Auto)
	if err != nil {
		return checker.History{}, err
	}
	return r.ReadAll()
}
