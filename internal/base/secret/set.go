// Package secret collects passwords, keys and tokens, and masks them in text.
//
// Secrets are collected where they enter a program and masked by value where text leaves it, so the code in between
// needs no care. A short or ordinary value, such as the password "postgres", is masked only in the context in which it
// was found, because masking it everywhere would make a report unreadable.
//
// # Reading order
//
//	set.go        Set, and the encodings of a value
//	mask.go       finding the values in a text
//	collect.go    the sources: settings, arguments, headers, requests and responses
//	scan.go       finding secrets in unstructured text
//	fragments.go  finding secrets in text that was cut
//	classify.go   which names and values are secret
package secret

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"html"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// A Secret is a password, key or token that the user supplied, with the place where it came from.
type Secret struct {
	Value    string
	Variable string // a name for an environment variable that holds Value, unique within its Set
	Origin   string // where the value came from, such as "--env" or the path of a file

	userNamed bool // Variable is the name under which the user defined Value
}

// A Set holds the secrets collected so far. The zero value is empty and ready to use. It is safe for concurrent use.
type Set struct {
	mutex      sync.Mutex
	patterns   map[string][]pattern // by their first minPatternLength bytes
	added      map[candidate]bool   // true if the user supplied it
	supplied   map[string]*Secret   // by value
	variables  map[string]*Secret   // by Variable
	publicText string
}

// A candidate is a possible secret, together with the text that came before and after it where it was found.
type candidate struct{ before, value, after string }

// A pattern is a string to search for when masking: one encoding of a secret, optionally with its surrounding text.
type pattern struct {
	text       string  // the secret and its context, without quoting characters
	start, end int     // the position of the secret in text
	encoded    string  // the secret, with its quoting characters
	word       bool    // the secret is readable and has no context, so a match may be a coincidence
	secret     *Secret // nil unless the user supplied it
}

// minPatternLength is the length of the shortest pattern. Patterns are indexed by a prefix of this length.
const minPatternLength = 4

// MarkPublic declares that text, such as the URL routes of a service, is not secret. A password that also occurs as a
// word in such text is masked only in the context in which it was found, because masking that word in a known route
// would reveal the password.
func (s *Set) MarkPublic(text string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.publicText += text + "\n"
}

// addSecret records a secret. It is masked wherever it occurs if everywhere is set and the value is distinctive.
// Otherwise it is masked only next to the text that surrounded it when it was found.
func (s *Set) addSecret(from secretSource, name string, c candidate, everywhere bool) {
	if c.value == "" || c.value == Placeholder || !from.isUserSupplied() && generatedValue.MatchString(c.value) {
		return
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.added == nil {
		s.patterns, s.added = map[string][]pattern{}, map[candidate]bool{}
		s.supplied, s.variables = map[string]*Secret{}, map[string]*Secret{}
	}
	if supplied, known := s.added[c]; supplied || known && !from.isUserSupplied() {
		return
	}
	s.added[c] = from.isUserSupplied()
	var secret *Secret
	if from.isUserSupplied() {
		if secret = s.supplied[c.value]; secret == nil {
			secret = &Secret{Value: c.value, Origin: from.origin}
			s.assignEnvVariableName(secret, from.prefix+name)
			s.supplied[c.value] = secret
		}
	}
	everywhere = everywhere && isSafeToMaskEverywhere(c.value) && c.value != name
	if !everywhere || isWordsAndNumbers(c.value) {
		for _, encoded := range escapedForms(c.value) {
			s.addPattern(candidate{c.before, encoded, c.after}, secret, false)
		}
	}
	if everywhere {
		for _, text := range slices.Concat(escapedForms(c.value), linesSafeToMaskEverywhere(c.value)) {
			s.addPattern(candidate{value: text}, secret, isWordsAndNumbers(c.value))
		}
		for _, text := range binaryEncodings(c.value) {
			s.addPattern(candidate{value: text}, secret, false)
		}
	}
}

// addPattern adds the pattern for one encoding of a secret.
func (s *Set) addPattern(c candidate, secret *Secret, word bool) {
	before, value := withoutQuoting(c.before), withoutQuoting(c.value)
	p := pattern{before + value + withoutQuoting(c.after), len(before), len(before) + len(value), c.value, word, secret}
	if value == "" || len(p.text) < minPatternLength {
		return
	}
	if key := p.text[:minPatternLength]; !slices.Contains(s.patterns[key], p) {
		s.patterns[key] = append(s.patterns[key], p)
	}
}

// setUserVariableName assigns a user-chosen environment variable name (Secret.Variable) to the secret with the given
// value. If that name was already generated for another secret, for example from a flag, the other secret is renamed.
func (s *Set) setUserVariableName(origin, name, value string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	secret, other := s.supplied[value], s.variables[name]
	if secret == nil || secret.userNamed || other != nil && other.userNamed || !shellName.MatchString(name) {
		return
	}
	delete(s.variables, secret.Variable)
	secret.Variable, secret.Origin, secret.userNamed = name, origin, true
	s.variables[name] = secret
	if other != nil && other != secret {
		s.assignEnvVariableName(other, name)
	}
}

// assignEnvVariableName gives a secret an unused name for an environment variable, derived from name.
func (s *Set) assignEnvVariableName(secret *Secret, name string) {
	if !variableName.MatchString(name) {
		name = strings.Join(splitName(name), "_")
	}
	if !variableName.MatchString(name) {
		name = "SECRET_" + name
	}
	unique := name
	for i := 2; s.variables[unique] != nil; i++ {
		unique = fmt.Sprintf("%s_%d", name, i)
	}
	secret.Variable, s.variables[unique] = unique, secret
}

// escapedForms returns value itself and its URL-, JSON-, Go- and HTML-escaped forms. Forms that only add quotes and
// backslashes are not needed, because matching skips those characters.
func escapedForms(value string) []string {
	inner := func(quoted string) string { return quoted[1 : len(quoted)-1] }
	inJSON, _ := json.Marshal(value) // a string always encodes
	query := url.QueryEscape(value)
	return []string{
		value, strings.Join(strings.Fields(value), " "),
		query, strings.ReplaceAll(query, "+", "%20"), url.PathEscape(value), url.User(value).String(),
		inner(string(inJSON)), inner(strconv.Quote(value)), inner(strconv.QuoteToASCII(value)), html.EscapeString(value),
	}
}

// linesSafeToMaskEverywhere returns those lines of a multi-line secret, such as a private key, that are unusual enough
// to be masked wherever they occur. Each needs its own search pattern, because output is masked line by line.
func linesSafeToMaskEverywhere(value string) (lines []string) {
	for line := range strings.Lines(value) {
		if line = strings.TrimSpace(line); line != value && isSafeToMaskEverywhere(line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// binaryEncodings returns the hex and base64 encodings of a value. When the value is part of a longer text, such as
// "user:password", its base64 form depends on its offset modulo 3, so all three forms are returned. They omit the
// characters at both ends, which also depend on the neighboring bytes.
func binaryEncodings(value string) []string {
	all := []string{hex.EncodeToString([]byte(value)), base64.StdEncoding.EncodeToString([]byte(value))}
	for _, encoding := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
		for offset := range 3 {
			text := encoding.EncodeToString(append(make([]byte, offset), value...))
			if text = text[(offset*8+5)/6 : (offset+len(value))*8/6]; len(text) >= 7 {
				all = append(all, text)
			}
		}
	}
	return all
}
