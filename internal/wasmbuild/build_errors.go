//go:build !js && !wasip1

package wasmbuild

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// failedPackage is a package that does not compile.
type failedPackage struct {
	path, why   string
	module, dir string // empty for a main module
	importer    string // empty if unknown
}

var (
	packageHeaderLine  = regexp.MustCompile(`^# (\S+)`)
	errorLine          = regexp.MustCompile(`^(\S.*?\.(?:go|s)):\d+(?::\d+)?: (.*)`)
	excludedFilesError = regexp.MustCompile(`(\S+): build constraints exclude all Go files in (.+)$`)
	overlayPosition    = regexp.MustCompile(`(?m)(?:^[^\t\n:]*?|\S*)((?:points|ported)-[0-9a-f]+\.go):(\d+)(?::(\d+))?`)
)

// restoreSourcePositions rewrites the positions in the output of go build to refer to the user's files instead of their
// overlay replacements.
func (g *buildEnv) restoreSourcePositions(goOutput, overlay string) string {
	replaced, err := readOverlayReplacements(g.dir, []string{overlay})
	if err != nil {
		return goOutput
	}
	names := map[string]string{}
	for name, by := range replaced {
		names[filepath.Base(by)] = name
	}
	return overlayPosition.ReplaceAllStringFunc(goOutput, func(at string) string {
		m := overlayPosition.FindStringSubmatch(at)
		name, found := names[m[1]]
		if !found {
			return at
		}
		if m[3] != "" {
			m[2] += ":" + strconv.Itoa(originalColumn(replaced[name], m[2], m[3]))
		}
		if g.ported[name] != "" {
			name = nameBeforePorting(name)
		}
		if below, err := filepath.Rel(g.dir, name); err == nil && len(below) < len(name) {
			if name = below; filepath.Dir(below) == "." {
				name = "." + string(filepath.Separator) + below
			}
		}
		return name + ":" + m[2]
	})
}

// originalColumn maps a column of a line into which the build has inserted interruption points to the corresponding
// column in the user's source.
func originalColumn(file, line, column string) int {
	l, _ := strconv.Atoi(line) // both consist of digits
	c, _ := strconv.Atoi(column)
	text, _ := os.ReadFile(file) // on error, the column is left unchanged
	lines := strings.Split(string(text), "\n")
	if l < 1 || l > len(lines) || c < 1 || c > len(lines[l-1])+1 {
		return c
	}
	return len(insertedText.ReplaceAllString(lines[l-1][:c-1], "")) + 1
}

// failedPackages returns the packages named in the output of go build, each with its first error.
func (g *buildEnv) failedPackages(output string) (list []failedPackage) {
	path := ""
	for line := range strings.Lines(output) {
		line = strings.TrimRight(line, "\r\n")
		if m := packageHeaderLine.FindStringSubmatch(line); m != nil {
			path = m[1]
		} else if m := errorLine.FindStringSubmatch(line); m != nil && path != "" {
			o := failedPackage{path: path, why: m[2]}
			o.module, o.dir = g.findModuleOfDir(filepath.Dir(m[1]))
			list, path = append(list, o), ""
		} else if m := excludedFilesError.FindStringSubmatch(line); m != nil {
			o := failedPackage{path: m[1], why: "build constraints exclude all its Go files"}
			o.module, o.dir = g.findModuleOfDir(m[2])
			list = append(list, o)
		}
	}
	return list
}

// addImportersAndCauses fills in the importer of each package that failed to compile. If the error is an undefined name
// of another package, as in "undefined: unix.Flock", it also adds that package to the list.
func (g *buildEnv) addImportersAndCauses(list []failedPackage, packages []listedPackage) []failedPackage {
	for k := range packages {
		p := &packages[k]
		for i := range list {
			if slices.Contains(p.Imports, list[i].path) {
				list[i].importer = p.ImportPath
			}
			if !p.Standard && strings.HasPrefix(list[i].why, "undefined: "+p.Name+".") {
				module, folder := g.findModuleOfDir(p.Dir)
				list = append(list, failedPackage{path: p.ImportPath, why: list[i].why, module: module, dir: folder})
			}
		}
	}
	return list
}

// environmentErrors match errors of the go command that are caused by the environment rather than by the program.
var environmentErrors = []struct {
	line  *regexp.Regexp
	title string
}{
	{regexp.MustCompile(`(?m)^.*(requires go >= |toolchain not available|^go: download go1).*$`), "the installed Go is too old"},
	{
		regexp.MustCompile(`(?m)^.*(Get "https?://|reading https?://\S+: (5\d\d|429|40[137])|module lookup disabled by GOPROXY).*$`),
		"a module cannot be downloaded",
	},
}

// environmentError returns an error for the first of environmentErrors that matches the go command's output, or nil.
func environmentError(goOutput string) error {
	for _, t := range environmentErrors {
		if line := t.line.FindString(goOutput); line != "" {
			return fmt.Errorf("compile: %s: %s", t.title, strings.TrimPrefix(strings.TrimSpace(line), "go: "))
		}
	}
	return nil
}

var (
	embedError           = regexp.MustCompile(`pattern (?:all:)?(\S+): (no matching files found|cannot embed directory \S+ contains no embeddable files)`)
	downloadProgressLine = regexp.MustCompile(`(?m)^go: downloading .*\n`)
)

// nativeBuildError returns the error of a native go build, or nil if that succeeds where the WebAssembly build
// failed. It compiles only the failed packages if they are known. A package with no files for the native platform
// does not count as an error, because it is meant for other systems or for cgo.
func (b *builder) nativeBuildError(ctx context.Context, list []failedPackage, goOutput string) error {
	if strings.Contains(goOutput, oneMainMessage) || strings.Contains(goOutput, "# "+bundlePath) {
		return nil
	}
	_, arguments := cutFlag("o", b.nativeArgs)
	if len(list) > 0 && !b.env.tests && !embedError.MatchString(goOutput) && list[0].path != "command-line-arguments" {
		arguments = nil
		for _, flag := range []string{"tags", "overlay", "mod", "modfile"} {
			values, _ := cutFlag(flag, b.nativeArgs)
			for _, value := range values {
				arguments = append(arguments, "-"+flag+"="+value)
			}
		}
		for _, o := range list {
			arguments = append(arguments, o.path)
		}
	}
	command := []string{"build", "-o", os.DevNull}
	if b.env.tests {
		command = []string{"test", "-c", "-vet=off", "-o", os.DevNull}
	}
	out, err := b.env.goCommand(ctx, append(command, arguments...)...).CombinedOutput()
	words := strings.TrimSpace(downloadProgressLine.ReplaceAllString(string(out), ""))
	m := embedError.FindStringSubmatch(words)
	if err == nil || ctx.Err() != nil || m == nil && strings.Contains(words, noFilesMessage) && !slices.ContainsFunc(b.packages, isMissingPackage) {
		return nil
	}
	if m != nil {
		words += "\n" + m[1] + " must be generated first, because //go:embed requires it"
	}
	if i := slices.IndexFunc(b.packages, b.env.isMissingGeneratedPackage); i >= 0 {
		words += "\n" + b.packages[i].ImportPath + " belongs to this module but does not exist; it may need to be generated first"
	}
	return cmp.Or(environmentError(words), fmt.Errorf("compile: the build failed, and a native go %s fails too:\n%s", command[0], words))
}

// isMissingGeneratedPackage reports whether p is a package of the user's own module that does not exist, which usually
// means that its code has not been generated yet.
func (g *buildEnv) isMissingGeneratedPackage(p listedPackage) bool {
	for _, m := range g.usedModules {
		if m.Main && isMissingPackage(p) && strings.HasPrefix(p.ImportPath, m.Path+"/") {
			return true
		}
	}
	return false
}

// buildFailureError returns the error for a failed build: one line about the first failed package of another module, or
// else the full output of the go command.
func buildFailureError(list []failedPackage, output string, failed error) error {
	for _, o := range list {
		if o.module != "" {
			importer := ""
			if o.importer != "" {
				importer = ", which " + o.importer + " imports,"
			}
			const advice = "avoid the import with a //go:build " + Tag + " file, or add replacement files in " + userFilesDir
			return fmt.Errorf("compile: %s%s does not build for the simulator: %s; %s/%s", o.path, importer, o.why, advice, o.path)
		}
	}
	return fmt.Errorf("compile: the build for GOOS=wasip1 failed (%w):\n%s%s", failed, output, BuildFailureHint(output))
}

// These are substrings of the go command's error messages, by which BuildFailureHint recognizes the cause of a failed
// build.
const (
	oneMainMessage = "requires exactly one main package"
	noFilesMessage = "build constraints exclude all Go files"
)

// BuildFailureHint returns a hint on what the output of a failed build means for the simulator, or "" if it has none.
func BuildFailureHint(output string) string {
	for _, known := range [][2]string{
		{oneMainMessage, "specify exactly one main package\n"},
		{noFilesMessage, "the simulator supports neither cgo nor packages that build only for other platforms\n"},
		{"undefined: ", "the name may exist only on other platforms; provide an alternative in a file with //go:build wasip1\n"},
	} {
		if strings.Contains(output, known[0]) {
			return known[1]
		}
	}
	return ""
}
