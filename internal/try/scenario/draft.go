package scenario

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

const introduction = `# A Hurl file with the requests that try sends. try supplies {{host}}, {{value}}, {{number}} and {{client}}.
# Keep secrets out of it: {{NAME}} can come from the environment variable HURL_SECRET_NAME or HURL_VARIABLE_NAME.
# To state an invariant, add a line "# try: check QUERY" with a query that must return no rows.
`

var (
	placeholder           = regexp.MustCompile(`\$(?:value|number|[A-Za-z]\w*)`)
	placeholderOrVariable = regexp.MustCompile(placeholder.String() + `|\{\{\w+\}\}`)
	// receivedCookies matches a header that returns the cookies of a response, which Hurl does by itself.
	receivedCookies = regexp.MustCompile(`(?i)^cookie:\s*\$(\w+_)?cookie\s*$`)
)

// A draftEntry is a request of a draft.
type draftEntry struct {
	web.Request
	response          program.Message
	variables         map[string]string // for its placeholders; the others are literal text
	options, captures []string
}

// Draft returns a scenario file with the requests of script, followed by the rejected ones as comments. responses are
// those to the first requests of script, and show where the captured values are. Draft passes each part of a request
// through redact, which replaces secrets with variables.
func Draft(script, rejected web.Requests, responses []program.Message, checks []string, redact func(string) string) string {
	var entries []draftEntry
	for i, r := range slices.Concat(script, rejected) {
		e := draftEntry{Request: r, variables: map[string]string{}}
		if i < len(responses) {
			e.response = responses[i]
		}
		e.Header = ""
		for line := range strings.Lines(r.Header) { // try adds the credentials from the login by itself
			if !strings.Contains(line, "$login_") && !receivedCookies.MatchString(line) {
				e.Header += line
			}
		}
		e.bind(entries)
		entries = append(entries, e)
	}
	text := introduction
	if len(rejected) > 0 {
		text += "# Remove the next line to test only the requests in this file.\n# try: discover\n"
	}
	for _, query := range checks {
		text += "# try: check " + strings.Join(strings.Fields(query), " ") + "\n"
	}
	for i, e := range entries {
		entry := e.format(redact)
		switch {
		case i >= len(script):
			entry = "# The service rejected this request:\n# " + strings.ReplaceAll(strings.TrimSpace(entry), "\n", "\n# ") + "\n"
		case i == 0 && e.Opens:
			entry = "# try: login\n" + entry
		case i > 0 && entries[i-1].Opens && !e.Opens:
			entry = "# try: test\n" + entry
		}
		text += "\n" + entry
	}
	return text
}

// bind chooses a variable for each placeholder of e, and makes the earlier entries define it.
func (e *draftEntry) bind(earlier []draftEntry) {
	for variable, generated := range generatedVariables {
		e.variables[generated] = variable
	}
	all := placeholder.FindAllString(e.Path+" "+e.Header+" "+e.Body, -1)
	if first := slices.Index(all, "$newid"); slices.Contains(all[first+1:], "$newid") { // each {{newUuid}} would differ
		e.keepUUID(fmt.Sprint("uuid", len(earlier)+1))
	}
	for _, name := range all {
		if e.variables[name] != "" {
			continue
		}
		i := slices.IndexFunc(earlier, func(other draftEntry) bool { return other.Makes(name) })
		for j := len(earlier) - 1; i < 0 && j >= 0; j-- { // a survey names only the responses to writes
			if earlier[j].Reads() && web.Members(earlier[j].response.Body)[name[1:]] != "" {
				i = j
			}
		}
		if i >= 0 {
			e.variables[name] = earlier[i].provide(name[1:])
		}
	}
}

// keepUUID stores the request's UUID in a variable, unless one holds it already, and returns that variable.
func (e *draftEntry) keepUUID(variable string) string {
	if e.variables["$newid"] == "newUuid" {
		e.variables["$newid"], e.options = variable, append(e.options, "variable: "+variable+"={{newUuid}}\n")
	}
	return e.variables["$newid"]
}

// provide makes e define the placeholder with the given name, and returns its variable.
func (e *draftEntry) provide(name string) string {
	add := func(lines *[]string, line string) {
		if !slices.Contains(*lines, line) {
			*lines = append(*lines, line)
		}
	}
	switch field := strings.TrimPrefix(name, e.As+"_"); field {
	case "sentid":
		return e.keepUUID(name)
	case "sent":
		add(&e.options, "variable: "+name+"={{value}}\n")
	default:
		add(&e.captures, name+": "+queryFor(field, e.response)+"\n")
	}
	return name
}

func (e *draftEntry) format(redact func(string) string) string {
	encode := func(original, redacted string, escape func(string) string) (text string) {
		done := 0
		for _, at := range placeholderOrVariable.FindAllStringIndex(redacted, -1) {
			match := redacted[at[0]:at[1]]
			variable := e.variables[match]
			if match[0] == '{' && !strings.Contains(original, match) {
				variable = strings.Trim(match, "{}")
			}
			if variable != "" {
				text, done = text+escape(redacted[done:at[0]])+"{{"+variable+"}}", at[1]
			}
		}
		return text + escape(redacted[done:])
	}
	isJSON := strings.IndexAny(e.Body, "{[") == 0 && json.Valid([]byte(placeholder.ReplaceAllString(e.Body, "null"))) && utf8.ValidString(e.Body)
	text := cmp.Or(e.Method, "GET") + " {{host}}" + encode(e.Path, redact(e.Path), escapeString) + "\n"
	for line := range strings.Lines(e.Header) {
		if line = strings.TrimSpace(line); line != "" && (!isJSON || line != "Content-Type: "+jsonType) {
			text += encode(line, redact(line), escapeString) + "\n"
		}
	}
	if len(e.options) > 0 {
		text += "[Options]\n" + strings.Join(e.options, "")
	}
	switch {
	case isJSON:
		text += encode(e.Body, redactJSON(strings.TrimSpace(e.Body), redact), escapeJSON) + "\n"
	case !utf8.ValidString(e.Body) && !placeholderOrVariable.MatchString(redact(e.Body)):
		text += "base64," + base64.StdEncoding.EncodeToString([]byte(e.Body)) + ";\n"
	case e.Body != "":
		text += "`" + encode(e.Body, redact(e.Body), escapeString) + "`\n"
	}
	if len(e.captures) > 0 {
		text += "HTTP *\n[Captures]\n" + strings.Join(e.captures, "")
	}
	return text
}

var (
	jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
	// openingBrace matches a brace that could begin a placeholder, by itself or with a variable that follows the text.
	openingBrace = regexp.MustCompile(`\{(\{+|$)`)
)

// redactJSON redacts a JSON body. It decodes the strings first, because Hurl escapes the variables in them.
func redactJSON(body string, redact func(string) string) string {
	return redact(jsonString.ReplaceAllStringFunc(body, func(quoted string) string {
		var text string
		if strings.Contains(quoted, `\`) && json.Unmarshal([]byte(quoted), &text) == nil {
			if redacted := redact(text); redacted != text {
				return `"` + mark.Escape(mark.InJSON, redacted) + `"`
			}
		}
		return quoted
	}))
}

func escapeBraces(text, escape string) string {
	return openingBrace.ReplaceAllStringFunc(text, func(braces string) string { return strings.Repeat(escape, len(braces)) })
}

func escapeJSON(text string) string { return escapeBraces(text, `\u007b`) }

var stringEscapes = strings.NewReplacer(`\`, `\\`, "`", "\\`", "#", `\#`, "\r", `\r`, "\n", `\n`, "\x00", `\u{0}`)

// escapeString escapes text for a URL, a header or a one-line body.
func escapeString(text string) string { return escapeBraces(stringEscapes.Replace(text), `\u{7b}`) }
