package jsonvalue

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"math/big"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// Each row lists spellings of one value.
func TestKey(t *testing.T) {
	rows := [][]string{
		{`2`, `2.0`, `20e-1`, `0.2E+1`, " 2\n"},
		{`-2`},
		{`"2"`, ` "2" `, `"\u0032"`},
		{`0`, `-0`, `0.00`, `0e7`},
		{`100`, `1e2`, `100.0`},
		{`9007199254740992`},
		{`9007199254740993`, `9007199254740993.0`},
		{`0.1`},
		{`0.10000000000000001`},
		{`1e99999999999999999999`},
		{`1e99999999999999999998`},
		{`"café & /"`, `"caf\u00e9 \u0026 \/"`, `"caf\u00E9 & /"`},
		{`"😀"`, `"\ud83d\ude00"`},
		{`"\ud83d"`, `"\uD83D"`},
		{`"\\ud83d"`, `"\u005cud83d"`},
		{`"\ud83e"`},
		{`"\ufffd"`},
		{`"\ud83d\n"`, `"\ud83d\u000a"`},
		{`["a","b"]`, `[ "a" , "b" ]`},
		{`["a\",\"b"]`},
		{`["b","a"]`},
		{`[1,2]`},
		{`[12]`},
		{`[[],[]]`},
		{`[[[]]]`},
		{`{"a":1,"b":{"c":true}}`, `{ "b" : {"\u0063":true} , "a" : 1.0 }`, `{"a":7,"b":{"c":true},"a":1}`},
		{`{"name":"long enough to be hashed","n":1}`, `{"n":1.0,"name":"long enough to be hashed"}`},
		{`{"name":"long enough to be hashed","n":2}`},
		{`{}`},
		{`[]`},
		{`""`},
		{`null`},
		{`false`},
	}
	rowOf := make(map[string]int)
	for i, row := range rows {
		key := string(Key([]byte(row[0])))
		if other, taken := rowOf[key]; taken {
			t.Errorf("%s equals %s", row[0], rows[other][0])
		}
		rowOf[key] = i
		for _, text := range row {
			if string(Key([]byte(text))) != key {
				t.Errorf("%s differs from %s", text, row[0])
			}
		}
	}
}

// TestKeyIsStable checks the keys that release 0.5.0 computes, whose hashes are in its logs and messages.
func TestKeyIsStable(t *testing.T) {
	sum := sha256.Sum256([]byte(`{"a"[{},]"name""long enough to be hashed"}`))
	for text, want := range map[string]string{
		`[1.50, [], [true, "\u0061"]]`:                      `[15e-1,[],[true,"a",],]`,
		`{"b": {"d": null, "c": 10}, "a": 1, "a": []}`:      `{"a"[]"b"{"c"1e1"d"null}}`,
		`[{"name": "long enough to be hashed", "a": [{}]}]`: "[#" + string(sum[:]) + ",]",
	} {
		if got := Key([]byte(text)); string(got) != want {
			t.Errorf("Key(%s) = %q, want %q", text, got, want)
		}
	}
}

// TestKeyOfNestedValue checks the memory for each level of nesting, on the stack and on the heap.
func TestKeyOfNestedValue(t *testing.T) {
	const depth, bytesPerLevel = 10_000, 100
	for _, level := range [][2]string{{`{"a":`, "}"}, {"[", "]"}} {
		text := []byte(strings.Repeat(level[0], depth) + "1" + strings.Repeat(level[1], depth))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		Key(text)
		runtime.ReadMemStats(&after)
		stack, heap := int64(after.StackInuse-before.StackInuse), after.TotalAlloc-before.TotalAlloc
		if stack > 256<<10 || heap > depth*bytesPerLevel {
			t.Errorf("%d times %s took %d bytes of stack and %d of heap", depth, level[0], stack, heap)
		}
	}
}

func drawText(t *rapid.T, depth int) string {
	names := rapid.SampledFrom([]string{`"a"`, `"\u0061"`, `"\""`, `"\u0022"`})
	kind := rapid.IntRange(0, 1+2*min(depth, 1)).Draw(t, "kind")
	if kind < 2 {
		return rapid.OneOf(names, rapid.StringMatching(`-?(0|1|10)(\.[01]0?)?(e-?1)?|null`)).Draw(t, "scalar")
	}
	items := make([]string, rapid.IntRange(0, 2).Draw(t, "length"))
	for i := range items {
		if items[i] = drawText(t, depth-1); kind == 3 {
			items[i] = names.Draw(t, "name") + ": " + items[i]
		}
	}
	return "[{"[kind-2:][:1] + strings.Join(items, " ,") + "]}"[kind-2:][:1]
}

// exactNumbers replaces the numbers in a decoded value by reduced fractions.
func exactNumbers(value any) any {
	switch v := value.(type) {
	case json.Number:
		r, _ := new(big.Rat).SetString(string(v))
		return json.Number(r.String())
	case []any:
		for i := range v {
			v[i] = exactNumbers(v[i])
		}
	case map[string]any:
		for name := range v {
			v[name] = exactNumbers(v[name])
		}
	}
	return value
}

func TestKeyAgreesWithDecoder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var texts [30]string
		var values [len(texts)]any
		for i := range texts {
			texts[i] = drawText(t, 2)
			d := json.NewDecoder(strings.NewReader(texts[i]))
			d.UseNumber()
			if err := d.Decode(&values[i]); err != nil {
				t.Fatal(err)
			}
			values[i] = exactNumbers(values[i])
			for j := range i {
				if got, want := bytes.Equal(Key([]byte(texts[i])), Key([]byte(texts[j]))), reflect.DeepEqual(values[i], values[j]); got != want {
					t.Fatalf("%s equals %s: got %t, want %t", texts[i], texts[j], got, want)
				}
			}
		}
	})
}

// Redacted recordings contain values that are not JSON.
func TestKeyAcceptsAnyInput(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`([\[\]{}",:\\u01.e -]|\\ud800){0,20}`).Draw(t, "text")
		input := []byte(text)
		if Key(input); string(input) != text {
			t.Fatalf("the input was changed to %s", input)
		}
	})
}
