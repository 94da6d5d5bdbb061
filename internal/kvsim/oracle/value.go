package oracle

import (
	"strconv"
	"strings"
)

// Clients choose values so that every value read identifies the writes that produced it: the last write that replaced
// the whole value (a reset), and the counter additions or set insertions (updates) that were applied after it.
//
//   - A counter is PUT with a multiple of counterUnit. Each addition is a different power of 3 below that, so the
//     digits of the remainder in base 3 say whether each addition was applied never, once or twice.
//   - A set is PUT with a single element that starts with "=". Each insertion has a different element.
//   - Each lease has a different holder.
//   - Any other value, such as bytes, stands for the PUTs with the same text.

const (
	// MaxAdditions is the maximum number of additions to one counter that can be identified from the counter's value.
	MaxAdditions = 27
	// MaxResets is the maximum number of PUTs of one counter that can be identified from the counter's value.
	MaxResets = 800

	counterUnit = 10_000_000_000_000 // above 3 to the power of MaxAdditions
)

// NthAdditionAmount returns the amount of the nth addition to a counter, counted from 0.
func NthAdditionAmount(n int) int64 {
	amount := int64(1)
	for range n {
		amount *= 3
	}
	return amount
}

// NthCounterPutValue returns the value of the nth PUT of a counter, counted from 1.
func NthCounterPutValue(n int) int64 { return int64(n) * counterUnit }

// InitialSetValue returns the JSON value with which to PUT a set. Its only element contains name, which must be unique.
func InitialSetValue(name string) string { return `["=` + name + `"]` }

// decodedValue is a stored value, decoded into the writes that produced it. The zero value represents an absent key.
type decodedValue struct {
	base    string   // identifies the reset; "" for a deletion, or if there was no reset
	updates []string // the amounts or elements; one that was applied twice is listed twice
	token   uint64   // the fencing token of a lease
	exists  bool     // distinguishes an empty set from an absent key
}

// decodeValue decodes a JSON value into the writes that produced it. If no combination of writes can produce text, the
// base of the result matches no write.
func decodeValue(text string) (v decodedValue) {
	v.exists = text != ""
	if elements, ok := strings.CutPrefix(text, "["); ok {
		for element := range strings.SplitSeq(strings.TrimSuffix(elements, "]"), ",") {
			if strings.HasPrefix(element, `"=`) {
				v.base += element
			} else if element != "" {
				v.updates = append(v.updates, element)
			}
		}
		return v
	}
	if lease, ok := strings.CutPrefix(text, `{"number":`); ok {
		token, holder, _ := strings.Cut(strings.TrimSuffix(lease, "}"), `,"holder":`)
		v.token, _ = strconv.ParseUint(token, 10, 64)
		v.base = holder
		return v
	}
	sum, err := strconv.ParseInt(text, 10, 64)
	if err != nil || sum <= 0 {
		v.base = text
		return v
	}
	rest := sum % counterUnit
	if sum > rest {
		v.base = strconv.FormatInt(sum-rest, 10)
	}
	for amount := int64(1); rest > 0; amount, rest = 3*amount, rest/3 {
		for range rest % 3 {
			v.updates = append(v.updates, strconv.FormatInt(amount, 10))
		}
	}
	return v
}

// FencingToken returns the fencing token in the value of a lease, or zero if the value is not a lease.
func FencingToken(text string) uint64 { return decodeValue(text).token }

// InsertedElements returns the elements of a set that were inserted after its PUT.
func InsertedElements(text string) []string {
	if !strings.HasPrefix(text, "[") {
		return nil
	}
	return decodeValue(text).updates
}

// parseCounter returns the value of a counter. An absent key counts as 0.
func parseCounter(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// FormatValue formats a JSON value for display. A counter is followed by its terms in parentheses: the value of its
// last PUT, and each addition. Bytes are shown by their subtype and the size of their text.
func FormatValue(text string) string {
	if strings.HasPrefix(text, `{"$bytes"`) {
		return strings.TrimSuffix(text[strings.LastIndexByte(text, '/')+1:], `"}`) + ":" + strconv.Itoa(len(text))
	}
	v := decodeValue(text)
	if parseCounter(text) <= 0 || len(v.updates) == 0 || len(v.updates) == 1 && v.base == "" {
		return text
	}
	return text + " (" + strings.TrimPrefix(v.base+"+"+strings.Join(v.updates, "+"), "+") + ")"
}
