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
	return runBuild(ctx, "build", arguments)
}

// Command is the first go build that Build would run with these arguments. Build also mends what does not compile.
func Command(ctx context.Context, arguments ...string) (*exec.Cmd, error) {
	b, err := prepare(ctx, "build", arguments)
	if err != nil {
		return nil, err
	}
	if err := b.loadPackages(ctx); err != nil {
		return nil, err
	}
	return b.command(ctx, "build")
}

// builder is what a build begins with.
type builder struct {
	g           *goroot
	cache       string
	portedFile  string              // the file of ported
	ported      map[string][]string // packages by their module
	interrupted []string            // other modules
	args        []string            // arguments for the go command
	native      []string            // those for a go build for this machine
	packages    []listedPackage
	points      string // their overlay
}

func prepare(ctx context.Context, name string, arguments []string) (*builder, error) {
	dirs, arguments := cutFlag("C", arguments)
	if len(dirs) > 1 {
		return nil, errors.New("compile: -C is given more than once")
	}
	g, err := findGoroot(ctx, strings.Join(dirs, ""))
	if err != nil {
		return nil, err
	}
	if files, _ := cutFlag("modfile", arguments); len(files) > 0 {
		g.modfile = absolute(g.dir, files[len(files)-1])
	}
	cache := cacheDir()
	if err := errors.Join(os.MkdirAll(cache, 0o755), g.linkOutOfModCache(cache), g.read(ctx)); err != nil {
		return nil, err
	}
	race, arguments := cutRaceFlag(arguments)
	if race {
		if g.compiler, err = g.raceCompiler(ctx, cache); err != nil {
			return nil, err
		}
	}
	_, native := cutFlag("interrupt", arguments)
	arguments, err = g.readOverlays(cache, arguments)
	if err != nil {
		return nil, err
	}
	b := &builder{g: g, cache: cache, portedFile: g.portedFile(cache), ported: map[string][]string{}, native: native}
	if text, err := os.ReadFile(b.portedFile); err == nil && json.Unmarshal(text, &b.ported) != nil {
		b.ported = map[string][]string{}
	}
	b.interrupted, b.args = cutFlag("interrupt", arguments)
	g.tests, g.ported = name == "test", map[string]string{}
	return b, nil
}

func runBuild(ctx context.Context, name string, arguments []string) (string, error) {
	b, err := prepare(ctx, name, arguments)
	if err != nil {
		return "", err
	}
	for {
		if err := b.loadPackages(ctx); err != nil {
			return "", err
		}
		cmd, err := b.command(ctx, name)
		if err != nil {
			return "", err
		}
		out, failed := cmd.CombinedOutput()
		if failed == nil {
			text, err := json.Marshal(b.ported)
			return string(out), errors.Join(err, writeAtomic(b.portedFile, text))
		}
		if ctx.Err() != nil {
			return "", fmt.Errorf("compile: %w", ctx.Err())
		}
		goOutput := b.g.restorePositions(string(out), b.points)
		list := b.g.annotateFailures(b.g.failedPackages(goOutput), b.packages)
		if more, err := b.port(list); err != nil {
			return "", err
		} else if !more {
			return "", cmp.Or(environmentError(goOutput), b.nativeBuildError(ctx, list, goOutput), explain(list, goOutput, failed))
		}
	}
}

func (b *builder) command(ctx context.Context, name string) (*exec.Cmd, error) {
	return b.g.command(ctx, name, b.cache, b.ported, append([]string{"-overlay", b.points, "-tags", strings.Join(sizeTags(b.packages), ",")}, b.args...))
}

// loadPackages lists the packages of the program, and writes their points. It lists again after each change that needs no compiler
// to be found: a module that needs a copy, or a package that has no file for this system.
func (b *builder) loadPackages(ctx context.Context) (err error) {
	for more := true; more; {
		if b.packages, err = b.g.list(ctx, b.cache, b.ported, b.args); err != nil {
			return err
		}
		more = b.g.recordModules(b.packages, b.ported)
		if len(b.g.copies) == 0 && slices.ContainsFunc(b.packages, missing) { // with copies the go command would search the proxy for it
			if err := b.nativeBuildError(ctx, nil, ""); err != nil {
				return err
			}
		}
		if more {
			continue
		}
		var empty []failedPackage
		for i := range b.packages {
			if p := &b.packages[i]; p.Error != nil {
				empty = append(empty, b.g.failedPackages(p.ImportPath+": "+p.Error.Err)...)
			}
		}
		if more, err = b.port(empty); err != nil {
			return err
		}
	}
	b.points, err = b.g.points(b.cache, b.packages, b.interrupted, b.args)
	return err
}

// port has packages be built as for Linux. It is false if all of them are.
func (b *builder) port(list []failedPackage) (more bool, err error) {
	for _, o := range list {
		if o.module == sysPath && o.dir == "unix" { // it has all of Linux that can be compiled
			continue
		}
		if o.module != "" {
			if !slices.Contains(b.ported[o.module], o.dir) {
				b.ported[o.module], more = append(b.ported[o.module], o.dir), true
				slices.Sort(b.ported[o.module])
			}
			continue
		}
		i := slices.IndexFunc(b.packages, func(p listedPackage) bool { return p.ImportPath == strings.TrimSuffix(o.path, "_test") })
		if i < 0 || b.packages[i].Standard {
			continue
		}
		changed, err := b.g.portMain(b.cache, b.packages[i].Dir)
		if err != nil {
			return false, err
		}
		more = more || changed
	}
	return more, nil
}

// portedFile is where the packages are written down that have to be built as for Linux in this module.
func (g *goroot) portedFile(cache string) string {
	text, _ := os.ReadFile(g.Mod) // without one there are no other modules
	return filepath.Join(cache, "ported-"+digest(g.Version, g.Mod, g.work, string(text))+".json")
}
