package try

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/internal/try/pasted"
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
func (c console) collectFlagSecrets(o *serviceOptions) {
	for _, v := range o.env {
		if name, value, found := strings.Cut(v, "="); found {
			c.secrets.AddSetting("--env", name, value)
		}
	}
	for _, line := range o.headers {
		c.secrets.AddRequest("--header", "", line, "")
	}
	c.secrets.AddArguments("--real", o.realFlags)
	c.secrets.AddArguments("the arguments", o.arguments)
	for _, text := range o.withFlags {
		words, err := pasted.SplitShellWords(text)
		if err != nil { // machineGroupsFromFlags will quote the text in its error
			words = strings.Fields(text)
		}
		c.secrets.AddArguments("--with", words)
	}
	for _, line := range slices.Concat(o.requestFlags, o.logins, o.withFlags) {
		c.secrets.AddText("the command line", line)
	}
}

// collectRequestSecrets registers the secrets in the given requests, so that they are masked in the output. That
// includes the contents of files that curl commands refer to.
func (c console) collectRequestSecrets(origin string, requests web.Requests) {
	for _, r := range requests {
		c.secrets.AddRequest(origin, mark.Plain(r.Path), mark.Plain(r.Header), mark.Plain(r.Body))
	}
}

// collectSettingSecrets registers the secrets in the program's environment, files and database schema, so that they are
// masked in the output.
func (c console) collectSettingSecrets(o *serviceOptions, s *subject, required *needs.Requirements) {
	for _, v := range required.Env {
		if needs.IsPrivateDotenv(v.From) { // collected before other .env files, so that the value in use gets the variable's name
			c.secrets.AddSetting(v.From, v.Name, v.Value)
		} else if v.From != needs.MadeUp {
			c.secrets.AddConfigEntry(v.From, v.Name, v.Value)
		}
	}
	named := slices.Concat(required.Configs, o.files)
	for _, m := range s.machines {
		for _, arg := range m.arguments {
			path := arg[strings.LastIndexByte(arg, '=')+1:]
			if info, err := os.Stat(path); err == nil && !info.IsDir() {
				named = append(named, path)
			}
		}
	}
	c.collectFileSecrets(".", named...)
	for _, script := range slices.Concat(required.Schema[needs.Postgres], required.Schema[needs.MySQL]) {
		c.secrets.AddSQL(script.Path, script.SQL)
	}
	c.secrets.MarkPublic(o.pkg)
	for i := range s.routes {
		c.secrets.MarkPublic(s.routes[i].Path)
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

var (
	dataWord = regexp.MustCompile(`[\w+/-]+`)
	// storedCredential captures a password hash, or the ID in the Redis key of a session.
	storedCredential = regexp.MustCompile(`(\$(?:2[abxy]|argon2\w+|scrypt|pbkdf2[\w-]*)\$[\w$./+=,-]*[\w./+=])|(?i:sess(?:ions?)?):([\w-]{8,})`)

	sqlToken      = regexp.MustCompile(`'(?:[^']|'')*'|\$\d+|[(),?]`)
	sqlInsert     = regexp.MustCompile(`(?is)\(([^()]+)\)\s*values\s*(\(.*)`)
	sqlComparison = regexp.MustCompile("(\\w+)[\"`]?\\s*=\\s*(\\$\\d+)")
)

// collectDataSecrets collects the secrets in rows, statements and Redis commands, where a value may have no name.
func (c console) collectDataSecrets(texts ...string) {
	for _, text := range texts {
		for _, part := range append(dataWord.FindAllString(text, -1), text) {
			c.secrets.AddFromHTTPTraffic("", "", part)
		}
		for _, m := range storedCredential.FindAllStringSubmatch(text, -1) {
			c.collectColumnSecret("token", m[1]+m[2])
		}
	}
}

// collectColumnSecret collects the value of a column, and reports whether it is a secret.
func (c console) collectColumnSecret(column, value string) bool {
	field := fmt.Sprintf("%s=%q", column, value)
	c.secrets.AddFromHTTPTraffic("", "", field)
	return strings.Trim(strings.TrimPrefix(c.secrets.Mask(field), column+"="), `"`) == secret.Placeholder
}

// maskStatement collects the secrets of s. It also replaces the values of secret columns, because the output masks a
// short secret, such as a PIN, only next to its name.
func (c console) maskStatement(s *program.Statement) {
	c.collectDataSecrets(s.Text, s.Result)
	c.collectDataSecrets(s.Parameters...)
	forEachColumnValue(s.Text, func(column, value string) {
		if value[0] == '\'' {
			if c.collectColumnSecret(column, strings.Trim(value, "'")) {
				s.Text = strings.ReplaceAll(s.Text, value, "'"+secret.Placeholder+"'")
			}
		} else if n, _ := strconv.Atoi(value[1:]); n >= 1 && n <= len(s.Parameters) && c.collectColumnSecret(column, s.Parameters[n-1]) {
			s.Parameters[n-1] = secret.Placeholder
		}
	})
}

// forEachColumnValue calls f for each "column = parameter" in a statement, and for each parameter or string literal
// that it inserts. Parameters are passed as $1, $2 and so on, also for MySQL.
func forEachColumnValue(statement string, f func(column, value string)) {
	count := 0
	statement = sqlToken.ReplaceAllStringFunc(statement, func(token string) string {
		if token != "?" {
			return token
		}
		count++
		return fmt.Sprint("$", count)
	})
	for _, m := range sqlComparison.FindAllStringSubmatch(statement, -1) {
		f(m[1], m[2])
	}
	insert := sqlInsert.FindStringSubmatch(statement)
	if insert == nil {
		return
	}
	columns, depth, i := dataWord.FindAllString(insert[1], -1), 0, 0
	for _, token := range sqlToken.FindAllString(insert[2], -1) {
		switch {
		case token == "(":
			depth++
		case token == ")":
			depth--
		case depth == 0: // between two rows
			i = 0
		case token == "," && depth == 1:
			i++
		case token != "," && i < len(columns):
			f(columns[i], token)
		}
	}
}
