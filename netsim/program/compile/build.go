//go:build !js && !wasip1

package compile

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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
	if err := b.survey(ctx); err != nil {
		return nil, err
	}
	return b.command(ctx, "build")
}

// prepared is what a build begins with.
type prepared struct {
	g           *goroot
	cache       string
	known       string              // the file of ported
	ported      map[string][]string // packages by their module
	interrupted []string            // other modules
	given       []string            // arguments for the go command
	native      []string            // those for a go build for this machine
	packages    []listed
	points      string // their overlay
}

func prepare(ctx context.Context, name string, arguments []string) (*prepared, error) {
	dirs, arguments := split("C", arguments)
	if len(dirs) > 1 {
		return nil, errors.New("compile: -C is given more than once")
	}
	g, err := find(ctx, strings.Join(dirs, ""))
	if err != nil {
		return nil, err
	}
	if files, _ := split("modfile", arguments); len(files) > 0 {
		g.modfile = absolute(g.dir, files[len(files)-1])
	}
	cache := cacheFolder()
	if err := errors.Join(os.MkdirAll(cache, 0o755), g.leaveModules(cache), g.read(ctx)); err != nil {
		return nil, err
	}
	race, arguments := raced(arguments)
	if race {
		if g.compiler, err = g.raceCompiler(ctx, cache); err != nil {
			return nil, err
		}
	}
	_, native := split("interrupt", arguments)
	arguments, err = g.readOverlays(cache, arguments)
	if err != nil {
		return nil, err
	}
	b := &prepared{g: g, cache: cache, known: g.known(cache), ported: map[string][]string{}, native: native}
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
	for {
		if err := b.survey(ctx); err != nil {
			return "", err
		}
		cmd, err := b.command(ctx, name)
		if err != nil {
			return "", err
		}
		out, failed := cmd.CombinedOutput()
		if failed == nil {
			text, err := json.Marshal(b.ported)
			return string(out), errors.Join(err, writeWhole(b.known, text))
		}
		if ctx.Err() != nil {
			return "", fmt.Errorf("compile: %w", ctx.Err())
		}
		said := b.g.original(string(out), b.points)
		list := b.g.look(b.g.obstacles(said), b.packages)
		if more, err := b.port(list); err != nil {
			return "", err
		} else if !more {
			return "", cmp.Or(titled(said), b.natively(ctx, list, said), explain(list, said, failed))
		}
	}
}

func (b *prepared) command(ctx context.Context, name string) (*exec.Cmd, error) {
	return b.g.command(ctx, name, b.cache, b.ported, append([]string{"-overlay", b.points, "-tags", strings.Join(lighter(b.packages), ",")}, b.given...))
}

// survey lists the packages of the program, and writes their points. It lists again after each change that needs no compiler
// to be found: a module that needs a copy, or a package that has no file for this system.
func (b *prepared) survey(ctx context.Context) (err error) {
	for more := true; more; {
		if b.packages, err = b.g.list(ctx, b.cache, b.ported, b.given); err != nil {
			return err
		}
		more = b.g.learn(b.packages, b.ported)
		if len(b.g.copies) == 0 && slices.ContainsFunc(b.packages, missing) { // with copies the go command would search the proxy for it
			if err := b.natively(ctx, nil, ""); err != nil {
				return err
			}
		}
		if more {
			continue
		}
		var empty []obstacle
		for i := range b.packages {
			if p := &b.packages[i]; p.Error != nil {
				empty = append(empty, b.g.obstacles(p.ImportPath+": "+p.Error.Err)...)
			}
		}
		if more, err = b.port(empty); err != nil {
			return err
		}
	}
	b.points, err = b.g.points(b.cache, b.packages, b.interrupted, b.given)
	return err
}

// port has packages be built as for Linux. It is false if all of them are.
func (b *prepared) port(list []obstacle) (more bool, err error) {
	for _, o := range list {
		if o.module == sysPath && o.folder == "unix" { // it has all of Linux that can be compiled
			continue
		}
		if o.module != "" {
			if !slices.Contains(b.ported[o.module], o.folder) {
				b.ported[o.module], more = append(b.ported[o.module], o.folder), true
				slices.Sort(b.ported[o.module])
			}
			continue
		}
		i := slices.IndexFunc(b.packages, func(p listed) bool { return p.ImportPath == strings.TrimSuffix(o.path, "_test") })
		if i < 0 || b.packages[i].Standard {
			continue
		}
		changed, err := b.g.portOwn(b.cache, b.packages[i].Dir)
		if err != nil {
			return false, err
		}
		more = more || changed
	}
	return more, nil
}

// known is where the packages are written down that have to be built as for Linux in this module.
func (g *goroot) known(cache string) string {
	text, _ := os.ReadFile(g.Mod) // without one there are no other modules
	return filepath.Join(cache, "ported-"+digest(g.Version, g.Mod, g.work, string(text))+".json")
}
