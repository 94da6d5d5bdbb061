package format

import (
	"encoding/binary"
	"errors"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestInvalidInput checks the errors for invalid inputs.
func TestInvalidInput(t *testing.T) {
	const (
		text   = "alice write photo p1\n"
		json   = `{"session":"a","op":"write","key":"x","value":1}` + "\n"
		invoke = "{:type :invoke, :f :write, :value 1, :process 0, :time 5}\n"
	)
	for _, test := range []struct{ content, want string }{
		{"", "the history has no operations"},
		{"# nothing\n,,,\n", "the history has no operations"},
		{"PK\x03\x04 and so on", "line 1: the input is compressed with zip; decompress it first"},
		{"\x1f\x8b and no gzip at all", "byte 0: the gzip stream is damaged: gzip: invalid header"},
		{"\x28\xb5\x2f\xfd\x00\xa8\x01\x00\x00",
			"line 1: the zstd stream needs a window of more than 128 MiB; decompress it first"},

		{text + "bob write caf\xe9 c1", "line 2: invalid UTF-8; save the file as UTF-8"},
		{text + "bob\x00 read photo p1", `line 2: "bob\x00 read photo p1" has a control character; remove it`},
		{"Session,Kind,Key,Version\n",
			`line 1: the second word of "Session,Kind,Key,Version" is not read, write or delete`},
		{text + "bob,read,photo,", `line 2: the operation "bob,read,photo," is missing the key or the version`},
		{text + "bob read photo unknown", `line 2: the operation "bob read photo unknown" has the outcome "unknown" where its version should be`},
		{text + "bob read my photo p1", `line 2: unexpected word "p1" after the version`},
		{text + "bob read my new photo p1", `line 2: the line "bob read my new photo p1" has too many words (6)`},
		{text + `bob read "photo p1`, `line 2: the quotes in "\"photo p1" are not closed`},
		{text + `bob read "my"photo p1`, `line 2: missing space after the closing quote in "\"my\"photo p1"`},
		{text + `bob,read,"photo,p1`, `line 2: "bob,read,\"photo,p1": extraneous or missing " in quoted-field`},
		{text + `bob read photo ""`, `line 2: the version is an empty string; use '-' as the version if a read found nothing`},
		{"a write x -\n", "line 1: the write operation has no version"},
		{"a swap x 1\n", `line 1: incomplete swap "a swap x 1": the syntax is 'SESSION swap KEY EXPECTED VERSION`},
		{"a write x 1 unmet\n", "line 1: the outcome 'unmet' is valid only for a swap"},
		{"a write x 1 failed unknown\n",
			`line 1: unexpected outcome "unknown": the line already gives an outcome; give only one`},
		{"a write x 1 tokn=1\n", `line 1: unknown attribute "tokn=1"; the valid attributes are value=, token=`},
		{"a write x 1 start=5 end=4\n", "line 1: the operation's end time is earlier than its start time"},
		{"a write x 1 start=noon\n", `line 1: "noon" is not a valid time`},
		{"a list x [1 2\n", `line 1: "[1 2" is not a list`},
		{"a read x [1 2]\n", `line 1: the read "a read x [1 2]" appears to return a list`},
		{"a read x []\na append x 1\n", `line 1: line 2 appends to "x", so it is a list`},
		{"a commit\n", `line 1: session "a" has no open transaction to commit`},
		{"a begin\na begin\n", `line 2: session "a" begins a transaction while its transaction from line 1 is still open`},
		{"a begin\na write x 1 failed\n", "line 2: an operation inside a transaction cannot have its own outcome"},
		{text + "a begin\na write x 1\n", "line 2: the input is truncated in the middle of the transaction that begins here"},

		{json + `{"op":"read","key":"x","value":1}`, `line 2: the field "session" is missing`},
		{json + `{"session":1,"op":"get","key":"x"}`, `line 2: "op" is get; it must be read, write`},
		{json + `{"session":1,"op":"read","key":"x"}`, `line 2: a read needs a "version" or a "value"`},
		{json + `{"session":1,"op":"swap","key":"x","value":1}`, `line 2: "expected" is required for a swap and not allowed otherwise`},
		{json + `{"session":1,"op":"read","key":"x","value":1,"value":2}`, "line 2: the field value appears twice"},
		{json + `{"session":1,"op":"read","key":"x","value":1,"txn":2}`, `line 2: "txn" requires "ops"`},
		{json + `{"session":1,"outcome":"fine","ops":[]}`,
			"line 2: invalid outcome fine: expected 'ok', 'unknown', 'failed' or 'unmet'"},
		{json + `{"session":1,"txn":1,"ops":[]}{"session":1,"txn":1,"ops":[]}`,
			`line 2: the session's previous transaction also has "txn" 1`},
		{json + `{"exact":true}`, `line 2: "exact" must come before the first operation`},
		{json + `{"session":a}`, `line 2: expected a JSON value, found "a}"`},
		{`{"session":"a"` + "\n" + json, "line 2: expected , in JSON, found"},
		{json + `{"session":"\u12`, "line 2: the input is truncated in the middle of a string"},
		{json + `{"a":` + strings.Repeat("[", 1e6), "line 2: the record is nested more than 200 levels deep"},

		{invoke + "{:type :done}", "line 2: the type of the event is done; it must be invoke, ok, fail or info"},
		{invoke + "{:type :ok, :f :read, :process 0}",
			"line 2: process 0 completes a read operation, but the operation that it invoked in line 1 is write"},
		{invoke + "{:type :ok, :f :write, :process 0, :time 4}", "line 2: the operation's completion time is earlier"},
		{invoke + "{:type :ok, :f}", `line 2: expected a value for f, found "}"`},
		{invoke + "{:type :ok,\n:f :wri", "line 3: the input is truncated in the middle of a record; " +
			"the record begins in line 2"},
		{invoke + "{:a " + strings.Repeat("#t ", 1e5), "line 2: the record is nested more than 200 levels deep"},
		{"[" + invoke, "line 2: the input is truncated in the middle of the events: ] must follow"},
		{"{:type :ok, :f :txn, :value [[:r 1]]}", "line 1: invalid operation [r 1] in a transaction: expected [:r KEY VALUE]"},
		{"{:type :ok, :f :cas, :value 1}", "line 1: the :value of a compare-and-set is 1"},
		{"{:type :ok, :f :transfer}", "line 1: an event has the function transfer, as in Jepsen's bank workload"},
		{"{:type :ok, :f :acquire}", "line 1: an event has the function acquire, as in Jepsen's mutex workload"},
		{"{:type :ok, :f :read, :value #{1 2}}",
			"line 1: a read has the collection #{1 2}, as in Jepsen's set workload"},
		{`{:type :ok, :f "\u001b[2J"}`,
			`line 1: an event has the function "\x1b[2J"; only histories of registers and lists`},
		{"0 :invoke :read nil\n0 :okay :read 1\n", `line 2: invalid Jepsen log line "0 :okay :read 1": expected 'PROCESS :TYPE :FUNCTION VALUE`},
		{"INFO jepsen.util - 0 :ok :read 1\nINFO jepsen.util - 0 ok :read 1\n", "line 2: invalid Jepsen log line \"INFO jepsen.util - 0 ok"},

		{"w(1,1,0,0)\nw(1,x,0,0)\n", `line 2: "w(1,x,0,0)" is not r(KEY,VALUE,SESSION,TRANSACTION)`},
		{"w(1,1,0,0)\nw(1,2,0", "line 2: the input is truncated in the middle of a line, apparently"},
		{"w(1,1,0,0)\nw(1,2,0,1)\nw(1,3,0,0)\n", "line 3: transaction 0 continues after its session has started another"},
		{"w 1 1\nx 1 1\n", `line 2: invalid line "x 1 1": expected 'r KEY VALUE`},
		{"[x:=1]\n[x=1]\n", `line 2: invalid operation "x=1": expected a write (KEY:=NUMBER)`},
		{`[[{"events":[{"Put":{}}],"committed":true}]]`, `line 1: {Put {}} is not {"Read"`},
		{`{"params":{}}`, `line 1: the object has no field "data"`},
		{bincode + "x", "byte 182: unexpected data after the last session"},
		{bincode[:100], "byte 100: the input is truncated in the middle of a transaction"},
		{bincode[:92] + "\x07" + bincode[93:], "byte 92: the flag byte for a read or a write must be 0 or 1, found 7"},
		{cobraLog[:9] + "X", `byte 9: invalid record type "X": expected R (read), W (write), C (commit) or A (abort)`},
		{cobraLog[:42], "byte 42: the input is truncated in the middle of a transaction"},
		{packed(binary.BigEndian, "S", 1, "C", 2), "byte 9: expected a commit or abort of transaction 1, found one of transaction 2"},
	} {
		_, _, err := readAll(test.content, false)
		if err == nil || !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("%.200q:\n got %v\nwant %s", test.content, err, test.want)
		}
	}
}

// TestHugeCounts checks that no length field is trusted.
func TestHugeCounts(t *testing.T) {
	const huge = 1<<31 - 1
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, parts := range [][]any{{huge}, {0, 0, 0, huge}, {0, 0, 0, 1, huge}, {0, 0, 0, 1, 1, huge}} {
		content := packed(binary.LittleEndian, append([]any{0, 1, 1, 1, 1}, parts...)...)
		if _, _, err := readAll(content, false); !errors.Is(err, ErrTruncated) {
			t.Errorf("%v: %v", parts, err)
		}
	}
	if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 4<<20 {
		t.Errorf("%d bytes were allocated", after.TotalAlloc-before.TotalAlloc)
	}
}

// TestLongLine names a line that is longer than any operation.
func TestLongLine(t *testing.T) {
	tier.Slow(t)
	long := io.LimitReader(&endless{text: strings.Repeat("0", 4096)}, lines.MaxLength+1)
	_, err := readEach(io.MultiReader(strings.NewReader("alice write photo p1\n"), long, strings.NewReader("\n")))
	if err == nil || err.Error() != "line 2: the line or value exceeds the size limit of 80 MiB" {
		t.Error(err)
	}
}

// endless reads as a text, again and again.
type endless struct{ text, rest string }

func (e *endless) Read(b []byte) (int, error) {
	if e.rest == "" {
		e.rest = e.text
	}
	n := copy(b, e.rest)
	e.rest = e.rest[n:]
	return n, nil
}

func TestParse(t *testing.T) {
	for _, f := range append(All(), Auto) {
		if got, err := Parse(strings.ToUpper(f.String())); got != f || err != nil {
			t.Errorf("%s: %s, %v", f, got, err)
		}
	}
	_, err := NewReader(strings.NewReader(""), "yaml")
	if err == nil || !strings.Contains(err.Error(), "auto, text, jsonl") {
		t.Error(err)
	}
}
