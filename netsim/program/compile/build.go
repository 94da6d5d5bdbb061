//go:build !js && !wasip1

package compile

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Build is go build with these arguments, for a simulated machine. It returns what go has said. One argument more can be
// there, several times: -interrupt=MODULE has goroutines interrupted in the code of another module, too.
//
// A package of another module that does not compile is built as for Linux, if that helps: most of them know
// no WebAssembly, and need nothing but a file that says so.
func Build(ctx context.Context, arguments ...string) (string, error) {
	return construct(ctx, "build", arguments)
}

// Command is the first go build that Build would run with these arguments. Build also mends what does not compile.
func Command(ctx context.Context, arguments ...string) (*exec.Cmd, error) {
	b, err := prepare(ctx, "build", arguments)
	if err != nil {
		return nil, err
	}
	points, err := b.g.points(ctx, b.cache, b.ported, b.interrupted, b.given)
	if err != nil {
		return nil, err
	}
	return b.g.command(ctx, "build", b.cache, b.ported, append([]string{"-overlay", points}, b.given...))
}

// prepared is what a build begins with.
type prepared struct {
	g           *goroot
	cache       string
	known       string              // the file of ported
	ported      map[string][]string // packages by their module
	interrupted []string            // other modules
	given       []string            // arguments for the go command
}

func prepare(ctx context.Context, name string, arguments []string) (*prepared, error) {
	g, err := find(ctx)
	if err != nil {
		return nil, err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	cache = filepath.Join(cache, "netsim-overlay")
	if err := errors.Join(g.leaveModules(cache), g.read(ctx)); err != nil {
		return nil, err
	}
	race, arguments := raced(arguments)
	if race {
		if g.compiler, err = g.raceCompiler(ctx, cache); err != nil {
			return nil, err
		}
	}
	arguments, err = g.readOverlays(cache, arguments)
	if err != nil {
		return nil, err
	}
	b := &prepared{g: g, cache: cache, known: g.known(cache), ported: map[string][]string{}}
	if text, err := os.ReadFile(b.known); err == nil && json.Unmarshal(text, &b.ported) != nil {
		b.ported = map[string][]string{}
	}
	b.interrupted, b.given = split("interrupt", arguments)
	g.tests, g.ported = name == "test", map[string]string{}
	return b, nil
}

func construct(ctx context.Context, name string, arguments []string) (string, error) {
	b, err := prepare(ctx, name, arguments)
	if err != nil {
		return "", err
	}
	g, cache, ported, points := b.g, b.cache, b.ported, ""
	for changed := true; ; {
		if changed { // there are other files than before
			if points, err = g.points(ctx, cache, ported, b.interrupted, b.given); err != nil {
				return "", err
			}
			arguments = append([]string{"-overlay", points}, b.given...)
		}
		cmd, err := g.command(ctx, name, cache, ported, arguments)
		if err != nil {
			return "", err
		}
		out, failed := cmd.CombinedOutput()
		if failed == nil {
			text, err := json.Marshal(ported)
			return string(out), errors.Join(err, writeWhole(b.known, text))
		}
		said := original(string(out), points)
		list, err := g.inTheWay(ctx, cache, said, ported, arguments)
		if err != nil {
			return "", err
		}
		more := false
		changed = false
		for _, o := range list {
			if o.module == "" {
				own, err := g.portOwn(cache, o.path)
				if err != nil {
					return "", err
				}
				changed = changed || own
			}
			if o.module != "" && !slices.Contains(ported[o.module], o.folder) {
				ported[o.module], more = append(ported[o.module], o.folder), true
				slices.Sort(ported[o.module])
			}
		}
		if !more && !changed || ctx.Err() != nil {
			return "", explain(list, said, failed)
		}
	}
}

// original has what go build says be about the files of the module, and not about those that take their place.
func original(said, overlay string) string {
	replaced, err := replacements([]string{overlay})
	if err != nil {
		return said
	}
	here, _ := os.Getwd() // without it names are long
	for name, by := range replaced {
		if by != "" && strings.Contains(said, by) {
			if below, err := filepath.Rel(here, name); err == nil && filepath.IsLocal(below) {
				name = below
			}
			said = strings.ReplaceAll(said, by, name)
		}
	}
	return said
}

// inTheWay are the packages that do not compile, by what go build has said.
func (g *goroot) inTheWay(ctx context.Context, cache, said string, ported map[string][]string, arguments []string) ([]obstacle, error) {
	list := g.obstacles(said)
	if len(list) == 0 {
		return nil, nil
	}
	pkg := "."
	if _, others := split("o", arguments); len(others) > 0 {
		pkg = others[len(others)-1]
	}
	cmd, err := g.command(ctx, "list", cache, ported, []string{"-e", "-deps", "-f", packageFormat, pkg})
	if err != nil {
		return nil, err
	}
	packages, _ := cmd.Output() // without it less is known
	return g.look(list, string(packages)), nil
}

// packageFormat has go list write what look reads.
const packageFormat = "{{.Name}} {{.ImportPath}} {{.Dir}} {{.Imports}}"

// known is where the packages are written down that have to be built as for Linux in this module.
func (g *goroot) known(cache string) string {
	text, _ := os.ReadFile(g.Mod) // without one there are no other modules
	hash := fnv.New64a()
	fmt.Fprint(hash, g.Version, g.Mod, string(text))
	return filepath.Join(cache, fmt.Sprintf("ported-%x.json", hash.Sum64()))
}

// obstacle is a package that does not compile.
type obstacle struct {
	path, why      string
	module, folder string // "": it is of the module that is built
	importer       string // "": not known
}

var (
	header   = regexp.MustCompile(`^# (\S+)`)
	mistake  = regexp.MustCompile(`^(\S+\.go):\d+:\d+: (.*)`)
	excluded = regexp.MustCompile(`(\S+): build constraints exclude all Go files in (.+)$`)
)

// obstacles are the packages that go build names, the first complaint of each.
func (g *goroot) obstacles(output string) (list []obstacle) {
	path := ""
	for line := range strings.Lines(output) {
		line = strings.TrimRight(line, "\r\n")
		if m := header.FindStringSubmatch(line); m != nil {
			path = m[1]
		} else if m := mistake.FindStringSubmatch(line); m != nil && path != "" {
			o := obstacle{path: path, why: m[2]}
			o.module, o.folder = g.place(filepath.Dir(m[1]))
			list, path = append(list, o), ""
		} else if m := excluded.FindStringSubmatch(line); m != nil {
			o := obstacle{path: m[1], why: "it has nothing for this system"}
			o.module, o.folder = g.place(m[2])
			list = append(list, o)
		}
	}
	return list
}

// look adds who imports the packages, and those that lack what another one asks of them.
func (g *goroot) look(list []obstacle, packages string) []obstacle {
	for line := range strings.Lines(packages) {
		fields := strings.Fields(strings.NewReplacer("[", " ", "]", " ").Replace(line))
		if len(fields) < 3 {
			continue
		}
		name, path, dir, imported := fields[0], fields[1], fields[2], fields[3:]
		for i := range list {
			if slices.Contains(imported, list[i].path) {
				list[i].importer = path
			}
			if strings.HasPrefix(list[i].why, "undefined: "+name+".") {
				module, folder := g.place(dir)
				list = append(list, obstacle{path: path, why: list[i].why, module: module, folder: folder})
			}
		}
	}
	return list
}

// place says which module a directory belongs to, and where it is there. It is "" for the module that is built.
func (g *goroot) place(dir string) (module, folder string) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", ""
	}
	for _, known := range []map[string]string{g.copies, g.forks} {
		for at, module := range known {
			if below, err := filepath.Rel(at, dir); err == nil && filepath.IsLocal(below) {
				return module, filepath.ToSlash(below)
			}
		}
	}
	if module, folder := g.vendored(dir); module != "" {
		return module, folder
	}
	below, err := filepath.Rel(g.modules, dir)
	if err != nil || !filepath.IsLocal(below) {
		return "", ""
	}
	module, rest, _ := strings.Cut(filepath.ToSlash(below), "@")
	_, folder, _ = strings.Cut(rest, "/")
	capital := regexp.MustCompile("![a-z]") // the cache writes them that way
	module = capital.ReplaceAllStringFunc(module, func(s string) string { return strings.ToUpper(s[1:]) })
	return cmp.Or(g.renamed[module], module), max(folder, ".")
}

// explain is the error of a build that failed: one line about the first package of another module that is in
// the way, or all that go says.
func explain(list []obstacle, output string, failed error) error {
	for _, o := range list {
		if o.module != "" {
			importer := ""
			if o.importer != "" {
				importer = ", which " + o.importer + " imports,"
			}
			const advice = "do without it in a file with //go:build " + Tag + ", or mend it in " + ownFolder
			return fmt.Errorf("compile: %s%s does not build for a simulated machine: %s; %s/%s", o.path, importer, o.why, advice, o.path)
		}
	}
	return fmt.Errorf("compile: it does not build for GOOS=wasip1 (%w):\n%s%s", failed, output, Explain(output))
}

// Explain says what the output of a build that failed means here; "" if it needs no words.
func Explain(output string) string {
	for _, known := range [][2]string{
		{"requires exactly one main package", "a program is a package main, and one at a time\n"},
		{"build constraints exclude all Go files", "simulated machines have no cgo, and nothing that is for other systems only\n"},
		{"undefined: ", "what is there on other systems may be missing here: a file with //go:build wasip1 can do without it\n"},
	} {
		if strings.Contains(output, known[0]) {
			return known[1]
		}
	}
	return ""
}
