package needs

import (
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	configPath    = regexp.MustCompile(`^[\w./-]*\w\.(ya?ml|json|toml|ini|conf|cfg)$`)
	configWords   = "CONFIG CONFIGS CONF CFG SETTINGS SETTING APP APPLICATION LOCAL DEV DEVELOPMENT ETC ENV SERVER"
	exampleAffix  = regexp.MustCompile(`[._-](example|sample|template|tmpl|tpl|dist|default)\b|^(example|sample|template|default)[._-]`)
	sectionHeader = regexp.MustCompile(`^\s*\[+([\w. -]+)\]+\s*$`)
	keyLine       = regexp.MustCompile(`^(\s*(?:- )?)"?([\w.-]+)"?\s*[:=][ \t]*("(?:[^"\\]|\\.)*"|'[^']*'|(?:[^\s#](?:.*?\S)??)?)\s*,?\s*(?:\s#.*)?$`)
)

func baseWithoutExt(p string) string { return strings.TrimSuffix(path.Base(p), path.Ext(p)) }

// findConfigFiles finds the configuration files near the working directory. An example stands in for a missing file.
func (f *requirementsFinder) findConfigFiles() {
	for _, p := range f.tree {
		plain, w := path.Join(path.Dir(p), exampleAffix.ReplaceAllString(path.Base(p), "")), splitSettingName(p)
		if !configPath.MatchString(plain) || !w.hasAnyOf(configWords) || w.hasAnyOf("TEST PROD PRODUCTION COMPOSE SWAGGER OPENAPI") || distanceFromWorkingDir(p) > 2 || p[0] == '.' {
			continue
		}
		if text, err := readText(p); err == nil && len(text) <= 1<<18 && (plain == p || !pathExists(plain)) {
			f.Configs, f.configPaths = append(f.Configs, p), append(f.configPaths, plain)
			f.configEntries = append(f.configEntries, parseSettingsFile(p, text).Settings...)
		}
	}
}

// adaptConfigFiles adds to f.Files the configuration files that are missing, or whose values must be changed.
func (f *requirementsFinder) adaptConfigFiles() {
	for i, p := range f.configPaths {
		text, _ := readText(f.Configs[i]) // findConfigFiles has read it
		edited := editConfig(text, func(name, value string) string {
			if i := slices.IndexFunc(f.Env, func(s Setting) bool {
				return s.From == Given && (s.Name == name || strings.Contains(name, "_") && strings.HasSuffix(s.Name, "_"+name))
			}); i >= 0 {
				return f.Env[i].Value
			}
			if generated, needed := f.generateValue(envVar{name: name}); needed && (value == "" || isPlaceholder(name, value)) {
				return generated
			}
			if strings.Contains(value, "${") {
				return f.resolve(Setting{Name: name, Value: value}, f.Env, 1).Value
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
		if m := sectionHeader.FindStringSubmatch(line); m != nil {
			keys, indents = []string{m[1]}, []int{-1}
		}
		m := keyLine.FindStringSubmatchIndex(line)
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
		if value := edit(splitSettingName(strings.Join(keys, " ")).String(), old); value != old {
			if raw != old || !json.Valid([]byte(value)) { // numbers and booleans remain unquoted
				value = strconv.Quote(value)
			}
			lines[i] = line[:m[6]] + value + line[m[7]:]
		}
	}
	return strings.Join(lines, "\n")
}
