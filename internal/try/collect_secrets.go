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

// A console holds the command's two output streams, and the set of secrets that are masked in both.
type console struct {
	out, progress *output.Writer
	secrets       *secret.Set
}

func newConsole(stdout, stderr io.Writer) console {
	secrets := &secret.Set{}
	return console{output.NewWriter(stdout, secrets), output.NewWriter(stderr, secrets), secrets}
}

// collectFlagSecrets registers the secrets in the command-line flags, so that they are masked in the output. It runs
// before the flags are validated, because validation errors quote the flags.
func (t *serviceCommand) collectFlagSecrets() {
	for _, v := range t.env {
		if name, value, found := strings.Cut(v, "="); found {
			t.secrets.AddSetting("--env", name, value)
		}
	}
	for _, line := range t.headers {
		t.secrets.AddRequest("--header", "", line, "")
	}
	t.secrets.AddArguments("--real", t.realFlags)
	t.secrets.AddArguments("the arguments", t.arguments)
	for _, text := range t.withFlags {
		words, err := pasted.SplitShellWords(text)
		if err != nil { // machineGroupsFromFlags will quote the text in its error
			words = strings.Fields(text)
		}
		t.secrets.AddArguments("--with", words)
	}
	for _, line := range slices.Concat(t.requestFlags, t.logins, t.withFlags) {
		t.secrets.AddText("the command line", line)
	}
}

// collectRequestSecrets registers the secrets in the given requests, so that they are masked in the output. That
// includes the contents of files that curl commands refer to.
func (c console) collectRequestSecrets(origin string, requests web.Requests) {
	for _, r := range requests {
		c.secrets.AddRequest(origin, r.Path, r.Header, r.Body)
	}
}

// collectSettingSecrets registers the secrets in the program's environment, files and database schema, so that they are
// masked in the output.
func (t *serviceCommand) collectSettingSecrets() {
	for _, v := range t.needs.Env {
		if needs.IsPrivateDotenv(v.From) { // collected before other .env files, so that the value in use gets the variable's name
			t.secrets.AddSetting(v.From, v.Name, v.Value)
		} else if v.From != needs.MadeUp {
			t.secrets.AddConfigEntry(v.From, v.Name, v.Value)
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
	t.collectFileSecrets(".", named...)
	scripts := slices.Concat(t.schema, t.needs.Schema[needs.Postgres], t.needs.Schema[needs.MySQL])
	for _, script := range scripts {
		t.secrets.AddSQL(script.Path, script.SQL)
	}
	t.secrets.MarkPublic(t.pkg)
	for i := range t.routes {
		t.secrets.MarkPublic(t.routes[i].Path)
	}
}

// collectFileSecrets registers the secrets in the named files and in the configuration files of the module at root, so
// that they are masked in the output. The tested program could print any of them, because its simulated disk has a copy
// of these files.
func (c console) collectFileSecrets(root string, named ...string) {
	for _, file := range needs.SettingsFiles(root, named...) {
		for _, v := range file.Settings {
			if file.Private {
				c.secrets.AddSetting(file.Path, v.Name, v.Value)
			} else {
				c.secrets.AddConfigEntry(file.Path, v.Name, v.Value)
			}
		}
		c.secrets.AddText(file.Path, file.Text)
	}
}

// collectMessageSecrets collects the tokens and cookies in a request to the service or in its response, so that they
// are masked in the output.
func (c console) collectMessageSecrets(m program.Message) {
	c.secrets.AddFromHTTPTraffic(m.Path, m.Header, m.Body)
}

// collectHistorySecrets collects the tokens and cookies in all requests and responses of a run. It must be called
// before any of them is printed.
func (c console) collectHistorySecrets(h *lab.History) {
	for i := range h.Calls {
		for _, message := range []any{h.Calls[i].Request, h.Calls[i].Answer} {
			if m, ok := message.(program.Message); ok {
				c.collectMessageSecrets(m)
			}
		}
	}
}
