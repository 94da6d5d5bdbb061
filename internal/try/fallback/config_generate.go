package fallback

import (
	"cmp"
	"encoding/json"
	"go/ast"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// generateConfigFile generates a missing configuration file from the Go struct into which the program decodes that
// file.
func (f *startupFinder) generateConfigFile() {
	format := strings.Replace(strings.TrimPrefix(path.Ext(f.missingConfig), "."), "yml", "yaml", 1)
	if !slices.Contains([]string{"yaml", "json", "toml"}, format) {
		return
	}
	var best map[string]any
	bestName, bestCount := "", 0
	for _, name := range slices.Sorted(maps.Keys(f.src.structs)) {
		if !project.Words(name).HasAnyOf("CONFIG CONFIGS CONFIGURATION CONF CFG SETTINGS") {
			continue
		}
		for _, s := range f.src.structs[name] {
			if doc, count := f.configValuesForStruct(s, format, "", 4); count > bestCount {
				best, bestName, bestCount = doc, name, count
			}
		}
	}
	if best == nil || f.hasStructDefaults(bestName) {
		if len(f.viperConfigPaths()) == 0 {
			return
		}
		best = map[string]any{} // viper has defaults or variables for its keys, but may still require the file
	}
	var text []byte
	switch format { // marshaling maps of scalars cannot fail
	case "yaml":
		text, _ = yaml.Marshal(best)
	case "json":
		text, _ = json.MarshalIndent(best, "", "  ")
	default:
		text = []byte(formatTOML(best, ""))
	}
	f.Files[f.missingConfig] = string(text)
}

// hasStructDefaults reports whether the source has a composite literal that sets default values for the named struct
// type.
func (f *startupFinder) hasStructDefaults(typeName string) (found bool) {
	f.src.Inspect(func(n ast.Node, _ []ast.Node) {
		if lit, ok := n.(*ast.CompositeLit); ok {
			id, own := lit.Type.(*ast.Ident)
			found = found || own && id.Name == typeName && len(lit.Elts) > 1
		}
	})
	return found
}

// configValuesForStruct returns a configuration document with values for the fields of s that the program is likely to
// need, and the number of those fields.
func (f *startupFinder) configValuesForStruct(s *ast.StructType, format, prefix string, depth int) (doc map[string]any, filled int) {
	doc = map[string]any{}
	t := &structTagReader{src: f.src, uses: f.uses}
	for _, field := range s.Fields.List {
		tag := structTagOf(field)
		key, _, _ := strings.Cut(cmp.Or(tag.Get("mapstructure"), tag.Get("koanf"), tag.Get(format)), ",")
		if len(field.Names) > 0 {
			key = cmp.Or(key, strings.ToLower(field.Names[0].Name))
		} else {
			key = cmp.Or(key, strings.ToLower(baseIdentifier(field.Type)))
		}
		if key == "-" || key == "" {
			continue
		}
		name := prefix + strings.Join(project.Words(key), "_")
		if inner := t.nestedStruct(field); inner != nil && depth > 0 {
			if part, n := f.configValuesForStruct(inner, format, name+"_", depth-1); n > 0 {
				doc[key], filled = part, filled+n
			}
		} else if len(field.Names) > 0 && field.Names[0].IsExported() {
			v := envVar{prefix + strings.Join(project.Words(field.Names[0].Name), "_"), t.fieldUsage(field, "")}
			v.merge(f.vars.get(name).settingUsage)
			if value := f.configFieldValue(v, name, baseIdentifier(field.Type), format); value != nil {
				doc[key], filled = value, filled+1
			}
		}
	}
	return doc, filled
}

// configFieldValue returns the value for a field of a generated configuration file, or nil if the file can omit the
// field.
func (f *startupFinder) configFieldValue(v envVar, name, typ, format string) any {
	i := slices.IndexFunc(f.Env, func(s project.Setting) bool { return isSameSetting(s.Name, name) })
	r := valueKindFromSettingName(v.name)
	var text string
	switch scalar := typ == "string" || v.shape == integerText || v.shape == booleanText || v.shape == durationText; {
	case !scalar:
		return nil
	case i >= 0:
		text = f.Env[i].Value
	case !v.hasDefault && (f.isEssentialEnvVar(v) || r == roleDuration || r == roleCount || r == roleMode || project.Words(v.name).HasAnyOf("LEVEL CHARSET")):
		text = f.generateEnvValue(v)
	default:
		return nil
	}
	switch {
	case typ == "string":
	case typ == "bool":
		return text == "true"
	case typ == "Duration" && format == "json" && f.src.FindImport("viper") == "":
		d, _ := time.ParseDuration(text)
		return int64(d)
	case typ != "Duration":
		n, _ := strconv.Atoi(text)
		return n
	}
	return text
}

func formatTOML(doc map[string]any, prefix string) string {
	var scalars, tables strings.Builder
	for _, key := range slices.Sorted(maps.Keys(doc)) {
		if inner, ok := doc[key].(map[string]any); ok {
			tables.WriteString("[" + prefix + key + "]\n" + formatTOML(inner, prefix+key+"."))
			continue
		}
		value, _ := json.Marshal(doc[key]) // cannot fail; a JSON scalar is also valid TOML
		scalars.WriteString(key + " = " + string(value) + "\n")
	}
	return scalars.String() + tables.String()
}
