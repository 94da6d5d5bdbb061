package format

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
)

// maxZeros is the maximum number of padding zeros in the canonical spelling of a number. A number that needs more is
// written with an exponent.
const maxZeros = 30

// canonicalNumber returns the canonical spelling of a JSON number: 1 for 1.0 and for 10e-1. It works on the digits,
// so it never rounds. Text that is not a number is returned unchanged.
func canonicalNumber(text []byte) []byte {
	if len(text) <= maxZeros && isDigits(text) {
		return text
	}
	unsigned := strings.TrimPrefix(string(text), "-")
	mantissa, power, scaled := strings.Cut(strings.ToLower(unsigned), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	exponent, err := strconv.ParseInt(power, 10, 32)
	if scaled && err != nil || !isDigits(whole+fraction) {
		return text
	}
	significant := strings.TrimLeft(whole+fraction, "0")
	digits := strings.TrimRight(significant, "0")
	exponent += int64(len(significant) - len(digits) - len(fraction))
	switch point := int64(len(digits)) + exponent; {
	case digits == "":
		return []byte("0")
	case exponent > maxZeros || point < -maxZeros:
		digits += "e" + strconv.FormatInt(exponent, 10)
	case exponent >= 0:
		digits += strings.Repeat("0", int(exponent))
	case point > 0:
		digits = digits[:point] + "." + digits[point:]
	default:
		digits = "0." + strings.Repeat("0", int(-point)) + digits
	}
	return append(slices.Clone(text[:len(text)-len(unsigned)]), digits...)
}

// appendSorted appends the entries of a mapping or the items of a set, in an order that does not
// depend on the one in which they were written.
func (v *parsedValue) appendSorted(b []byte) []byte {
	var entries [][]byte
	for i := range v.items {
		if last := len(entries) - 1; v.shape == mapping && i%2 == 1 {
			entries[last] = v.items[i].appendTo(append(entries[last], ' '), true)
		} else {
			entries = append(entries, v.items[i].appendTo(nil, true))
		}
	}
	slices.SortFunc(entries, bytes.Compare)
	return append(b, bytes.Join(entries, []byte(" "))...)
}
