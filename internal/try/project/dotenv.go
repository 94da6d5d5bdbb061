package project

import (
	"regexp"
	"slices"
	"strings"
)

// Patterns for the paths of .env files, and for the base names of their examples and local variants.
var (
	DotenvPath    = regexp.MustCompile(`^[\w./-]*\.env(\.\w+)?$`)
	DotenvExample = regexp.MustCompile(`^(\.?env|\w+\.env)([._-](local|dev|development))?[._-](example|sample|template|tmpl|dist|defaults?)$|^\.?(example|sample|template|default)[._-]env$`)
	DotenvVariant = regexp.MustCompile(`^\.env[._-](local|dev|development|docker)$|^(app|dev|local|config)\.env$|^\.envrc$`)

	// SystemEnvVar matches the names of environment variables that belong to the operating system or to development
	// tools. No values are generated for them.
	SystemEnvVar = regexp.MustCompile(`(?i)^(HOME|PATH|PWD|USER|SHELL|TERM|LANG|TZ|TMPDIR|TEMP|EDITOR|CI|HOSTNAME|NO_COLOR|APPDATA|USERPROFILE|GO[A-Z]{2,8}|(XDG|LC|KUBERNETES|OTEL|LISTEN_(FD|PID))\w*|(HTTPS?|NO|ALL)_PROXY)$`)
)

// VariableReference matches ${NAME}, ${NAME:-default}, $(NAME) and $NAME. The name is in group 1, 4 or 5.
var VariableReference = regexp.MustCompile(`\$\{(\w+)(?:(:?[-?=]|:)([^}]*))?\}|\$\(([A-Z_]\w*)\)|\$([A-Z_][A-Z0-9_]+)`)

var (
	dotenvAssignment = regexp.MustCompile(`^\s*(?:export\s+)?([A-Za-z_][\w.]*)\s*(?:[:?]?=|:\s)[ \t]*`)
	dotenvComment    = regexp.MustCompile(`(^|\s)#.*`)
	quotedValue      = regexp.MustCompile(`^(?:"((?:[^"\\]|\\.)*)"|'([^']*)')[ \t]*(?:#.*)?(?:\n|$)`)
	bareValue        = regexp.MustCompile(`^[\w@%+=:,./?&()*-]*$`)
)

// LiteralDollar temporarily replaces a dollar sign that does not start a variable reference, until ExpandVariables
// restores it. This byte cannot occur in a text file.
const LiteralDollar = "\x00"

// ParseDotenv parses lines of the form NAME=VALUE and ignores all others. The last assignment to a name wins.
func ParseDotenv(text, from string) (all []Setting) {
	for text != "" {
		line, rest, _ := strings.Cut(text, "\n")
		if m := dotenvAssignment.FindStringSubmatch(line); m != nil {
			s := Setting{m[1], strings.Trim(dotenvComment.ReplaceAllString(line[len(m[0]):], ""), " \t\"'"), from}
			if q := quotedValue.FindStringSubmatch(text[len(m[0]):]); q != nil {
				s.Value = strings.NewReplacer(`\n`, "\n", `\"`, `"`, `\\`, `\`, `\$`, LiteralDollar).Replace(q[1]) + strings.ReplaceAll(q[2], "$", LiteralDollar)
				rest = text[len(m[0])+len(q[0]):]
			}
			all = append(slices.DeleteFunc(all, func(earlier Setting) bool { return earlier.Name == s.Name }), s)
		}
		text = rest
	}
	return all
}

// FormatDotenv formats settings so that godotenv, viper and cleanenv all parse them the same way.
func FormatDotenv(settings []Setting) string {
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

// ExpandVariables replaces ${NAME}, ${NAME:-default}, $(NAME) and $NAME in text with the result of lookup, which
// receives the name and the default, if any.
func ExpandVariables(text string, lookup func(name, fallback string, hasFallback bool) string) string {
	text = VariableReference.ReplaceAllStringFunc(text, func(ref string) string {
		m := VariableReference.FindStringSubmatch(ref)
		return lookup(m[1]+m[4]+m[5], m[3], m[2] != "" && !strings.HasSuffix(m[2], "?"))
	})
	return strings.ReplaceAll(text, LiteralDollar, "$")
}
