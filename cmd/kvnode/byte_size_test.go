package main

import "testing"

func TestParseSize(t *testing.T) {
	for text, want := range map[string]uint64{
		"1": 1, "100000000": 100_000_000, "18446744073709551615": 1<<64 - 1, "7B": 7,
		"96MiB": 96 << 20, "512M": 512_000_000, "1Gi": 1 << 30, "1 GiB": 1 << 30, "64k": 64_000, "64 KB": 64_000, "64Ki": 64 << 10, "2tib": 2 << 40, "3T": 3e12,
		"1.5Gi": 3 << 29, "0.5m": 500_000, ".5K": 500, "1.0001k": 1000,
	} {
		if got, ok := parseByteSize(text); got != want || !ok {
			t.Errorf("%q is %d, %t; want %d", text, got, ok, want)
		}
	}
	for _, text := range []string{
		"", "M", "-1", "+1", "1.5", "1,5G", "1,000", "1_000", "1e9", "0x10", "1..5G", "1.2.3G", "ten", "5 %", "1 G i", "1Pi", "1X", "inf", "NaN",
		"18446744073709551616", "17179869184Gi", "99999999.5T", "1M 1M",
	} {
		if got, ok := parseByteSize(text); ok {
			t.Errorf("%q is %d, and not refused", text, got)
		}
	}
}
