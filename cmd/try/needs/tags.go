package needs

import (
	"cmp"
	"go/ast"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// tags finds the variables of the structs that caarlos0/env, envconfig, cleanenv, viper and koanf fill.
type tags struct {
	src  *source
	uses *uses
	vars *variables
	keys []string // the tags that name a variable
	seen map[*ast.StructType]bool
}

// readTags adds the variables named in struct tags to vars, starting from the structs that are not a field of
// another. prefix and automatic are viper's settings.
func readTags(src *source, u *uses, vars *variables, prefix string, automatic bool) {
	t := &tags{src: src, uses: u, vars: vars, keys: []string{"env", "envconfig"}, seen: map[*ast.StructType]bool{}}
	if automatic || src.imported("spf13/viper") != "" && slices.ContainsFunc(src.texts, dotenvPath.MatchString) {
		t.keys = append(t.keys, "mapstructure", "koanf")
	}
	src.calls(func(call *ast.CallExpr, _ []ast.Node) {
		if name := callee(call); name == "envconfig.Process" || name == "envconfig.MustProcess" {
			if text, _ := src.text(call.Args[0]); text != "" {
				prefix = strings.ToUpper(text) + "_"
			}
		}
	})
	inner := map[string]bool{}
	src.inspect(func(n ast.Node, _ []ast.Node) {
		switch n := n.(type) {
		case *ast.CompositeLit:
			if text, ok := src.text(field(n, "Prefix")); ok && lastName(n.Type) == "Options" && upperName.MatchString(text) {
				prefix = text
			}
		case *ast.StructType:
			if t.tagged(n, 4) {
				for _, f := range n.Fields.List {
					inner[lastName(f.Type)] = inner[lastName(f.Type)] || f.Tag != nil
					if list, ok := f.Type.(*ast.ArrayType); ok {
						for _, element := range src.structs[lastName(list.Elt)] {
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
				if inner[name] != outermost && !t.seen[s] && t.tagged(s, 0) || outermost && name == "Config" && t.tagged(s, 4) && !t.seen[s] {
					t.read(s, prefix, 5)
				}
			}
		}
	}
}

func tagOf(f *ast.Field) reflect.StructTag {
	if f.Tag == nil {
		return ""
	}
	text, _ := strconv.Unquote(f.Tag.Value)
	return reflect.StructTag(text)
}

// nested returns the struct that is the type of a field, or nil.
func (t *tags) nested(f *ast.Field) *ast.StructType {
	if s, ok := f.Type.(*ast.StructType); ok {
		return s
	}
	if all := t.src.structs[lastName(f.Type)]; len(all) == 1 {
		return all[0]
	}
	return nil
}

// tagged reports whether a struct, or one within depth levels of it, has the tags of such a library.
func (t *tags) tagged(s *ast.StructType, depth int) bool {
	keys := append([]string{"envPrefix", "env-prefix", "env-namespace", "split_words"}, t.keys...)
	if t.src.imported("envconfig") != "" {
		keys = append(keys, "default", "required")
	}
	return slices.ContainsFunc(s.Fields.List, func(f *ast.Field) bool {
		if slices.ContainsFunc(keys, func(key string) bool { return tagOf(f).Get(key) != "" }) {
			return true
		}
		_, inline := f.Type.(*ast.StructType)
		inner := t.nested(f)
		return inner != nil && (depth > 0 || inline) && t.tagged(inner, depth-1)
	})
}

var (
	minLength = regexp.MustCompile(`\b(?:min|len)=(\d+)`)
	oneOf     = regexp.MustCompile(`\boneof=([^,]+)`)
)

func (t *tags) read(s *ast.StructType, prefix string, depth int) {
	t.seen[s] = true
	byField := t.src.imported("envconfig") != "" && t.src.imported("sethvargo") == "" // a field without a tag has a variable too
	for _, f := range s.Fields.List {
		tag, key, text := tagOf(f), "", ""
		for _, k := range t.keys {
			if text == "" {
				key, text = k, tag.Get(k)
			}
		}
		name, options, _ := strings.Cut(text, ",")
		if name == "" && byField && len(f.Names) > 0 {
			key, name = "envconfig", f.Names[0].Name
			if tag.Get("split_words") == "true" {
				name = strings.Join(wordsOf(name), "_")
			}
		}
		if key != "env" {
			name = strings.ToUpper(name)
		}
		if inner := t.nested(f); inner != nil && depth > 0 {
			more := cmp.Or(tag.Get("envPrefix"), tag.Get("env-prefix"), option(options, "prefix"))
			if space := tag.Get("env-namespace"); space != "" {
				more = space + "_"
			}
			if more == "" && name != "" && key != "env" {
				more = name + "_"
			}
			t.read(inner, prefix+more, depth-1)
		} else if name != "" && len(f.Names) > 0 && f.Names[0].IsExported() {
			if key == "envconfig" && text != "" && strings.Contains(name, "_") { // envconfig falls back on the name without a prefix
				t.vars.add(name, t.useOf(f, options))
				continue
			}
			t.vars.add(prefix+name, t.useOf(f, options))
		}
	}
}

func (t *tags) useOf(f *ast.Field, options string) use {
	tag := tagOf(f)
	u := use{shape: useByName(lastName(f.Type)).shape}
	u.fallback = cmp.Or(tag.Get("envDefault"), tag.Get("env-default"), tag.Get("default"), option(options, "default"))
	u.hasDefault = u.fallback != ""
	rules := tag.Get("validate")
	u.required = containsAny(options, "required", "notEmpty") || tag.Get("required") == "true" || strings.Contains(string(tag), "env-required") ||
		slices.Contains(strings.Split(rules, ","), "required")
	if m := minLength.FindStringSubmatch(rules); m != nil && u.shape == anyText && len(m[1]) < 4 {
		u.length, _ = strconv.Atoi(m[1])
	}
	if m := oneOf.FindStringSubmatch(rules); m != nil {
		u.choices = strings.Fields(m[1])
	}
	u.add(t.uses.of(holder{name: f.Names[0].Name}))
	return u
}

// option returns the value of name in "a, name=value, b".
func option(options, name string) string {
	for o := range strings.SplitSeq(options, ",") {
		if value, ok := strings.CutPrefix(strings.TrimSpace(o), name+"="); ok {
			return value
		}
	}
	return ""
}
