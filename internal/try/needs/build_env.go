package needs

import (
	"cmp"
	"fmt"
	"go/ast"
	"maps"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// loadedDotenvPaths returns the paths of the .env files that the program loads.
func (f *requirementsFinder) loadedDotenvPaths() []string {
	var paths, viperNames []string
	f.src.InspectCalls(func(call *ast.CallExpr, _ []ast.Node) {
		if lastIdentifier(call.Fun) == "SetConfigName" && len(f.Configs) == 0 {
			viperNames = append(viperNames, strings.TrimSuffix(f.src.constantValue(call.Args[0]), ".env")+".env")
		}
	})
	for _, text := range slices.Concat(f.src.stringLiterals, viperNames) {
		if project.DotenvPath.MatchString(text) && !project.DotenvExample.MatchString(path.Base(text)) && !project.Words(text).HasAnyOf("TEST PROD PRODUCTION STAGING") {
			paths = append(paths, path.Join("/", text)[1:])
		}
	}
	if f.src.FindImport("dotenv", "gotenv") != "" {
		paths = append(paths, ".env")
	}
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(p string) bool { return project.Exists(p) && !project.IsFile(p) })
}

// settingsFromFiles returns the environment variables that the repository's files set. If a variable is set more than
// once, its first value takes precedence.
func (f *requirementsFinder) settingsFromFiles() ([]project.Setting, error) {
	loaded := f.loadedDotenvPaths()
	paths := append(slices.Clone(loaded), ".env", path.Join(f.src.Main, ".env"), path.Join(f.src.Root, ".env"))
	paths = slices.Concat(paths, f.tree.FilterByBaseName(project.DotenvVariant.MatchString), f.tree.FilterByBaseName(project.DotenvExample.MatchString))
	var all []project.Setting
	for i, p := range paths {
		if !project.IsFile(p) || slices.Contains(paths[:i], p) || strings.HasPrefix(p, "cmd/") && path.Dir(p) != f.src.Main {
			continue
		}
		text, err := project.ReadText(p)
		if err != nil && slices.Contains(loaded, p) {
			return nil, fmt.Errorf("needs: %w", err)
		}
		all = append(all, project.ParseDotenv(text, p)...)
	}
	return append(all, f.composeSettings()...), nil
}

// buildEnv fills in f.Env and f.Spare from settings, and generates a value for each variable that has no usable one.
func (f *requirementsFinder) buildEnv(settings []project.Setting) {
	for _, s := range settings {
		f.addEnvVar(envVar{name: s.Name})
		if s.From == project.Given {
			f.setDefault(s)
		} else if s = f.resolve(s, settings, 4); s.Value != "" && (!project.SystemEnvVar.MatchString(s.Name) || s.Name == "TZ") {
			f.setDefault(s)
		}
	}
	if f.ServerOfKind(project.Postgres) != nil {
		f.setDefault(project.Setting{Name: "PGSSLMODE", Value: "disable", From: project.MadeUp})
	}
	if s := f.ServerOfKind(project.S3); s != nil && strings.Contains(s.Import, "aws") {
		for _, s := range project.ParseDotenv(project.AWSSettings, project.MadeUp) {
			f.setDefault(s)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(f.vars)) {
		v := f.vars[name]
		value, needed := f.generateValue(v)
		switch plain := f.withoutTLS(name, v.fallback); {
		case project.HasSetting(f.Env, name) || project.SystemEnvVar.MatchString(name):
		case plain != v.fallback:
			f.setDefault(project.Setting{Name: name, Value: plain, From: project.MadeUp})
		case needed && !v.optional && !project.HasSetting(f.configEntries, name), nameMatches(name, signingKeyName) && v.fallback != "" && isPlaceholder(name, v.fallback):
			f.setDefault(project.Setting{Name: name, Value: value, From: project.MadeUp})
		case !project.Words(name).HasAnyOf("FILE CA CERT TLS SENTRY"): // a made-up file or certificate would break the start
			f.Spare = append(f.Spare, project.Setting{Name: name, Value: cmp.Or(v.fallback, value), From: project.MadeUp})
		}
	}
	for _, p := range f.loadedDotenvPaths() {
		f.Files[p] = project.FormatDotenv(f.Env)
	}
}

// setDefault adds s to f.Env, unless the variable is already set.
func (f *requirementsFinder) setDefault(s project.Setting) {
	if !project.HasSetting(f.Env, s.Name) {
		f.Env = append(f.Env, s)
	}
}

// resolve expands the references of s to other settings, replaces a placeholder and turns TLS off. If s refers to a
// private file, that becomes its origin, so that the caller knows not to print the value.
func (f *requirementsFinder) resolve(s project.Setting, others []project.Setting, depth int) project.Setting {
	s.Value = project.ExpandVariables(s.Value, func(name, fallback string, hasFallback bool) string {
		if i := slices.IndexFunc(others, func(o project.Setting) bool { return o.Name == name && o.Value != "" && o != s }); i >= 0 && depth > 0 {
			found := others[i]
			if found.From != project.Given {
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
	isShortKey := nameMatches(s.Name, signingKeyName) && len(s.Value) < 32 && project.DotenvExample.MatchString(path.Base(s.From))
	if s.Value != "" && (isShortKey || isPlaceholder(s.Name, s.Value)) {
		value, _ := f.generateValue(envVar{name: s.Name, parsers: f.vars[s.Name].parsers})
		if !nameMatches(s.Name, signingKeyName) {
			value = f.withoutTLS(s.Name, cmp.Or(f.vars[s.Name].fallback, value))
		}
		return project.Setting{Name: s.Name, Value: value, From: project.MadeUp}
	}
	return project.Setting{Name: s.Name, Value: f.withoutTLS(s.Name, s.Value), From: s.From}
}

// findCandidateArgs fills in f.Args with the subcommands that may start a server, and the flags that lack a default.
func (f *requirementsFinder) findCandidateArgs() {
	var flags []string
	f.src.InspectCalls(func(call *ast.CallExpr, _ []ast.Node) {
		m := project.FlagCall.FindStringSubmatch(lastIdentifier(call.Fun))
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
	for _, name := range project.ServeCommands {
		if len(f.Args) < 4 && slices.ContainsFunc(f.src.stringLiterals, func(text string) bool { return text == name || strings.HasPrefix(text, name+" [") }) {
			f.Args = slices.CompactFunc(append(f.Args, append([]string{name}, flags...), []string{name}), slices.Equal)
		}
	}
}

// composeSettings returns the variables that the nearest compose file sets for the services that it builds. It omits
// absolute paths and variables with a default, which is better suited to a run outside the container.
func (f *requirementsFinder) composeSettings() (all []project.Setting) {
	for _, file := range f.tree.FilterByBaseName(project.ComposeName.MatchString) {
		var doc struct {
			Services map[string]struct{ Build, Environment yaml.Node }
		}
		text, err := project.ReadText(file)
		if err != nil || len(all) > 0 || yaml.Unmarshal([]byte(text), &doc) != nil {
			continue // not an error: the program itself does not read this file
		}
		for _, key := range slices.Insert(slices.Sorted(maps.Keys(doc.Services)), 0, path.Base(f.src.Main)) {
			service, values := doc.Services[key], map[string]string{}
			if service.Environment.Decode(values) != nil { // it is a list
				for _, item := range service.Environment.Content {
					name, value, _ := strings.Cut(item.Value, "=")
					values[name] = value
				}
			}
			for _, name := range slices.Sorted(maps.Keys(values)) {
				if !service.Build.IsZero() && f.vars[name].fallback == "" && !path.IsAbs(values[name]) {
					all = append(all, project.Setting{Name: name, Value: strings.ReplaceAll(values[name], "$$", project.LiteralDollar), From: file})
				}
			}
		}
	}
	return all
}
