package needs

import (
	"fmt"
	"go/ast"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	dotenvPath    = regexp.MustCompile(`^[\w./-]*\.env(\.\w+)?$`)
	dotenvExample = regexp.MustCompile(`^(\.?env|\w+\.env)([._-](local|dev|development))?[._-](example|sample|template|tmpl|dist|defaults?)$|^\.?(example|sample|template|default)[._-]env$`)
	dotenvOther   = regexp.MustCompile(`^\.env[._-](local|dev|development|docker)$|^(app|dev|local|config)\.env$|^\.envrc$`)

	// ambient matches variables that belong to the system or to tools. No values are generated for them.
	ambient = regexp.MustCompile(`(?i)^(HOME|PATH|PWD|USER|SHELL|TERM|LANG|TZ|TMPDIR|TEMP|EDITOR|CI|HOSTNAME|NO_COLOR|APPDATA|USERPROFILE|GO[A-Z]{2,8}|(XDG|LC|KUBERNETES|OTEL|LISTEN_(FD|PID))\w*|(HTTPS?|NO|ALL)_PROXY)$`)
)

// loadedDotenvs returns the paths of the .env files that the program loads.
func (f *finder) loadedDotenvs() []string {
	var paths []string
	for _, text := range slices.Concat(f.src.texts, f.viperFiles()) {
		if dotenvPath.MatchString(text) && !dotenvExample.MatchString(path.Base(text)) && !wordsOf(text).has("TEST PROD PRODUCTION STAGING") {
			paths = append(paths, path.Join("/", text)[1:])
		}
	}
	if f.src.imported("dotenv/autoload") != "" || len(paths) == 0 && f.src.imported("dotenv", "gotenv") != "" || f.loadsDefault() {
		paths = append(paths, ".env")
	}
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(p string) bool { return exists(p) && !isFile(p) })
}

// loadsDefault reports whether the program loads a .env file without naming it.
func (f *finder) loadsDefault() (found bool) {
	f.src.inspect(func(n ast.Node, _ []ast.Node) {
		call, ok := n.(*ast.CallExpr)
		found = found || ok && len(call.Args) == 0 && containsAny(callee(call), "dotenv.", "gotenv.")
	})
	return found
}

// settingsFromFiles returns the variables that the repository's files set. The first value for a name takes
// precedence.
func (f *finder) settingsFromFiles() ([]Setting, error) {
	loaded := f.loadedDotenvs()
	paths := append(slices.Clone(loaded), ".env", path.Join(f.src.main, ".env"), path.Join(f.src.root, ".env"))
	for _, pattern := range []*regexp.Regexp{dotenvOther, dotenvExample} {
		for _, p := range f.tree.named(pattern.MatchString) {
			dir := path.Dir(p)
			if dir == "." || dir == f.src.main || strings.Trim(dir, "./") == "" || distance(p) == 1 && wordsOf(dir).has("CONFIG CONFIGS CONF ENV DEPLOY DEPLOYMENTS DOCKER") {
				paths = append(paths, p)
				break
			}
		}
	}
	var all []Setting
	for i, p := range paths {
		if !isFile(p) || slices.Contains(paths[:i], p) {
			continue
		}
		text, err := readText(p)
		if err != nil && slices.Contains(loaded, p) {
			return nil, fmt.Errorf("needs: %w", err)
		}
		all = append(all, parseDotenv(text, p)...)
	}
	for _, s := range f.findComposeService().env {
		if !f.vars.get(s.Name).hasDefault && !path.IsAbs(s.Value) { // a default is better suited to a run outside the container
			all = append(all, s)
		}
	}
	return all, nil
}

// setting returns the value that Env has for a name.
func (f *finder) setting(name string) (string, bool) {
	i := slices.IndexFunc(f.Env, func(s Setting) bool { return s.Name == name })
	if i < 0 {
		return "", false
	}
	return f.Env[i].Value, true
}

// fillEnv fills Env and Spare.
func (f *finder) fillEnv(settings []Setting) {
	var unset []variable
	for _, s := range settings {
		if _, done := f.setting(s.Name); done {
			continue
		}
		v := f.vars.get(s.Name)
		if s.From == Given {
			f.Env = append(f.Env, s)
			continue
		}
		value := f.resolve(s.Value, settings, 4)
		s.From = origin(s, settings)
		switch {
		case ambient.MatchString(s.Name) && s.Name != "TZ":
		case value != "" && f.isUsable(v, value):
			f.Env = append(f.Env, Setting{s.Name, f.adapt(s.Name, value), s.From})
		case value != "" && (roleOf(s.Name) == secret && wordsOf(s.Name).has(signing) || !v.hasDefault && !v.allowsEmpty) && !wordsOf(s.Name).has("SENTRY"):
			f.Env = append(f.Env, Setting{s.Name, f.generateValue(v), MadeUp})
		default:
			unset = append(unset, v)
		}
	}
	for _, v := range f.vars.all {
		unset = append(unset, *v)
	}
	for i, v := range unset {
		_, done := f.setting(v.name)
		if !done && !ambient.MatchString(v.name) && !slices.ContainsFunc(unset[:i], func(o variable) bool { return o.name == v.name }) {
			f.addGenerated(v)
		}
	}
	f.setClientEnv()
}

// isPrivate reports whether a setting comes from a file that may hold the user's secrets.
func isPrivate(s Setting) bool {
	base := strings.ToLower(path.Base(s.From))
	return s.From != MadeUp && s.From != Given && !dotenvExample.MatchString(base) && !composeName.MatchString(base)
}

// origin returns the file that s comes from or, if s refers to a value from a private file, that file. The caller
// then knows not to print the value.
func origin(s Setting, settings []Setting) string {
	for todo, i := []Setting{s}, 0; i < len(todo); i++ {
		if isPrivate(todo[i]) {
			return todo[i].From
		}
		for _, m := range reference.FindAllStringSubmatch(todo[i].Value, -1) {
			for _, o := range settings {
				if o.Name == m[1]+m[4]+m[5] && !slices.Contains(todo, o) {
					todo = append(todo, o)
				}
			}
		}
	}
	return s.From
}

// resolve expands the variable references in value. A variable without a usable value gets a generated one.
func (f *finder) resolve(value string, settings []Setting, depth int) string {
	return expand(value, func(name, fallback string, hasFallback bool) string {
		v := f.vars.get(name)
		for _, s := range settings {
			if s.Name == name && s.From == Given {
				return s.Value
			}
			if s.Name == name && depth > 0 && s.Value != value {
				if found := f.resolve(s.Value, settings, depth-1); found != "" && f.isUsable(v, found) {
					return found
				}
			}
		}
		if hasFallback {
			return fallback
		}
		if reference.FindString(value) == value { // the variable is only passed on
			return ""
		}
		return f.generateValue(v)
	})
}

// addGenerated adds a value to Env or Spare for a variable that no file sets.
func (f *finder) addGenerated(v variable) {
	r, w := roleOf(v.name), wordsOf(v.name)
	weak := v.hasDefault && r == secret && (len(v.fallback) < v.length || placeholder.MatchString(v.fallback))
	switch plain := f.adapt(v.name, v.fallback); {
	case plain != v.fallback:
		f.Env = append(f.Env, Setting{v.name, plain, MadeUp})
	case weak || !v.hasDefault && f.essential(v):
		f.Env = append(f.Env, Setting{v.name, f.generateValue(v), MadeUp})
	case v.hasDefault && r != secret:
		if v.fallback != "" {
			f.Spare = append(f.Spare, Setting{v.name, v.fallback, MadeUp})
		}
	case r != sslMode && r != toggle && (w.has("FILE CA SENTRY") || containsAny(v.name, "CERT", "TLS", "SSL")): // a wrong value is worse than none
	default:
		f.Spare = append(f.Spare, Setting{v.name, f.generateValue(v), MadeUp})
	}
}

// signing lists words in the names of secrets that a program uses for its own signing or encryption.
const signing = "JWT SESSION COOKIE TOKEN SIGNING ENCRYPTION PASETO AUTH APP ACCESS REFRESH"

// essential reports whether the program cannot serve without a value for v, which has no default.
func (f *finder) essential(v variable) bool {
	r, w := roleOf(v.name), wordsOf(v.name)
	k := f.kindByName(v.name)
	s := f.server(k)
	switch {
	case f.configured(v.name), w.has("TEST"), s != nil && s.Optional && slices.Contains(databases, k):
		return false
	case v.required:
		return r != file || w.has("CONFIG CONF CFG DB DATABASE MIGRATION MIGRATIONS") || !w.has("FILE CERT KEY")
	case s != nil && !s.Optional || k == sqlite && f.database == sqlite:
		if r == connURL || v.shape == dsnText {
			return !v.allowsEmpty || !f.hasAddress(k)
		}
		if slices.Contains([]role{port, host, address, user, dbName, sslMode, driver}, r) || r == password && k != Redis || k == S3 && r != toggle {
			return !v.allowsEmpty
		}
	}
	if r == secret && w.has("JWT") && !w.has("PUBLIC PRIVATE FILE PATH") {
		return true
	}
	if w.has(migrationWords) && (r == toggle || v.shape == boolean) {
		return f.generateValue(v) == "true"
	}
	signs := r == secret && (w.has(signing) && (w.has("SECRET KEY") && !w.has("API CLIENT BOT AWS ID PUBLIC PRIVATE")) || w[0] == "SECRET")
	parsed := v.shape == integer || v.shape == duration || v.shape == dsnText
	return !v.allowsEmpty && (isListenSetting(v.name) || signs || parsed && !f.filledByLibrary(v))
}

// filledByLibrary reports whether v may keep the zero value of its field: no code of the program parses it.
func (f *finder) filledByLibrary(v variable) bool {
	return !slices.Contains(f.src.texts, v.name) && roleOf(v.name) != timeSpan
}

// hasAddress reports whether Env or a default in the source has the address of the server of kind k.
func (f *finder) hasAddress(k Kind) bool {
	locates := func(name string) bool {
		r := roleOf(name)
		return f.kindByName(name) == k && (r == host || r == address || r == connURL)
	}
	return slices.ContainsFunc(f.Env, func(s Setting) bool { return locates(s.Name) }) ||
		slices.ContainsFunc(f.vars.all, func(v *variable) bool { return v.fallback != "" && locates(v.name) })
}

// setClientEnv sets the variables that client libraries read.
func (f *finder) setClientEnv() {
	var pairs []string
	if f.server(Postgres) != nil {
		pairs = append(pairs, "PGSSLMODE=disable")
	}
	if s := f.server(S3); s != nil && strings.Contains(s.Import, "aws") {
		pairs = append(pairs, "AWS_REGION=us-east-1", "AWS_ACCESS_KEY_ID=app", "AWS_SECRET_ACCESS_KEY=app",
			"AWS_ENDPOINT_URL_S3=http://127.0.0.1:9000", "AWS_EC2_METADATA_DISABLED=true")
	}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		if _, set := f.setting(name); !set {
			f.Env = append(f.Env, Setting{name, value, MadeUp})
			f.Spare = slices.DeleteFunc(f.Spare, func(s Setting) bool { return s.Name == name })
		}
	}
}

// writeDotenvs replaces the contents of each .env file that the program loads with Env.
func (f *finder) writeDotenvs() {
	for _, p := range f.loadedDotenvs() {
		raw, err := os.ReadFile(p)
		text := formatDotenv(slices.DeleteFunc(slices.Clone(f.Env), func(s Setting) bool { return !anyName.MatchString(s.Name) }))
		if err != nil || string(raw) != text {
			f.Files[p] = text
		}
	}
}
