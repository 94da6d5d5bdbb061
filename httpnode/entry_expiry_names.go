package httpnode

import "strings"

// optionKind classifies the name of a field of an entry.
type optionKind uint8

const (
	optUnknown    optionKind = iota
	optTTL                   // ttl
	optForeignTTL            // another store's name for an expiry
)

// maxOptionName is the length of the longest name that optionKindOf knows.
const maxOptionName = len("expirationttl")

func optionKindOf(name []byte) optionKind {
	switch string(normalizeOptionName(name, new([maxOptionName]byte))) {
	case "ttl":
		return optTTL
	case "ex", "px", "exat", "pxat", "pttl", "ttlms", "ttlseconds", "timetolive", "expire", "expires", "expiresat", "expireat",
		"expiresin", "expirein", "expiry", "expiration", "expirationttl", "pexpire", "pexpireat", "pexpiretime":
		return optForeignTTL
	default:
		return optUnknown
	}
}

// normalizeOptionName converts name to lower case and removes hyphens and underscores.
func normalizeOptionName(name []byte, buf *[maxOptionName]byte) []byte {
	return append(buf[:0], strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(string(name)))...)
}
