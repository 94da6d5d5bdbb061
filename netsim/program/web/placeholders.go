//go:build !js && !wasip1

package web

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// placeholder matches a placeholder in a request template.
var placeholder = regexp.MustCompile(`\$[A-Za-z]\w*`)

// Responses holds the responses that a client has received. A placeholder such as $id refers to the JSON member of that
// name in them. If there is no such member, some names have a special meaning: $cookie is the cookies that a response
// set, $authorization is that header, $location is the last path element in the Location header or in a one-word
// response, and $sent and $sentid are the $value and $newid of the request.
type Responses struct {
	all     []recordedResponse
	cookies cookieJar
}

// recordedResponse is the response to a successful request.
type recordedResponse struct {
	request *Request
	value   int
	message program.Message
}

// Record records the response to a request that was sent with the given value.
func (t *Responses) Record(r *Request, value int, response program.Message) {
	if r.KeepsCookies && response.Get("Set-Cookie") != "" {
		t.cookies = t.cookies.with(t.Fill(r.With(value)).Path, response)
	}
	if response.Status != 0 && response.Status < http.StatusBadRequest {
		t.all = append(t.all, recordedResponse{r, value, response})
	}
}

// Fill expands the placeholders in a request with JSON members from the responses to the client's earlier calls.
// Placeholders without a value are left unchanged.
func Fill(m program.Message, earlier []lab.Call) program.Message {
	return Requests{}.collectResponses(earlier).Fill(m)
}

// Fill expands the placeholders in m with values from the latest responses. For a read with a message ID, it often uses
// an older response to a request with Request.As instead, to check that old resources still exist.
func (t *Responses) Fill(m program.Message) program.Message {
	m.Path = mark.Plain(t.expandPlaceholders(m.Path, responseOffset(&m), forPath))
	m.Header, m.Body = mark.Plain(t.expandPlaceholders(m.Header, 0, forText)), mark.Plain(t.expandPlaceholders(m.Body, 0, forText))
	m.Header = t.cookies.addTo(m)
	return m
}

// notInURL matches the characters that cannot be part of the path or query in a request line.
var notInURL = regexp.MustCompile(`[^!"$-~]`)

// forPath prepares the value of a placeholder for a path or query. verbatim is Request.Verbatim of its provider.
func forPath(value string, verbatim bool) string {
	if verbatim {
		return notInURL.ReplaceAllStringFunc(value, url.PathEscape)
	}
	return url.PathEscape(value)
}

// forText is like forPath for a header or body.
func forText(value string, verbatim bool) string {
	if verbatim {
		return value
	}
	return strings.TrimSpace(value)
}

// responseOffset chooses which earlier response fills the placeholders in the path of m: 0 is the latest, 1 the one
// before it, and so on. The caller takes the result modulo the number of responses.
func responseOffset(m *program.Message) int {
	drawn := netsim.Seed(m.ID % retryStride).Draw("back") // the same for a retry
	if m.ID == 0 || m.Method != "" && m.Method != http.MethodGet || drawn%3 == 0 {
		return 0
	}
	return int(drawn >> 48)
}

// markedPlaceholder matches a placeholder, and the mark that selects how its value is escaped.
var markedPlaceholder = regexp.MustCompile(placeholder.String() + "(?:" + mark.InJSON + "|" + mark.InQuery + ")?")

func (t *Responses) expandPlaceholders(text string, back int, prepare func(value string, verbatim bool) string) string {
	if !strings.Contains(text, "$") {
		return text
	}
	if back > 0 && len(placeholder.FindAllString(text, 2)) > 1 { // several placeholders must refer to the same resource
		back = 0
	}
	return markedPlaceholder.ReplaceAllStringFunc(text, func(match string) string {
		name := mark.Plain(match)
		switch is, verbatim := t.resolvePlaceholder(name, back); {
		case is == "":
			return match
		case name != match:
			return mark.Escape(match[len(name):], is)
		default:
			return prepare(is, verbatim)
		}
	})
}

// Unresolved returns the first placeholder in text that has no value, or "".
func (t *Responses) Unresolved(text string) string {
	for _, name := range placeholder.FindAllString(text, -1) {
		if is, _ := t.resolvePlaceholder(name, 0); is == "" && !isGeneratedPlaceholder(name) {
			return name
		}
	}
	return ""
}

// Makes reports whether the responses to this request provide the value of the placeholder name, because the request
// captures it or name starts with Request.As: a request with As "notes" provides $notes_id.
func (r *Request) Makes(name string) bool { return len(r.queriesFor(name)) > 0 }

// queriesFor returns the parts of the response that a placeholder can refer to, in order of preference.
func (r *Request) queriesFor(name string) (all []string) {
	for line := range strings.Lines(r.Captures) {
		if captured, query, _ := strings.Cut(line, "="); "$"+captured == name && strings.TrimSpace(query) != "" {
			all = append(all, strings.TrimSpace(query))
		}
	}
	if field, found := strings.CutPrefix(name, "$"+r.As+"_"); found && r.As != "" && field != "" && all == nil {
		return []string{field}
	}
	return all
}

// resolvePlaceholder returns the value of a placeholder, or "", and whether it is to be inserted verbatim. Responses to
// GET requests are tried last, because they may describe other clients' resources.
func (t *Responses) resolvePlaceholder(name string, back int) (value string, verbatim bool) {
	if isGeneratedPlaceholder(name) {
		return "", false
	}
	var made []*recordedResponse
	for i := range t.all {
		if h := &t.all[i]; h.request.Makes(name) {
			made = append(made, h)
		}
	}
	for i := range made {
		if made[0].request.Opens {
			back = 0
		}
		if h := made[len(made)-1-(back+i)%len(made)]; h.succeeded() {
			for _, query := range h.request.queriesFor(name) {
				if value = h.field(query); value != "" {
					break
				}
			}
			return value, h.request.Verbatim
		}
	}
	for _, isGet := range []bool{false, true} {
		for i := range slices.Backward(t.all) {
			h := &t.all[i]
			if method := h.request.Method; isGet == (method == "" || method == http.MethodGet) {
				if is := h.field(name[1:]); is != "" && h.succeeded() {
					return is, false
				}
			}
		}
	}
	return "", false
}

// succeeded reports whether the effective status is a success. Callers check it last, because it parses the body.
func (h *recordedResponse) succeeded() bool { return Status(h.message) < http.StatusBadRequest }

// field returns the response's string or number with the given name, or "".
func (h *recordedResponse) field(name string) string {
	if strings.Contains(h.message.Body, `"`+name+`"`) {
		if is := Members(h.message.Body)[name]; is != "" {
			return is
		}
	}
	switch {
	case strings.HasPrefix(name, "$"):
		return valueAtPath(h.message.Body, name)
	case strings.HasPrefix(name, "regex "):
		return firstGroup(strings.TrimPrefix(name, "regex "), h.message.Body)
	case strings.HasPrefix(name, "header "):
		header, pattern, filtered := strings.Cut(strings.TrimPrefix(name, "header "), " regex ")
		if filtered {
			return firstGroup(pattern, h.message.Get(header))
		}
		return h.message.Get(header)
	case name == "cookie":
		return cookieHeaderValue(h.message.Header)
	case name == "authorization":
		return h.message.Get(name)
	case name == "location":
		return resourceIDFromURL(&h.message)
	case (name == "sent" || name == "request "+valueVar) && h.value != 0:
		return valueText(h.value)
	case (name == "sentid" || name == "request "+newIDVar) && h.value != 0:
		return uuidForValue(h.value)
	}
	return ""
}

// firstGroup returns the first submatch of a regular expression in text, or "". The expression is a Go string literal.
func firstGroup(quoted, text string) string {
	pattern, _ := strconv.Unquote(quoted) // the empty pattern has no group
	if re, err := regexp.Compile(pattern); err == nil {
		if m := re.FindStringSubmatch(text); len(m) > 1 {
			return m[1]
		}
	}
	return ""
}

// valueAtPath returns the value at a path such as $.items[0].id in a JSON body, or "".
func valueAtPath(body, path string) (text string) {
	value := json.RawMessage(body)
	for key := range strings.FieldsFuncSeq(path, func(c rune) bool { return strings.ContainsRune("$.[]", c) }) {
		var list []json.RawMessage
		var object map[string]json.RawMessage
		if i, err := strconv.Atoi(key); err == nil && json.Unmarshal(value, &list) == nil && i >= 0 && i < len(list) {
			value = list[i]
		} else {
			_ = json.Unmarshal(value, &object) // any other value has no members
			value = object[key]
		}
	}
	if json.Unmarshal(value, &text) != nil {
		return string(value)
	}
	return text
}

// cookieHeaderValue returns the cookies that a response header sets, formatted for a Cookie header.
func cookieHeaderValue(header string) string {
	var all []string
	for line := range strings.Lines(header) {
		if name, value, _ := strings.Cut(line, ":"); strings.EqualFold(name, "Set-Cookie") {
			pair, _, _ := strings.Cut(strings.TrimSpace(value), ";")
			all = append(all, pair)
		}
	}
	return strings.Join(all, "; ")
}

var (
	oneWord   = regexp.MustCompile(`^"?([^\s"{}<>]+)"?\s*$`)
	quotedURL = regexp.MustCompile(`"(https?://[^\s"]+)"`)
)

// resourceIDFromURL returns the last path element of the URL that a response refers to.
func resourceIDFromURL(response *program.Message) string {
	address := response.Get("Location")
	if m := oneWord.FindStringSubmatch(response.Body); m != nil && address == "" {
		address = m[1]
	}
	for _, m := range quotedURL.FindAllStringSubmatch(response.Body, -1) {
		if address == "" && !valuePattern.MatchString(m[1]) { // a URL that contains a value is the one that was sent
			address = m[1]
		}
	}
	address, _, _ = strings.Cut(address, "?")
	address = strings.TrimSuffix(address, "/")
	return address[strings.LastIndex(address, "/")+1:]
}

// isGeneratedPlaceholder reports whether the client generates the value of a placeholder itself.
func isGeneratedPlaceholder(name string) bool {
	return strings.HasPrefix(name, valueVar) || strings.HasPrefix(name, numberVar) || name == newIDVar || name == clientVar
}

// hasResponsePlaceholder reports whether text contains a placeholder that refers to an earlier response.
func hasResponsePlaceholder(text string) bool {
	return slices.ContainsFunc(placeholder.FindAllString(text, -1), func(name string) bool { return !isGeneratedPlaceholder(name) })
}

// Members returns the strings and numbers in a JSON body, by member name. If a name occurs more than once, the
// outermost wins.
func Members(body string) map[string]string {
	decoder := json.NewDecoder(strings.NewReader(body))
	decoder.UseNumber()
	var whole any
	if decoder.Decode(&whole) != nil {
		return nil
	}
	all := map[string]string{}
	for level := []any{whole}; len(level) > 0; {
		var next []any
		for _, one := range level {
			switch one := one.(type) {
			case []any:
				next = append(next, one...)
			case map[string]any:
				for _, name := range slices.Sorted(maps.Keys(one)) {
					text := ""
					switch is := one[name].(type) {
					case string:
						text = is
					case json.Number:
						text = is.String()
					default:
						next = append(next, is)
					}
					if text != "" && all[name] == "" {
						all[name] = text
					}
				}
			}
		}
		level = next
	}
	return all
}
