package scenario

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

const introduction = `# The requests that try sends, in Hurl's format. try generates {{value}}, {{number}}, {{newUuid}} and {{client}}.
# Keep secrets out of this file: any other {{NAME}} is a capture, or the environment variable HURL_NAME.
# To state an invariant, add a line "# try: check QUERY" with a query that must return no rows.
`

var placeholder = regexp.MustCompile(`\$(value|number|[A-Za-z]\w*)`)

// Draft returns a scenario file with the requests of script, followed by the rejected ones as comments. It passes each
// part of a request through redact.
func Draft(script, rejected web.Requests, checks []string, redact func(string) string) string {
	all := slices.Concat(script, rejected)
	captures, entries := make([]string, len(all)), make([]string, len(all))
	for i, r := range all {
		entries[i] = placeholder.ReplaceAllStringFunc(formatRequest(r, redact), func(name string) string {
			for variable, generated := range generatedVariables {
				if name == generated {
					return "{{" + variable + "}}"
				}
			}
			provider := slices.IndexFunc(all[:i], func(other web.Request) bool { return other.Makes(name) })
			if provider < 0 {
				return name
			}
			field := strings.TrimPrefix(name, "$"+all[provider].As+"_")
			query := fmt.Sprintf(`jsonpath "$..%s" nth 0`, field)
			switch field {
			case "sent", "sentid": // Hurl cannot capture from a request
				return "$" + field
			case "location":
				query = locationQuery
			}
			if line := name[1:] + ": " + query + "\n"; !strings.Contains("\n"+captures[provider], "\n"+line) {
				captures[provider] += line
			}
			return "{{" + name[1:] + "}}"
		})
	}
	text := introduction
	if len(rejected) > 0 {
		text += "# Remove the next line to test only the requests in this file.\n# try: discover\n"
	}
	for _, query := range checks {
		text += "# try: check " + strings.Join(strings.Fields(query), " ") + "\n"
	}
	for i, entry := range entries {
		if captures[i] != "" {
			entry += "HTTP *\n[Captures]\n" + captures[i]
		}
		switch {
		case i >= len(script):
			entry = "# The service rejected this request:\n# " + strings.ReplaceAll(strings.TrimSpace(entry), "\n", "\n# ") + "\n"
		case i == 0 && all[i].Opens:
			entry = "# try: login\n" + entry
		case i > 0 && all[i-1].Opens && !all[i].Opens:
			entry = "# try: test\n" + entry
		}
		text += "\n" + entry
	}
	return text
}

func formatRequest(r web.Request, redact func(string) string) string {
	text, isJSON := r.Method+" {{host}}"+redact(r.Path)+"\n", strings.HasPrefix(r.Body, "{") && isBalanced(r.Body)
	for line := range strings.Lines(r.Header) { // try adds the credentials from the login by itself
		if !strings.Contains(line, "$login_") && (!isJSON || line != "Content-Type: application/json\n") {
			text += redact(line)
		}
	}
	switch {
	case isJSON:
		text += redact(r.Body) + "\n"
	case r.Body != "":
		text += "`" + strings.NewReplacer(`\`, `\\`, "`", "\\`", "\r", `\r`, "\n", `\n`).Replace(redact(r.Body)) + "`\n"
	}
	return text
}
