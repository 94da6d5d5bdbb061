package fallback

import (
	"go/ast"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// loadedDotenvPaths returns the paths of the .env files that the program loads.
func (f *startupFinder) loadedDotenvPaths() []string {
	var paths []string
	for _, text := range slices.Concat(f.src.stringLiterals, f.viperConfigPaths()) {
		if project.DotenvPath.MatchString(text) && !project.DotenvExample.MatchString(path.Base(text)) && !project.Words(text).HasAnyOf("TEST PROD PRODUCTION STAGING") {
			paths = append(paths, path.Join("/", text)[1:])
		}
	}
	if f.src.FindImport("dotenv/autoload") != "" || len(paths) == 0 && f.src.FindImport("dotenv", "gotenv") != "" || f.loadsDefaultDotenv() {
		paths = append(paths, ".env")
	}
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(p string) bool { return project.Exists(p) && !project.IsFile(p) })
}

// loadsDefaultDotenv reports whether the program loads a .env file without naming it.
func (f *startupFinder) loadsDefaultDotenv() (found bool) {
	f.src.Inspect(func(n ast.Node, _ []ast.Node) {
		call, ok := n.(*ast.CallExpr)
		found = found || ok && len(call.Args) == 0 && project.ContainsAny(qualifiedCallee(call), "dotenv.", "gotenv.")
	})
	return found
}

// settingsFromFiles returns the environment variables that the repository's files set. If a variable is set more than
// once, its first value takes precedence.
func (f *startupFinder) settingsFromFiles() ([]project.Setting, error) {
	loaded := f.loadedDotenvPaths()
	paths := append(slices.Clone(loaded), ".env", path.Join(f.src.Main, ".env"), path.Join(f.src.Root, ".env"))
	for _, pattern := range []*regexp.Regexp{project.DotenvVariant, project.DotenvExample} {
		for _, p := range f.tree.FilterByBaseName(pattern.MatchString) {
			dir := path.Dir(p)
			if dir == "." || dir == f.src.Main || strings.Trim(dir, "./") == "" || project.Distance(p) == 1 && project.Words(dir).HasAnyOf("CONFIG CONFIGS CONF ENV DEPLOY DEPLOYMENTS DOCKER") {
				paths = append(paths, p)
				break
			}
		}
	}
	var all []project.Setting
	for i, p := range paths {
		if !project.IsFile(p) || slices.Contains(paths[:i], p) {
			continue
		}
		text, err := project.ReadText(p)
		if err != nil && slices.Contains(loaded, p) {
			return nil, err
		}
		all = append(all, project.ParseDotenv(text, p)...)
	}
	for _, s := range f.findComposeService().env {
		if !f.vars.get(s.Name).hasDefault && !path.IsAbs(s.Value) { // a default is better suited to a run outside the container
			all = append(all, s)
		}
	}
	return all, nil
}

// buildEnv builds the program's environment (f.Env) and the optional extra variables (f.Spare) from settings. It
// generates a value for each variable that has no usable one.
func (f *startupFinder) buildEnv(settings []project.Setting) {
	var unset []envVar
	for _, s := range settings {
		if project.HasSetting(f.Env, s.Name) {
			continue
		}
		v := f.vars.get(s.Name)
		if s.From == project.Given {
			f.Env = append(f.Env, s)
			continue
		}
		value := f.resolveReferences(s.Value, settings, 4)
		s.From = settingOrigin(s, settings)
		switch {
		case project.SystemEnvVar.MatchString(s.Name) && s.Name != "TZ":
		case value != "" && f.isUsableValue(v, value):
			f.Env = append(f.Env, project.Setting{Name: s.Name, Value: f.adaptSettingToSimulation(s.Name, value), From: s.From})
		case value != "" && (valueKindFromSettingName(s.Name) == roleSecret && project.Words(s.Name).HasAnyOf(signingWords) || !v.hasDefault && !v.allowsEmpty) && !project.Words(s.Name).HasAnyOf("SENTRY"):
			f.Env = append(f.Env, project.Setting{Name: s.Name, Value: f.generateEnvValue(v), From: project.MadeUp})
		default:
			unset = append(unset, v)
		}
	}
	for _, v := range f.vars.all {
		unset = append(unset, *v)
	}
	for i, v := range unset {
		if !project.HasSetting(f.Env, v.name) && !project.SystemEnvVar.MatchString(v.name) && !slices.ContainsFunc(unset[:i], func(o envVar) bool { return o.name == v.name }) {
			f.addGeneratedEnvVar(v)
		}
	}
	f.addClientLibraryEnv()
}

// isFromPrivateFile reports whether a setting comes from a file that may hold the user's secrets.
func isFromPrivateFile(s project.Setting) bool {
	base := strings.ToLower(path.Base(s.From))
	return s.From != project.MadeUp && s.From != project.Given && !project.DotenvExample.MatchString(base) && !project.ComposeName.MatchString(base)
}

// settingOrigin returns the path of the file that defines the setting s. If the value of s refers to a variable from a
// file that may hold secrets, it returns the path of that file instead, so that the caller knows not to print the
// value.
func settingOrigin(s project.Setting, settings []project.Setting) string {
	for todo, i := []project.Setting{s}, 0; i < len(todo); i++ {
		if isFromPrivateFile(todo[i]) {
			return todo[i].From
		}
		for _, m := range project.VariableReference.FindAllStringSubmatch(todo[i].Value, -1) {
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
func (f *startupFinder) resolveReferences(value string, settings []project.Setting, depth int) string {
	return project.ExpandVariables(value, func(name, fallback string, hasFallback bool) string {
		v := f.vars.get(name)
		for _, s := range settings {
			if s.Name == name && s.From == project.Given {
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
		if project.VariableReference.FindString(value) == value { // the whole value is this one reference
			return ""
		}
		return f.generateEnvValue(v)
	})
}

// addGeneratedEnvVar generates a value for an environment variable that no file sets. It adds the variable to f.Env if
// the program needs it to start, and otherwise to the optional variables in f.Spare.
func (f *startupFinder) addGeneratedEnvVar(v envVar) {
	r, w := valueKindFromSettingName(v.name), project.Words(v.name)
	weak := v.hasDefault && r == roleSecret && (len(v.fallback) < v.length || project.Placeholder.MatchString(v.fallback))
	switch plain := f.adaptSettingToSimulation(v.name, v.fallback); {
	case plain != v.fallback:
		f.Env = append(f.Env, project.Setting{Name: v.name, Value: plain, From: project.MadeUp})
	case weak || !v.hasDefault && f.isEssentialEnvVar(v):
		f.Env = append(f.Env, project.Setting{Name: v.name, Value: f.generateEnvValue(v), From: project.MadeUp})
	case v.hasDefault && r != roleSecret:
		if v.fallback != "" {
			f.Spare = append(f.Spare, project.Setting{Name: v.name, Value: v.fallback, From: project.MadeUp})
		}
	case r != roleSSLMode && r != roleToggle && (w.HasAnyOf("FILE CA SENTRY") || project.ContainsAny(v.name, "CERT", "TLS", "SSL")): // a made-up file or certificate would break the start
	default:
		f.Spare = append(f.Spare, project.Setting{Name: v.name, Value: f.generateEnvValue(v), From: project.MadeUp})
	}
}

// signingWords lists words that mark an environment variable as a secret with which the program itself signs or
// encrypts data, such as JWT in JWT_SECRET.
const signingWords = "JWT SESSION COOKIE TOKEN SIGNING ENCRYPTION PASETO AUTH APP ACCESS REFRESH"

// isEssentialEnvVar reports whether the program needs the environment variable v, which has no default, in order to
// serve requests.
func (f *startupFinder) isEssentialEnvVar(v envVar) bool {
	r, w := valueKindFromSettingName(v.name), project.Words(v.name)
	k := f.ServerKindForSetting(v.name)
	s := f.ServerOfKind(k)
	switch {
	case f.isSetInConfigFile(v.name), w.HasAnyOf("TEST"), s != nil && s.Optional && slices.Contains(project.Databases, k):
		return false
	case v.required:
		return r != roleFile || w.HasAnyOf("CONFIG CONF CFG DB DATABASE MIGRATION MIGRATIONS") || !w.HasAnyOf("FILE CERT KEY")
	case s != nil && !s.Optional || k == project.SQLite && f.Database == project.SQLite:
		if r == roleURL || v.shape == dsnText {
			return !v.allowsEmpty || !f.hasServerAddress(k)
		}
		if slices.Contains([]settingValueKind{rolePort, roleHost, roleAddress, roleUser, roleDBName, roleSSLMode, roleDriver}, r) || r == rolePassword && k != project.Redis || k == project.S3 && r != roleToggle {
			return !v.allowsEmpty
		}
	}
	if r == roleSecret && w.HasAnyOf("JWT") && !w.HasAnyOf("PUBLIC PRIVATE FILE PATH") {
		return true
	}
	if w.HasAnyOf(migrationWords) && (r == roleToggle || v.shape == booleanText) {
		return f.generateEnvValue(v) == "true"
	}
	signs := r == roleSecret && (w.HasAnyOf(signingWords) && (w.HasAnyOf("SECRET KEY") && !w.HasAnyOf("API CLIENT BOT AWS ID PUBLIC PRIVATE")) || w[0] == "SECRET")
	parsed := v.shape == integerText || v.shape == durationText || v.shape == dsnText
	return !v.allowsEmpty && (isListenSetting(v.name) || signs || parsed && !f.isSetByConfigLibrary(v))
}

// isSetByConfigLibrary reports whether a configuration library sets v through a struct tag, so that the program does
// not parse it itself and the field may keep its zero value.
func (f *startupFinder) isSetByConfigLibrary(v envVar) bool {
	return !slices.Contains(f.src.stringLiterals, v.name) && valueKindFromSettingName(v.name) != roleDuration
}

// hasServerAddress reports whether the address of the server of kind k is already set, either in f.Env or by a default
// in the program's source.
func (f *startupFinder) hasServerAddress(k project.ServerKind) bool {
	locates := func(name string) bool {
		r := valueKindFromSettingName(name)
		return f.ServerKindForSetting(name) == k && (r == roleHost || r == roleAddress || r == roleURL)
	}
	return slices.ContainsFunc(f.Env, func(s project.Setting) bool { return locates(s.Name) }) ||
		slices.ContainsFunc(f.vars.all, func(v *envVar) bool { return v.fallback != "" && locates(v.name) })
}

// addClientLibraryEnv adds to f.Env the variables that the PostgreSQL and AWS client libraries read, so that they
// connect to the local servers without TLS.
func (f *startupFinder) addClientLibraryEnv() {
	var text string
	if f.ServerOfKind(project.Postgres) != nil {
		text = "PGSSLMODE=disable\n"
	}
	if s := f.ServerOfKind(project.S3); s != nil && strings.Contains(s.Import, "aws") {
		text += project.AWSSettings
	}
	for _, v := range project.ParseDotenv(text, project.MadeUp) {
		if !project.HasSetting(f.Env, v.Name) {
			f.Env = append(f.Env, v)
			f.Spare = slices.DeleteFunc(f.Spare, func(s project.Setting) bool { return s.Name == v.Name })
		}
	}
}

// replaceDotenvFiles adds to f.Files a replacement for each .env file that the program loads. The replacement contains
// the variables of f.Env.
func (f *startupFinder) replaceDotenvFiles() {
	for _, p := range f.loadedDotenvPaths() {
		raw, err := os.ReadFile(p)
		text := project.FormatDotenv(slices.DeleteFunc(slices.Clone(f.Env), func(s project.Setting) bool { return !envVarName.MatchString(s.Name) }))
		if err != nil || string(raw) != text {
			f.Files[p] = text
		}
	}
}
