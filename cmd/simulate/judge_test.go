package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/sequitur-kv/sequitur/netsim/lab/command"
)

const (
	album = `alice write photo p1
alice write album a1
bob read album a1
bob read photo -
`
	albumViolated = `causal consistency is violated: monotonic writes

  session bob read photo = nothing, although it had seen album=a1, which session alice wrote after photo=p1, and photo=p1 had been written before:
    nothing  → photo=p1   every key is initially absent; session alice wrote photo=p1 (line 1)
    photo=p1 → album=a1   session alice wrote photo=p1 (line 1) before it wrote album=a1 (line 2)
    album=a1 → bob        bob read it (line 3)
    bob      → bob        the read returned nothing: line 4
`
	albumHolds = "\nlevels that still hold: read your writes, monotonic reads and writes follow reads (--level all checks every level)\n"
)

// judge writes a history to a file and runs the judge command on it.
func judge(t *testing.T, history string, args ...string) (output string, code int) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "history.txt")
	if err := os.WriteFile(path, []byte(history), 0o600); err != nil {
		t.Fatal(err)
	}
	return simulate(t, append([]string{"judge", path}, args...)...)
}

// TestJudge checks histories in the variety of formats that users and programs write.
func TestJudge(t *testing.T) {
	spaced := strings.ReplaceAll(albumViolated, "photo", "a pic")
	quoted := strings.NewReplacer("photo", `"a\u0020pic"`, "alice", `"alice"`).Replace(album)
	cells := strings.NewReplacer("photo", "a pic", " ", ",").Replace(album)
	for _, test := range []struct {
		name, history string
		code          int
		want          string
	}{
		{"holds", strings.Replace(album, "-", "p1", 1), command.ExitHolds, "causal consistency holds: 4 operations\n" +
			"simulate: stronger levels, such as serializable and linearizable, were not checked; --level all checks them\n"},
		{"violated", album, command.ExitViolated, albumViolated},
		{"a deletion is a version", "a write k 1\na delete k 2\nb read k 2\nb read k 1\n", command.ExitViolated, "violated: monotonic reads\n"},
		{"an answer is missing: it happened", "a write k 1 unknown\nb read k 1\nb read k -\n", command.ExitViolated, "violated: monotonic reads\n"},
		{"an answer is missing: it did not happen", "a write k 1 unknown\na read k -\n", command.ExitHolds, "holds: 2 operations\n"},
		{"many sessions", manySessions(20_000), command.ExitHolds, "holds: 20000 operations\n"},
		{"quotes", quoted, command.ExitViolated, spaced},
		{"comments and empty lines", "# a photo,\n\n" + strings.Replace(album, "bob", "  # its album\n \t\nbob", 1), command.ExitViolated, moved(albumViolated, "3", "4", "7", "8")},
		{"CRLF", strings.ReplaceAll(album, "\n", "\r\n"), command.ExitViolated, albumViolated},
		{"letter case", strings.NewReplacer("write", "Write", "read", "READ").Replace(album) + "bob write photo p2 Unknown\n", command.ExitViolated, albumViolated},
		{"columns", strings.ReplaceAll(album, " ", " \t "), command.ExitViolated, albumViolated},
		{"no-break spaces", strings.ReplaceAll(album, " ", "\u00a0"), command.ExitViolated, albumViolated},
		{"files that were joined", strings.NewReplacer("alice write photo", "\ufeffalice write photo", "bob read album", "\ufeffbob read album").Replace(album), command.ExitViolated, albumViolated},
		{"UTF-16", inUTF16(album), command.ExitViolated, albumViolated},
		{"commas", cells, command.ExitViolated, spaced},
		{"semicolons", strings.ReplaceAll(cells, ",", ";"), command.ExitViolated, spaced},
		{"tabs", strings.ReplaceAll(cells, ",", "\t"), command.ExitViolated, spaced},
		{"empty cells", "#session,kind,key,version,outcome\n" + strings.ReplaceAll(cells, "\n", ",\n") + ",,,,\n", command.ExitViolated, moved(spaced, "2", "3", "4", "5")},
		{"quotes in cells", "a,write,\"k,\"\"1\"\"\",1\nb;read;\"k,\"\"1\"\"\";1\nb read \"k,\\\"1\\\"\" -\n", command.ExitViolated, `session b read k,"1" = "1" and later k,"1" = nothing`},
		{"commas in words", "a write k 1,0,0,2\nb read k 1,0,0,2\n", command.ExitHolds, "holds: 2 operations\n"},
	} {
		output, code := judge(t, test.history)
		whole := strings.HasPrefix(test.want, "causal")
		if whole && code == command.ExitViolated {
			test.want += albumHolds
		}
		if code != test.code || whole && output != test.want || !strings.Contains(output, test.want) {
			t.Errorf("%s: exit code %d, want %d\n%s\nwant\n%s", test.name, code, test.code, output, test.want)
		}
	}
}

// moved replaces the four line numbers in the explanation of the album history.
func moved(text string, to ...string) string {
	return strings.NewReplacer("line 1", "line "+to[0], "line 2", "line "+to[1], "line 3", "line "+to[2], "line 4", "line "+to[3]).Replace(text)
}

func manySessions(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "s%d write k %d\n", i, i)
	}
	return b.String()
}

func inUTF16(text string) string {
	b := []byte{0xFF, 0xFE}
	for _, unit := range utf16.Encode([]rune(text)) {
		b = append(b, byte(unit), byte(unit>>8))
	}
	return string(b)
}

// TestJudgeJSON checks the JSON output.
func TestJudgeJSON(t *testing.T) {
	type result struct {
		Verdict, Guarantee   string
		Operations, Sessions int
		Explanation          string
	}
	for _, test := range []struct {
		history string
		code    int
		want    result
	}{
		{album, command.ExitViolated, result{"violated", "monotonic writes", 4, 2, albumViolated}},
		{"a write k 1\n", command.ExitHolds, result{"holds", "", 1, 1, "causal consistency holds: 1 operation\n"}},
	} {
		output, code := judge(t, test.history, "--json")
		var got result
		if err := json.Unmarshal([]byte(output), &got); err != nil || code != test.code || got != test.want {
			t.Errorf("exit code %d, %v\n%s\nwant %+v", code, err, output, test.want)
		}
	}
}

// TestJudgeStandardInput checks a history read from standard input.
func TestJudgeStandardInput(t *testing.T) {
	c := binary(t.Context(), "judge", "-")
	c.Stdin = strings.NewReader(album)
	output, err := c.Output()
	if string(output) != albumViolated+albumHolds || c.ProcessState.ExitCode() != command.ExitViolated {
		t.Errorf("%v\n%s", err, output)
	}
}

// TestJudgeWrongly checks the error messages for invalid histories.
func TestJudgeWrongly(t *testing.T) {
	const first = "alice write photo p1\n"
	for _, test := range []struct{ history, want string }{
		{"", "the history has no operations"},
		{"# nothing\n,,,\n", "the history has no operations"},
		{"PK\x03\x04 and so on", "the input is compressed with zip; decompress it first"},
		{first + "bob write caf\xe9 c1", "line 2: invalid UTF-8; save the file as UTF-8"},
		{first + "bob\x00 read photo p1", `line 2: "bob\x00 read photo p1" has a control character; remove it`},
		{"Session,Kind,Key,Version\n" + first, `line 1: the second word of "Session,Kind,Key,Version" is not read, write or delete; if this is a header or a comment, start the line with #`},
		{first + "bob", `line 2: the second word of "bob" is not read, write or delete; if this is a header or a comment, start the line with #`},
		{first + "bob,read,photo,", `line 2: the operation "bob,read,photo," is missing the key or the version; use '-' as the version if a read found nothing`},
		{first + "bob read photo unknown", `line 2: the operation "bob read photo unknown" has the outcome "unknown" where its version should be; put the outcome after the version`},
		{first + "bob read my photo p1", `line 2: unexpected word "p1" after the version; quote words that contain spaces`},
		{first + "bob read my new photo p1", `line 2: the line "bob read my new photo p1" has too many words (6); the syntax is 'SESSION KIND KEY VERSION', with quotes around words that contain spaces`},
		{first + `bob read "photo p1`, `line 2: the quotes in "\"photo p1" are not closed`},
		{first + `bob read "my"photo p1`, `line 2: missing space after the closing quote in "\"my\"photo p1"`},
		{first + `bob,read,"photo,p1`, `line 2: "bob,read,\"photo,p1": extraneous or missing " in quoted-field`},
		{first + `bob read photo ""`, `line 2: the version is an empty string; use '-' as the version if a read found nothing`},
	} {
		output, code := judge(t, test.history)
		if code != command.ExitUsage || !strings.Contains(output, "history.txt: ") || !strings.Contains(output, ": "+test.want+"\n") {
			t.Errorf("%q: exit code %d, %s\nwant %s", test.history, code, output, test.want)
		}
	}
	for _, test := range []struct{ args, want string }{
		{"", "no history given; pass a file name, or - for standard input"},
		{"nothing.txt", "nothing.txt: no such file or directory"},
	} {
		output, code := simulate(t, append([]string{"judge"}, strings.Fields(test.args)...)...)
		if code != command.ExitUsage || !strings.Contains(output, "simulate: "+test.want+"\n") {
			t.Errorf("%s: exit code %d, %s\nwant %s", test.args, code, output, test.want)
		}
	}
}

// TestJudgeFlags uses the flags and the command that internal/judgecmd tests, through this program.
func TestJudgeFlags(t *testing.T) {
	dir := t.TempDir()
	for name, history := range map[string]string{"album.txt": album, "untimed.txt": "alice write photo p1\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(history), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, test := range []struct {
		args string
		code int
		want string
	}{
		{"convert album.txt album.edn.gz", command.ExitHolds, ""},
		{"judge --level monotonic-reads album.edn.gz", command.ExitHolds, "monotonic reads holds"},
		{"--json judge album.edn.gz", command.ExitViolated, `"format": "edn"`},
		{"judge album.txt --level linearizable,mr", command.ExitViolated, "linearizability is violated"},
		{"judge untimed.txt --level linearizable,mr", command.ExitUndecided, "has no times"},
		{"judge album.txt missing.txt", command.ExitUsage, "unreadable: 1"},
	} {
		stdout, stderr, code := startIn(t, dir, binary, strings.Fields(test.args)...)
		if code != test.code || !strings.Contains(stdout, test.want) {
			t.Errorf("%s: exit code %d, want %d and %q\n%s%s", test.args, code, test.code, test.want, stdout, stderr)
		}
	}
}
