package fallback

import (
	"cmp"
	"go/ast"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// configFile is a configuration file. It is edited line by line, which works for all formats and preserves the other
// lines.
type configFile struct {
	path    string // where the program looks for it
	lines   []string
	entries []configEntry
}

// configEntry is a line of a configuration file that has a key and a scalar value.
type configEntry struct {
	name, value      string // name includes the enclosing keys: DATABASE_HOST
	line, start, end int    // position of the value, including its quotes
	quoted           bool
}

var variantAffix = regexp.MustCompile(`[._-](local|dev|development|docker)\b`)

// viperConfigPaths returns the paths at which viper looks for its file, most likely first.
func (f *startupFinder) viperConfigPaths() []string {
	var names, dirs, types, paths []string
	f.src.InspectCalls(func(call *ast.CallExpr, _ []ast.Node) {
		text, known := f.src.constantValue(call.Args[0])
		switch method := baseIdentifier(call.Fun); {
		case !known:
		case method == "SetConfigName":
			names = append(names, text)
		case method == "SetConfigType":
			types = append(types, text)
		case method == "AddConfigPath" && !project.ContainsAny(text, "$", "~"):
			dirs = append(dirs, text)
		}
	})
	if len(dirs) == 0 {
		dirs = []string{"."}
	}
	if len(types) == 0 {
		types = []string{"yaml", "json", "toml"}
	}
	if slices.Contains(types, "yaml") || slices.Contains(types, "yml") {
		types = append(types, "yaml", "yml")
	}
	for _, name := range names {
		for _, dir := range dirs {
			for _, ext := range types {
				paths = append(paths, path.Join(dir, strings.TrimSuffix(name, "."+ext)+"."+ext))
			}
		}
	}
	return paths
}

// findConfigFiles finds the configuration files whose paths appear in the program's source. For a file that is missing,
// it looks for an example file to use instead.
func (f *startupFinder) findConfigFiles() {
	wanted := f.viperConfigPaths()
	f.src.InspectCalls(func(call *ast.CallExpr, _ []ast.Node) {
		if text, ok := f.src.constantValue(call); ok {
			wanted = append(wanted, text)
		}
	})
	wanted = append(wanted, f.src.stringLiterals...)
	for _, p := range wanted { // the working directory is the root, so ".." leads back to it
		if path.IsAbs(p) && imagePath.MatchString(p) || strings.HasPrefix(p, "../") {
			wanted = append(wanted, path.Join("/", p)[1:])
		}
	}
	wanted = slices.DeleteFunc(wanted, func(p string) bool {
		return !project.ConfigPath.MatchString(p) || path.IsAbs(p) || strings.HasPrefix(p, "../") || project.ExampleAffix.MatchString(path.Base(p)) ||
			!project.Words(p).HasAnyOf(project.ConfigWords) && !project.IsFile(p) && f.findExampleConfig(p) == "" || project.Words(p).HasAnyOf("SWAGGER OPENAPI PACKAGE LOCALES I18N")
	})
	for _, p := range wanted {
		if project.IsFile(p) && (project.Words(p).HasAnyOf(project.ConfigWords) || path.Ext(p) != ".json") {
			f.addConfigFile(p, p)
		}
	}
	for _, p := range wanted {
		if from := f.findExampleConfig(p); from != "" && !slices.ContainsFunc(f.configs, func(c *configFile) bool { return project.BaseWithoutExt(c.path) == project.BaseWithoutExt(p) }) {
			f.addConfigFile(p, from)
		}
	}
	if len(f.configs) == 0 && f.src.FindImport("yaml", "toml", "viper", "koanf", "cleanenv", "go-zero", "kratos", "ini.v1") != "" {
		f.guessConfigFiles()
	}
	if i := slices.IndexFunc(wanted, func(p string) bool { return project.Words(project.BaseWithoutExt(p)).HasAnyOf(project.ConfigWords) }); len(f.configs) == 0 && i >= 0 {
		f.missingConfig = path.Clean(wanted[i])
	}
}

// findExampleConfig returns the path of a file that can stand in for the missing configuration file p. That is an
// example of it, its development variant, or a file with the same name in another directory. It returns "" if there is
// none.
func (f *startupFinder) findExampleConfig(p string) string {
	want := strings.Replace(strings.ToLower(path.Base(p)), ".yml", ".yaml", 1)
	for _, mark := range []*regexp.Regexp{project.ExampleAffix, variantAffix, nil} {
		found := f.tree.FilterByBaseName(func(base string) bool {
			base = strings.Replace(base, ".yml", ".yaml", 1)
			if mark == nil {
				return base == want && project.Words(want).HasAnyOf(project.ConfigWords)
			}
			return path.Ext(want) != "" && strings.Contains(base, path.Ext(want)) && base != want && mark.ReplaceAllString(base, "") == want
		})
		if i := slices.IndexFunc(found, func(e string) bool { return path.Dir(e) == path.Dir(p) }); i >= 0 {
			return found[i]
		}
		if len(found) > 0 && project.Distance(found[0]) <= 2 {
			return found[0]
		}
	}
	return ""
}

// guessConfigFiles picks the repository's most likely configuration files, for a program that computes the path or
// takes it as an argument.
func (f *startupFinder) guessConfigFiles() {
	for _, p := range f.tree {
		plain := path.Join(path.Dir(p), project.ExampleAffix.ReplaceAllString(path.Base(p), ""))
		inFolder := project.Words(path.Base(path.Dir(p))).HasAnyOf("CONFIG CONFIGS CONF ETC")
		named := project.Words(project.BaseWithoutExt(plain)).HasAnyOf("CONFIG CONF SETTINGS APPLICATION") || inFolder && (project.Words(project.BaseWithoutExt(plain)).HasAnyOf(project.ConfigWords) || strings.Contains(plain, path.Base(f.src.Main)))
		if named && project.Distance(p) <= 1 && project.ConfigPath.MatchString(plain) && !project.Words(p).HasAnyOf("TEST PROD PRODUCTION SCHEMA") && !strings.HasPrefix(p, ".") && (plain == p || !project.Exists(plain)) {
			f.addConfigFile(plain, p)
		}
	}
}

func (f *startupFinder) addConfigFile(p, from string) {
	p = path.Clean(p)
	text, err := project.ReadText(from)
	if err != nil || len(text) > 1<<18 || slices.ContainsFunc(f.configs, func(c *configFile) bool { return c.path == p }) {
		return
	}
	f.configs, f.Configs = append(f.configs, parseConfigFile(p, text)), append(f.Configs, from)
}

func parseConfigFile(p, text string) *configFile {
	c := &configFile{path: p, lines: strings.Split(text, "\n")}
	type level struct {
		indent int
		key    string
	}
	var around []level
	for i, line := range c.lines {
		if m := project.SectionHeader.FindStringSubmatch(line); m != nil {
			around = []level{{-1, m[1]}}
		}
		m := project.KeyLine.FindStringSubmatchIndex(line)
		if m == nil {
			continue
		}
		around = append(slices.DeleteFunc(around, func(l level) bool { return l.indent >= m[3] }), level{m[3], line[m[4]:m[5]]})
		e := configEntry{value: line[m[6]:m[7]], line: i, start: m[6], end: m[7]}
		for _, l := range around {
			e.name += "_" + strings.Join(project.Words(l.key), "_")
		}
		e.name = e.name[1:]
		if e.quoted = len(e.value) >= 2 && strings.ContainsAny(e.value[:1], `"'`); e.quoted {
			e.value = e.value[1 : len(e.value)-1]
		}
		if e.quoted || !c.isNonScalarEntry(e, m[3]) {
			c.entries = append(c.entries, e)
		}
	}
	return c
}

// isNonScalarEntry reports whether the value of a configuration entry is a list, a map or multi-line text.
func (c *configFile) isNonScalarEntry(e configEntry, indent int) bool {
	if e.value != "" {
		return strings.ContainsAny(e.value[:1], "{[|>&*") && !strings.HasPrefix(e.value, "{{")
	}
	for _, line := range c.lines[e.line+1:] {
		if text := strings.TrimSpace(line); text != "" && text[0] != '#' {
			return strings.Index(line, text) > indent || text[0] == '-'
		}
	}
	return false
}

// isSameSetting reports whether the name of an environment variable and the name of a configuration file entry refer to
// the same setting. The variable's name may have an extra prefix.
func isSameSetting(variable, entry string) bool {
	prefix, rest, _ := strings.Cut(variable, "_")
	plain := strings.NewReplacer("_", "").Replace
	return plain(variable) == plain(entry) || plain(rest) == plain(entry) && (strings.Contains(rest, "_") || prefix == "APP")
}

// isSetInConfigFile reports whether a configuration file already has a value for the setting that the named variable
// controls.
func (f *startupFinder) isSetInConfigFile(name string) bool {
	k, r := f.ServerKindForSetting(name), valueKindFromSettingName(name)
	for _, c := range f.configs {
		for _, e := range c.entries {
			alike := k != "" && r != roleOther && f.ServerKindForSetting(e.name) == k && valueKindFromSettingName(e.name) == r || isListenSetting(name) && isListenSetting(e.name)
			if e.value != "" && !f.vars.get(name).required && !strings.Contains(e.value, "${") && (alike || isSameSetting(name, e.name)) {
				return true
			}
		}
	}
	return false
}

// replaceUnusableConfigValues replaces the values in the configuration files with which the program could not start in
// the simulation, such as placeholders. Each file that then differs from the one on disk is added to f.Files.
func (f *startupFinder) replaceUnusableConfigValues() {
	for _, c := range f.configs {
		for i, e := range c.entries {
			value := f.usableConfigEntryValue(e)
			if value == e.value {
				continue
			}
			c.entries[i].value = value
			ini := path.Ext(c.path) == ".ini" || path.Ext(c.path) == ".conf"
			_, err := strconv.Atoi(value)
			scalar := err == nil || value == "true" || value == "false"
			if e.quoted && (!scalar || e.value == "" || !project.Placeholder.MatchString(e.value)) || !scalar && !ini {
				value = strconv.Quote(value)
			}
			line := c.lines[e.line]
			if strings.HasSuffix(line[:e.start], ":") {
				value = " " + value
			}
			c.lines[e.line] = line[:e.start] + value + line[e.end:]
		}
		text := strings.Join(c.lines, "\n")
		if raw, err := os.ReadFile(c.path); err != nil || strings.ReplaceAll(string(raw), "\r\n", "\n") != text {
			f.Files[c.path] = text
		}
	}
}

// usableConfigEntryValue returns the value that a configuration entry should have for the program to start in the
// simulation.
func (f *startupFinder) usableConfigEntryValue(e configEntry) string {
	for _, s := range f.Env {
		if s.From == project.Given && isSameSetting(s.Name, e.name) {
			return s.Value
		}
	}
	v, value := envVar{name: e.name}, e.value
	if strings.Contains(value, "${") {
		value = f.resolveReferences(value, f.Env, 1)
	}
	w, r := project.Words(e.name), valueKindFromSettingName(e.name)
	v.settingUsage = f.vars.get(e.name).settingUsage
	for field, u := range f.uses.direct {
		if field.in == nil && u.length > 0 && r == roleSecret && strings.HasSuffix(strings.Join(w, ""), strings.ToUpper(field.name)) && !commonFieldName.MatchString(field.name) {
			v.length = max(v.length, u.length)
		}
	}
	s := f.ServerOfKind(f.ServerKindForSetting(e.name))
	needed := s != nil && !s.Optional && len(w) <= 3 && slices.Contains([]settingValueKind{rolePort, roleHost, roleAddress, roleURL, roleUser, roleDBName}, r) ||
		isListenSetting(e.name) && r == rolePort || r == roleSecret && w.HasAnyOf("JWT SESSION")
	if value == "" && (needed || e.value != "") || value != "" && !f.isUsableValue(v, value) && (r != roleOther || v.required) && !strings.Contains(value, "{{") {
		return cmp.Or(v.fallback, f.generateEnvValue(v))
	}
	return f.adaptSettingToSimulation(e.name, value)
}
