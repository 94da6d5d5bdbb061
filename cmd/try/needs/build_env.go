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

	// systemEnvVar matches the names of environment variables that belong to the operating system or to development
	// tools. No values are generated for them.
	systemEnvVar = regexp.MustCompile(`(?i)^(HOME|PATH|PWD|USER|SHELL|TERM|LANG|TZ|TMPDIR|TEMP|EDITOR|CI|HOSTNAME|NO_COLOR|APPDATA|USERPROFILE|GO[A-Z]{2,8}|(XDG|LC|KUBERNETES|OTEL|LISTEN_(FD|PID))\w*|(HTTPS?|NO|ALL)_PROXY)$`)
)

// loadedDotenvPaths returns the paths of the .env files that the program loads.
func (f *requirementsFinder) loadedDotenvPaths() []string {
	var paths []string
	for _, text := range slices.Concat(f.src.stringLiterals, f.viperConfigPaths()) {
		if dotenvPath.MatchString(text) && !dotenvExample.MatchString(path.Base(text)) && !splitSettingName(text).hasAnyOf("TEST PROD PRODUCTION STAGING") {
			paths = append(paths, path.Join("/", text)[1:])
		}
	}
	if f.src.findImport("dotenv/autoload") != "" || len(paths) == 0 && f.src.findImport("dotenv", "gotenv") != "" || f.loadsDefaultDotenv() {
		paths = append(paths, ".env")
	}
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(p string) bool { return pathExists(p) && !isFile(p) })
}

// loadsDefaultDotenv reports whether the program loads a .env file without naming it.
func (f *requirementsFinder) loadsDefaultDotenv() (found bool) {
	f.src.inspect(func(n ast.Node, _ []ast.Node) {
		call, ok := n.(*ast.CallExpr)
		found = found || ok && len(call.Args) == 0 && containsAny(calleeName(call), "dotenv.", "gotenv.")
	})
	return found
}

// settingsFromFiles returns the environment variables that the repository's files set. If a variable is set more than
// once, its first value takes precedence.
func (f *requirementsFinder) settingsFromFiles() ([]Setting, error) {
	loaded := f.loadedDotenvPaths()
	paths := append(slices.Clone(loaded), ".env", path.Join(f.src.main, ".env"), path.Join(f.src.root, ".env"))
	for _, pattern := range []*regexp.Regexp{dotenvOther, dotenvExample} {
		for _, p := range f.tree.filterByBaseName(pattern.MatchString) {
			dir := path.Dir(p)
			if dir == "." || dir == f.src.main || strings.Trim(dir, "./") == "" || distanceFromWorkingDir(p) == 1 && splitSettingName(dir).hasAnyOf("CONFIG CONFIGS CONF ENV DEPLOY DEPLOYMENTS DOCKER") {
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

// lookupEnv returns the value of the named variable in f.Env, and whether it is set.
func (f *requirementsFinder) lookupEnv(name string) (string, bool) {
	i := slices.IndexFunc(f.Env, func(s Setting) bool { return s.Name == name })
	if i < 0 {
		return "", false
	}
	return f.Env[i].Value, true
}

// buildEnv builds the program's environment (f.Env) and the optional extra variables (f.Spare) from settings. It
// generates a value for each variable that has no usable one.
func (f *requirementsFinder) buildEnv(settings []Setting) {
	var unset []envVar
	for _, s := range settings {
		if _, done := f.lookupEnv(s.Name); done {
			continue
		}
		v := f.vars.get(s.Name)
		if s.From == Given {
			f.Env = append(f.Env, s)
			continue
		}
		value := f.resolveReferences(s.Value, settings, 4)
		s.From = settingOrigin(s, settings)
		switch {
		case systemEnvVar.MatchString(s.Name) && s.Name != "TZ":
		case value != "" && f.isUsableValue(v, value):
			f.Env = append(f.Env, Setting{s.Name, f.adaptSettingToSimulation(s.Name, value), s.From})
		case value != "" && (valueKindFromSettingName(s.Name) == roleSecret && splitSettingName(s.Name).hasAnyOf(signingWords) || !v.hasDefault && !v.allowsEmpty) && !splitSettingName(s.Name).hasAnyOf("SENTRY"):
			f.Env = append(f.Env, Setting{s.Name, f.generateEnvValue(v), MadeUp})
		default:
			unset = append(unset, v)
		}
	}
	for _, v := range f.vars.all {
		unset = append(unset, *v)
	}
	for i, v := range unset {
		_, done := f.lookupEnv(v.name)
		if !done && !systemEnvVar.MatchString(v.name) && !slices.ContainsFunc(unset[:i], func(o envVar) bool { return o.name == v.name }) {
			f.addGeneratedEnvVar(v)
		}
	}
	f.addClientLibraryEnv()
}

// isFromPrivateFile reports whether a setting comes from a file that may hold the user's secrets.
func isFromPrivateFile(s Setting) bool {
	base := strings.ToLower(path.Base(s.From))
	return s.From != MadeUp && s.From != Given && !dotenvExample.MatchString(base) && !composeName.MatchString(base)
}

// settingOrigin returns the path of the file that defines the setting s. If the value of s refers to a variable from a
// file that may hold secrets, it returns the path of that file instead, so that the caller knows not to print the
// value.
func settingOrigin(s Setting, settings []Setting) string {
	for todo, i := []Setting{s}, 0; i < len(todo); i++ {
		if isFromPrivateFile(todo[i]) {
			return todo[i].From
		}
		for _, m := range variableReference.FindAllStringSubmatch(todo[i].Value, -1) {
			for _, o := range settings {
				if o.Name == m[1]+m[4]+m[5] && !slices.Contains(todo, o) {
					todo = append(todo, o)
				}
			}
		}
	}
	return s.From
}

// resolveReferences expands the variable references in value. A variable without a usable value gets a generated one.
func (f *requirementsFinder) resolveReferences(value string, settings []Setting, depth int) string {
	return expandVariables(value, func(name, fallback string, hasFallback bool) string {
		v := f.vars.get(name)
		for _, s := range settings {
			if s.Name == name && s.From == Given {
				return s.Value
			}
			if s.Name == name && depth > 0 && s.Value != value {
				if found := f.resolveReferences(s.Value, settings, depth-1); found != "" && f.isUsableValue(v, found) {
					return found
				}
			}
		}
		if hasFallback {
			return fallback
		}
		if variableReference.FindString(value) == value { // the whole value is this one reference
			return ""
		}
		return f.generateEnvValue(v)
	})
}

// addGeneratedEnvVar generates a value for an environment variable that no file sets. It adds the variable to f.Env if
// the program needs it to start, and otherwise to the optional variables in f.Spare.
func (f *requirementsFinder) addGeneratedEnvVar(v envVar) {
	r, w := valueKindFromSettingName(v.name), splitSettingName(v.name)
	weak := v.hasDefault && r == roleSecret && (len(v.fallback) < v.length || placeholderValue.MatchString(v.fallback))
	switch plain := f.adaptSettingToSimulation(v.name, v.fallback); {
	case plain != v.fallback:
		f.Env = append(f.Env, Setting{v.name, plain, MadeUp})
	case weak || !v.hasDefault && f.isEssentialEnvVar(v):
		f.Env = append(f.Env, Setting{v.name, f.generateEnvValue(v), MadeUp})
	case v.hasDefault && r != roleSecret:
		if v.fallback != "" {
			f.Spare = append(f.Spare, Setting{v.name, v.fallback, MadeUp})
		}
	case r != roleSSLMode && r != roleToggle && (w.hasAnyOf("FILE CA SENTRY") || containsAny(v.name, "CERT", "TLS", "SSL")): // a made-up file or certificate would break the start
	default:
		f.Spare = append(f.Spare, Setting{v.name, f.generateEnvValue(v), MadeUp})
	}
}

// signingWords lists words that mark an environment variable as a secret with which the program itself signs or
// encrypts data, such as JWT in JWT_SECRET.
const signingWords = "JWT SESSION COOKIE TOKEN SIGNING ENCRYPTION PASETO AUTH APP ACCESS REFRESH"

// isEssentialEnvVar reports whether the program needs the environment variable v, which has no default, in order to
// serve requests.
func (f *requirementsFinder) isEssentialEnvVar(v envVar) bool {
	r, w := valueKindFromSettingName(v.name), splitSettingName(v.name)
	k := f.serverKindForSetting(v.name)
	s := f.serverOfKind(k)
	switch {
	case f.isSetInConfigFile(v.name), w.hasAnyOf("TEST"), s != nil && s.Optional && slices.Contains(databases, k):
		return false
	case v.required:
		return r != roleFile || w.hasAnyOf("CONFIG CONF CFG DB DATABASE MIGRATION MIGRATIONS") || !w.hasAnyOf("FILE CERT KEY")
	case s != nil && !s.Optional || k == sqlite && f.database == sqlite:
		if r == roleURL || v.shape == dsnText {
			return !v.allowsEmpty || !f.hasServerAddress(k)
		}
		if slices.Contains([]settingValueKind{rolePort, roleHost, roleAddress, roleUser, roleDBName, roleSSLMode, roleDriver}, r) || r == rolePassword && k != Redis || k == S3 && r != roleToggle {
			return !v.allowsEmpty
		}
	}
	if r == roleSecret && w.hasAnyOf("JWT") && !w.hasAnyOf("PUBLIC PRIVATE FILE PATH") {
		return true
	}
	if w.hasAnyOf(migrationWords) && (r == roleToggle || v.shape == boolean) {
		return f.generateEnvValue(v) == "true"
	}
	signs := r == roleSecret && (w.hasAnyOf(signingWords) && (w.hasAnyOf("SECRET KEY") && !w.hasAnyOf("API CLIENT BOT AWS ID PUBLIC PRIVATE")) || w[0] == "SECRET")
	parsed := v.shape == integer || v.shape == duration || v.shape == dsnText
	return !v.allowsEmpty && (isListenSetting(v.name) || signs || parsed && !f.isSetByConfigLibrary(v))
}

// isSetByConfigLibrary reports whether a configuration library sets v through a struct tag, so that the program does
// not parse it itself and the field may keep its zero value.
func (f *requirementsFinder) isSetByConfigLibrary(v envVar) bool {
	return !slices.Contains(f.src.stringLiterals, v.name) && valueKindFromSettingName(v.name) != roleDuration
}

// hasServerAddress reports whether the address of the server of kind k is already set, either in f.Env or by a default
// in the program's source.
func (f *requirementsFinder) hasServerAddress(k ServerKind) bool {
	locates := func(name string) bool {
		r := valueKindFromSettingName(name)
		return f.serverKindForSetting(name) == k && (r == roleHost || r == roleAddress || r == roleURL)
	}
	return slices.ContainsFunc(f.Env, func(s Setting) bool { return locates(s.Name) }) ||
		slices.ContainsFunc(f.vars.all, func(v *envVar) bool { return v.fallback != "" && locates(v.name) })
}

// addClientLibraryEnv adds to f.Env the variables that the PostgreSQL and AWS client libraries read, so that they
// connect to the local servers without TLS.
func (f *requirementsFinder) addClientLibraryEnv() {
	var pairs []string
	if f.serverOfKind(Postgres) != nil {
		pairs = append(pairs, "PGSSLMODE=disable")
	}
	if s := f.serverOfKind(S3); s != nil && strings.Contains(s.Import, "aws") {
		pairs = append(pairs, "AWS_REGION=us-east-1", "AWS_ACCESS_KEY_ID=app", "AWS_SECRET_ACCESS_KEY=app",
			"AWS_ENDPOINT_URL_S3=http://127.0.0.1:9000", "AWS_EC2_METADATA_DISABLED=true")
	}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		if _, set := f.lookupEnv(name); !set {
			f.Env = append(f.Env, Setting{name, value, MadeUp})
			f.Spare = slices.DeleteFunc(f.Spare, func(s Setting) bool { return s.Name == name })
		}
	}
}

// replaceDotenvFiles adds to f.Files a replacement for each .env file that the program loads. The replacement contains
// the variables of f.Env.
func (f *requirementsFinder) replaceDotenvFiles() {
	for _, p := range f.loadedDotenvPaths() {
		raw, err := os.ReadFile(p)
		text := formatDotenv(slices.DeleteFunc(slices.Clone(f.Env), func(s Setting) bool { return !envVarName.MatchString(s.Name) }))
		if err != nil || string(raw) != text {
			f.Files[p] = text
		}
	}
}
