package format

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
)

// essence returns the transactions of each session, without the details that Write need not preserve.
func essence(f Format, h checker.History) []string {
	h.Operations = slices.Clone(h.Operations)
	can := capabilitiesOf(f)
	sessions := make(map[string]string)
	for _, node := range h.Transactions() {
		var ops []string
		for _, i := range node {
			op := h.Operations[i]
			// Jepsen keeps no result of a request without one, and has one nil for both kinds of reads.
			if !can.details && !op.Kind.Writes() && (op.Outcome != checker.Acknowledged ||
				op.Version+op.List.String() == "[]") {
				op.Kind, op.Version, op.List = checker.Read, "", checker.List{}
			}
			ops = append(ops, fmt.Sprintf("%q", briefOperation(op)))
		}
		first := h.Operations[node[0]]
		name := h.SessionName(first.Session)
		if can.session != nil {
			name = can.session(first.Session)
		} else if !can.details {
			name = sessionNumber(h, first.Session)
		}
		sessions[name] += fmt.Sprintln(ops, first.Outcome, first.Transaction != 0)
	}
	var all []string
	for name, nodes := range sessions {
		all = append(all, name+":\n"+nodes)
	}
	slices.Sort(all)
	return all
}

// roundTrip writes a history, and reads it with Auto.
func roundTrip(t *testing.T, f Format, h checker.History) (back checker.History, content string, err error) {
	var r *Reader
	if f == Cobra {
		directory := t.TempDir()
		if err = WriteDir(directory, f, h); err != nil {
			return back, "", err
		}
		r, err = Open(directory, Auto)
	} else {
		var b strings.Builder
		if err = Write(&b, f, h); err != nil {
			if b.Len() > 0 {
				t.Errorf("%s: %v, after %d bytes", f, err, b.Len())
			}
			return back, "", err
		}
		content = b.String()
		r, err = NewReader(strings.NewReader(content), Auto)
	}
	if err == nil {
		back, err = r.ReadAll()
		err = errors.Join(err, r.Close())
	}
	if err != nil || r.Format() != f {
		t.Fatalf("%s is not read as that: %v\n%s", f, err, content)
	}
	return back, content, nil
}

// TestRoundTrip checks that every history that Write accepts reads back unchanged. Write must accept every adapted
// history, and an unadapted one exactly if Adapt has no remark on it.
func TestRoundTrip(t *testing.T) {
	for _, f := range append(slices.Clone(written), Cobra) {
		rounds := 600
		if f == Cobra {
			rounds = 60
		}
		for seed := range uint64(rounds) {
			h := randomHistory(rand.New(rand.NewPCG(seed, 1)), f)
			before := brief(h)
			adapted, remarks := Adapt(f, h)
			if _, _, err := roundTrip(t, f, h); errors.Is(err, ErrUnrepresentable) != (len(remarks) > 0) ||
				brief(h) != before {
				t.Fatalf("%s, seed %d: %v, but the remarks are %q", f, seed, err, remarks)
			}
			if len(remarks) == 0 && brief(adapted) != before {
				t.Fatalf("%s, seed %d: changed without a remark:\n%s\n%s", f, seed, before, brief(adapted))
			}
			back, content, err := roundTrip(t, f, adapted)
			if got, want := essence(f, back), essence(f, adapted); err != nil || !slices.Equal(got, want) {
				t.Fatalf("%s, seed %d: %v\n%s\n got %s\nwant %s", f, seed, err, content, got, want)
			}
			if f == Cobra {
				continue
			}
			each, err := readEach(strings.NewReader(content))
			if err != nil || !slices.Equal(essence(f, each), essence(f, back)) {
				t.Fatalf("%s, seed %d, as it arrives: %v\n%s\n%s", f, seed, err, content, brief(each))
			}
		}
	}
}

// TestLossless compares every field after a trip through JSON lines.
func TestLossless(t *testing.T) {
	for seed := range uint64(500) {
		h, _ := Adapt(JSONLines, randomHistory(rand.New(rand.NewPCG(seed, 2)), JSONLines))
		back, content, err := roundTrip(t, JSONLines, h)
		for i := range back.Operations {
			back.Operations[i].Line = 0
		}
		if err != nil || !slices.Equal(back.Operations, h.Operations) || back.Exact != h.Exact ||
			len(h.Sessions) > 0 && !slices.Equal(back.Sessions, h.Sessions) {
			t.Fatalf("seed %d: %v\n%s\n got %+v\nwant %+v", seed, err, content, back, h)
		}
	}
}

// TestSameVerdict checks histories before and after they are adapted and converted.
func TestSameVerdict(t *testing.T) {
	options := checker.Options{Levels: []checker.Level{checker.ReadCommitted, checker.ReadAtomic,
		checker.CausalConvergence}}
	seen := make(map[checker.Status]int)
	for seed := range uint64(150) {
		h := randomHistory(rand.New(rand.NewPCG(seed, 3)), Plume)
		h.Exact = false
		want, err := checker.Judge(h, options)
		if err != nil {
			t.Fatal(err)
		}
		seen[want.Status()]++
		for _, f := range written {
			adapted, _ := Adapt(f, h)
			back, content, _ := roundTrip(t, f, adapted)
			got, err := checker.Judge(back, options)
			same := func(a, b checker.Verdict) bool { return a.Status == b.Status }
			if err != nil || !slices.EqualFunc(got.Verdicts, want.Verdicts, same) {
				t.Fatalf("%s, seed %d: %v; %v, want %v\n%s\n%s", f, seed, err, got.Status(), want.Status(),
					brief(h), content)
			}
		}
	}
	if seen[checker.Holds] < 10 || seen[checker.Violated] < 10 {
		t.Errorf("the verdicts are too much alike: %v", seen)
	}
}

// TestUnrepresentable checks the errors for features that a format cannot represent.
func TestUnrepresentable(t *testing.T) {
	for _, test := range []struct {
		format        Format
		content, want string
	}{
		{Plume, "0 write 1 1\n0 swap 1 1 2\n", "the format plume cannot represent a swap, as in line 2"},
		{Plume, "0 write 1 1 unknown\n", "the format plume cannot represent an unknown outcome, as in line 1"},
		{Plume, "0 write x 1\n", `the format plume cannot represent the key "x"`},
		{Plume, "0 write 1 0\n", `the format plume cannot represent the version "0"`},
		{Plume, "a write 1 1\n", `the format plume cannot represent the session name "a"`},
		{AWDIT, "1 write 1 1 failed\n", "the format awdit cannot represent failed operations"},
		{DBCop, "1 append 1 1\n", "the format dbcop cannot represent lists, as in line 1"},
		{DBCopJSON, "1 delete 1\n", "the format dbcop-json cannot represent a deletion, as in line 1"},
		{DBCopText, "1 write x 1 end=5\n", "the format dbcop-text cannot represent times"},
		{EDN, "0 write x 1 token=t\n", "the format edn cannot represent tokens, as in line 1"},
		{EDN, "0 delete x d\n", "the format edn cannot represent the version of a deletion, as in line 1"},
		{EDN, "0 write x - unknown\n", "the format edn cannot represent a write without a version, as in line 1"},
		{JepsenJSON, "0 begin\n0 swap x 1 2\n0 read y -\n0 commit\n",
			"the format jepsen-json cannot represent a swap in a transaction, as in line 2"},
		{Cobra, "T1 write 1 1\n", "a history in the format cobra is a directory; give the path of a directory"},
		{Viper, "1 write 1 1\n", "the format viper can be read, but not written"},
	} {
		h, _, _ := readAll(test.content, false)
		if err := Write(&strings.Builder{}, test.format, h); err == nil || err.Error() != test.want {
			t.Errorf("%q:\n got %v\nwant %s", test.content, err, test.want)
		}
	}
	write := checker.Operation{Kind: checker.Write, Version: "1", Outcome: checker.Acknowledged, Transaction: 1}
	other, last := write, write
	other.Session, other.Token, last.Token = 1, "t", "t"
	h := checker.History{Operations: []checker.Operation{write, other, last}}
	if err := Write(&strings.Builder{}, JSONLines, h); !errors.Is(err, ErrUnrepresentable) {
		t.Errorf("the token has moved to another session: %v", err)
	}
}

// TestWrittenForms shows the files that other programs have to read.
func TestWrittenForms(t *testing.T) {
	h, _, _ := readAll("a begin\na write x v start=1 end=4\na read y - start=1 end=4\na commit\n"+
		"b read x v start=2 end=3\n", false)
	for f, want := range map[Format]string{
		Plume:     "w(1,1,0,0)\nr(2,0,0,0)\nr(1,1,1,1)\n",
		AWDIT:     "w 1 1\nr 2 0\n=====\nr 1 1\n",
		DBCopText: "[x:=1 y==?]\n---\n[x==1]\n",
		EDN: `{:index 0, :time 1, :type :invoke, :process 0, :f :txn, :value [[:w "x" "v"] [:r "y" nil]]}
{:index 1, :time 2, :type :invoke, :process 1, :f :txn, :value [[:r "x" nil]]}
{:index 2, :time 3, :type :ok, :process 1, :f :txn, :value [[:r "x" "v"]]}
{:index 3, :time 4, :type :ok, :process 0, :f :txn, :value [[:w "x" "v"] [:r "y" nil]]}
`,
	} {
		adapted, _ := Adapt(f, h)
		if _, got, err := roundTrip(t, f, adapted); got != want || err != nil {
			t.Errorf("%s: %v\n%s\nwant\n%s", f, err, got, want)
		}
	}
}

// TestDirectories opens directories as the programs leave them.
func TestDirectories(t *testing.T) {
	one := cobraLog[:109]
	const ofOne = "{read 5 -, read 6 -, write 5 100}"
	for _, test := range []struct {
		files map[string]string
		cut   bool
		want  string
	}{
		{files: map[string]string{"T10.log": one, "T2.log.gz": gzipped(one), "T1.log": "", "T2.debug": "text"},
			want: "T2: " + ofOne + "; T10: " + ofOne},
		{files: map[string]string{"T1.log": cobraLog[:120], "T2.log": one},
			want: "T1.log, byte 120: the input is truncated in the middle of a transaction"},
		{files: map[string]string{"T1.log": cobraLog[:120], "T2.log": one}, cut: true, want: "T1: " + ofOne +
			"; T2: " + ofOne},
		{files: map[string]string{"J1.log": `{"value": [["w", 1, 2, true]]}`,
			"J2.log": `{"value": [["r", 1, 2, false]]}`},
			want: "J1: write 1 2; J2: read 1 2"},
		{files: map[string]string{"J1.log": ""}, want: "the history has no operations"},
		{files: map[string]string{"history.bincode": bincode[:50]},
			want: "history.bincode, byte 50: the input is truncated in the middle of a number"},
		{files: map[string]string{"history.txt": "x", "history.edn": "{:type :ok :f :read :process 0}",
			"jepsen.log": "x"},
			want: "0: read register -"},
		{files: map[string]string{"server.log": "Some text\n"}, want: "is a directory"},
	} {
		directory := t.TempDir()
		for name, content := range test.files {
			if err := os.WriteFile(filepath.Join(directory, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var h checker.History
		r, err := Open(directory, Auto)
		if err == nil {
			if test.cut {
				r.AllowTruncated()
			}
			h, err = r.ReadAll()
			err = errors.Join(err, r.Close())
		}
		got := brief(h)
		if err != nil {
			got = err.Error()
		}
		if got != test.want {
			t.Errorf("got %s\nwant %s", got, test.want)
		}
		h, _, _ = readAll("T1 write 1 1\n", false)
		if err := WriteDir(directory, Cobra, h); err == nil {
			t.Error("a history was written among other files")
		}
	}
}
