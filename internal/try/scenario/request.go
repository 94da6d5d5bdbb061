package scenario

import (
	"encoding/base64"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/internal/try/hurl"
	"github.com/sequitur-kv/sequitur/internal/try/pasted"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// inertOptions affect only Hurl's log, or TLS, which the simulated clients do not use.
var inertOptions = []string{"verbose", "very-verbose", "verbosity", "insecure"}

func (t *translator) request(e hurl.Entry) web.Request {
	pairs := map[string][]hurl.Pair{}
	for _, s := range e.Request.Sections {
		name := strings.TrimSuffix(strings.TrimSuffix(s.Name, "Params"), "String") // the long names of Query and Form
		pairs[name] = append(pairs[name], s.Pairs...)
		if strings.HasPrefix(name, "Multipart") && len(s.Pairs) > 0 {
			t.fail(s.Pos, "[%s] is not supported; write the parts in a body in backquotes", s.Name)
		}
	}
	t.options(pairs["Options"])
	r := web.Request{Method: e.Method}
	var credentials, contentType string
	r.Path, credentials = t.url(e.URL)
	if query := t.parameters(pairs["Query"]); query != "" {
		switch {
		case !strings.Contains(r.Path, "?"):
			r.Path += "?"
		case !strings.HasSuffix(r.Path, "?"):
			r.Path += "&"
		}
		r.Path += query
	}
	if e.Request.Body != nil {
		r.Body, contentType = t.body(e.Request.Body)
	}
	if form := pairs["Form"]; len(form) > 0 {
		if e.Request.Body != nil {
			t.fail(form[0].Pos, "[Form] is not supported together with a body")
		}
		r.Body, contentType = t.parameters(form), "application/x-www-form-urlencoded"
	}
	for _, h := range e.Request.Headers {
		r.Header += t.header(h, r.Body)
	}
	r.Header += t.cookies(pairs["Cookies"])
	for _, user := range pairs["BasicAuth"] {
		credentials = t.scope.constant(user.Key, "[BasicAuth]") + ":" + t.scope.constant(user.Value, "[BasicAuth]")
	}
	if users := pairs["BasicAuth"]; len(users) > 1 {
		t.fail(users[1].Pos, "[BasicAuth] must have one user")
	}
	if credentials != "" && !hasHeader(r, "Authorization") {
		r.Header += "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(credentials)) + "\n"
	}
	if contentType != "" && !hasHeader(r, "Content-Type") {
		r.Header += "Content-Type: " + contentType + "\n"
	}
	if b, typed := e.Request.Body, pasted.WithJSONContentType(r); typed != r && b != nil && b.Kind != hurl.Bytes && b.Language != "raw" {
		t.warn(b.Pos, "try sends this body with Content-Type: %s, and Hurl without a type; add the header that you want", jsonType)
		return typed
	}
	return r
}

func hasHeader(r web.Request, name string) bool {
	return strings.Contains("\n"+strings.ToLower(r.Header), "\n"+strings.ToLower(name)+":")
}

func (t *translator) options(all []hurl.Pair) {
	for _, option := range all {
		if name := t.scope.constant(option.Key, "the name of an option"); name == "variable" {
			t.scope.define(option)
		} else if !slices.Contains(inertOptions, name) {
			t.fail(option.Pos, "the option %s is not supported", name)
		}
	}
}

// parameters returns the encoded content of [Query] or [Form].
func (t *translator) parameters(all []hurl.Pair) string {
	var fields []string
	for _, p := range all {
		fields = append(fields, t.scope.expand(p.Key, mark.InQuery)+"="+t.scope.expand(p.Value, mark.InQuery))
	}
	return strings.Join(fields, "&")
}

// cookies returns the header line for [Cookies], or "".
func (t *translator) cookies(all []hurl.Pair) string {
	if len(all) == 0 {
		return ""
	}
	var pairs []string
	for _, p := range all {
		pairs = append(pairs, t.headerText(p.Pos, p.Key)+"="+t.headerText(p.Pos, p.Value))
	}
	return "Cookie: " + strings.Join(pairs, "; ") + "\n"
}

func (t *translator) headerText(at hurl.Pos, source hurl.Template) string {
	text := t.scope.expand(source, "")
	if strings.ContainsAny(text, "\r\n\x00") {
		t.fail(at, "a line break or NUL in a header is not supported")
	}
	return text
}

var headerName = regexp.MustCompile(`^[\w!#$%&'*+.^|~-]+$`)

// lastChunk ends a body in the chunked transfer coding.
const lastChunk = "0\r\n\r\n"

// header returns the line for a header of the request with the given body, or "" if the header is not sent.
func (t *translator) header(h hurl.Pair, body string) string {
	if t.oldDraft && !slices.Equal(h.Value, h.Raw) {
		t.warn(h.Pos, `# and \ are part of this header, as in the drafts of release 0.5.0; Hurl would read a comment or an escape`)
		h.Value = h.Raw
	}
	name := t.headerText(h.Pos, h.Key)
	value := t.headerText(h.Pos, h.Value)
	switch isFixed := !dollarName.MatchString(body + " " + value); {
	case !headerName.MatchString(mark.Plain(name)):
		t.fail(h.Pos, "the header name %q is not supported", mark.Plain(name))
	case strings.EqualFold(name, "Transfer-Encoding"):
		if !strings.HasSuffix(mark.Plain(body), lastChunk) {
			t.warn(h.Pos, "try omits Transfer-Encoding, and sends the body in one piece with Content-Length")
			return ""
		}
		t.warn(h.Pos, "try sends the body as it is, because it is already in chunks; Hurl would encode it again")
	case strings.EqualFold(name, "Content-Length") && isFixed && value != strconv.Itoa(len(mark.Plain(body))):
		t.warn(h.Pos, "try sends the actual length of the body, %d, as Content-Length", len(mark.Plain(body)))
	}
	return strings.TrimSuffix(name+": "+value, " ") + "\n"
}

const jsonType = "application/json"

// body returns the template of a body, and the content type that its syntax implies.
func (t *translator) body(b *hurl.Body) (text, contentType string) {
	switch b.Kind {
	case hurl.Included:
		t.fail(b.Pos, "a file body is not supported; write its content in the scenario")
		return "", ""
	case hurl.JSON:
		text = t.scope.expand(b.Content, "")
		if len(b.Content) == 1 && !dollarName.MatchString(text) && !json.Valid([]byte(mark.Plain(text))) {
			t.fail(b.Pos, "a body that is not JSON must be in backquotes")
		}
		return text, jsonType
	case hurl.XML:
		return t.scope.expand(literal(b.Content), ""), "application/xml"
	case hurl.Multiline:
		return t.multiline(b)
	default:
		return t.scope.expand(b.Content, ""), ""
	}
}

func (t *translator) multiline(b *hurl.Body) (text, contentType string) {
	content := literal(b.Content)
	switch language := b.Language; {
	case language == "graphql":
		if last := len(content) - 1; last >= 0 {
			content[0].Text = strings.TrimLeftFunc(content[0].Text, unicode.IsSpace)
			content[last].Text = strings.TrimRightFunc(content[last].Text, unicode.IsSpace)
		}
		text = `{"query":"` + t.scope.expand(content, mark.InJSON) + `"`
		if b.Variables != nil {
			text += `,"variables":` + t.scope.expand(literal(b.Variables), "")
		}
		return text + "}", jsonType
	case language == "json", language == "xml":
		contentType = "application/" + language
	case language == "base64", language == "hex", language == "escape", language == "novariable", strings.Contains(language, ","):
		t.fail(b.Pos, "a body that starts with ```%s is not supported", language)
	}
	return t.scope.expand(content, ""), contentType
}

// literal returns a copy of t in which no text is taken for a placeholder of release 0.5.0.
func literal(t hurl.Template) hurl.Template {
	t = slices.Clone(t)
	for i := range t {
		if t[i].Kind == hurl.Text {
			t[i].Kind = hurl.Escape
		}
	}
	return t
}
