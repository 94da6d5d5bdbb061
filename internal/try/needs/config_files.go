package needs

import (
	"encoding/json"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// findConfigFiles finds the configuration files near the working directory. An example stands in for a missing file.
func (f *requirementsFinder) findConfigFiles() {
	for _, p := range f.tree {
		plain, w := path.Join(path.Dir(p), project.ExampleAffix.ReplaceAllString(path.Base(p), "")), project.Words(p)
		if !project.ConfigPath.MatchString(plain) || !w.HasAnyOf(project.ConfigWords) || w.HasAnyOf("TEST PROD PRODUCTION COMPOSE SWAGGER OPENAPI") || project.Distance(p) > 2 || p[0] == '.' {
			continue
		}
		if text, err := project.ReadText(p); err == nil && len(text) <= 1<<18 && (plain == p || !project.Exists(plain)) {
			f.Configs, f.configPaths = append(f.Configs, p), append(f.configPaths, plain)
			for _, s := range parseSettingsFile(p, text).Settings {
				f.configEntries = append(f.configEntries, project.Setting(s))
			}
		}
	}
}

// adaptConfigFiles adds to f.Files the configuration files that are missing, or whose values must be changed.
func (f *requirementsFinder) adaptConfigFiles() {
	for i, p := range f.configPaths {
		text, _ := project.ReadText(f.Configs[i]) // findConfigFiles has read it
		edited := editConfig(text, func(name, value string) string {
			if i := slices.IndexFunc(f.Env, func(s project.Setting) bool {
				return s.From == project.Given && (s.Name == name || strings.Contains(name, "_") && strings.HasSuffix(s.Name, "_"+name))
			}); i >= 0 {
				return f.Env[i].Value
			}
			if generated, needed := f.generateValue(envVar{name: name}); needed && (value == "" || isPlaceholder(name, value)) {
				return generated
			}
			if strings.Contains(value, "${") {
				return f.resolve(project.Setting{Name: name, Value: value}, f.Env, 1).Value
			}
			return f.withoutTLS(name, value)
		})
		if edited != text || p != f.Configs[i] {
			f.Files[p] = edited
		}
	}
}

// editConfig replaces each scalar in a YAML, JSON, TOML or INI file with the result of edit. The name includes the
// enclosing keys, as in DATABASE_HOST. Working line by line suits all the formats, and preserves the rest of the file.
func editConfig(text string, edit func(name, value string) string) string {
	var keys []string
	var indents []int
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if m := project.SectionHeader.FindStringSubmatch(line); m != nil {
			keys, indents = []string{m[1]}, []int{-1}
		}
		m := project.KeyLine.FindStringSubmatchIndex(line)
		if m == nil {
			continue
		}
		depth, _ := slices.BinarySearch(indents, m[3])
		keys, indents = append(keys[:depth], line[m[4]:m[5]]), append(indents[:depth], m[3])
		raw := line[m[6]:m[7]]
		if raw == "" || strings.ContainsAny(raw[:1], "{[|>&*") { // a map, a list or multi-line text
			continue
		}
		old := strings.Trim(raw, `"'`)
		if value := edit(project.Words(strings.Join(keys, " ")).String(), old); value != old {
			if raw != old || !json.Valid([]byte(value)) { // numbers and booleans remain unquoted
				value = strconv.Quote(value)
			}
			lines[i] = line[:m[6]] + value + line[m[7]:]
		}
	}
	return strings.Join(lines, "\n")
}
