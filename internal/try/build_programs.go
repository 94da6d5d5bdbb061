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
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/compile"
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
	program   *program.Program // also with the requirements in use
}

var validNodeName = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9-]*$`)

// machineGroupsFromFlags returns the groups of simulated machines that the command-line flags specify, one for each
// program. The group of the program that receives the clients' requests comes first.
func (t *serviceCommand) machineGroupsFromFlags() ([]*machineGroup, error) {
	all := []*machineGroup{{name: t.nodeName, count: t.nodeCount, pkg: t.pkg, arguments: t.arguments}}
	names := []string{t.nodeName}
	for _, text := range t.withFlags {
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
	for _, s := range t.servers {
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
	if t.nodeCount < 1 || t.nodeCount > 9 {
		return nil, fmt.Errorf("--machines must be from 1 to 9, got %d", t.nodeCount)
	}
	return all, nil
}

// buildPrograms compiles each distinct package once, and sets the arguments, environment and files of each program.
func (t *serviceCommand) buildPrograms(ctx context.Context) error {
	built := map[string]*program.Program{}
	files, err := program.ReadFiles(t.files...)
	if err != nil {
		return fmt.Errorf("--file: %w", err)
	}
	tree, err := program.ReadTree(".", dirImportPath(ctx))
	if err != nil {
		return fmt.Errorf("reading the current directory: %w", err)
	}
	env := slices.Clone(t.env)
	slices.Reverse(env) // the last flag for a name wins, but a program uses the first entry
	for _, m := range t.machines {
		if built[m.pkg] == nil {
			if built[m.pkg], err = t.compilePackage(ctx, m.pkg); err != nil {
				return err
			}
		}
		m.built = built[m.pkg].With()
		m.built.Env, m.built.Files, m.built.Tree = append(slices.Clone(env), cheapHashesEnv), files, tree
		if t.verbose {
			m.built.Prints = func(at netsim.Time, line string) {
				if t.report.Requests == nil {
					fmt.Fprintf(t.progress, "    %8.3f s  %s prints: %s\n", at.Duration().Seconds(), m.name, oneLine(line))
				}
			}
		}
	}
	t.configurePrograms()
	return nil
}

// configurePrograms replaces t.machines with groups whose programs have the files and variables of t.needs.
func (t *serviceCommand) configurePrograms() {
	built := t.machines[0].built
	for path := range built.Files { // a generated file never replaces one from --file
		delete(t.needs.Files, path)
	}
	tree := built.Tree.WithFiles(t.needs.Files)
	t.machines = slices.Clone(t.machines)
	for i, m := range t.machines {
		configured := *m
		configured.program = m.built.With(m.arguments...)
		configured.program.Env, configured.program.Tree = slices.Clone(m.built.Env), tree
		t.machines[i] = &configured
	}
	first := t.machines[0].program
	for i, v := range t.needs.Env { // the first entry for a name wins
		first.Env = slices.Insert(first.Env, i, v.Name+"="+v.Value)
	}
}

// cheapHashesEnv is the environment variable that makes bcrypt use its lowest cost. Otherwise logins would take most of
// the running time.
const cheapHashesEnv = compile.CheapHashes + "=1"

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
	wasm, err := compile.Program(ctx, pkg, flags...)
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
	if t.tags != "" {
		flags = []string{"-tags", t.tags}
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
	t.printLine("builds", "%s, in %s", pkg, step.elapsed())
	return p, nil
}

// simulatedMachines returns the simulated machines of all programs and servers, for the Nodes field of a lab.Plan.
func (t *serviceCommand) simulatedMachines() (all []lab.Machines[program.Message]) {
	first := slices.IndexFunc(t.machines, func(m *machineGroup) bool { return m.prepares })
	for i, m := range t.machines {
		switch {
		case m.prepares:
		case first < 0 || 0 < i && i < first: // a preparation may need the programs that precede it
			all = append(all, lab.Nodes(m.name, m.count, m.program.Boot)...)
		default:
			all = append(all, lab.Nodes(m.name, m.count, bootAfter(t.preparations(), m.program))...)
		}
	}
	for _, s := range t.servers {
		all = append(all, lab.Nodes(s.name, 1, s.boot)...)
	}
	return all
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
