package needs

import (
	"go/ast"
	"regexp"
	"slices"
	"strings"
)

// serveCommands lists the usual names of a subcommand that starts the server, most likely first.
var serveCommands = []string{"serve", "server", "start", "api", "http", "rest", "web", "run", "listen", "daemon", "serve-api", "api-server", "http-server", "runserver"}

var flagCall = regexp.MustCompile(`^(String|Int|Uint)(Var)?(P)?$`)

// findCandidateArgs fills in f.Args with the subcommands that may start a server, and the flags that lack a default.
func (f *requirementsFinder) findCandidateArgs() {
	var flags []string
	f.src.inspectCalls(func(call *ast.CallExpr, _ []ast.Node) {
		m := flagCall.FindStringSubmatch(lastIdentifier(call.Fun))
		if m == nil || len(call.Args) != 3+min(len(m[2]), 1)+len(m[3]) {
			return
		}
		name := f.src.constantValue(call.Args[min(len(m[2]), 1)])
		value, needed := f.generateValue(envVar{name: name, required: name == "config"})
		if fallback, ok := call.Args[len(call.Args)-2].(*ast.BasicLit); ok && needed && (fallback.Value == `""` || fallback.Value == "0") {
			flags = append(flags, "--"+name+"="+value)
		}
	})
	if len(flags) > 0 {
		f.Args = append(f.Args, flags)
	}
	for _, name := range serveCommands {
		if len(f.Args) < 4 && slices.ContainsFunc(f.src.stringLiterals, func(text string) bool { return text == name || strings.HasPrefix(text, name+" [") }) {
			f.Args = slices.CompactFunc(append(f.Args, append([]string{name}, flags...), []string{name}), slices.Equal)
		}
	}
}
