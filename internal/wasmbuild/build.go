//go:build !js && !wasip1

package wasmbuild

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

// Build runs go build with the given arguments, targeting the simulator, and returns its output. It accepts one
// additional, repeatable flag: -interrupt=MODULE adds interruption points to the code of another module.
//
// If a package of another module does not compile, Build retries with the package's Linux files. Most such packages
// are unaware of WebAssembly and lack only a file with a matching build constraint.
func Build(ctx context.Context, arguments ...string) (string, error) {
	return runBuild(ctx, "build", arguments)
}

// Command returns the first go build command that Build would run with these arguments. Unlike Build, it does not
// retry after compile errors.
func Command(ctx context.Context, arguments ...string) (*exec.Cmd, error) {
	b, err := newBuilder(ctx, "build", arguments)
	if err != nil {
		return nil, err
	}
	if err := b.loadPackages(ctx); err != nil {
		return nil, err
	}
	return b.command(ctx, "build")
}

// builder holds the state of one build of a program for the simulator.
type builder struct {
	env                       *buildEnv
	cache                     string
	linuxFilesPackageListPath string              // the cache file that stores the field ported
	ported                    map[string][]string // packages built from their Linux files, by module
	interruptedModules        []string            // other modules that get interruption points
	args                      []string            // arguments for the go command
	nativeArgs                []string            // arguments for a native go build
	packages                  []listedPackage
	pointsOverlay             string // the overlay with the interruption points
	preferLinuxFiles          bool   // build the main module from its Linux files even if it compiles without them
}

func newBuilder(ctx context.Context, name string, arguments []string) (*builder, error) {
	dirs, arguments := cutFlag("C", arguments)
	if len(dirs) > 1 {
		return nil, errors.New("compile: the flag -C is given more than once; a build has only one directory")
	}
	g, err := findBuildEnv(ctx, strings.Join(dirs, ""))
	if err != nil {
		return nil, err
	}
	g.goFlags, arguments = moveGoFlagsToArguments(g.goFlags, arguments)
	g.tags = buildTags(arguments)
	if files, _ := cutFlag("modfile", arguments); len(files) > 0 {
		g.modfile = absolutePath(g.dir, files[len(files)-1])
	}
	cache := cacheDir()
	if err := errors.Join(os.MkdirAll(cache, 0o755), g.symlinkToolchainOutOfModCache(cache), g.loadModuleFiles(ctx)); err != nil {
		return nil, err
	}
	race, arguments := cutRaceFlag(arguments)
	if race {
		g.tags = append(g.tags, "race")
		if g.compiler, err = g.raceCompiler(ctx, cache); err != nil {
			return nil, err
		}
	}
	_, native := cutFlag("interrupt", arguments)
	arguments, err = g.moveModCacheOverlaysToModuleCopies(cache, arguments)
	if err != nil {
		return nil, err
	}
	b := &builder{env: g, cache: cache, linuxFilesPackageListPath: g.linuxFilesPackageListPath(cache), ported: map[string][]string{}, nativeArgs: native}
	if text, err := os.ReadFile(b.linuxFilesPackageListPath); err == nil && json.Unmarshal(text, &b.ported) != nil {
		b.ported = map[string][]string{}
	}
	b.interruptedModules, b.args = cutFlag("interrupt", arguments)
	g.tests, g.ported = name == "test", map[string]string{}
	b.preferLinuxFiles = g.tests
	return b, nil
}

func runBuild(ctx context.Context, name string, arguments []string) (string, error) {
	b, err := newBuilder(ctx, name, arguments)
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
			return string(out), errors.Join(err, writeAtomic(b.linuxFilesPackageListPath, text))
		}
		if ctx.Err() != nil {
			return "", fmt.Errorf("compile: %w", ctx.Err())
		}
		goOutput := b.env.restoreSourcePositions(string(out), b.pointsOverlay)
		list := b.env.addImportersAndCauses(b.env.failedPackages(goOutput), b.packages)
		switch more, err := b.markToBuildFromLinuxFiles(list); {
		case err != nil:
			return "", err
		case more:
		case b.preferLinuxFiles && len(b.env.ported) > 0:
			b.preferLinuxFiles = false
			clear(b.env.ported)
		default:
			return "", cmp.Or(environmentError(goOutput), b.nativeBuildError(ctx, list, goOutput), buildFailureError(list, goOutput, failed))
		}
	}
}

func (b *builder) command(ctx context.Context, name string) (*exec.Cmd, error) {
	return b.env.overlayCommand(ctx, name, b.cache, b.ported, append([]string{"-overlay", b.pointsOverlay, "-tags", strings.Join(sizeReducingBuildTags(b.packages), ",")}, b.args...))
}

// loadPackages lists the program's packages and inserts their interruption points. Two problems are evident from the
// list alone: a module that needs a patched copy, and a package that needs its Linux files. After fixing one of
// them, it lists the packages again.
func (b *builder) loadPackages(ctx context.Context) (err error) {
	for more := true; more; {
		if b.packages, err = b.env.listPackages(ctx, b.cache, b.ported, b.args); err != nil {
			return err
		}
		more = b.env.recordModules(b.packages, b.ported)
		if len(b.env.copies) == 0 && slices.ContainsFunc(b.packages, isMissingPackage) { // with patched modules, the go command would query the proxy for the package
			if err := b.nativeBuildError(ctx, nil, ""); err != nil {
				return err
			}
		}
		if b.preferLinuxFiles {
			changed, err := b.useLinuxFilesForMainModule()
			if err != nil {
				return err
			}
			more = more || changed
		}
		if more {
			continue
		}
		var empty []failedPackage
		for i := range b.packages {
			if p := &b.packages[i]; p.Error != nil {
				empty = append(empty, b.env.failedPackages(p.ImportPath+": "+p.Error.Err)...)
			}
		}
		if more, err = b.markToBuildFromLinuxFiles(empty); err != nil {
			return err
		}
	}
	b.pointsOverlay, err = b.env.writeInterruptionOverlay(b.cache, b.packages, b.interruptedModules, b.args)
	return err
}

// useLinuxFilesForMainModule switches the listed packages of the main module to their Linux source files, and reports
// whether they must be listed again.
func (b *builder) useLinuxFilesForMainModule() (more bool, err error) {
	for i := range b.packages {
		p := &b.packages[i]
		if p.Module == nil || !p.Module.Main {
			continue
		}
		changed, err := b.env.useLinuxFilesForMainModulePackage(b.cache, p.Dir)
		if err := errors.Join(err, b.env.useLinuxGOOS(b.cache, p)); err != nil {
			return false, err
		}
		more = more || changed
	}
	return more, nil
}

// markToBuildFromLinuxFiles marks the packages in list so that the next attempt builds them from their Linux source
// files. It reports whether any of them was not marked before.
func (b *builder) markToBuildFromLinuxFiles(list []failedPackage) (more bool, err error) {
	for _, o := range list {
		if o.module == sysPath && o.dir == "unix" { // already has all the Linux declarations that compile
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
		changed, err := b.env.useLinuxFilesForMainModulePackage(b.cache, b.packages[i].Dir)
		if err != nil {
			return false, err
		}
		more = more || changed
	}
	return more, nil
}

// linuxFilesPackageListPath returns the path of a cache file for the current module. The file lists the dependencies
// that must be built from their Linux source files.
func (g *buildEnv) linuxFilesPackageListPath(cache string) string {
	text, _ := os.ReadFile(g.Mod) // without a go.mod there are no other modules
	return filepath.Join(cache, "ported-"+hashForFileName(g.Version, g.Mod, g.work, string(text))+".json")
}
