package needs

import (
	"path"
	"regexp"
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
func parseDotenv(text, from string) []Setting {
	var all []Setting
	index := map[string]int{}
	for text != "" {
		line, rest, _ := strings.Cut(text, "\n")
		if m := dotenvAssignment.FindStringSubmatch(line); m != nil {
			s := Setting{m[1], strings.Trim(dotenvComment.ReplaceAllString(line[len(m[0]):], ""), " \t\"'"), from}
			if q := quotedValue.FindStringSubmatch(text[len(m[0]):]); q != nil {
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

// expandVariables replaces ${NAME}, ${NAME:-default}, $(NAME) and $NAME in text with the result of lookup, which
// receives the name and the default, if any.
func expandVariables(text string, lookup func(name, fallback string, hasFallback bool) string) string {
	text = variableReference.ReplaceAllStringFunc(text, func(ref string) string {
		m := variableReference.FindStringSubmatch(ref)
		return lookup(m[1]+m[4]+m[5], m[3], m[2] != "" && !strings.HasSuffix(m[2], "?"))
	})
	return strings.ReplaceAll(text, literalDollar, "$")
}

// composeService holds the environment and the command of the program's service in a Docker Compose file.
type composeService struct {
	env     []Setting
	command []string
}

var (
	composeName = regexp.MustCompile(`^(docker-)?compose([._-][\w.-]+)?\.ya?ml$`)
	hiddenPath  = regexp.MustCompile(`(^|/)\.\w`)
)

// findComposeService returns the service in the nearest compose file that is most likely to be the program.
func (f *requirementsFinder) findComposeService() composeService {
	var best composeService
	bestScore := 0
	for _, name := range f.tree.filterByBaseName(composeName.MatchString) {
		var doc struct {
			Services yaml.Node
		}
		text, err := readText(name)
		if err != nil || distanceFromWorkingDir(name) > 1 && !strings.HasPrefix(name, "../") || hiddenPath.MatchString(name) || yaml.Unmarshal([]byte(text), &doc) != nil {
			continue // not an error: the program itself does not read this file
		}
		for i := 0; i+1 < len(doc.Services.Content); i += 2 {
			s, score := f.parseComposeService(name, doc.Services.Content[i].Value, doc.Services.Content[i+1])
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

var thirdPartyImage = regexp.MustCompile(`postgres|postgis|pgvector|mysql|maria|redis|valkey|mongo|kafka|minio|rabbit|nats|migrat|goose|admin|nginx|grafana`)

// parseComposeService parses one service of a compose file. The higher the score, the more likely it is that the
// service runs the program.
func (f *requirementsFinder) parseComposeService(composePath, name string, node *yaml.Node) (s composeService, score int) {
	var entry struct {
		Image                       string
		Build, Environment, Command yaml.Node
	}
	if node.Decode(&entry) != nil || entry.Build.IsZero() && thirdPartyImage.MatchString(entry.Image) {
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
		sortByMigrationVersion(list)
	} else if entry.Environment.Decode(&list) != nil {
		return s, 0
	}
	for _, item := range list {
		if key, value, ok := strings.Cut(item, "="); ok {
			s.env = append(s.env, Setting{key, strings.ReplaceAll(value, "$$", literalDollar), composePath})
			if f.vars.byName[key] != nil {
				score++
			}
		}
	}
	if entry.Command.Decode(&s.command) != nil {
		s.command = strings.Fields(entry.Command.Value)
	}
	if !entry.Build.IsZero() && !splitSettingName(name).hasAnyOf("FRONTEND UI CLIENT MIGRATE DB") {
		score++
	}
	if score > 0 && strings.Contains(name, path.Base(f.src.main)) {
		score += 100
	}
	return s, score
}
