package secret

import (
	"encoding/base64"
	"net/url"
	"regexp"
	"strings"
)

// sourceKind is the kind of input in which secrets are searched for, such as user settings or program output. It
// determines how suspicious a value must look to count as a secret when its name does not suggest one.
type sourceKind int

const (
	userSettings   sourceKind = iota // the user's headers and settings: a value is secret unless known to be harmless
	userInput                        // other input from the user: a value is secret if it looks random
	serviceTraffic                   // messages of a running service: a value is secret if it is long and random
	printedOutput                    // output: a value needs a secret name, and must look random or be a known secret
)

// secretSource describes the input in which a secret was found.
type secretSource struct {
	kind   sourceKind
	origin string
	prefix string // prefix for the Variable of each secret from this source
}

func (from secretSource) isUserSupplied() bool { return from.kind <= userInput }

// withinNamedValue returns the source to record for a secret that is only part of a named value, such as the password
// in a URL setting.
func (from secretSource) withinNamedValue(name string) secretSource {
	return secretSource{max(from.kind, userInput), from.origin, from.prefix + name + "_"}
}

// Add records a value that is known to be a secret.
func (s *Set) Add(origin, name, value string) {
	s.addSecret(secretSource{kind: userSettings, origin: origin}, name, candidate{before: name + "=", value: value}, true)
}

// AddSetting collects secrets from an environment variable that the user set. The value is treated as a secret unless
// it is known to be harmless. The secret keeps name as its environment variable name (Secret.Variable), unless an
// earlier call had the same name or the same value.
func (s *Set) AddSetting(origin, name, value string) {
	from := secretSource{kind: userSettings, origin: origin}
	s.collectSetting(from, name, value)
	defer s.setUserVariableName(origin, name, value)
	// Regardless of the setting's name and format, mask every part of the value that could be an API key.
	rest := s.Mask(value)
	for _, part := range keyText.FindAllString(rest, -1) {
		if len(part) >= minSuppliedKeyLength && !isWordsAndNumbers(part) && strings.Contains(value, part) {
			s.addSecret(from.withinNamedValue(name), "key", candidate{value: part}, true)
		}
	}
	if m := userAndPassword.FindStringSubmatch(rest); m != nil {
		s.addSecret(from.withinNamedValue(name), "password", candidate{before: m[1], value: m[2]}, false)
	}
}

var (
	keyText         = regexp.MustCompile(`[\w+.~%$-]+`)
	userAndPassword = regexp.MustCompile(`^([\w.@-]+:)([^\d\s/\\][^\s/]*)$`)
)

// AddConfigEntry collects secrets from an entry of a configuration file. The value is a secret if its name or its form
// suggests that.
func (s *Set) AddConfigEntry(origin, name, value string) {
	s.collectSetting(secretSource{kind: userInput, origin: origin}, name, value)
}

// AddEnvironment collects secrets from the environment of a process, given as NAME=VALUE strings. It considers only
// variables that have a secret-looking name or contain a URL.
func (s *Set) AddEnvironment(variables []string) {
	for _, v := range variables {
		if name, value, _ := strings.Cut(v, "="); isSecretName(name) && isSafeToMaskEverywhere(value) || strings.Contains(value, "://") {
			s.AddConfigEntry("the environment", name, value)
		}
	}
}

func (s *Set) collectSetting(from secretSource, name, value string) {
	s.collectField(from, name, candidate{before: name + "=", value: value})
	s.scanText(from.withinNamedValue(name), value)
}

// AddArguments collects secrets from command-line arguments. It recognizes -name=value and -name value, and also scans
// each argument as AddText does.
func (s *Set) AddArguments(origin string, args []string) {
	from := secretSource{kind: userInput, origin: origin}
	for i, arg := range args {
		name, value, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		switch {
		case !strings.HasPrefix(arg, "-"):
			if looksRandom(arg, minKeyLength) && !strings.Contains(arg, "/") {
				s.addSecret(from, "argument", candidate{value: arg}, true)
			}
		case hasValue:
			s.collectField(from, name, candidate{before: name + "=", value: value})
		case i+1 < len(args) && !strings.HasPrefix(args[i+1], "-"):
			s.collectField(from, name, candidate{before: name + " ", value: args[i+1]})
		}
		s.scanText(from, arg)
	}
}

// AddText collects secrets from user-supplied text in any format, such as JSON, YAML, a curl command or a URL.
func (s *Set) AddText(origin, text string) {
	s.scanText(secretSource{kind: userInput, origin: origin}, text)
}

// AddOutput collects the secrets that a program's output identifies, as Mask does. Call it before the text is truncated
// or split, because a part may lack the context that identifies them.
func (s *Set) AddOutput(text string) { s.scanText(secretSource{kind: printedOutput}, text) }

// AddRequest collects secrets from an HTTP request that the user supplied. The header has lines of the form "Name:
// value".
func (s *Set) AddRequest(origin, path, header, body string) {
	s.collectHTTPMessage(secretSource{kind: userInput, origin: origin}, path, header, body)
}

// AddFromHTTPTraffic collects the tokens and cookies that a running service issues, from one of its requests or
// responses.
func (s *Set) AddFromHTTPTraffic(path, header, body string) {
	const most = 16 << 10 // reports show only the start of a body
	s.collectHTTPMessage(secretSource{kind: serviceTraffic}, path, header, body[:min(most, len(body))])
}

func (s *Set) collectHTTPMessage(from secretSource, path, header, body string) {
	for line := range strings.Lines(header) {
		name, value, _ := strings.Cut(line, ":")
		s.collectHeader(from, strings.TrimSpace(name), strings.TrimSpace(value))
	}
	s.collectAPIKeysInPath(from, path)
	s.scanText(from, path)
	s.scanText(from, body)
	if whole := strings.Trim(body, "\" \r\n"); !from.isUserSupplied() && looksRandom(whole, minKeyLength) {
		s.addSecret(from, "token", candidate{value: whole}, true)
	}
}

// collectAPIKeysInPath collects the segments of a URL path that look like API keys, as in the URL of a webhook.
func (s *Set) collectAPIKeysInPath(from secretSource, path string) {
	path, _, _ = strings.Cut(path, "?")
	for segment := range strings.SplitSeq(path, "/") {
		if from.isUserSupplied() && looksRandom(segment, minKeyLength) {
			s.addSecret(from, "path_key", candidate{value: segment}, true)
		}
	}
}

var authScheme = regexp.MustCompile(`(?i)^(?:bearer|basic|token|api-?key|jwt|bot) +`)

func (s *Set) collectHeader(from secretSource, name, value string) {
	s.scanText(from.withinNamedValue(name), value)
	scheme := authScheme.FindString(value)
	switch lower := strings.ToLower(name); {
	case harmlessHeader.MatchString(name):
	case lower == "cookie" || lower == "set-cookie":
		for pair := range strings.SplitSeq(value, ";") {
			cookie, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
			s.collectCredential(from, "cookie_"+cookie, candidate{before: cookie + "=", value: strings.Trim(value, `"`)})
			if lower == "set-cookie" {
				break // the remaining pairs are cookie attributes
			}
		}
	case strings.EqualFold(strings.TrimSpace(scheme), "basic") && s.collectBasicAuth(from, value[len(scheme):]):
	case scheme != "":
		s.collectCredential(from, strings.TrimSpace(scheme)+"_token", candidate{before: scheme, value: value[len(scheme):]})
	case from.isUserSupplied() || !isWordsAndNumbers(value) || isSecretName(name):
		s.collectCredential(from, name, candidate{before: name + ": ", value: value})
	}
}

// collectCredential adds the value of an HTTP header or cookie to the set as a secret, unless neither the name nor the
// value looks like a credential.
func (s *Set) collectCredential(from secretSource, name string, c candidate) {
	if !requestPlaceholder.MatchString(c.value) && (isSecretName(name) || !isOrdinaryValue(c.value)) {
		s.addWithDecodedForms(from, name, c, isSecretName(name) || !singleWord.MatchString(c.value))
	}
}

// collectBasicAuth adds the credentials of HTTP basic authentication, and reports whether they could be decoded.
func (s *Set) collectBasicAuth(from secretSource, encoded string) bool {
	decoded, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || !strings.Contains(string(decoded), ":") {
		return false
	}
	s.collectUserPassword(from, string(decoded))
	if !isSafeToMaskEverywhere(string(decoded)) { // collectUserPassword did not add its base64 form
		s.addSecret(from, "basic_auth_base64", candidate{before: "Basic ", value: encoded}, false)
	}
	return true
}

// collectUserPassword adds the secrets of a USER:PASSWORD pair. The user counts as a secret too if it may be an API
// key, which some services accept in place of a user name.
func (s *Set) collectUserPassword(from secretSource, pair string) {
	user, password, _ := strings.Cut(pair, ":")
	s.addSecret(from, "basic_auth", candidate{before: "-u ", value: pair}, true)
	s.addSecret(from, "basic_auth_password", candidate{before: user + ":", value: password}, true)
	if password == "" || looksRandom(user, minKeyLength) {
		s.addSecret(from, "basic_auth_user", candidate{value: user, after: ":"}, true)
	}
}

// collectField adds a named value to the set if it counts as a secret for the kind of source that it comes from.
func (s *Set) collectField(from secretSource, name string, c candidate) {
	secret, everywhere := false, true
	switch {
	case nullOrReference.MatchString(c.value), from.kind != userSettings && requestPlaceholder.MatchString(c.value):
	case isSecretName(name):
		secret = from.kind != printedOutput || len(c.value) >= minSuppliedKeyLength && !isWordsAndNumbers(c.value) || s.isUserSuppliedValue(c.value)
		everywhere = from.isUserSupplied() || !isWordsAndNumbers(c.value) // "bad token: missing header" names no token
	case from.kind == printedOutput:
	case isHarmlessName(name):
		secret = from.kind == userSettings && looksRandom(c.value, minKeyLength)
	case from.kind == userSettings:
		secret, everywhere = !isOrdinaryValue(c.value), !singleWord.MatchString(c.value)
	case from.kind == userInput:
		secret = looksRandom(c.value, minSuppliedKeyLength)
	default:
		secret = looksRandom(c.value, minKeyLength)
	}
	if secret {
		s.addWithDecodedForms(from, name, c, everywhere)
	}
}

// addWithDecodedForms adds a secret as it is written and, if it contains URL or JSON escapes, also in its decoded form.
func (s *Set) addWithDecodedForms(from secretSource, name string, c candidate, everywhere bool) {
	s.addSecret(from, name, c, everywhere)
	for _, decode := range []func(string) (string, error){url.QueryUnescape, url.PathUnescape, unescapeJSON} {
		if decoded, err := decode(c.value); err == nil && decoded != c.value {
			s.addSecret(from, name+"_decoded", candidate{c.before, decoded, c.after}, everywhere)
		}
	}
}

func (s *Set) isAlreadyAdded(c candidate) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	_, known := s.added[c]
	return known
}

func (s *Set) isUserSuppliedValue(value string) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.supplied[value] != nil
}
