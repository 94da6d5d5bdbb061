package httpnode

import (
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// Release 0.5.0 ignored the options of a read, so none of them is an error. When in doubt, a read uses a quorum: its
// client would notice a 503, but not old data.

// weakReadValues lists the values that turn an option off, and the levels of other databases that allow old data. They
// are in the form that normalizeReadValue returns.
var weakReadValues = []string{
	"false", "f", "0", "no", "n", "off", "disable", "disabled", "none", "null", "default",
	"any", "one", "localone", "local", "nearest", "available", "secondary", "secondarypreferred", "replica", "follower",
	"weak", "relaxed", "stale", "cached", "bounded", "boundedstaleness", "notbounded", "eventual", "eventually", "eventuallyconsistent",
	"causal", "session", "prefix", "consistentprefix", "monotonic", "readyourwrites",
}

// normalizeReadValue returns the letters and digits of a value, in lower case. Of an object such as {"level":"local"},
// it returns only the level.
func normalizeReadValue(value string) string {
	plain := strings.Map(func(r rune) rune {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, value)
	return strings.TrimPrefix(plain, "level")
}

// asksForCurrentRead reports whether an option requests a read with a quorum, in our spelling or in that of another
// database.
func asksForCurrentRead(name, value string) bool {
	var buf [maxOptionName]byte
	switch string(normalizeOptionName(name, &buf)) {
	case "quorum", "consistent", "consistentread", "linearizable", "strong": // switches, which need no value
		return !slices.Contains(weakReadValues, normalizeReadValue(value))
	case "consistency", "consistencylevel", "readconsistency", "readconcern":
		level := normalizeReadValue(value)
		return level != "" && !slices.Contains(weakReadValues, level)
	case "r", "pr", "level": // these names have other uses too
		return slices.Contains([]string{"quorum", "all", "strong", "linearizable"}, strings.ToLower(value))
	case "serializable":
		return strings.EqualFold(value, "false")
	}
	return false
}

// setReadOption parses one option of a read.
func (opts *requestOptions) setReadOption(name, text string) {
	if asksForCurrentRead(name, text) {
		opts.quorum = true
	}
}

// findQuorumInMalformedQuery parses the options of a read, including those that url.ParseQuery skips.
func (opts *requestOptions) findQuorumInMalformedQuery(raw string) {
	for parameter := range strings.SplitSeq(strings.ReplaceAll(raw, ";", "&"), "&") {
		if decoded, err := url.QueryUnescape(parameter); err == nil {
			parameter = decoded
		}
		name, text, _ := strings.Cut(parameter, "=")
		opts.setReadOption(name, text)
	}
}
