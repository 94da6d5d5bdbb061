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

// told is a word that stands for what a client was told.
var told = regexp.MustCompile(`\$[A-Za-z]\w*`)

// Told is what a client was answered. A word stands for a member of JSON in these answers. Where no member has
// the name, $cookie stands for the cookies that an answer has set, $authorization for that header, $location for the
// end of the path in that header or in an answer that is one word, and $sent and $sentid for $value and $newid of
// the request.
type Told struct{ all []heard }

// heard is the answer to a request that was carried out.
type heard struct {
	request *Request
	value   int
	answer  program.Message
}

// Note adds the answer to a request with a value.
func (t *Told) Note(r *Request, value int, answer program.Message) {
	if answer.Status != 0 && answer.Status < http.StatusBadRequest {
		t.all = append(t.all, heard{r, value, answer})
	}
}

// Fill puts into a request what its client was answered before: a member of JSON in the place of its name.
// A word that no answer explains stays.
func Fill(m program.Message, earlier []lab.Call) program.Message {
	return Requests{}.told(earlier).Fill(m)
}

// Fill puts the latest answers in the place of words. A read of clients, which has a number, often takes an earlier
// one of Request.As: what was made long ago has to be there, too.
func (t *Told) Fill(m program.Message) program.Message {
	m.Path = t.fill(m.Path, back(&m), url.PathEscape)
	m.Header, m.Body = t.fill(m.Header, 0, strings.TrimSpace), t.fill(m.Body, 0, strings.TrimSpace)
	return m
}

// back is how many answers a message goes back, round and round.
func back(m *program.Message) int {
	drawn := netsim.Seed(m.ID % apart).Draw("back") // a repetition asks for the same
	if m.ID == 0 || m.Method != "" && m.Method != http.MethodGet || drawn%3 == 0 {
		return 0
	}
	return int(drawn >> 48)
}

func (t *Told) fill(text string, back int, written func(string) string) string {
	if !strings.Contains(text, "$") {
		return text
	}
	if back > 0 && len(told.FindAllString(text, 2)) > 1 { // they have to belong together
		back = 0
	}
	return told.ReplaceAllStringFunc(text, func(name string) string {
		if is := t.means(name, back); is != "" {
			return written(is)
		}
		return name
	})
}

// Lacks is the first word of a text that no answer explains; "" if there is none.
func (t *Told) Lacks(text string) string {
	for _, name := range told.FindAllString(text, -1) {
		if !own(name) && t.means(name, 0) == "" {
			return name
		}
	}
	return ""
}

// Makes tells whether a word stands for something in the answers to the request, by As.
func (r *Request) Makes(name string) bool { return r.As != "" && strings.HasPrefix(name, "$"+r.As+"_") }

// means is what a word stands for. Answers that only show something come last: they may be about what others have made.
func (t *Told) means(name string, back int) string {
	if own(name) {
		return ""
	}
	var made []*heard
	for i := range t.all {
		if h := &t.all[i]; h.request.Makes(name) {
			made = append(made, h)
		}
	}
	for i := range made {
		if made[0].request.Opens {
			back = 0
		}
		if h := made[len(made)-1-(back+i)%len(made)]; h.carriedOut() {
			return h.says(name[len(h.request.As)+2:])
		}
	}
	for _, shows := range []bool{false, true} {
		for i := range slices.Backward(t.all) {
			h := &t.all[i]
			if method := h.request.Method; shows == (method == "" || method == http.MethodGet) {
				if is := h.says(name[1:]); is != "" && h.carriedOut() {
					return is
				}
			}
		}
	}
	return ""
}

// carriedOut is asked late, since it reads the body.
func (h *heard) carriedOut() bool { return Status(h.answer) < http.StatusBadRequest }

// says is the text or the number of that name; "" if there is none.
func (h *heard) says(name string) string {
	if strings.Contains(h.answer.Body, `"`+name+`"`) {
		if is := Members(h.answer.Body)[name]; is != "" {
			return is
		}
	}
	switch {
	case name == "cookie":
		return cookies(h.answer.Header)
	case name == "authorization":
		return h.answer.Get(name)
	case name == "location":
		return location(&h.answer)
	case name == "sent" && h.value != 0:
		return text(h.value)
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
		if address == "" && !words.MatchString(m[1]) { // with a value it is the link that was sent
			address = m[1]
		}
	}
	address, _, _ = strings.Cut(address, "?")
	address = strings.TrimSuffix(address, "/")
	return address[strings.LastIndex(address, "/")+1:]
}

// own tells whether a word is one that a client fills in by itself.
func own(name string) bool {
	return strings.HasPrefix(name, word) || strings.HasPrefix(name, figure) || name == newID || name == client
}

// refers tells whether a text has a word that stands for what a client was told.
func refers(text string) bool {
	return slices.ContainsFunc(told.FindAllString(text, -1), func(name string) bool { return !own(name) })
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
