package needs

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// chooseDatabase decides which database the program will use, and which servers are optional. A driver's name in a
// setting takes precedence over an address, and that over an import.
func (f *requirementsFinder) chooseDatabase(settings []project.Setting) {
	var named, addressed []project.ServerKind
	for _, s := range slices.Concat(settings, f.configEntries, f.defaults()) {
		if addressed = append(addressed, project.ServerKindForAddress(s.Value)); project.Words(s.Name).HasAnyOf("DRIVER DIALECT TYPE ENGINE BACKEND STORAGE") {
			named = append(named, project.ServerKindForAddress(strings.ToLower(s.Value)+"://"))
		}
	}
	embedded := f.src.FindImport(project.EmbeddedStores...) != ""
	for _, k := range slices.Concat(named, addressed, []project.ServerKind{project.SQLite}, project.Databases) {
		if k == project.SQLite && embedded || slices.Contains(project.Databases, k) && f.ServerOfKind(k) != nil {
			f.Database = cmp.Or(f.Database, k)
		}
	}
	for i, s := range f.Servers {
		f.Servers[i].Optional = s.Kind != f.Database && (embedded || slices.Contains(project.Databases, s.Kind))
	}
}

var portInAddress = regexp.MustCompile(`(?:[\w\]]:|^:?|\bport=)(\d{2,5})(?:$|[/,)?; ])`)

// defaults returns the default values of the program's variables.
func (f *requirementsFinder) defaults() (all []project.Setting) {
	for _, name := range slices.Sorted(maps.Keys(f.vars)) {
		all = append(all, project.Setting{Name: name, Value: f.vars[name].fallback})
	}
	return all
}

// findServerPorts adds to each server the ports that the settings and the source mention for it.
func (f *requirementsFinder) findServerPorts() {
	all := slices.Concat(f.Env, f.configEntries, f.defaults())
	for _, text := range f.src.stringLiterals {
		all = append(all, project.Setting{Value: text})
	}
	for _, s := range all {
		server := f.ServerOfKind(cmp.Or(project.ServerKindForAddress(s.Value), f.ServerKindForSetting(s.Name)))
		if server == nil || !nameMatches(s.Name, portName) && !strings.ContainsAny(s.Value, ":=") {
			continue
		}
		for _, m := range portInAddress.FindAllStringSubmatch(s.Value, -1) {
			port, _ := strconv.Atoi(m[1]) // at most five digits
			if port > 0 && !slices.ContainsFunc(f.Servers, func(other project.Server) bool { return slices.Contains(other.Ports, port) }) {
				server.Ports = append(server.Ports, port)
			}
		}
	}
}
