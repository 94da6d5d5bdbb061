package timetext

import (
	"strings"
	"testing"
)

func TestScale(t *testing.T) {
	const noon = 1769860800 * second
	for want, times := range map[string][]int64{
		"1.500 s, 1.500 s, 2.000 s":                   {1_500_000_001, 1_500_000_001, 2 * second},
		"0.00002 s, 0.00001 s, 3.00000 s":             {25_000, 12_345, 3 * second},
		"1.000000000 s, 1.000000001 s":                {second, second + 1},
		"-0.250 s, 0.000 s":                           {-second / 4, 0},
		"1, 6, 3999":                                  {1, 6, 3999},
		"0.000000 s, 0.000004 s":                      {1, 4000},
		"12:00:00.000 UTC, 13:01:02.500 UTC":          {noon, noon + 3662_500_000_000},
		"12:00:00.000 UTC, 00:00:00.000 UTC on day 2": {noon, noon + day/2},
	} {
		var got []string
		for _, ns := range times {
			got = append(got, NewScale(1000, times...).Format(ns))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%d: got %q, want %s", times, got, want)
		}
	}
}
