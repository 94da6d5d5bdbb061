package try

import (
	"bytes"
	"errors"
	"fmt"
	"go/format"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim"
)

// writeTest implements --write-test. It generates a Go test that repeats this command's checks, as a starting point for
// the user.
func (t *serviceCommand) writeTest() error {
	if !t.noHTTP && len(t.readableWrites()) == 0 {
		t.warn("--write-test wrote nothing: the test would check for lost writes, and no write can be read back")
		return nil
	}
	dir, name := filepath.Split(t.testFile)
	dir = filepath.Clean(dir)
	var b bytes.Buffer
	secrets := &generatedTestSecrets{set: t.secrets}
	nodes := slices.Concat(t.emitProgramBuilds(&b, dir), t.emitServerSetup(&b))
	all := nodes[0]
	if len(nodes) > 1 {
		all = "slices.Concat(" + strings.Join(nodes, ", ") + ")"
	}
	t.emitSimulationPlan(&b, secrets, all, len(nodes) > 1)
	body := secrets.rewriteStringLiterals(b.String())
	if len(secrets.used) == 0 {
		body += "netsimtest.Sweep(t, 50, plan)\n"
	} else {
		body = secrets.statementThatReadsSecrets() + body + "secrets.Protect(&plan)\nnetsimtest.Sweep(secrets.Masked(t), 50, plan)\n"
	}
	test := fmt.Sprintf("// Test%s injects faults into the program and checks that no acknowledged write is lost.\nfunc Test%[1]s(t *testing.T) {\n%s}\n", testNameForPackage(t.pkg), body)
	text, err := format.Source([]byte("package " + packageNameInDir(dir) + "\n\n" + importDeclaration(test) + test))
	if err == nil {
		err = output.CreateFile(t.testFile, string(text), t.secrets)
	}
	if err != nil {
		return fmt.Errorf("--write-test: %w", err)
	}
	t.printLine("wrote", "%s; run it with: go get github.com/sequitur-kv/sequitur && go mod tidy && go test %s", name, map[bool]string{true: ".", false: "./" + filepath.ToSlash(dir)}[dir == "."])
	if len(secrets.used) > 0 {
		t.printLine("", "the test contains no secrets; it reads them from the environment variables %s", strings.Join(secrets.variableNames(), ", "))
	}
	return nil
}

// emitSimulationPlan writes the code that builds the lab.Plan of the generated test. nodes is the Go expression for the
// plan's simulated nodes, and hasSeveralKinds is true if there is more than one kind of node.
func (t *serviceCommand) emitSimulationPlan(b *bytes.Buffer, secrets *generatedTestSecrets, nodes string, hasSeveralKinds bool) {
	if t.noHTTP {
		fmt.Fprintf(b, "plan := lab.Plan[program.Message]{\nNodes: %s,\nFaults: netsim.Swarm{Kinds: []netsim.FaultKind{netsim.Crash, netsim.Stop}},\n}\n", nodes)
		return
	}
	t.emitRequests(b, secrets)
	check, more := "requests", ""
	if plan := t.newPlan(faultGroupNamed("none"), clientCount); t.delayBeforeFinalReads() > 0 {
		check, more = "audit", fmt.Sprintf("Begins: %s,\nHeals: %s,\nEnds: %s,\n", timeLiteral(plan.Begins), timeLiteral(plan.Heals), timeLiteral(plan.Ends))
		fmt.Fprintf(b, "audit := web.Audit{Requests: requests, Rest: %s}\n", timeLiteral(t.delayBeforeFinalReads()))
	}
	if more += "Always: program.NoCrashes,\n"; len(t.checks()) > 0 {
		more += "Eventually: outside.NoRows(" + stringLiterals(t.checks()) + "),\n"
	}
	if t.targetNodes(realServerNodes) != 0 {
		more += "Faults: netsim.Swarm{Kinds: []netsim.FaultKind{netsim.Break, netsim.Partition, netsim.Pause, netsim.Crash, netsim.Stop}},\n"
	}
	fmt.Fprintf(b, "plan := lab.Plan[program.Message]{\nNodes: %s,\nClients: %s.Clients(%d),\nHistory: %[2]s.Judge,\n%[4]s}\n", nodes, check, clientCount, more)
	if hasSeveralKinds {
		fmt.Fprintf(b, "plan.Clients.Ask = %d // clients send requests only to the first program\n", t.nodeCount)
	}
}

func timeLiteral(d netsim.Time) string {
	if d%netsim.Second == 0 {
		return fmt.Sprintf("%d * netsim.Second", d/netsim.Second)
	}
	return fmt.Sprintf("%d * netsim.Millisecond", d/netsim.Millisecond)
}

// emitServerSetup emits the code that starts the servers, and returns the expressions for their nodes.
func (t *serviceCommand) emitServerSetup(b *bytes.Buffer) (nodes []string) {
	const fatal = "if err != nil {\nt.Fatal(err)\n}\n"
	for _, s := range t.servers {
		name, scripts := strings.ReplaceAll(s.name, "-", "")+"Server", make([]string, len(s.schema))
		for i, script := range s.schema {
			scripts[i] = script.SQL
		}
		if s.real == nil {
			fmt.Fprintf(b, "%s, err := servers.Server{Name: %q, Port: %d}.Build(t.Context())\n%s", name, s.kind, defaultPort(s.kind), fatal)
		} else {
			fmt.Fprintf(b, "%s, err := outside.Start(t.Context(), %q) // or outside.Connect\n%sdefer %[1]s.Close()\n", name, s.kind, fatal)
		}
		switch {
		case len(scripts) == 0:
		case s.real == nil:
			fmt.Fprintf(b, "%s.Args, %[1]s.Files = []string{\"schema.sql\"}, map[string]string{\"schema.sql\": %s}\n", name, stringLiteral(strings.Join(scripts, "\n")))
		default:
			fmt.Fprintf(b, "err = %s.Load(t.Context(), %s)\n%s", name, stringLiterals(scripts), fatal)
		}
		nodes = append(nodes, fmt.Sprintf("lab.Nodes(%q, 1, %s.Boot)", s.name, name))
	}
	return nodes
}

// emitProgramEnvironment emits the code that sets a program's environment, directory and port forwarding.
func (t *serviceCommand) emitProgramEnvironment(b *bytes.Buffer, m *machineGroup, dir string) {
	name, files := programVariableName(m.name), maps.Clone(t.needs.Files)
	maps.DeleteFunc(files, func(path, _ string) bool { _, err := os.Stat(path); return err == nil }) // omit modified copies of the user's files
	fmt.Fprintf(b, "%s.Env = []string{%s}\n", name, stringLiterals(m.program.Env))
	here, _ := filepath.Abs(".") // on error, the generated test gets a wrong path and reports it
	from, _ := filepath.Abs(dir)
	relDir, _ := filepath.Rel(from, here)
	more := "nil"
	if len(files) > 0 {
		more = fmt.Sprintf("%#v", files)
	}
	fmt.Fprintf(b, "%s.Tree = programtest.Folder(t, %q, %s)\n", name, filepath.ToSlash(relDir), more)
	if len(t.servers) > 0 {
		forward := maps.Clone(m.program.Forward)
		delete(forward, 0)
		fmt.Fprintf(b, "%s.Forward = %#v\n", name, forward)
	}
	if m.program.Warms > 0 {
		fmt.Fprintf(b, "%s.Warms = %s\n", name, timeLiteral(m.program.Warms))
	}
}

// importDeclaration returns the import declaration for the packages that the generated Go source uses.
func importDeclaration(source string) string {
	const module = "github.com/sequitur-kv/sequitur/"
	list := "import (\n"
	for _, path := range []string{
		"slices", "testing", "", module + "netsim", module + "netsim/lab", module + "netsim/netsimtest",
		module + "netsim/program", module + "netsim/program/outside", module + "netsim/program/programtest", module + "netsim/program/servers",
		module + "netsim/program/web",
	} {
		if path == "" {
			list += "\n"
		} else if regexp.MustCompile(`[ \n\[{(*]` + filepath.Base(path) + `\.[A-Z]`).MatchString(source) {
			list += strconv.Quote(path) + "\n"
		}
	}
	return list + ")\n\n"
}

// emitProgramBuilds emits the code that builds the programs, and returns the expressions for their nodes.
func (t *serviceCommand) emitProgramBuilds(b *bytes.Buffer, dir string) (nodes []string) {
	for i := range t.machines {
		m := &t.machines[i]
		fmt.Fprintf(b, "%s := programtest.Build(t, %q", programVariableName(m.name), importPath(dir, m.pkg))
		if t.tags != "" {
			fmt.Fprintf(b, `, "-tags", %q`, t.tags)
		}
		b.WriteString(")")
		if len(m.program.Args) > 0 {
			fmt.Fprintf(b, ".With(%s)", stringLiterals(m.program.Args))
		}
		b.WriteByte('\n')
		t.emitProgramEnvironment(b, m, dir)
		if len(t.files) > 0 {
			fmt.Fprintf(b, "%s.Files = programtest.Files(t, %s)\n", programVariableName(m.name), stringLiterals(t.files))
		}
		if i == 0 && !t.noHTTP && t.report.Port != 8080 {
			fmt.Fprintf(b, "%s.Port = %d\n", programVariableName(m.name), t.report.Port)
		}
		if !t.noHTTP {
			fmt.Fprintf(b, "%s.Restart = netsim.Second // as a supervisor would\n", programVariableName(m.name))
		}
		nodes = append(nodes, fmt.Sprintf("lab.Nodes(%q, %d, %s.Boot)", m.name, m.count, programVariableName(m.name)))
	}
	return nodes
}

// programVariableName returns the name of the variable that holds a machine's program in the generated test.
func programVariableName(machine string) string {
	return strings.ReplaceAll(machine, "-", "") + "Program"
}

func (t *serviceCommand) emitRequests(b *bytes.Buffer, secrets *generatedTestSecrets) {
	b.WriteString("requests := web.Requests{\n")
	for _, r := range t.workload {
		for _, text := range []*string{&r.Path, &r.Header, &r.Body, &r.Key} {
			*text = secrets.replaceSecretsWithEnvRefs(*text) // Secrets.Protect expands it
		}
		b.WriteString("{")
		for _, f := range [][2]string{{"Method", r.Method}, {"Path", r.Path}, {"Header", r.Header}, {"Body", r.Body}, {"Key", r.Key}, {"As", r.As}, {"Lists", r.Lists}, {"Says", r.Says}, {"Captures", r.Captures}} {
			if f[1] != "" {
				fmt.Fprintf(b, "%s: %s, ", f[0], stringLiteral(f[1]))
			}
		}
		for _, f := range []struct {
			set  bool
			text string
		}{
			{r.Adds, "Adds: true"}, {r.Opens, "Opens: true"}, {r.Private, "Private: true"}, {r.Repeats, "Repeats: true"}, {r.Proves, "Proves: true"},
			{r.Takes, "Takes: true"}, {r.Late > 0, "Late: " + timeLiteral(r.Late)}, {r.Lasts > 0, "Lasts: " + timeLiteral(r.Lasts)}, {r.Most > 0, fmt.Sprint("Most: ", r.Most)},
			{r.Distinct, "Distinct: true"}, {r.Absent > 0, fmt.Sprint("Absent: ", r.Absent)},
		} {
			if f.set {
				b.WriteString(f.text + ", ")
			}
		}
		b.WriteString("},\n")
	}
	b.WriteString("}\n")
}

// validateTestFileName validates the file name of --write-test before any work is done.
func (t *serviceCommand) validateTestFileName() error {
	if t.testFile == "" {
		return nil
	}
	if !strings.HasSuffix(t.testFile, "_test.go") {
		return fmt.Errorf("--write-test %s: the file name must end in _test.go", t.testFile)
	}
	if _, err := os.Stat(t.testFile); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("--write-test %s: the file already exists; choose another name", t.testFile)
	}
	if _, err := os.Stat(filepath.Dir(t.testFile)); err != nil {
		return fmt.Errorf("--write-test: %w", err)
	}
	return nil
}

// packageNameInDir returns the name of the package in dir.
func packageNameInDir(dir string) string {
	list := exec.Command("go", "list", "-f", "{{.Name}}", ".")
	list.Dir = dir
	if out, err := list.Output(); err == nil {
		return strings.TrimSpace(string(out))
	}
	return "main"
}

// importPath returns the path by which a test in dir refers to pkg.
func importPath(dir, pkg string) string {
	if a, err := filepath.Abs(pkg); err == nil {
		if b, err := filepath.Abs(dir); err == nil && a == b {
			return "."
		}
	}
	if out, err := exec.Command("go", "list", pkg).Output(); err == nil {
		return strings.TrimSpace(string(out))
	}
	return pkg
}

func stringLiterals(texts []string) string {
	quoted := make([]string, len(texts))
	for i, text := range texts {
		quoted[i] = stringLiteral(text)
	}
	return strings.Join(quoted, ", ")
}

// stringLiteral returns text as a Go string literal, in backquotes if that avoids escaping quotes.
func stringLiteral(text string) string {
	if strings.Contains(text, `"`) && strconv.CanBackquote(text) {
		return "`" + text + "`"
	}
	return fmt.Sprintf("%q", text)
}
