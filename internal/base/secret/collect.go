package secret

import (
	"encoding/base64"
	"net/url"
	"regexp"
	"strings"
)

// A kind of source decides which values are secret although their name does not say so.
type kind int

const (
	private  kind = iota // headers and settings of the user: every value not known to be harmless
	document             // other input of the user: those that look random
	traffic              // messages of a running service: those that look random and are long
	printed              // output: none, and a name counts only with a value that looks random or is a known secret
)

// A source is where secrets come from.
type source struct {
	kind   kind
	origin string
	prefix string // of the names of their variables
}

func (from source) supplied() bool { return from.kind <= document }

// inside returns the source for the parts of a named value.
func (from source) inside(name string) source {
	return source{max(from.kind, document), from.origin, from.prefix + name + "_"}
}

// Add records a value that is known to be a secret.
func (s *Set) Add(origin, name, value string) {
	s.add(source{kind: private, origin: origin}, name, candidate{before: name + "=", value: value}, true)
}

// Setting collects from an environment variable of the user. Its value is a secret unless it is known to be harmless.
// The secret gets name as its Variable, unless an earlier setting has the same name or the same value.
func (s *Set) Setting(origin, name, value string) {
	from := source{kind: private, origin: origin}
	s.setting(from, name, value)
	defer s.keepName(origin, name, value)
	// Whatever the name and the format, no part that could be a key stays visible.
	rest := s.Mask(value)
	for _, part := range keyText.FindAllString(rest, -1) {
		if len(part) >= shortKey && !readable(part) && strings.Contains(value, part) {
			s.add(from.inside(name), "key", candidate{value: part}, true)
		}
	}
	if m := userAndPassword.FindStringSubmatch(rest); m != nil {
		s.add(from.inside(name), "password", candidate{before: m[1], value: m[2]}, false)
	}
}

var (
	keyText         = regexp.MustCompile(`[\w+.~%$-]+`)
	userAndPassword = regexp.MustCompile(`^([\w.@-]+:)([^\d\s/\\][^\s/]*)$`)
)

// Entry collects from an entry of a configuration file. Its value is a secret if its name or its form suggests that.
func (s *Set) Entry(origin, name, value string) {
	s.setting(source{kind: document, origin: origin}, name, value)
}

// Environment collects the variables of a process, given as NAME=VALUE, whose names or URLs show that they are secret.
func (s *Set) Environment(variables []string) {
	for _, v := range variables {
		if name, value, _ := strings.Cut(v, "="); secretName(name) && distinctive(value) || strings.Contains(value, "://") {
			s.Entry("the environment", name, value)
		}
	}
}

func (s *Set) setting(from source, name, value string) {
	s.field(from, name, candidate{before: name + "=", value: value})
	s.scan(from.inside(name), value)
}

// Arguments collects from a command line: -name=value, -name value, and each argument as Text does.
func (s *Set) Arguments(origin string, args []string) {
	from := source{kind: document, origin: origin}
	for i, arg := range args {
		name, value, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		switch {
		case !strings.HasPrefix(arg, "-"):
			if random(arg, longKey) && !strings.Contains(arg, "/") {
				s.add(from, "argument", candidate{value: arg}, true)
			}
		case hasValue:
			s.field(from, name, candidate{before: name + "=", value: value})
		case i+1 < len(args) && !strings.HasPrefix(args[i+1], "-"):
			s.field(from, name, candidate{before: name + " ", value: args[i+1]})
		}
		s.scan(from, arg)
	}
}

// Text collects from text of the user in any format: JSON, YAML, a curl command, a URL.
func (s *Set) Text(origin, text string) { s.scan(source{kind: document, origin: origin}, text) }

// Request collects from an HTTP request of the user. The header has lines of the form "Name: value".
func (s *Set) Request(origin, path, header, body string) {
	s.message(source{kind: document, origin: origin}, path, header, body)
}

// Traffic collects from a request to a running service or from its response, for the tokens and cookies that it issues.
func (s *Set) Traffic(path, header, body string) {
	const most = 16 << 10 // reports show only the start of a body
	s.message(source{kind: traffic}, path, header, body[:min(most, len(body))])
}

func (s *Set) message(from source, path, header, body string) {
	for line := range strings.Lines(header) {
		name, value, _ := strings.Cut(line, ":")
		s.header(from, strings.TrimSpace(name), strings.TrimSpace(value))
	}
	s.path(from, path)
	s.scan(from, path)
	s.scan(from, body)
	if whole := strings.Trim(body, "\" \r\n"); !from.supplied() && random(whole, longKey) {
		s.add(from, "token", candidate{value: whole}, true)
	}
}

// path collects path segments that look like keys, as in the URL of a webhook.
func (s *Set) path(from source, path string) {
	path, _, _ = strings.Cut(path, "?")
	for segment := range strings.SplitSeq(path, "/") {
		if from.supplied() && random(segment, longKey) {
			s.add(from, "path_key", candidate{value: segment}, true)
		}
	}
}

var authScheme = regexp.MustCompile(`(?i)^(?:bearer|basic|token|api-?key|jwt|bot) +`)

func (s *Set) header(from source, name, value string) {
	s.scan(from.inside(name), value)
	scheme := authScheme.FindString(value)
	switch lower := strings.ToLower(name); {
	case harmlessHeader.MatchString(name):
	case lower == "cookie" || lower == "set-cookie":
		for pair := range strings.SplitSeq(value, ";") {
			cookie, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
			s.credential(from, "cookie_"+cookie, candidate{before: cookie + "=", value: strings.Trim(value, `"`)})
			if lower == "set-cookie" {
				break // attributes follow
			}
		}
	case strings.EqualFold(strings.TrimSpace(scheme), "basic") && s.basic(from, value[len(scheme):]):
	case scheme != "":
		s.credential(from, strings.TrimSpace(scheme)+"_token", candidate{before: scheme, value: value[len(scheme):]})
	case from.supplied() || !readable(value) || secretName(name):
		s.credential(from, name, candidate{before: name + ": ", value: value})
	}
}

// credential adds the value of a header or a cookie, unless both its name and the value are ordinary.
func (s *Set) credential(from source, name string, c candidate) {
	if !requestWord.MatchString(c.value) && (secretName(name) || !ordinary(c.value)) {
		s.addDecoded(from, name, c, secretName(name) || !singleWord.MatchString(c.value))
	}
}

// basic adds the credentials of HTTP basic authentication, and reports whether they could be decoded.
func (s *Set) basic(from source, encoded string) bool {
	decoded, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || !strings.Contains(string(decoded), ":") {
		return false
	}
	s.user(from, string(decoded))
	if !distinctive(string(decoded)) { // user has added no encodings
		s.add(from, "basic_auth_base64", candidate{before: "Basic ", value: encoded}, false)
	}
	return true
}

// user adds USER:PASSWORD. Some services take their key as the user, without a password.
func (s *Set) user(from source, pair string) {
	user, password, _ := strings.Cut(pair, ":")
	s.add(from, "basic_auth", candidate{before: "-u ", value: pair}, true)
	s.add(from, "basic_auth_password", candidate{before: user + ":", value: password}, true)
	if password == "" || random(user, longKey) {
		s.add(from, "basic_auth_user", candidate{value: user, after: ":"}, true)
	}
}

// field adds a named value if it is a secret by the rules of its source.
func (s *Set) field(from source, name string, c candidate) {
	secret, everywhere := false, true
	switch {
	case noValue.MatchString(c.value), from.kind != private && requestWord.MatchString(c.value):
	case secretName(name):
		secret = from.kind != printed || len(c.value) >= shortKey && !readable(c.value) || s.isSupplied(c.value)
		everywhere = from.supplied() || !readable(c.value) // "bad token: missing header" names no token
	case from.kind == printed:
	case harmlessName(name):
		secret = from.kind == private && random(c.value, longKey)
	case from.kind == private:
		secret, everywhere = !ordinary(c.value), !singleWord.MatchString(c.value)
	case from.kind == document:
		secret = random(c.value, shortKey)
	default:
		secret = random(c.value, longKey)
	}
	if secret {
		s.addDecoded(from, name, c, everywhere)
	}
}

// addDecoded adds a value as it is written, and as a service reads it if it has URL or JSON escapes.
func (s *Set) addDecoded(from source, name string, c candidate, everywhere bool) {
	s.add(from, name, c, everywhere)
	for _, decode := range []func(string) (string, error){url.QueryUnescape, url.PathUnescape, unescapeJSON} {
		if decoded, err := decode(c.value); err == nil && decoded != c.value {
			s.add(from, name+"_decoded", candidate{c.before, decoded, c.after}, everywhere)
		}
	}
}

func (s *Set) isKnown(c candidate) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	_, known := s.added[c]
	return known
}

func (s *Set) isSupplied(value string) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.supplied[value] != nil
}
