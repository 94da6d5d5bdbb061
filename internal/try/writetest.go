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

// writeTest generates a Go test that repeats this trial, as a starting point for the user.
func (t *trial) writeTest() error {
	dir, name := filepath.Split(t.test)
	dir = filepath.Clean(dir)
	var b bytes.Buffer
	secrets := &testSecrets{set: t.secrets}
	nodes := slices.Concat(t.buildCalls(&b, dir), t.serverCalls(&b))
	all := nodes[0]
	if len(nodes) > 1 {
		all = "slices.Concat(" + strings.Join(nodes, ", ") + ")"
	}
	t.planLiteral(&b, secrets, all, len(nodes) > 1)
	body := secrets.rewrite(b.String())
	if len(secrets.used) == 0 {
		body += "netsimtest.Sweep(t, 50, plan)\n"
	} else {
		body = secrets.declaration() + body + "secrets.Protect(&plan)\nnetsimtest.Sweep(secrets.Masked(t), 50, plan)\n"
	}
	test := fmt.Sprintf("// Test%s injects faults into the program and checks that no acknowledged write is lost.\nfunc Test%[1]s(t *testing.T) {\n%s}\n", title(t.pkg), body)
	text, err := format.Source([]byte("package " + packageOf(dir) + "\n\n" + imports(test) + test))
	if err == nil {
		err = output.CreateFile(t.test, string(text), t.secrets)
	}
	if err != nil {
		return fmt.Errorf("--write-test: %w", err)
	}
	t.printLine("wrote", "%s; run it with: go get github.com/sequitur-kv/sequitur && go mod tidy && go test %s", name, map[bool]string{true: ".", false: "./" + filepath.ToSlash(dir)}[dir == "."])
	if len(secrets.used) > 0 {
		t.printLine("", "the test contains no secrets; it reads them from the environment variables %s", strings.Join(secrets.variables(), ", "))
	}
	return nil
}

// planLiteral emits the code that builds the plan. several is true if there is more than one kind of node.
func (t *trial) planLiteral(b *bytes.Buffer, secrets *testSecrets, nodes string, several bool) {
	if t.noHTTP {
		fmt.Fprintf(b, "plan := lab.Plan[program.Message]{\nNodes: %s,\nFaults: netsim.Swarm{Kinds: []netsim.FaultKind{netsim.Crash, netsim.Stop}},\n}\n", nodes)
		return
	}
	t.requestLiterals(b, secrets)
	check, more := "requests", ""
	if plan := t.plan(groupOf("none"), clients); t.settleTime() > 0 {
		check, more = "audit", fmt.Sprintf("Begins: %s,\nHeals: %s,\nEnds: %s,\n", timeLiteral(plan.Begins), timeLiteral(plan.Heals), timeLiteral(plan.Ends))
		fmt.Fprintf(b, "audit := web.Audit{Requests: requests, Rest: %s}\n", timeLiteral(t.settleTime()))
	}
	if t.targetNodes(realServerNodes) != 0 {
		more += "Faults: netsim.Swarm{Kinds: []netsim.FaultKind{netsim.Break, netsim.Partition, netsim.Pause, netsim.Crash, netsim.Stop}},\n"
	}
	fmt.Fprintf(b, "plan := lab.Plan[program.Message]{\nNodes: %s,\nClients: %s.Clients(%d),\nHistory: %[2]s.Judge,\n%[4]s}\n", nodes, check, clients, more)
	if several {
		fmt.Fprintf(b, "plan.Clients.Ask = %d // clients send requests only to the first program\n", t.count)
	}
}

func timeLiteral(d netsim.Time) string {
	if d%netsim.Second == 0 {
		return fmt.Sprintf("%d * netsim.Second", d/netsim.Second)
	}
	return fmt.Sprintf("%d * netsim.Millisecond", d/netsim.Millisecond)
}

// serverCalls emits the code that starts the servers, and returns the expressions for their nodes.
func (t *trial) serverCalls(b *bytes.Buffer) (nodes []string) {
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
			fmt.Fprintf(b, "%s.Args, %[1]s.Files = []string{\"schema.sql\"}, map[string]string{\"schema.sql\": %s}\n", name, literal(strings.Join(scripts, "\n")))
		default:
			fmt.Fprintf(b, "err = %s.Load(t.Context(), %s)\n%s", name, literals(scripts), fatal)
		}
		nodes = append(nodes, fmt.Sprintf("lab.Nodes(%q, 1, %s.Boot)", s.name, name))
	}
	return nodes
}

// environmentCalls emits the code that sets a program's environment, directory and port forwarding.
func (t *trial) environmentCalls(b *bytes.Buffer, m *machines, dir string) {
	name, files := variable(m.name), maps.Clone(t.needs.Files)
	maps.DeleteFunc(files, func(path, _ string) bool { _, err := os.Stat(path); return err == nil }) // omit modified copies of the user's files
	fmt.Fprintf(b, "%s.Env = []string{%s}\n", name, literals(m.program.Env))
	here, _ := filepath.Abs(".") // on error the path is wrong, and the test reports that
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

// imports returns the import declaration for the packages that text uses.
func imports(text string) string {
	const module = "github.com/sequitur-kv/sequitur/"
	list := "import (\n"
	for _, path := range []string{
		"slices", "testing", "", module + "netsim", module + "netsim/lab", module + "netsim/netsimtest",
		module + "netsim/program", module + "netsim/program/outside", module + "netsim/program/programtest", module + "netsim/program/servers",
		module + "netsim/program/web",
	} {
		if path == "" {
			list += "\n"
		} else if regexp.MustCompile(`[ \n\[{(*]` + filepath.Base(path) + `\.[A-Z]`).MatchString(text) {
			list += strconv.Quote(path) + "\n"
		}
	}
	return list + ")\n\n"
}

// buildCalls emits the code that builds the programs, and returns the expressions for their nodes.
func (t *trial) buildCalls(b *bytes.Buffer, dir string) (nodes []string) {
	for i := range t.machines {
		m := &t.machines[i]
		fmt.Fprintf(b, "%s := programtest.Build(t, %q", variable(m.name), importPath(dir, m.pkg))
		if t.tags != "" {
			fmt.Fprintf(b, `, "-tags", %q`, t.tags)
		}
		b.WriteString(")")
		if len(m.program.Args) > 0 {
			fmt.Fprintf(b, ".With(%s)", literals(m.program.Args))
		}
		b.WriteByte('\n')
		t.environmentCalls(b, m, dir)
		if len(t.files) > 0 {
			fmt.Fprintf(b, "%s.Files = programtest.Files(t, %s)\n", variable(m.name), literals(t.files))
		}
		if i == 0 && !t.noHTTP && t.report.Port != 8080 {
			fmt.Fprintf(b, "%s.Port = %d\n", variable(m.name), t.report.Port)
		}
		if !t.noHTTP {
			fmt.Fprintf(b, "%s.Restart = netsim.Second // as a supervisor would\n", variable(m.name))
		}
		nodes = append(nodes, fmt.Sprintf("lab.Nodes(%q, %d, %s.Boot)", m.name, m.count, variable(m.name)))
	}
	return nodes
}

// variable returns the name of a program's variable in the test.
func variable(machine string) string { return strings.ReplaceAll(machine, "-", "") + "Program" }

func (t *trial) requestLiterals(b *bytes.Buffer, secrets *testSecrets) {
	b.WriteString("requests := web.Requests{\n")
	for _, r := range t.workload {
		for _, text := range []*string{&r.Path, &r.Header, &r.Body, &r.Key} {
			*text = secrets.template(*text) // Secrets.Protect expands it
		}
		b.WriteString("{")
		for _, f := range [][2]string{{"Method", r.Method}, {"Path", r.Path}, {"Header", r.Header}, {"Body", r.Body}, {"Key", r.Key}, {"As", r.As}, {"Lists", r.Lists}, {"Says", r.Says}} {
			if f[1] != "" {
				fmt.Fprintf(b, "%s: %s, ", f[0], literal(f[1]))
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

// checkTestFile validates the file name of --write-test before any work is done.
func (t *trial) checkTestFile() error {
	if t.test == "" {
		return nil
	}
	if !strings.HasSuffix(t.test, "_test.go") {
		return fmt.Errorf("--write-test %s: the file name must end in _test.go", t.test)
	}
	if _, err := os.Stat(t.test); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("--write-test %s: the file already exists; choose another name", t.test)
	}
	if _, err := os.Stat(filepath.Dir(t.test)); err != nil {
		return fmt.Errorf("--write-test: %w", err)
	}
	return nil
}

// packageOf returns the name of the package in dir.
func packageOf(dir string) string {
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

func literals(all []string) string {
	quoted := make([]string, len(all))
	for i, text := range all {
		quoted[i] = literal(text)
	}
	return strings.Join(quoted, ", ")
}

// literal returns text as a Go string literal, in backquotes if that avoids escaping quotes.
func literal(text string) string {
	if strings.Contains(text, `"`) && strconv.CanBackquote(text) {
		return "`" + text + "`"
	}
	return fmt.Sprintf("%q", text)
}
