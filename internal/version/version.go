// Package version formats the version of a program, in the same way for all programs.
package version

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/sequitur-kv/sequitur/core/release"
)

// Text returns the release number. If the go command stamped a commit other than the release's tag into the program,
// the commit follows: "0.4.0 (e2f9b66d01aa+dirty)".
func Text() string {
	stamp := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		stamp = info.Main.Version
	}
	return text(stamp)
}

func text(stamp string) string {
	number := release.Current.String()
	if stamp == "" || stamp == "(devel)" || stamp == "v"+number {
		return number
	}
	return number + " (" + stamp[strings.LastIndexByte(stamp, '-')+1:] + ")" // a pseudo-version ends with the commit
}

// Line returns the line that a program prints for --version.
func Line(program string, more ...string) string {
	facts := append([]string{Text()}, more...)
	return fmt.Sprintf("%s %s, %s %s/%s\n", program, strings.Join(facts, ", "), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
