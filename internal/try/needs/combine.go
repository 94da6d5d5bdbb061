package needs

import (
	"maps"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// combine returns the union of the basic and the guessed requirements. A guess may correct a value, for example if it
// is too short, but it does not replace the files from which the basic analysis takes a setting or the tables.
func combine(basic, guessed *project.Requirements) *project.Requirements {
	sameName := func(a, b project.Setting) bool { return a.Name == b.Name }
	r := &project.Requirements{
		Env:      union(guessed.Env, basic.Env, sameName),
		Files:    maps.Clone(basic.Files),
		Configs:  union(basic.Configs, guessed.Configs, func(a, b string) bool { return a == b }),
		Args:     union(basic.Args, guessed.Args, slices.Equal),
		Schema:   maps.Clone(guessed.Schema),
		Migrates: guessed.Migrates,
	}
	for _, s := range basic.Env {
		v := &r.Env[slices.IndexFunc(r.Env, func(v project.Setting) bool { return sameName(v, s) })]
		if s.From != MadeUp && v.From != MadeUp && v.From != s.From {
			*v = s
		}
	}
	r.Spare = slices.DeleteFunc(union(guessed.Spare, basic.Spare, sameName), func(s project.Setting) bool { return project.HasSetting(r.Env, s.Name) })
	maps.Copy(r.Schema, basic.Schema)
	maps.Copy(r.Files, guessed.Files)
	for p := range r.Files {
		if project.DotenvPath.MatchString(p) {
			r.Files[p] = project.FormatDotenv(r.Env)
		}
	}
	for _, s := range guessed.Servers {
		other := basic.ServerOfKind(s.Kind) // both follow from the imports
		s.Ports, s.Optional = union(other.Ports, s.Ports, func(a, b int) bool { return a == b }), s.Optional && other.Optional
		r.Servers = append(r.Servers, s)
	}
	return r
}

// union returns the elements of first, followed by the new elements of second.
func union[T any](first, second []T, equal func(a, b T) bool) []T {
	all := slices.Clone(first)
	for _, b := range second {
		if !slices.ContainsFunc(all, func(a T) bool { return equal(a, b) }) {
			all = append(all, b)
		}
	}
	return all
}

// export copies the result of an analysis into the types of this package.
func export(r *project.Requirements, src *programSource) *Requirements {
	result := &Requirements{
		Env: exportSettings(r.Env), Spare: exportSettings(r.Spare), Files: maps.Clone(r.Files), Configs: slices.Clone(r.Configs), Args: slices.Clone(r.Args),
		Schema: map[ServerKind][]SQLScript{}, Migrates: r.Migrates, GRPC: src.FindImport("google.golang.org/grpc") != "",
	}
	for _, s := range r.Servers {
		result.Servers = append(result.Servers, Server{ServerKind(s.Kind), s.Import, slices.Clone(s.Ports), s.Optional})
	}
	for k, scripts := range r.Schema {
		result.Schema[ServerKind(k)] = exportScripts(scripts)
	}
	return result
}

func exportSettings(settings []project.Setting) (all []Setting) {
	for _, s := range settings {
		all = append(all, Setting(s))
	}
	return all
}

func exportScripts(scripts []project.SQLScript) (all []SQLScript) {
	for _, s := range scripts {
		all = append(all, SQLScript(s))
	}
	return all
}
