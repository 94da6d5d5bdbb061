package fallback

import (
	"cmp"
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

var (
	dockerCommand = regexp.MustCompile(`(?im)^\s*(CMD|ENTRYPOINT)\s+(.*)`)
	goRun         = regexp.MustCompile(`\bgo run (?:-\S+ )*(\S+)(.*)`)
)

// argsFromDeploymentFiles returns the arguments with which the compose file, a Dockerfile or a Makefile starts the
// program.
func (f *startupFinder) argsFromDeploymentFiles() [][]string {
	lines := [][]string{f.findComposeService().command}
	for _, name := range f.tree.FilterByBaseName(func(base string) bool { return base == "dockerfile" || base == "makefile" || base == "justfile" }) {
		text, err := project.ReadText(name)
		if err != nil || project.Distance(name) > 1 {
			continue
		}
		text = strings.ReplaceAll(text, "\\\n", " ")
		last := map[string][]string{}
		for _, m := range dockerCommand.FindAllStringSubmatch(text, -1) {
			var line []string
			if json.Unmarshal([]byte(m[2]), &line) != nil {
				line = strings.Fields(m[2])
			}
			last[strings.ToUpper(m[1])] = line
		}
		lines = append(lines, slices.Concat(last["ENTRYPOINT"], last["CMD"]))
		for _, m := range goRun.FindAllStringSubmatch(text, -1) {
			if target := path.Clean(m[1]); target == f.src.Main || path.Ext(target) == ".go" && path.Dir(target) == f.src.Main {
				lines = append(lines, strings.Fields(m[1]+m[2]))
			}
		}
	}
	var all [][]string
	for _, line := range lines {
		start := slices.IndexFunc(line, func(word string) bool {
			return strings.HasPrefix(word, "-") || slices.Contains(project.ServeCommands, word)
		})
		if start < 0 || start > 1 || start == 1 && slices.Contains([]string{"sh", "bash", "air", "go", "npm", "nginx"}, path.Base(line[0])) {
			continue
		}
		if args := f.expandArgs(line[start:]); len(args) > 0 {
			all = append(all, args)
		}
	}
	return all
}

// expandArgs expands the variable references in a command line that was found in a deployment file, such as a
// Dockerfile. It returns nil unless the arguments appear to be meant for the analyzed program and to start its server.
func (f *startupFinder) expandArgs(line []string) []string {
	var args []string
	for i, word := range line {
		if strings.ContainsAny(word[:min(len(word), 1)], "&|;>#") {
			break
		}
		name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if name == "" || (i == 0 || strings.HasPrefix(word, "-")) && !slices.Contains(f.src.stringLiterals, name) && !slices.Contains(f.subcommands, name) ||
			strings.HasPrefix(word, "-") && project.Words(name).HasAnyOf("HELP VERSION H") {
			return nil
		}
		word = project.ExpandVariables(strings.NewReplacer(`"`, "", "'", "", "$$", "$").Replace(word), func(name, fallback string, _ bool) string {
			if i := slices.IndexFunc(f.Env, func(s project.Setting) bool { return s.Name == name }); i >= 0 && !isFromPrivateFile(f.Env[i]) {
				return f.Env[i].Value // never a private value: arguments are printed
			}
			return cmp.Or(fallback, f.generateEnvValue(f.vars.get(name)))
		})
		if key, value, ok := strings.Cut(word, "="); ok && strings.HasPrefix(key, "-") {
			word = key + "=" + f.adaptSettingToSimulation(key, value)
		} else if i > 0 {
			word = f.adaptSettingToSimulation(line[i-1], word)
		}
		args = append(args, word)
	}
	return args
}
