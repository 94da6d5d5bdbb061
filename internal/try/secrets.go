package try

import (
	"io"
	"os"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/cmd/try/needs"
	"github.com/sequitur-kv/sequitur/cmd/try/pasted"
	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// A console is the output of the command, and the secrets that are masked in it.
type console struct {
	out, progress *output.Writer
	secrets       *secret.Set
}

func newConsole(stdout, stderr io.Writer) console {
	secrets := &secret.Set{}
	return console{output.NewWriter(stdout, secrets), output.NewWriter(stderr, secrets), secrets}
}

// collectFlags collects the secrets of the command line. It runs before the flags are validated, because errors quote them.
func (t *trial) collectFlags() {
	for _, v := range t.env {
		if name, value, found := strings.Cut(v, "="); found {
			t.secrets.Setting("--env", name, value)
		}
	}
	for _, line := range t.headers {
		t.secrets.Request("--header", "", line, "")
	}
	t.secrets.Arguments("--real", t.reals)
	t.secrets.Arguments("the arguments", t.arguments)
	for _, text := range t.others {
		words, err := pasted.Words(text)
		if err != nil { // parseMachines will quote the text in its error
			words = strings.Fields(text)
		}
		t.secrets.Arguments("--with", words)
	}
	for _, line := range slices.Concat(t.requestFlags, t.logins, t.others) {
		t.secrets.Text("the command line", line)
	}
}

// collectRequests collects the secrets of parsed requests, including the contents of files named by curl commands.
func (c console) collectRequests(origin string, requests web.Requests) {
	for _, r := range requests {
		c.secrets.Request(origin, r.Path, r.Header, r.Body)
	}
}

// collectSettings collects the secrets in the program's environment, files and schema.
func (t *trial) collectSettings() {
	for _, v := range t.needs.Env {
		if needs.IsPrivate(v.From) { // before the other .env files, so that the value in use keeps its name
			t.secrets.Setting(v.From, v.Name, v.Value)
		} else if v.From != needs.MadeUp {
			t.secrets.Entry(v.From, v.Name, v.Value)
		}
	}
	named := slices.Concat(t.needs.Configs, t.files)
	for i := range t.machines {
		for _, arg := range t.machines[i].arguments {
			path := arg[strings.LastIndexByte(arg, '=')+1:]
			if info, err := os.Stat(path); err == nil && !info.IsDir() {
				named = append(named, path)
			}
		}
	}
	t.collectFiles(".", named...)
	scripts := slices.Concat(t.schema, t.needs.Schema[needs.Postgres], t.needs.Schema[needs.MySQL])
	for _, script := range scripts {
		t.secrets.SQL(script.Path, script.SQL)
	}
	t.secrets.Public(t.pkg)
	for i := range t.routes {
		t.secrets.Public(t.routes[i].Path)
	}
}

// collectFiles collects the secrets of the named files and of the module at root, of which a simulated disk has a copy.
func (c console) collectFiles(root string, named ...string) {
	for _, file := range needs.SettingsFiles(root, named...) {
		for _, v := range file.Settings {
			if file.Private {
				c.secrets.Setting(file.Path, v.Name, v.Value)
			} else {
				c.secrets.Entry(file.Path, v.Name, v.Value)
			}
		}
		c.secrets.Text(file.Path, file.Text)
	}
}

// collectMessage collects the tokens and cookies that the service issues.
func (c console) collectMessage(m program.Message) { c.secrets.Traffic(m.Path, m.Header, m.Body) }

// collectHistory does the same for a run of which something will be printed.
func (c console) collectHistory(h *lab.History) {
	for i := range h.Calls {
		for _, message := range []any{h.Calls[i].Request, h.Calls[i].Answer} {
			if m, ok := message.(program.Message); ok {
				c.collectMessage(m)
			}
		}
	}
}
