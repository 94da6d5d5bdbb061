package needs

import (
	"path"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

var (
	assignment = regexp.MustCompile(`^\s*(?:export\s+)?([A-Za-z_][\w.]*)\s*(?:[:?]?=|:\s)[ \t]*`)
	reference  = regexp.MustCompile(`\$\{(\w+)(?:(:?[-?=]|:)([^}]*))?\}|\$\(([A-Z_]\w*)\)|\$([A-Z_][A-Z0-9_]+)`)
	comment    = regexp.MustCompile(`(^|\s)#.*`)
	quoted     = regexp.MustCompile(`^(?:"((?:[^"\\]|\\.)*)"|'([^']*)')[ \t]*(?:#.*)?(?:\n|$)`)
	bareValue  = regexp.MustCompile(`^[\w@%+=:,./?&()*-]*$`)
)

// literalDollar stands for a dollar sign that does not start a reference, until expand restores it. It cannot occur
// in a text file.
const literalDollar = "\x00"

// parseDotenv parses lines of the form NAME=VALUE and ignores all others. The last assignment to a name wins.
func parseDotenv(text, from string) []Setting {
	var all []Setting
	index := map[string]int{}
	for text != "" {
		line, rest, _ := strings.Cut(text, "\n")
		if m := assignment.FindStringSubmatch(line); m != nil {
			s := Setting{m[1], strings.Trim(comment.ReplaceAllString(line[len(m[0]):], ""), " \t\"'"), from}
			if q := quoted.FindStringSubmatch(text[len(m[0]):]); q != nil {
				s.Value = strings.NewReplacer(`\n`, "\n", `\"`, `"`, `\\`, `\`, `\$`, literalDollar).Replace(q[1]) + strings.ReplaceAll(q[2], "$", literalDollar)
				rest = text[len(m[0])+len(q[0]):]
			}
			if i, again := index[s.Name]; again {
				all[i] = s
			} else {
				index[s.Name], all = len(all), append(all, s)
			}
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

// expand replaces ${NAME}, ${NAME:-default}, $(NAME) and $NAME with the result of value, which receives the name and
// the default, if any.
func expand(text string, value func(name, fallback string, hasFallback bool) string) string {
	text = reference.ReplaceAllStringFunc(text, func(ref string) string {
		m := reference.FindStringSubmatch(ref)
		return value(m[1]+m[4]+m[5], m[3], m[2] != "" && !strings.HasSuffix(m[2], "?"))
	})
	return strings.ReplaceAll(text, literalDollar, "$")
}

// A service is the program's entry in a compose file.
type service struct {
	env     []Setting
	command []string
}

var (
	composeName = regexp.MustCompile(`^(docker-)?compose([._-][\w.-]+)?\.ya?ml$`)
	hidden      = regexp.MustCompile(`(^|/)\.\w`)
)

// findComposeService returns the service in the nearest compose file that is most likely to be the program.
func (f *finder) findComposeService() service {
	var best service
	bestScore := 0
	for _, name := range f.tree.named(composeName.MatchString) {
		var doc struct {
			Services yaml.Node
		}
		text, err := readText(name)
		if err != nil || distance(name) > 1 && !strings.HasPrefix(name, "../") || hidden.MatchString(name) || yaml.Unmarshal([]byte(text), &doc) != nil {
			continue // the program does not read this file
		}
		for i := 0; i+1 < len(doc.Services.Content); i += 2 {
			s, score := f.composeService(name, doc.Services.Content[i].Value, doc.Services.Content[i+1])
			if score > bestScore {
				best, bestScore = s, score
			}
		}
		if bestScore > 0 {
			break
		}
	}
	return best
}

var otherImage = regexp.MustCompile(`postgres|postgis|pgvector|mysql|maria|redis|valkey|mongo|kafka|minio|rabbit|nats|migrat|goose|admin|nginx|grafana`)

// composeService parses one service. The higher the score, the more likely the service is the program.
func (f *finder) composeService(from, name string, node *yaml.Node) (s service, score int) {
	var entry struct {
		Image                       string
		Build, Environment, Command yaml.Node
	}
	if node.Decode(&entry) != nil || entry.Build.IsZero() && otherImage.MatchString(entry.Image) {
		return s, 0
	}
	var list []string
	var byName map[string]yaml.Node
	if entry.Environment.Decode(&byName) == nil {
		for key, value := range byName {
			if value.Tag != "!!null" {
				list = append(list, key+"="+value.Value)
			}
		}
		sortNaturally(list)
	} else if entry.Environment.Decode(&list) != nil {
		return s, 0
	}
	for _, item := range list {
		if key, value, ok := strings.Cut(item, "="); ok {
			s.env = append(s.env, Setting{key, strings.ReplaceAll(value, "$$", literalDollar), from})
			if f.vars.byName[key] != nil {
				score++
			}
		}
	}
	if entry.Command.Decode(&s.command) != nil {
		s.command = strings.Fields(entry.Command.Value)
	}
	if !entry.Build.IsZero() && !wordsOf(name).has("FRONTEND UI CLIENT MIGRATE DB") {
		score++
	}
	if score > 0 && strings.Contains(name, path.Base(f.src.main)) {
		score += 100
	}
	return s, score
}
