package fallback

import (
	"path"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// composeService holds the environment and the command of the program's service in a Docker Compose file.
type composeService struct {
	env     []project.Setting
	command []string
}

var hiddenFilePath = regexp.MustCompile(`(^|/)\.\w`)

// findComposeService returns the service in the nearest compose file that is most likely to be the program.
func (f *startupFinder) findComposeService() composeService {
	var best composeService
	bestScore := 0
	for _, name := range f.tree.FilterByBaseName(project.ComposeName.MatchString) {
		var doc struct {
			Services yaml.Node
		}
		text, err := project.ReadText(name)
		if err != nil || project.Distance(name) > 1 && !strings.HasPrefix(name, "../") || hiddenFilePath.MatchString(name) || yaml.Unmarshal([]byte(text), &doc) != nil {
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
func (f *startupFinder) parseComposeService(composePath, name string, node *yaml.Node) (s composeService, score int) {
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
		project.SortByVersion(list)
	} else if entry.Environment.Decode(&list) != nil {
		return s, 0
	}
	for _, item := range list {
		if key, value, ok := strings.Cut(item, "="); ok {
			s.env = append(s.env, project.Setting{Name: key, Value: strings.ReplaceAll(value, "$$", project.LiteralDollar), From: composePath})
			if f.vars.byName[key] != nil {
				score++
			}
		}
	}
	if entry.Command.Decode(&s.command) != nil {
		s.command = strings.Fields(entry.Command.Value)
	}
	if !entry.Build.IsZero() && !project.Words(name).HasAnyOf("FRONTEND UI CLIENT MIGRATE DB") {
		score++
	}
	if score > 0 && strings.Contains(name, path.Base(f.src.Main)) {
		score += 100
	}
	return s, score
}
