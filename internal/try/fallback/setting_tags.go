package fallback

import (
	"cmp"
	"go/ast"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// structTagReader finds the environment variables that are declared in struct tags for caarlos0/env, envconfig,
// cleanenv, viper and koanf.
type structTagReader struct {
	src  *sourceIndex
	uses *usageGraph
	vars *envVarSet
	keys []string // the tags that name a variable
	seen map[*ast.StructType]bool
}

// addEnvVarsFromTags adds the environment variables named in struct tags to vars, starting from the structs that are
// not a field of another. prefix is viper's prefix for variable names, and automatic is true if viper binds every key
// to a variable.
func addEnvVarsFromTags(src *sourceIndex, u *usageGraph, vars *envVarSet, prefix string, automatic bool) {
	t := &structTagReader{src: src, uses: u, vars: vars, keys: []string{"env", "envconfig"}, seen: map[*ast.StructType]bool{}}
	if automatic || src.FindImport("spf13/viper") != "" && slices.ContainsFunc(src.stringLiterals, project.DotenvPath.MatchString) {
		t.keys = append(t.keys, "mapstructure", "koanf")
	}
	src.InspectCalls(func(call *ast.CallExpr, _ []ast.Node) {
		if name := qualifiedCallee(call); name == "envconfig.Process" || name == "envconfig.MustProcess" {
			if text, _ := src.constantValue(call.Args[0]); text != "" {
				prefix = strings.ToUpper(text) + "_"
			}
		}
	})
	inner := map[string]bool{}
	src.Inspect(func(n ast.Node, _ []ast.Node) {
		switch n := n.(type) {
		case *ast.CompositeLit:
			if text, ok := src.constantValue(compositeLiteralField(n, "Prefix")); ok && baseIdentifier(n.Type) == "Options" && upperCaseName.MatchString(text) {
				prefix = text
			}
		case *ast.StructType:
			if t.hasEnvTags(n, 4) {
				for _, f := range n.Fields.List {
					inner[baseIdentifier(f.Type)] = inner[baseIdentifier(f.Type)] || f.Tag != nil
					if list, ok := f.Type.(*ast.ArrayType); ok {
						for _, element := range src.structs[baseIdentifier(list.Elt)] {
							t.seen[element] = true // variables cannot set the fields of list elements
						}
					}
				}
			}
		}
	})
	names := slices.Sorted(maps.Keys(src.structs))
	for _, outermost := range []bool{true, false} {
		for _, name := range names {
			for _, s := range src.structs[name] {
				if inner[name] != outermost && !t.seen[s] && t.hasEnvTags(s, 0) || outermost && name == "Config" && t.hasEnvTags(s, 4) && !t.seen[s] {
					t.addStructEnvVars(s, prefix, 5)
				}
			}
		}
	}
}

func structTagOf(f *ast.Field) reflect.StructTag {
	if f.Tag == nil {
		return ""
	}
	text, _ := strconv.Unquote(f.Tag.Value)
	return reflect.StructTag(text)
}

// nestedStruct returns the struct that is the type of a field, or nil.
func (t *structTagReader) nestedStruct(f *ast.Field) *ast.StructType {
	if s, ok := f.Type.(*ast.StructType); ok {
		return s
	}
	if all := t.src.structs[baseIdentifier(f.Type)]; len(all) == 1 {
		return all[0]
	}
	return nil
}

// hasEnvTags reports whether s, or a struct nested at most depth levels inside it, has tags that declare environment
// variables.
func (t *structTagReader) hasEnvTags(s *ast.StructType, depth int) bool {
	keys := append([]string{"envPrefix", "env-prefix", "env-namespace", "split_words"}, t.keys...)
	if t.src.FindImport("envconfig") != "" {
		keys = append(keys, "default", "required")
	}
	return slices.ContainsFunc(s.Fields.List, func(f *ast.Field) bool {
		if slices.ContainsFunc(keys, func(key string) bool { return structTagOf(f).Get(key) != "" }) {
			return true
		}
		_, inline := f.Type.(*ast.StructType)
		inner := t.nestedStruct(f)
		return inner != nil && (depth > 0 || inline) && t.hasEnvTags(inner, depth-1)
	})
}

var (
	minLengthTag = regexp.MustCompile(`\b(?:min|len)=(\d+)`)
	oneOfTag     = regexp.MustCompile(`\boneof=([^,]+)`)
)

func (t *structTagReader) addStructEnvVars(s *ast.StructType, prefix string, depth int) {
	t.seen[s] = true
	byField := t.src.FindImport("envconfig") != "" && t.src.FindImport("sethvargo") == "" // envconfig also reads fields without a tag
	for _, f := range s.Fields.List {
		tag, key, text := structTagOf(f), "", ""
		for _, k := range t.keys {
			if text == "" {
				key, text = k, tag.Get(k)
			}
		}
		name, options, _ := strings.Cut(text, ",")
		if name == "" && byField && len(f.Names) > 0 {
			key, name = "envconfig", f.Names[0].Name
			if tag.Get("split_words") == "true" {
				name = strings.Join(project.Words(name), "_")
			}
		}
		if key != "env" {
			name = strings.ToUpper(name)
		}
		if inner := t.nestedStruct(f); inner != nil && depth > 0 {
			more := cmp.Or(tag.Get("envPrefix"), tag.Get("env-prefix"), tagOption(options, "prefix"))
			if space := tag.Get("env-namespace"); space != "" {
				more = space + "_"
			}
			if more == "" && name != "" && key != "env" {
				more = name + "_"
			}
			t.addStructEnvVars(inner, prefix+more, depth-1)
		} else if name != "" && len(f.Names) > 0 && f.Names[0].IsExported() {
			if key == "envconfig" && text != "" && strings.Contains(name, "_") { // envconfig falls back on the name without a prefix
				t.vars.add(name, t.fieldUsage(f, options))
				continue
			}
			t.vars.add(prefix+name, t.fieldUsage(f, options))
		}
	}
}

func (t *structTagReader) fieldUsage(f *ast.Field, options string) settingUsage {
	tag := structTagOf(f)
	u := settingUsage{shape: inferUsageFromName(baseIdentifier(f.Type)).shape}
	u.fallback = cmp.Or(tag.Get("envDefault"), tag.Get("env-default"), tag.Get("default"), tagOption(options, "default"))
	u.hasDefault = u.fallback != ""
	rules := tag.Get("validate")
	u.required = project.ContainsAny(options, "required", "notEmpty") || tag.Get("required") == "true" || strings.Contains(string(tag), "env-required") ||
		slices.Contains(strings.Split(rules, ","), "required")
	if m := minLengthTag.FindStringSubmatch(rules); m != nil && u.shape == anyText && len(m[1]) < 4 {
		u.length, _ = strconv.Atoi(m[1])
	}
	if m := oneOfTag.FindStringSubmatch(rules); m != nil {
		u.choices = strings.Fields(m[1])
	}
	u.merge(t.uses.usageOf(settingLocation{name: f.Names[0].Name}))
	return u
}

// tagOption returns the value of the named option in a comma-separated list of struct tag options, such as "required,
// default=8080".
func tagOption(options, name string) string {
	for o := range strings.SplitSeq(options, ",") {
		if value, ok := strings.CutPrefix(strings.TrimSpace(o), name+"="); ok {
			return value
		}
	}
	return ""
}
