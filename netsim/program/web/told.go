//go:build !js && !wasip1

package web

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// placeholder is a word that stands for what a client was told.
var placeholder = regexp.MustCompile(`\$[A-Za-z]\w*`)

// Told is what a client was answered. A word stands for a member of JSON in these answers. Where no member has
// the name, $cookie stands for the cookies that an answer has set, $authorization for that header, $location for the
// end of the path in that header or in an answer that is one word, and $sent and $sentid for $value and $newid of
// the request.
type Told struct{ all []response }

// response is the answer to a request that was carried out.
type response struct {
	request *Request
	value   int
	message program.Message
}

// Note adds the answer to a request with a value.
func (t *Told) Note(r *Request, value int, answer program.Message) {
	if answer.Status != 0 && answer.Status < http.StatusBadRequest {
		t.all = append(t.all, response{r, value, answer})
	}
}

// Fill puts into a request what its client was answered before: a member of JSON in the place of its name.
// A word that no answer explains stays.
func Fill(m program.Message, earlier []lab.Call) program.Message {
	return Requests{}.collectResponses(earlier).Fill(m)
}

// Fill puts the latest answers in the place of words. A read of clients, which has a number, often takes an earlier
// one of Request.As: what was made long ago has to be there, too.
func (t *Told) Fill(m program.Message) program.Message {
	m.Path = t.fill(m.Path, lookBack(&m), url.PathEscape)
	m.Header, m.Body = t.fill(m.Header, 0, strings.TrimSpace), t.fill(m.Body, 0, strings.TrimSpace)
	return m
}

// lookBack is how many answers a message goes back, round and round.
func lookBack(m *program.Message) int {
	drawn := netsim.Seed(m.ID % retryStride).Draw("back") // a repetition asks for the same
	if m.ID == 0 || m.Method != "" && m.Method != http.MethodGet || drawn%3 == 0 {
		return 0
	}
	return int(drawn >> 48)
}

func (t *Told) fill(text string, back int, written func(string) string) string {
	if !strings.Contains(text, "$") {
		return text
	}
	if back > 0 && len(placeholder.FindAllString(text, 2)) > 1 { // they have to belong together
		back = 0
	}
	return placeholder.ReplaceAllStringFunc(text, func(name string) string {
		if is := t.resolve(name, back); is != "" {
			return written(is)
		}
		return name
	})
}

// Lacks is the first word of a text that no answer explains; "" if there is none.
func (t *Told) Lacks(text string) string {
	for _, name := range placeholder.FindAllString(text, -1) {
		if !isBuiltin(name) && t.resolve(name, 0) == "" {
			return name
		}
	}
	return ""
}

// Makes tells whether a word stands for something in the answers to the request, by As.
func (r *Request) Makes(name string) bool { return r.As != "" && strings.HasPrefix(name, "$"+r.As+"_") }

// resolve is what a word stands for. Answers that only show something come last: they may be about what others have made.
func (t *Told) resolve(name string, back int) string {
	if isBuiltin(name) {
		return ""
	}
	var made []*response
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
			return h.field(name[len(h.request.As)+2:])
		}
	}
	for _, shows := range []bool{false, true} {
		for i := range slices.Backward(t.all) {
			h := &t.all[i]
			if method := h.request.Method; shows == (method == "" || method == http.MethodGet) {
				if is := h.field(name[1:]); is != "" && h.succeeded() {
					return is
				}
			}
		}
	}
	return ""
}

// succeeded is asked late, since it reads the body.
func (h *response) succeeded() bool { return Status(h.message) < http.StatusBadRequest }

// field is the text or the number of that name; "" if there is none.
func (h *response) field(name string) string {
	if strings.Contains(h.message.Body, `"`+name+`"`) {
		if is := Members(h.message.Body)[name]; is != "" {
			return is
		}
	}
	switch {
	case name == "cookie":
		return cookies(h.message.Header)
	case name == "authorization":
		return h.message.Get(name)
	case name == "location":
		return location(&h.message)
	case name == "sent" && h.value != 0:
		return valueText(h.value)
	case name == "sentid" && h.value != 0:
		return uuid(h.value)
	}
	return ""
}

// cookies are those that a header sets, as a request has them.
func cookies(header string) string {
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
	oneWord = regexp.MustCompile(`^"?([^\s"{}<>]+)"?\s*$`)
	link    = regexp.MustCompile(`"(https?://[^\s"]+)"`)
)

// location is the last part of the address that an answer names.
func location(answer *program.Message) string {
	address := answer.Get("Location")
	if m := oneWord.FindStringSubmatch(answer.Body); m != nil && address == "" {
		address = m[1]
	}
	for _, m := range link.FindAllStringSubmatch(answer.Body, -1) {
		if address == "" && !valuePattern.MatchString(m[1]) { // with a value it is the link that was sent
			address = m[1]
		}
	}
	address, _, _ = strings.Cut(address, "?")
	address = strings.TrimSuffix(address, "/")
	return address[strings.LastIndex(address, "/")+1:]
}

// isBuiltin tells whether a word is one that a client fills in by itself.
func isBuiltin(name string) bool {
	return strings.HasPrefix(name, valueVar) || strings.HasPrefix(name, numberVar) || name == newIDVar || name == clientVar
}

// hasReference tells whether a text has a word that stands for what a client was told.
func hasReference(text string) bool {
	return slices.ContainsFunc(placeholder.FindAllString(text, -1), func(name string) bool { return !isBuiltin(name) })
}

// Members are the texts and numbers of JSON by their names. Of several with one name it is the outermost one.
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
