package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// maxExpiryWarnings is the number of fields that an import warns of.
const maxExpiryWarnings = 20

var (
	// expiryName matches the names that other programs give to an expiry time or a time to live, in snake case.
	expiryName = regexp.MustCompile(`expir|(^|_)(p?ttl(ms|s|secs?|seconds)?|exp(_?time)?|ex|px|pexpire|` +
		`until|till|deadline|timeout|lifetime|lifespan|` +
		`max_?age|time_?to_?live|not_?(on_?or_?)?after|valid_?(until|to|thru|through|for)|(delete|evict|purge)_?(at|after|on|time))(_|$)`)

	wordBoundary = regexp.MustCompile(`([a-z0-9])([A-Z])`)
	nonLetters   = regexp.MustCompile(`[^a-z]+`)
)

// isExpiryName reports whether a field with this name probably holds the expiry of a key.
func isExpiryName(name string) bool {
	name = strings.ToLower(wordBoundary.ReplaceAllString(name, "${1}_${2}"))
	return expiryName.MatchString(nonLetters.ReplaceAllString(name, "_"))
}

// unixTimeIn reports whether a time to live is probably a Unix time, and returns that time. Such a time to live is
// longer than 31 years. A century is not a Unix time, but a common substitute for "never".
func unixTimeIn(ttl time.Duration) (at time.Time, probable bool) {
	at = time.Unix(int64(ttl/time.Second), 0).UTC()
	return at, ttl >= 1e9*time.Second && at.Before(time.Now().AddDate(20, 0, 0))
}

// describeUnixTime returns the warning about a time to live that is probably the Unix time at.
func describeUnixTime(at time.Time) string {
	const secondsPerYear = 365.25 * 24 * 60 * 60
	years := float64(at.Unix()) / secondsPerYear
	return fmt.Sprintf("looks like the Unix time %s, but is taken as a time to live of %.0f years", at.Format(time.RFC3339), years)
}

// expiryChecker finds the fields of an import that probably make a key live longer than the user intends. The zero
// value is ready for use.
type expiryChecker struct {
	warned      map[string]bool // by field
	expiryNames map[string]bool // caches isExpiryName
}

// maxCachedNames bounds expiryChecker.expiryNames, in case every line has different fields.
const maxCachedNames = 1000

// check returns warnings about the JSON object text, which was parsed as e. It warns only once of each field.
func (c *expiryChecker) check(text []byte, e httpnode.Entry) (warnings []string) {
	unixTime, isUnixTime := unixTimeIn(e.TTL)
	if !e.Expires.IsZero() || e.TTL > 0 && !isUnixTime {
		return nil
	}
	fields := c.expiryFields(text)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if c.warned[name] || len(c.warned) == maxExpiryWarnings {
			continue
		}
		oneLine := bytes.Join(bytes.Fields(fields[name]), []byte(" "))
		field := fmt.Sprintf("%.100q:%.50s", name, words.EscapeJSONControls(oneLine))
		switch {
		case e.TTL == 0:
			warnings = append(warnings, field+` is ignored, so the key never expires; `+
				`if it should, rename the field to "expires" for a time, or to "ttl" for a number of seconds, and import again`)
		case isSourceOfTTL(fields[name], e.TTL):
			warnings = append(warnings, field+" "+describeUnixTime(unixTime)+
				`; if it is a time, rename the field to "expires", and import again`)
		default:
			continue
		}
		if c.warned == nil {
			c.warned = map[string]bool{}
		}
		c.warned[name] = true
	}
	return warnings
}

// expiryFields returns the fields of an entry that seem to set an expiry. It includes those of objects other than the value,
// with names such as "meta.expiration".
func (c *expiryChecker) expiryFields(text []byte) map[string]json.RawMessage {
	fields := objectFields(text)
	delete(fields, "key")
	delete(fields, "value")
	found := map[string]json.RawMessage{}
	for name, value := range fields {
		if c.setsExpiry(name, value) {
			found[name] = value
			continue
		}
		for inner, value := range objectFields(value) {
			if c.setsExpiry(inner, value) {
				found[name+"."+inner] = value
			}
		}
	}
	return found
}

// setsExpiry reports whether a field has the name of an expiry, and a value that could be one. 0 and -1 usually
// mean "never".
func (c *expiryChecker) setsExpiry(name string, value json.RawMessage) bool {
	switch string(value) {
	case "null", "false", "true", "0", "-1", `"-1"`, `"infinity"`, `""`:
		return false
	}
	matches, cached := c.expiryNames[name]
	if !cached {
		if c.expiryNames == nil || len(c.expiryNames) == maxCachedNames {
			c.expiryNames = map[string]bool{}
		}
		matches = isExpiryName(name)
		c.expiryNames[name] = matches
	}
	return matches
}

// objectFields returns the fields of a JSON object, or nil for any other value.
func objectFields(text []byte) (fields map[string]json.RawMessage) {
	_ = json.Unmarshal(text, &fields) // an error leaves the map nil
	return fields
}

// isSourceOfTTL reports whether a JSON value is ttl in seconds or milliseconds.
func isSourceOfTTL(value json.RawMessage, ttl time.Duration) bool {
	n, err := strconv.ParseFloat(strings.Trim(string(value), `"`), 64)
	return err == nil && (math.Ceil(n) == ttl.Seconds() || math.Ceil(n/1000) == ttl.Seconds())
}
