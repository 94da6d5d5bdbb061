package needs

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

var (
	dotenvAssignment  = regexp.MustCompile(`^\s*(?:export\s+)?([A-Za-z_][\w.]*)\s*(?:[:?]?=|:\s)[ \t]*`)
	variableReference = regexp.MustCompile(`\$\{(\w+)(?:(:?[-?=]|:)([^}]*))?\}|\$\(([A-Z_]\w*)\)|\$([A-Z_][A-Z0-9_]+)`)
	dotenvComment     = regexp.MustCompile(`(^|\s)#.*`)
	quotedValue       = regexp.MustCompile(`^(?:"((?:[^"\\]|\\.)*)"|'([^']*)')[ \t]*(?:#.*)?(?:\n|$)`)
	bareValue         = regexp.MustCompile(`^[\w@%+=:,./?&()*-]*$`)
)

// literalDollar temporarily replaces a dollar sign that does not start a variable reference, until expandVariables
// restores it. This byte cannot occur in a text file.
const literalDollar = "\x00"

// parseDotenv parses lines of the form NAME=VALUE and ignores all others. The last assignment to a name wins.
func parseDotenv(text, from string) (all []Setting) {
	for text != "" {
		line, rest, _ := strings.Cut(text, "\n")
		if m := dotenvAssignment.FindStringSubmatch(line); m != nil {
			s := Setting{m[1], strings.Trim(dotenvComment.ReplaceAllString(line[len(m[0]):], ""), " \t\"'"), from}
			if q := quotedValue.FindStringSubmatch(text[len(m[0]):]); q != nil {
				s.Value = strings.NewReplacer(`\n`, "\n", `\"`, `"`, `\\`, `\`, `\$`, literalDollar).Replace(q[1]) + strings.ReplaceAll(q[2], "$", literalDollar)
				rest = text[len(m[0])+len(q[0]):]
			}
			all = append(slices.DeleteFunc(all, func(earlier Setting) bool { return earlier.Name == s.Name }), s)
		}
		text = rest
	}
	return all
}

// formatDotenv formats settings so that godotenv, viper and cleanenv all parse them the same way.
func formatDotenv(settings []Setting) string {
	var b strings.Builder
	for _, s := range settings {
		value := s.Value
		switch {
		case bareValue.MatchString(value):
		case !strings.ContainsAny(value, "'\n"):
			value = "'" + value + "'"
		default:
			value = `"` + strings.NewReplacer("\n", `\n`, `"`, `\"`, `\`, `\\`, "$", `\$`).Replace(value) + `"`
		}
		b.WriteString(s.Name + "=" + value + "\n")
	}
	return b.String()
}

// expandVariables replaces ${NAME}, ${NAME:-default}, $(NAME) and $NAME in text with the result of lookup, which
// receives the name and the default, if any.
func expandVariables(text string, lookup func(name, fallback string, hasFallback bool) string) string {
	text = variableReference.ReplaceAllStringFunc(text, func(ref string) string {
		m := variableReference.FindStringSubmatch(ref)
		return lookup(m[1]+m[4]+m[5], m[3], m[2] != "" && !strings.HasSuffix(m[2], "?"))
	})
	return strings.ReplaceAll(text, literalDollar, "$")
}

var composeName = regexp.MustCompile(`^(docker-)?compose([._-][\w.-]+)?\.ya?ml$`)

// composeSettings returns the variables that the nearest compose file sets for the services that it builds. It omits
// absolute paths and variables with a default, which is better suited to a run outside the container.
func (f *requirementsFinder) composeSettings() (all []Setting) {
	for _, file := range f.tree.filterByBaseName(composeName.MatchString) {
		var doc struct {
			Services map[string]struct{ Build, Environment yaml.Node }
		}
		text, err := readText(file)
		if err != nil || len(all) > 0 || yaml.Unmarshal([]byte(text), &doc) != nil {
			continue // not an error: the program itself does not read this file
		}
		for _, key := range slices.Insert(slices.Sorted(maps.Keys(doc.Services)), 0, path.Base(f.src.main)) {
			service, values := doc.Services[key], map[string]string{}
			if service.Environment.Decode(values) != nil { // it is a list
				for _, item := range service.Environment.Content {
					name, value, _ := strings.Cut(item.Value, "=")
					values[name] = value
				}
			}
			for _, name := range slices.Sorted(maps.Keys(values)) {
				if !service.Build.IsZero() && f.vars[name].fallback == "" && !path.IsAbs(values[name]) {
					all = append(all, Setting{name, strings.ReplaceAll(values[name], "$$", literalDollar), file})
				}
			}
		}
	}
	return all
}
