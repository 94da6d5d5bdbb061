package needs

import (
	"cmp"
	"fmt"
	"go/ast"
	"maps"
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
	var paths, viperNames []string
	f.src.inspectCalls(func(call *ast.CallExpr, _ []ast.Node) {
		if lastIdentifier(call.Fun) == "SetConfigName" && len(f.Configs) == 0 {
			viperNames = append(viperNames, strings.TrimSuffix(f.src.constantValue(call.Args[0]), ".env")+".env")
		}
	})
	for _, text := range slices.Concat(f.src.stringLiterals, viperNames) {
		if dotenvPath.MatchString(text) && !dotenvExample.MatchString(path.Base(text)) && !splitSettingName(text).hasAnyOf("TEST PROD PRODUCTION STAGING") {
			paths = append(paths, path.Join("/", text)[1:])
		}
	}
	if f.src.findImport("dotenv", "gotenv") != "" {
		paths = append(paths, ".env")
	}
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(p string) bool { return pathExists(p) && !isFile(p) })
}

// settingsFromFiles returns the environment variables that the repository's files set. If a variable is set more than
// once, its first value takes precedence.
func (f *requirementsFinder) settingsFromFiles() ([]Setting, error) {
	loaded := f.loadedDotenvPaths()
	paths := append(slices.Clone(loaded), ".env", path.Join(f.src.main, ".env"), path.Join(f.src.root, ".env"))
	paths = slices.Concat(paths, f.tree.filterByBaseName(dotenvOther.MatchString), f.tree.filterByBaseName(dotenvExample.MatchString))
	var all []Setting
	for i, p := range paths {
		if !isFile(p) || slices.Contains(paths[:i], p) || strings.HasPrefix(p, "cmd/") && path.Dir(p) != f.src.main {
			continue
		}
		text, err := readText(p)
		if err != nil && slices.Contains(loaded, p) {
			return nil, fmt.Errorf("needs: %w", err)
		}
		all = append(all, parseDotenv(text, p)...)
	}
	return append(all, f.composeSettings()...), nil
}

// buildEnv fills in f.Env and f.Spare from settings, and generates a value for each variable that has no usable one.
func (f *requirementsFinder) buildEnv(settings []Setting) {
	for _, s := range settings {
		f.addEnvVar(envVar{name: s.Name})
		if s.From == Given {
			f.setDefault(s)
		} else if s = f.resolve(s, settings, 4); s.Value != "" && (!systemEnvVar.MatchString(s.Name) || s.Name == "TZ") {
			f.setDefault(s)
		}
	}
	if f.serverOfKind(Postgres) != nil {
		f.setDefault(Setting{"PGSSLMODE", "disable", MadeUp})
	}
	if s := f.serverOfKind(S3); s != nil && strings.Contains(s.Import, "aws") {
		for _, s := range parseDotenv(awsSettings, MadeUp) {
			f.setDefault(s)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(f.vars)) {
		v := f.vars[name]
		value, needed := f.generateValue(v)
		switch plain := f.withoutTLS(name, v.fallback); {
		case hasSetting(f.Env, name) || systemEnvVar.MatchString(name):
		case plain != v.fallback:
			f.setDefault(Setting{name, plain, MadeUp})
		case needed && !v.optional && !hasSetting(f.configEntries, name), nameMatches(name, signingKeyName) && v.fallback != "" && isPlaceholder(name, v.fallback):
			f.setDefault(Setting{name, value, MadeUp})
		case !splitSettingName(name).hasAnyOf("FILE CA CERT TLS SENTRY"): // a made-up file or certificate would break the start
			f.Spare = append(f.Spare, Setting{name, cmp.Or(v.fallback, value), MadeUp})
		}
	}
	for _, p := range f.loadedDotenvPaths() {
		f.Files[p] = formatDotenv(f.Env)
	}
}

// awsSettings makes the AWS client libraries use the simulated S3 server.
const awsSettings = `AWS_REGION=us-east-1
AWS_ACCESS_KEY_ID=app
AWS_SECRET_ACCESS_KEY=app
AWS_ENDPOINT_URL_S3=http://127.0.0.1:9000
AWS_EC2_METADATA_DISABLED=true`

func hasSetting(all []Setting, name string) bool {
	return slices.ContainsFunc(all, func(s Setting) bool { return s.Name == name })
}

// setDefault adds s to f.Env, unless the variable is already set.
func (f *requirementsFinder) setDefault(s Setting) {
	if !hasSetting(f.Env, s.Name) {
		f.Env = append(f.Env, s)
	}
}

// resolve expands the references of s to other settings, replaces a placeholder and turns TLS off. If s refers to a
// private file, that becomes its origin, so that the caller knows not to print the value.
func (f *requirementsFinder) resolve(s Setting, others []Setting, depth int) Setting {
	s.Value = expandVariables(s.Value, func(name, fallback string, hasFallback bool) string {
		if i := slices.IndexFunc(others, func(o Setting) bool { return o.Name == name && o.Value != "" && o != s }); i >= 0 && depth > 0 {
			found := others[i]
			if found.From != Given {
				found = f.resolve(found, others, depth-1)
			}
			if IsPrivateDotenv(found.From) {
				s.From = found.From
			}
			return found.Value
		}
		if !hasFallback && name != s.Name {
			fallback, _ = f.generateValue(envVar{name: name})
		}
		return fallback
	})
	isShortKey := nameMatches(s.Name, signingKeyName) && len(s.Value) < 32 && dotenvExample.MatchString(path.Base(s.From))
	if s.Value != "" && (isShortKey || isPlaceholder(s.Name, s.Value)) {
		value, _ := f.generateValue(envVar{name: s.Name, parsers: f.vars[s.Name].parsers})
		if !nameMatches(s.Name, signingKeyName) {
			value = f.withoutTLS(s.Name, cmp.Or(f.vars[s.Name].fallback, value))
		}
		return Setting{s.Name, value, MadeUp}
	}
	return Setting{s.Name, f.withoutTLS(s.Name, s.Value), s.From}
}

// serveCommands lists the usual names of a subcommand that starts the server, most likely first.
var serveCommands = []string{"serve", "server", "start", "api", "http", "rest", "web", "run", "listen", "daemon", "serve-api", "api-server", "http-server", "runserver"}

var flagCall = regexp.MustCompile(`^(String|Int|Uint)(Var)?(P)?$`)

// findCandidateArgs fills in f.Args with the subcommands that may start a server, and the flags that lack a default.
func (f *requirementsFinder) findCandidateArgs() {
	var flags []string
	f.src.inspectCalls(func(call *ast.CallExpr, _ []ast.Node) {
		m := flagCall.FindStringSubmatch(lastIdentifier(call.Fun))
		if m == nil || len(call.Args) != 3+min(len(m[2]), 1)+len(m[3]) {
			return
		}
		name := f.src.constantValue(call.Args[min(len(m[2]), 1)])
		value, needed := f.generateValue(envVar{name: name, required: name == "config"})
		if fallback, ok := call.Args[len(call.Args)-2].(*ast.BasicLit); ok && needed && (fallback.Value == `""` || fallback.Value == "0") {
			flags = append(flags, "--"+name+"="+value)
		}
	})
	if len(flags) > 0 {
		f.Args = append(f.Args, flags)
	}
	for _, name := range serveCommands {
		if len(f.Args) < 4 && slices.ContainsFunc(f.src.stringLiterals, func(text string) bool { return text == name || strings.HasPrefix(text, name+" [") }) {
			f.Args = slices.CompactFunc(append(f.Args, append([]string{name}, flags...), []string{name}), slices.Equal)
		}
	}
}
