package needs

import (
	"cmp"
	"go/ast"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A config is a configuration file. It is edited line by line, which works for all formats and preserves the other
// lines.
type config struct {
	path    string // where the program looks for it
	lines   []string
	entries []entry
}

// An entry is a line with a key and a scalar.
type entry struct {
	name, value      string // name includes the enclosing keys: DATABASE_HOST
	line, start, end int    // position of the value, including its quotes
	quoted           bool
}

var (
	configPath  = regexp.MustCompile(`^[\w./-]*\w\.(ya?ml|json|toml|ini|conf|cfg)$`)
	configWords = "CONFIG CONFIGS CONF CFG SETTINGS SETTING APP APPLICATION LOCAL DEV DEVELOPMENT ETC ENV SERVER"
	exampleMark = regexp.MustCompile(`[._-](example|sample|template|tmpl|tpl|dist|default)\b|^(example|sample|template|default)[._-]`)
	variantMark = regexp.MustCompile(`[._-](local|dev|development|docker)\b`)
	section     = regexp.MustCompile(`^\s*\[+([\w. -]+)\]+\s*$`)
	keyLine     = regexp.MustCompile(`^(\s*(?:- )?)"?([\w.-]+)"?\s*[:=][ \t]*("(?:[^"\\]|\\.)*"|'[^']*'|(?:[^\s#](?:.*?\S)??)?)\s*,?\s*(?:\s#.*)?$`)
)

// viperFiles returns the paths at which viper looks for its file, most likely first.
func (f *finder) viperFiles() []string {
	var names, dirs, types, paths []string
	f.src.calls(func(call *ast.CallExpr, _ []ast.Node) {
		text, known := f.src.text(call.Args[0])
		switch method := lastName(call.Fun); {
		case !known:
		case method == "SetConfigName":
			names = append(names, text)
		case method == "SetConfigType":
			types = append(types, text)
		case method == "AddConfigPath" && !containsAny(text, "$", "~"):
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

// findConfigs finds the configuration files that the source names, or their examples.
func (f *finder) findConfigs() {
	wanted := f.viperFiles()
	f.src.calls(func(call *ast.CallExpr, _ []ast.Node) {
		if text, ok := f.src.text(call); ok {
			wanted = append(wanted, text)
		}
	})
	wanted = append(wanted, f.src.texts...)
	for _, p := range wanted { // the working directory is the root, so ".." leads back to it
		if path.IsAbs(p) && imagePath.MatchString(p) || strings.HasPrefix(p, "../") {
			wanted = append(wanted, path.Join("/", p)[1:])
		}
	}
	wanted = slices.DeleteFunc(wanted, func(p string) bool {
		return !configPath.MatchString(p) || path.IsAbs(p) || strings.HasPrefix(p, "../") || exampleMark.MatchString(path.Base(p)) ||
			!wordsOf(p).has(configWords) && !isFile(p) && f.example(p) == "" || wordsOf(p).has("SWAGGER OPENAPI PACKAGE LOCALES I18N")
	})
	for _, p := range wanted {
		if isFile(p) && (wordsOf(p).has(configWords) || path.Ext(p) != ".json") {
			f.addConfig(p, p)
		}
	}
	for _, p := range wanted {
		if from := f.example(p); from != "" && !slices.ContainsFunc(f.configs, func(c *config) bool { return stem(c.path) == stem(p) }) {
			f.addConfig(p, from)
		}
	}
	if len(f.configs) == 0 && f.src.imported("yaml", "toml", "viper", "koanf", "cleanenv", "go-zero", "kratos", "ini.v1") != "" {
		f.guessConfig()
	}
	if i := slices.IndexFunc(wanted, func(p string) bool { return wordsOf(stem(p)).has(configWords) }); len(f.configs) == 0 && i >= 0 {
		f.missingConfig = path.Clean(wanted[i])
	}
}

func stem(p string) string { return strings.TrimSuffix(path.Base(p), path.Ext(p)) }

// example returns a file to copy to p: an example of it, its development variant, or a file with the same name in
// another directory. It returns "" if there is none.
func (f *finder) example(p string) string {
	want := strings.Replace(strings.ToLower(path.Base(p)), ".yml", ".yaml", 1)
	for _, mark := range []*regexp.Regexp{exampleMark, variantMark, nil} {
		found := f.tree.named(func(base string) bool {
			base = strings.Replace(base, ".yml", ".yaml", 1)
			if mark == nil {
				return base == want && wordsOf(want).has(configWords)
			}
			return path.Ext(want) != "" && strings.Contains(base, path.Ext(want)) && base != want && mark.ReplaceAllString(base, "") == want
		})
		if i := slices.IndexFunc(found, func(e string) bool { return path.Dir(e) == path.Dir(p) }); i >= 0 {
			return found[i]
		}
		if len(found) > 0 && distance(found[0]) <= 2 {
			return found[0]
		}
	}
	return ""
}

// guessConfig picks the repository's most likely configuration files, for a program that computes the path or takes
// it as an argument.
func (f *finder) guessConfig() {
	for _, p := range f.tree.paths {
		plain := path.Join(path.Dir(p), exampleMark.ReplaceAllString(path.Base(p), ""))
		inFolder := wordsOf(path.Base(path.Dir(p))).has("CONFIG CONFIGS CONF ETC")
		named := wordsOf(stem(plain)).has("CONFIG CONF SETTINGS APPLICATION") || inFolder && (wordsOf(stem(plain)).has(configWords) || strings.Contains(plain, path.Base(f.src.main)))
		if named && distance(p) <= 1 && configPath.MatchString(plain) && !wordsOf(p).has("TEST PROD PRODUCTION SCHEMA") && !strings.HasPrefix(p, ".") && (plain == p || !exists(plain)) {
			f.addConfig(plain, p)
		}
	}
}

func (f *finder) addConfig(p, from string) {
	p = path.Clean(p)
	text, err := readText(from)
	if err != nil || len(text) > 1<<18 || slices.ContainsFunc(f.configs, func(c *config) bool { return c.path == p }) {
		return
	}
	f.configs, f.Configs = append(f.configs, parseConfig(p, text)), append(f.Configs, from)
}

func parseConfig(p, text string) *config {
	c := &config{path: p, lines: strings.Split(text, "\n")}
	type level struct {
		indent int
		key    string
	}
	var around []level
	for i, line := range c.lines {
		if m := section.FindStringSubmatch(line); m != nil {
			around = []level{{-1, m[1]}}
		}
		m := keyLine.FindStringSubmatchIndex(line)
		if m == nil {
			continue
		}
		around = append(slices.DeleteFunc(around, func(l level) bool { return l.indent >= m[3] }), level{m[3], line[m[4]:m[5]]})
		e := entry{value: line[m[6]:m[7]], line: i, start: m[6], end: m[7]}
		for _, l := range around {
			e.name += "_" + strings.Join(wordsOf(l.key), "_")
		}
		e.name = e.name[1:]
		if e.quoted = len(e.value) >= 2 && strings.ContainsAny(e.value[:1], `"'`); e.quoted {
			e.value = e.value[1 : len(e.value)-1]
		}
		if e.quoted || !c.opensBlock(e, m[3]) {
			c.entries = append(c.entries, e)
		}
	}
	return c
}

// opensBlock reports whether the value of an entry is a list, a map, or text on the following lines.
func (c *config) opensBlock(e entry, indent int) bool {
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

// sameSetting reports whether an environment variable, possibly with a prefix, corresponds to a configuration entry.
func sameSetting(variable, entry string) bool {
	prefix, rest, _ := strings.Cut(variable, "_")
	plain := strings.NewReplacer("_", "").Replace
	return plain(variable) == plain(entry) || plain(rest) == plain(entry) && (strings.Contains(rest, "_") || prefix == "APP")
}

// configured reports whether a configuration file already has a value for the setting that the named variable
// controls.
func (f *finder) configured(name string) bool {
	k, r := f.kindByName(name), roleOf(name)
	for _, c := range f.configs {
		for _, e := range c.entries {
			alike := k != "" && r != other && f.kindByName(e.name) == k && roleOf(e.name) == r || isListenSetting(name) && isListenSetting(e.name)
			if e.value != "" && !f.vars.get(name).required && !strings.Contains(e.value, "${") && (alike || sameSetting(name, e.name)) {
				return true
			}
		}
	}
	return false
}

// fixConfigs gives the entries usable values, and adds each file that then differs from the one on disk to Files.
func (f *finder) fixConfigs() {
	for _, c := range f.configs {
		for i, e := range c.entries {
			value := f.fixedValue(e)
			if value == e.value {
				continue
			}
			c.entries[i].value = value
			ini := path.Ext(c.path) == ".ini" || path.Ext(c.path) == ".conf"
			_, err := strconv.Atoi(value)
			scalar := err == nil || value == "true" || value == "false"
			if e.quoted && (!scalar || e.value == "" || !placeholder.MatchString(e.value)) || !scalar && !ini {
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

func (f *finder) fixedValue(e entry) string {
	for _, s := range f.Env {
		if s.From == Given && sameSetting(s.Name, e.name) {
			return s.Value
		}
	}
	v, value := variable{name: e.name}, e.value
	if strings.Contains(value, "${") {
		value = f.resolve(value, f.Env, 1)
	}
	w, r := wordsOf(e.name), roleOf(e.name)
	v.use = f.vars.get(e.name).use
	for field, u := range f.uses.direct {
		if field.in == nil && u.length > 0 && r == secret && strings.HasSuffix(strings.Join(w, ""), strings.ToUpper(field.name)) && !commonFieldName.MatchString(field.name) {
			v.length = max(v.length, u.length)
		}
	}
	s := f.server(f.kindByName(e.name))
	needed := s != nil && !s.Optional && len(w) <= 3 && slices.Contains([]role{port, host, address, connURL, user, dbName}, r) ||
		isListenSetting(e.name) && r == port || r == secret && w.has("JWT SESSION")
	if value == "" && (needed || e.value != "") || value != "" && !f.isUsable(v, value) && (r != other || v.required) && !strings.Contains(value, "{{") {
		return cmp.Or(v.fallback, f.generateValue(v))
	}
	return f.adapt(e.name, value)
}
