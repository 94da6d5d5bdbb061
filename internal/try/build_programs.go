package try

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/pasted"
	"github.com/sequitur-kv/sequitur/internal/try/stepper"
	"github.com/sequitur-kv/sequitur/internal/wasmbuild"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/servers"
)

// machineGroup is the set of simulated machines that run the same program.
type machineGroup struct {
	name      string
	count     int
	pkg       string
	arguments []string
	prepares  bool             // it runs before the service, on its first node; see preparedNode
	built     *program.Program // with the user's settings only
	program   *program.Program // also with the requirements of a deployment
}

var validNodeName = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9-]*$`)

// machineGroupsFromFlags returns the groups of simulated machines that the command-line flags specify, one for each
// program. The group of the program that receives the clients' requests comes first.
func machineGroupsFromFlags(o *serviceOptions, set *serverSet) ([]*machineGroup, error) {
	all := []*machineGroup{{name: o.nodeName, count: o.nodeCount, pkg: o.pkg, arguments: o.arguments}}
	names := []string{o.nodeName}
	for _, text := range o.withFlags {
		if _, ok := servers.Lookup(text); ok {
			continue
		}
		fields, err := pasted.SplitShellWords(text)
		if err != nil {
			return nil, fmt.Errorf("--with %q: %w", text, err)
		}
		if len(fields) < 2 {
			return nil, fmt.Errorf("--with %q: want a name, a package and its arguments, such as \"back ./cmd/store -v\", or one of the simulated servers %s", text, simulatedServerNames())
		}
		all = append(all, &machineGroup{name: fields[0], count: 1, pkg: fields[1], arguments: fields[2:], prepares: preparationName.MatchString(fields[0])})
		names = append(names, fields[0])
	}
	for _, s := range set.all {
		names = append(names, s.name)
	}
	for i, name := range names {
		if !validNodeName.MatchString(name) {
			return nil, fmt.Errorf("invalid node name %q: it must start with a letter and contain only letters, digits and hyphens", name)
		}
		if slices.Contains(names[:i], name) {
			return nil, fmt.Errorf("two programs use the node name %s; rename one with --name or --with", name)
		}
	}
	if o.nodeCount < 1 || o.nodeCount > 9 {
		return nil, fmt.Errorf("--machines must be from 1 to 9, got %d", o.nodeCount)
	}
	return all, nil
}

// buildPrograms compiles each distinct package once, and sets the arguments, environment and files of each program.
func (t *serviceCommand) buildPrograms(ctx context.Context, machines []*machineGroup) error {
	built := map[string]*program.Program{}
	files, err := program.ReadFiles(t.options.files...)
	if err != nil {
		return fmt.Errorf("--file: %w", err)
	}
	tree, err := program.ReadTree(".", dirImportPath(ctx))
	if err != nil {
		return fmt.Errorf("reading the current directory: %w", err)
	}
	env := slices.Clone(t.options.env)
	slices.Reverse(env) // the last flag for a name wins, but a program uses the first entry
	for _, m := range machines {
		if built[m.pkg] == nil {
			if built[m.pkg], err = t.compilePackage(ctx, m.pkg); err != nil {
				return err
			}
		}
		m.built = built[m.pkg].With()
		m.built.Env, m.built.Files, m.built.Tree = append(slices.Clone(env), cheapHashesEnv), files, tree
	}
	return nil
}

// cheapHashesEnv is the environment variable that makes bcrypt use its lowest cost. Otherwise logins would take most of
// the running time.
const cheapHashesEnv = wasmbuild.CheapHashes + "=1"

// dirImportPath returns the import path of the current directory, or "". A program may use it to find files next to
// its source.
func dirImportPath(ctx context.Context) string {
	modules, _ := goList(ctx, ".", "{{.Path}} {{.Dir}}", "-m") // no output outside a module
	here, _ := filepath.Abs(".")
	for _, line := range modules {
		path, dir, _ := strings.Cut(line, " ")
		if below, err := filepath.Rel(dir, here); err == nil && filepath.IsLocal(below) && strings.Contains(path, "/") { // a path without a slash may clash with a directory name
			return filepath.ToSlash(filepath.Join(path, below))
		}
	}
	return ""
}

func simulatedServerNames() string {
	var names []string
	for _, s := range servers.All() {
		names = append(names, s.Name)
	}
	return strings.Join(names, ", ")
}

// buildProgram compiles and loads a package. It is a variable so that tests can share builds.
var buildProgram = func(ctx context.Context, step *progressLine, pkg string, flags []string) (*program.Program, error) {
	wasm, err := wasmbuild.Program(ctx, pkg, flags...)
	if err != nil {
		return nil, err
	}
	step.setText("translating %s to machine code", pkg)
	return program.New(wasm)
}

func (t *serviceCommand) compilePackage(ctx context.Context, pkg string) (*program.Program, error) {
	step := t.startProgress("compiling " + pkg)
	defer step.end()
	var flags []string
	if t.options.tags != "" {
		flags = []string{"-tags", t.options.tags}
	}
	p, err := buildProgram(ctx, step, pkg, flags)
	if ctx.Err() != nil {
		return nil, stepper.ErrInterrupted
	}
	if err != nil {
		if dirs, failed := goList(ctx, ".", mainDirs, pkg); len(dirs) == 0 && failed == nil {
			return nil, fmt.Errorf("%s is not a main package; %s", pkg, suggestPackages(ctx))
		}
		return nil, err
	}
	t.log.printLine("builds", "%s, in %s", pkg, step.elapsed())
	return p, nil
}

// mainDirs is a template for goList that selects the directories of main packages.
const mainDirs = `{{if eq .Name "main"}}{{.Dir}}{{end}}`

// goList runs go list in dir with a template, and returns the lines of its output that are not empty.
func goList(ctx context.Context, dir, template string, args ...string) ([]string, error) {
	out, err := exec.CommandContext(ctx, "go", append([]string{"-C", dir, "list", "-e", "-f", template}, args...)...).Output()
	return strings.FieldsFunc(string(out), func(c rune) bool { return c == '\n' || c == '\r' }), err
}

// suggestPackages returns advice that names the main packages in and below the current directory.
func suggestPackages(ctx context.Context) string {
	const limit = 8
	dirs, err := goList(ctx, ".", mainDirs, "./...")
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return "go list failed in the current directory:\n" + string(failed.Stderr)
	}
	if len(dirs) == 0 {
		return "pass a main package, for example: try ./cmd/server"
	}
	here, _ := os.Getwd() // go list has succeeded in it
	for i := range dirs {
		dirs[i] = filepath.ToSlash(strings.Replace(dirs[i], here, ".", 1))
	}
	return "did you mean: try " + strings.Join(dirs[:min(limit, len(dirs))], "\nor: try ")
}
