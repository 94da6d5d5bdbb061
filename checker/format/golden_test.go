package format

import (
	"encoding/binary"
	"strings"
	"testing"
	"testing/iotest"
)

// golden lists inputs with their expected operations. If a remark is named, it must be present.
var golden = []struct {
	name          string
	format        Format
	content, want string
	remark        string
	whole         bool // only ReadAll gets it
}{
	{name: "text", format: Text,
		content: "# a remark\n\nalice write photo p1\nbob READ photo -\nbob write \"a note\" n1 Unknown\n" +
			"bob write photo p1\n",
		want: "alice: write photo p1; bob: read photo -; bob: write a note n1 indeterminate; bob: write photo p1"},
	{name: "cells", format: Text,
		content: "a,write,\"k,\"\"1\"\"\",1\nb;read;a pic;1;\nb\tlist\tl\t[1 2]\na write k 1,list\nb,begin\n" +
			"b,cas,k,-,2\nb,commit\n",
		want: `a: write k,"1" 1; b: read a pic 1; b: read list l [1|2]; a: write k 1,list; b: {swap k >2}`},
	{name: "deletions", format: Text,
		content: "a delete x\na delete x -\na delete x d1\na delete x unknown\na delete x - failed\n" +
			"a delete x token=7\n",
		want: "a: delete x -; a: delete x -; a: delete x d1; a: delete x - indeterminate; a: delete x - failed; " +
			"a: delete x - +7"},
	{name: "swaps and lists", format: Text,
		content: "a swap x 1 2\na cas x - 3 unmet\na append l e\na list l []\na list l [e, \"f ]\"] failed\n" +
			"a read j [1]\n",
		want: "a: swap x 1>2; a: swap x >3 unmet; a: append l e; a: read list l []; a: read list l [e|f ]] failed; " +
			"a: read j [1]"},
	{name: "details", format: Text,
		content: "a write x - unknown value=v after=t1 start=1.5ms end=2000000\n" +
			"a read x 3 Token=t2 stamp=7.1 node=n1 \"note=a b\" start=1970-01-01T00:00:01Z end=2s\n",
		want: "a: write x - =v ^t1 @1500000-2000000 indeterminate; " +
			"a: read x 3 +t2 /n1 #a b @1000000000-2000000000 7.1"},
	{name: "transactions", format: Text,
		content: "a begin\na write x 1\nb begin\nb read x 1\nc read x -\na write y 1\nb abort\na commit\n" +
			"a begin\na write x 2\na commit unknown\n",
		want: "c: read x -; b: {read x 1} failed; a: {write x 1, write y 1}; a: {write x 2} indeterminate"},
	{name: "a session in brackets", format: Text, content: "[1] write x 1\n", want: "[1]: write x 1"},
	{name: "no line end", format: Text, content: "a write x 1", want: "a: write x 1", remark: "line 1 has no newline"},

	{name: "JSON lines", format: JSONLines,
		content: `{"session":1,"op":"write","key":"x","value":5,"start":10,"end":"1us","type":"mine"}
{"session":"b","op":"read","key":"x","version":"r1","value":{"a":[1]},"token":"t"}
{"session":"b","op":"read","key":"\ud83d\ude00","value":null}
{"session":"b","op":"write","key":"x","value":""}
{"session":1,"outcome":"unknown","after":"t","ops":[{"op":"append","key":"l","value":1},
  {"op":"list","key":"l","list":[1]}]}
{"session":1,"ops":[{"op":"cas","key":"x","expected":null,"version":6},{"op":"delete","key":"y"}]}
`,
		want: `1: write x 5 @10-1000; b: read x r1 ={a [1]} +t; b: read 😀 -; b: write x ""; ` +
			"1: {append l 1 ^t, read list l [1] ^t} indeterminate; 1: {swap x >6, delete y -}",
		remark: `the field "type" is not recognized here`},

	{name: "Elle's lists", format: EDN,
		content: `; a comment with a verb: read
{:type :invoke, :f :txn, :value [[:r 1 nil]], :process 0, :time 1}
{:type :ok, :f :txn, :value [[:r 1 nil]], :process 0, :time 2}
{:type :info, :f :kill, :value {"n1" #{:a \]}, :at #inst "2020", :x ##Inf}, :process :nemesis, :time 3}
{:type :invoke, :f :txn, :value [[:append 1 7] [:r 2 nil]], :process 0, :time 4}
{:type :invoke, :f :txn, :value [[:r 1 nil]], :process 1, :time 5}
{:type :ok, :f :txn, :value [[:r 1 [7 8N]]], #_ :process :process 1, :time 6}
#_ {:type :nonsense}
{:type :info, :f :txn, :value nil, :process 0, :time 7, :error [:timeout "a \"b\"
c"]}
{:type :invoke, :f :txn, :value [[:append 1 8]], :process 2, :time 8}
`,
		want: "0: read list 1 [] @1-2; 1: read list 1 [7|8] @5-6; 0: {append 1 7 @4-7, " +
			"read list 2 [] @4-7} indeterminate; " +
			"2: append 1 8 @8-8 indeterminate",
		remark: "1 event of the nemesis ignored"},
	{name: "tagged", format: EDN,
		content: `#jepsen.history.Op{:index 0, :time 5, :type :invoke, :process 3, :f :txn,
  :value [[:w :x 2] [:r :y nil]]}
#jepsen.history.Op{:index 1, :time 6, :type :ok, :process 3, :f :txn, :value [[:w :x 2] [:r :y nil]]}`,
		want: "3: {write x 2 @5-6, read y - @5-6}"},
	{name: "one register", format: EDN,
		content: "(\n {:process 0,\n  :type :invoke,\n  :f :cas,\n  :value [nil 2]}\n" +
			"{:process 1 :type :invoke :f :read :value nil} {:process 0 :type :fail :f :cas :value [nil 2]}\n" +
			"{:PROCESS 1 :type :OK :f :Read :value 0} {:process 1 :type :invoke :f :write :value nil}\n" +
			"{:process 1 :type :ok :f :write})",
		want:   "0: swap register >2 @1-3 failed; 1: read register 0 @2-4; 1: delete register - @5-6",
		remark: "the events have no times"},
	{name: "independent keys", format: EDN,
		content: `[{:process 0 :type :ok :f :write :value [7 1]} {:process 0 :type :ok :f :cas :value [7 [1 2]]}
{:process 0 :type :invoke :f :read :value [8 nil]} {:process 0 :type :ok :f :read :value nil}
{:process 0 :type :ok :f :read :value #jepsen.independent.Tuple{:key 7, :value 2}}]`,
		want:   "0: write 7 1; 0: swap 7 1>2; 0: read 8 - @1-2; 0: read 7 2",
		remark: "3 completions without an invocation"},
	{name: "strings that grow", format: EDN,
		content: `{:process 0, :type :ok, :f :put, :key "k", :value "a"}
{:process 0, :type :ok, :f :append, :key "k", :value "ab"}
{:process 0, :type :ok, :f :append, :key "k", :value "c"}
{:process 0, :type :ok, :f :get, :key "k", :value "aabc"}
{:process 0, :type :ok, :f :get, :key "k", :value "aczz"}
{:process 0, :type :ok, :f :get, :key "k", :value ""}
{:process 0, :type :ok, :f :put, :key "r", :value "v"}
{:process 0, :type :ok, :f :get, :key "r", :value "v"}`,
		want: "0: write k a; 0: append k ab; 0: append k c; 0: read list k [a|ab|c]; 0: read list k [a|c|zz]; " +
			"0: read list k []; 0: write r v; 0: read r v"},
	{name: "Jepsen's JSON", format: JepsenJSON,
		content: `[
  {
    "type": "invoke", "f": "txn", "value": [["w", "x", 2], ["r", "y", null]], "process": 0, "time": 1
  },
  {"type":"info","f":"start","value":null,"process":"nemesis"},
  {"type":"fail","f":"txn","value":[["w","x",2],["r","y",null]],"process":0,"time":9}
]`,
		want: "0: {write x 2 @1-9, read y - @1-9} failed"},
	{name: "a log", format: JepsenLog,
		content: "INFO  jepsen.core - Worker 0 starting\nINFO  jepsen.util - 0\t:invoke\t:cas\t[1 2]\n" +
			"INFO  jepsen.util - 1   :invoke :write  4\nINFO  jepsen.util - :nemesis\t:info\t:start\t\"cut [\n" +
			"INFO  jepsen.util - 0\t:fail\t:cas\t[1 2]\n" +
			"2020-01-01 12:00:00,000{GMT}\tINFO\t[jepsen worker 1] jepsen.print: 1\t:info\t:write\t:timed-out\n" +
			"INFO  jepsen.util - 0\t:invoke\t:cas\t[1 3]\nINFO  jepsen.util - 0\t:fail\t:cas\t[1 3]\t:refused\n",
		want: "0: swap register 1>2 @1-3 failed; 1: write register 4 @2-4 indeterminate; " +
			"0: swap register 1>3 @5-6 failed",
		remark: "1 line of the log without an event ignored"},
	{name: "a table", format: JepsenLog,
		content: "0\t:invoke\t:txn\t[[:append 1 2] [:r 1 nil]]\n0\t:ok\t:txn\t[[:append 1 2] [:r 1 [2]]]\n",
		want:    "0: {append 1 2 @1-2, read list 1 [2] @1-2}"},

	{name: "Plume", format: Plume,
		content: "w(1,5,0,-1)\nr(1,0,7,0)\nw(3,9,7,-1)\nW( 2, 00, 7, 0 )\n\nw(4,4,7,1)\nr(2,0,3,1)\n" +
			"w(18446744073709551615,-4,3,2)",
		want: "0: write 1 5 failed; 7: {read 1 -, write 2 0}; 7: write 3 9 failed; 7: write 4 4; 3: read 2 0; " +
			"3: write 18446744073709551615 -4"},
	{name: "Plume in any order", format: Plume, whole: true,
		content: "r(1,0,0,5)\nw(1,0,1,9)\nr(2,0,0,5)\nw(2,1,1,9)\nw(2,2,0,3)\n",
		want:    "0: {read 1 0, read 2 -}; 1: {write 1 0, write 2 1}; 0: write 2 2"},
	{name: "AWDIT", format: AWDIT,
		content: "r 0 0\nr 1 0\n-----\nw 1 1\n=====\n\nw 0 0\n",
		want:    "1: {read 0 0, read 1 -}; 1: write 1 1; 2: write 0 0"},
	{name: "dbcop's text", format: DBCopText,
		content: "// session 1\n[x:=1 y==?] [z==0]\n[x:=2]!\n---\n[x==01] // the end\n",
		want:    "1: {write x 1, read y -}; 1: read z -; 1: write x 2 failed; 2: read x 1"},
	{name: "dbcop's JSON", format: DBCopJSON,
		content: `{"params":{"id":0},"info":"data","data":[[{"events":[{"Write":{"variable":0,"version":1}},
{"Read":{"variable":1,"version":null}}],"committed":true}],[],
[{"events":[{"write":false,"variable":0,"value":1,"success":true}],"success":false}]],"end":"x"}`,
		want: "1: {write 0 1, read 1 -}; 3: read 0 1 failed"},
	{name: "dbcop's bare JSON", format: DBCopJSON,
		content: "[\n [\n  {\n   \"events\": [{\"Read\": {\"variable\": \"x\", \"version\": 0}}],\n" +
			" \"committed\": true}]]",
		want: "1: read x -"},
	{name: "bincode", format: DBCop, content: bincode,
		want: "1: write 9 3 failed; 1: {write 7 1, read 8 -}; 2: read 7 1 failed", remark: "1 event without success"},
	{name: "Cobra", format: Cobra, content: cobraLog,
		want:   "1: {read 5 -, read 6 -, write 5 100}; 1: write 5 101 failed; 1: {read 5 100, write 6 44, read 6 44}",
		remark: "1 transaction without an end"},
	{name: "Viper", format: Viper,
		content: `{"value": [["r", 1, -77, false], ["w", 1, 2, true]]}` + "\n" +
			`{"value": [["r", 1, 2, true], ["r", 1, 3, true]]}`,
		want: "1: {read 1 -, write 1 2}; 1: {read 1 2, read 1 3}", remark: "1 value never written"},
}

// packed returns numbers as 8 bytes each, and strings as they are.
func packed(order binary.AppendByteOrder, parts ...any) string {
	var b []byte
	for _, part := range parts {
		switch part := part.(type) {
		case string:
			b = append(b, part...)
		case int:
			b = order.AppendUint64(b, uint64(uint32(part)))
		}
	}
	return string(b)
}

var (
	bincode = packed(binary.LittleEndian, 3, 2, 3, 1, 3, 2, "db", 1, "s", 1, "e", 2,
		1, 3, "\x01", 7, 1, "\x01", "\x01", 9, 3, "\x00", "\x00", 8, 0, "\x01", "\x01",
		1, 1, "\x00", 7, 1, "\x01", "\x00")

	initialID = "\x00\x00\x00\x00\xbe\xbe\xeb\xee"
	nullID    = "\x00\x00\x00\x00\xde\xad\xbe\xef"
	noID      = "\x00\x00\x00\x00\xab\xdd\xef\xee"

	cobraLog = packed(binary.BigEndian,
		"S", 1, "R", initialID, initialID, 5, 999, "R", nullID, nullID, 6, 0, "W", 100, 5, 42, "C", 1,
		"S", 2, "W", 101, 5, 43,
		"S", 3, "R", 1, 100, 5, 42, "W", noID, 6, 44, "R", noID, noID, 6, 44, "C", 3)
)

// TestGolden reads each history whole, and byte by byte as it arrives.
func TestGolden(t *testing.T) {
	for _, test := range golden {
		h, r, err := readAll(test.content, false)
		if err != nil {
			t.Errorf("%s: %v", test.name, err)
			continue
		}
		if got := brief(h); got != test.want || r.Format() != test.format {
			t.Errorf("%s: as %s\n got %s\nwant %s", test.name, r.Format(), got, test.want)
		}
		if remarks := strings.Join(r.Warnings(), "\n"); !strings.Contains(remarks, test.remark) {
			t.Errorf("%s: the remarks lack %q:\n%s", test.name, test.remark, remarks)
		}
		h, err = readEach(iotest.OneByteReader(strings.NewReader(test.content)))
		if test.whole && (err == nil || !strings.Contains(err.Error(), "instead of streaming it")) ||
			!test.whole && (err != nil || brief(h) != test.want) {
			t.Errorf("%s, as it arrives: %v\n got %s\nwant %s", test.name, err, brief(h), test.want)
		}
	}
}

// TestEncodings reads each history as other systems save it, with the same lines.
func TestEncodings(t *testing.T) {
	for _, test := range golden {
		want, _, _ := readAll(test.content, false)
		forms := map[string]string{"gzip": gzipped(test.content), "zstd": zstded(test.content)}
		if test.format != DBCop && test.format != Cobra {
			crlf := strings.ReplaceAll(test.content, "\n", "\r\n")
			forms["CRLF"], forms["BOM"] = crlf, "\ufeff"+test.content
			forms["UTF-16"], forms["UTF-16BE"] = inUTF16("\ufeff"+crlf, false), inUTF16(test.content, true)
			forms["packed UTF-16"], forms["CR"] = gzipped(inUTF16(crlf, false)),
				strings.ReplaceAll(test.content, "\n", "\r")
			forms["two gzips"] = gzipped(test.content[:9]) + gzipped(test.content[9:])
		}
		for form, content := range forms {
			h, _, err := readAll(content, false)
			if err != nil || brief(h) != test.want {
				t.Errorf("%s in %s: %v\n got %s\nwant %s", test.name, form, err, brief(h), test.want)
				continue
			}
			for i, op := range h.Operations {
				if op.Line != want.Operations[i].Line {
					t.Errorf("%s in %s: line %d, want %d", test.name, form, op.Line, want.Operations[i].Line)
				}
			}
		}
	}
}

// TestLines finds each operation in the line that has its outcome.
func TestLines(t *testing.T) {
	want := map[string][]int{"text": {3, 4, 5, 6}, "Elle's lists": {3, 7, 9, 9, 11}, "a log": {5, 6, 8},
		"AWDIT": {1, 2, 4, 7}}
	for _, test := range golden {
		h, _, _ := readAll(test.content, false)
		for i, line := range want[test.name] {
			if got := h.Operations[i].Line; got != line {
				t.Errorf("%s: operation %d is in line %d, want %d", test.name, i, got, line)
			}
		}
	}
}
