package fallback

import (
	"go/ast"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// nearbyPorts holds a pattern for the common alternatives to the default port of each kind of server.
var nearbyPorts = map[project.ServerKind]string{
	project.Postgres: `543[3-9]|[1-5]5432|6432|5432\d`,
	project.MySQL:    `330[7-9]|[1-5]3306|3306\d`,
	project.Redis:    `638\d|[1-5]6379|6379\d`,
	project.Kafka:    `909[34]|[1-3]9092`,
	project.S3:       `4566`,
	project.NATS:     `422[3-5]|14222`,
	"mongodb":        `2701[89]`,
	"rabbitmq":       `5673`,
	"elasticsearch":  `9201`,
	"cassandra":      `9043`,
	"clickhouse":     `8123`,
	"sqlserver":      `1434`,
	"memcached":      `11212`,
	"etcd":           `[12]2379`,
	"neo4j":          `7688`,
	"vault":          `8201`,
	"dynamodb":       `8001`,
}

var portInAddress = regexp.MustCompile(`(?:[\w\]]:|^:|\bport=)(\d{2,5})(?:$|[/,)?; ])`)

// findServerPorts adds to each server the ports that are mentioned for it in the settings, the configuration files, the
// arguments and the source.
func (f *startupFinder) findServerPorts() {
	for _, s := range slices.Concat(f.Env, f.Spare) {
		f.addPortsFromSetting(s.Name, s.Value)
	}
	for _, c := range f.configs {
		for _, e := range c.entries {
			f.addPortsFromSetting(e.name, e.value)
		}
	}
	for _, v := range f.vars.all {
		f.addPortsFromSetting(v.name, v.fallback)
	}
	for _, fl := range findFlags(f.src, f.uses) {
		f.addPortsFromSetting(fl.name, fl.fallback)
	}
	for _, text := range slices.Concat(f.src.stringLiterals, slices.Concat(f.Args...)) {
		f.addPortsFromSetting("", text)
	}
	nearby := map[project.ServerKind]*regexp.Regexp{}
	for _, s := range f.Servers {
		nearby[s.Kind] = regexp.MustCompile(`^"?(?:[\w.-]+:)?(` + nearbyPorts[s.Kind] + `)"?$`)
	}
	f.src.Inspect(func(n ast.Node, _ []ast.Node) {
		if lit, ok := n.(*ast.BasicLit); ok && len(lit.Value) < 60 {
			for _, s := range f.Servers {
				if m := nearby[s.Kind].FindStringSubmatch(lit.Value); m != nil {
					f.addServerPort(s.Kind, m[1])
				}
			}
		}
	})
}

func (f *startupFinder) addPortsFromSetting(name, value string) {
	k, role := project.ServerKindForAddress(value), valueKindFromSettingName(name)
	if k == "" && (role == rolePort || role == roleAddress || role == roleURL || role == roleHost) {
		k = f.ServerKindForSetting(name)
	}
	if role == rolePort {
		f.addServerPort(k, value)
	}
	if at := strings.LastIndex(value, "@"); at >= 0 && !strings.Contains(value, " ") {
		value = value[at:] // a password may look like a port
	}
	for _, m := range portInAddress.FindAllStringSubmatch(value, -1) {
		f.addServerPort(k, m[1])
	}
}

// addServerPort assigns a port to the server of kind k, unless some server already has that port.
func (f *startupFinder) addServerPort(k project.ServerKind, text string) {
	s := f.ServerOfKind(k)
	n, err := strconv.Atoi(text)
	taken := slices.ContainsFunc(f.Servers, func(s project.Server) bool { return slices.Contains(s.Ports, n) })
	if s != nil && err == nil && n > 0 && n < 1<<16 && !taken {
		s.Ports = append(s.Ports, n)
	}
}
