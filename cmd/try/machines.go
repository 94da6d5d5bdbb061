package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"

	"github.com/sequitur-kv/sequitur/cmd/try/pasted"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/compile"
)

// machines are those that run one program.
type machines struct {
	name      string
	count     int
	pkg       string
	arguments []string
	program   *program.Program
}

var plainName = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9-]*$`)

// cast says which machines there are. The program that clients ask is first.
func (t *trial) cast() ([]machines, error) {
	all := []machines{{name: t.name, count: t.count, pkg: t.pkg, arguments: t.arguments}}
	for _, text := range t.others {
		fields, err := pasted.Words(text)
		if err != nil {
			return nil, fmt.Errorf("--with %q: %w", text, err)
		}
		if len(fields) < 2 {
			return nil, fmt.Errorf("--with %q: write a name, a package and its arguments, like: \"back ./cmd/store -v\"", text)
		}
		all = append(all, machines{name: fields[0], count: 1, pkg: fields[1], arguments: fields[2:]})
	}
	for i := range all {
		if !plainName.MatchString(all[i].name) {
			return nil, fmt.Errorf("%q is no name of a machine; take letters and digits", all[i].name)
		}
		for j := range i {
			if all[i].name == all[j].name {
				return nil, fmt.Errorf("two programs have machines called %s; give one of them another name", all[i].name)
			}
		}
	}
	if t.count < 1 || t.count > 9 {
		return nil, errors.New("--machines: there can be 1 to 9 of them")
	}
	return all, nil
}

// build compiles the programs, each once.
func (t *trial) build(ctx context.Context) error {
	built := map[string]*program.Program{}
	files, err := program.ReadFiles(t.files...)
	if err != nil {
		return fmt.Errorf("--file: %w", err)
	}
	for i := range t.machines {
		m := &t.machines[i]
		if built[m.pkg] == nil {
			p, err := t.compile(ctx, m.pkg)
			if err != nil {
				return err
			}
			built[m.pkg] = p
		}
		m.program = built[m.pkg].With(m.arguments...)
		m.program.Env, m.program.Files = t.env, files
	}
	return nil
}

func (t *trial) compile(ctx context.Context, pkg string) (*program.Program, error) {
	step := t.step("compiling " + pkg)
	defer step.end()
	var flags []string
	if t.tags != "" {
		flags = []string{"-tags", t.tags}
	}
	wasm, err := compile.Program(ctx, pkg, flags...)
	if ctx.Err() != nil {
		return nil, errors.New("interrupted")
	}
	if err != nil {
		if others := programs(ctx); len(others) > 0 && !isProgram(ctx, pkg) {
			return nil, fmt.Errorf("%s is no program (package main). There %s", pkg, others.String())
		}
		return nil, err
	}
	step.next("making machine code of %s", pkg)
	p, err := program.New(wasm)
	if err != nil {
		return nil, err
	}
	t.say("builds", "%s, in %s", pkg, step.took())
	return p, nil
}

// nodes are the machines of a plan.
func (t *trial) nodes() (all []lab.Machines[program.Message]) {
	for i := range t.machines {
		m := &t.machines[i]
		all = append(all, lab.Nodes(m.name, m.count, m.program.Boot)...)
	}
	return all
}

// names are those of all machines.
func (t *trial) names() (all []string) {
	for _, m := range t.machines {
		for i := range m.count {
			all = append(all, fmt.Sprint(m.name, i+1))
		}
	}
	return all
}

// boot makes the machine with a number.
func (t *trial) boot(b netsim.Boot[program.Message]) *program.Node {
	first := 0
	for i := range t.machines {
		if first += t.machines[i].count; int(b.ID) < first {
			return t.machines[i].program.Boot(b)
		}
	}
	return nil // the caller has asked for one too many
}

// title is a name for the test of a package: cmd/key-value is KeyValue.
func title(pkg string) string {
	base := filepath.Base(pkg)
	if base == "." || base == ".." {
		if whole, err := filepath.Abs(pkg); err == nil {
			base = filepath.Base(whole)
		}
	}
	name := ""
	for _, part := range strings.FieldsFunc(base, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) }) {
		name += strings.ToUpper(part[:1]) + part[1:]
	}
	return cmp.Or(name, "Program")
}
