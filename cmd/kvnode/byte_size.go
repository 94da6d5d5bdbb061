package main

import (
	"math"
	"math/bits"
	"strconv"
	"strings"
)

// bytesPerUnit maps each lower-case size suffix to its number of bytes. M is a million, as in Kubernetes, and not 2^20,
// as in Docker. A million is the safer choice: if the user meant 2^20 in a memory limit, the process still stays within
// that limit.
var bytesPerUnit = map[string]uint64{
	"": 1, "b": 1,
	"k": 1e3, "m": 1e6, "g": 1e9, "t": 1e12,
	"kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
}

const sizeHint = "a number of bytes is expected, such as 100000000, 96MiB or 1.5G (M is a million, Mi is 2^20)"

// parseByteSize parses a number of bytes with an optional unit. It drops fractions of a byte.
func parseByteSize(text string) (bytes uint64, ok bool) {
	number := strings.TrimRight(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")
	unit, known := bytesPerUnit[strings.ToLower(text[len(number):])]
	number = strings.TrimSpace(number)
	if !known || strings.Trim(number, "0123456789.") != "" {
		return 0, false
	}
	if whole, err := strconv.ParseUint(number, 10, 64); err == nil {
		over, n := bits.Mul64(whole, unit)
		return n, over == 0
	}
	part, err := strconv.ParseFloat(number, 64)
	part *= float64(unit)
	return uint64(part), err == nil && unit > 1 && part < math.MaxInt64
}
