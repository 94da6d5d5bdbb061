package format

import (
	"strings"
	"testing"
)

// TestSpellings wants one version for the values in a row, and different ones for different rows.
func TestSpellings(t *testing.T) {
	const (
		json = `{"session":1,"op":"write","key":"x","value":VALUE}` + "\n"
		edn  = "{:process 0, :type :ok, :f :txn, :value [[:w 1 VALUE]]}\n"
	)
	zeros := strings.Repeat("0", 40)
	for _, row := range [][]string{
		{json, "1", "1", "1.0", "10e-1", "0.1E+1", `"1"`},
		{json, "0", "0", "-0", "0.00", "0e9"},
		{json, "-1.5", "-1.50", "-15e-1"},
		{json, "0.015", "0.0150", "1.5e-2"},
		{json, "1200", "1200", "1.2e3", "1200.0"},
		{json, "9007199254740993", "9007199254740993", "9007199254740993.0"},
		{json, "123456789012345678901234567890123", "1.23456789012345678901234567890123e32"},
		{json, "1e40", "1" + zeros, "10e39"},
		{json, "1e-41", "0." + zeros + "1", "1.0e-41"},
		{json, "1e999999999", "1.0e999999999"},
		{json, "1e99999999999", "1e99999999999"},
		{json, "1.0", `"1.0"`},
		{json, "true", "true"},
		{json, "{a 2 b 1}", `{"a":2,"b":1}`, `{ "b": 1.0, "a": 2 }`},
		{json, "[2 {a 1 b 2} 1]", `[2,{"b":2,"a":1},1]`},
		{edn, "{a #{1 2} b [2 1]}", "{:a #{1 2}, :b [2 1]}", "{:b (2 1) :a #{2 1}}"},
		{edn, "1.0", "1.0"},
	} {
		for _, spelling := range row[2:] {
			h, _, err := readAll(strings.Replace(row[0], "VALUE", spelling, 1), false)
			if err != nil || h.Operations[0].Version != row[1] {
				t.Errorf("%s: got %s, %v; want the version %s", spelling, brief(h), err, row[1])
			}
		}
	}
	if _, _, err := readAll(strings.Replace(json, "VALUE", `1,"stamp":7.10`, 1), false); err == nil {
		t.Error("a stamp was read from a number, in which 7.10 is 7.1")
	}
}
