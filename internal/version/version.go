// Package version formats the version of a program, in the same way for all programs.
package version

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/sequitur-kv/sequitur/core/release"
)

// String returns the release number. If the program was built from a commit other than the release's tag, that commit
// follows in parentheses: "0.4.0 (e2f9b66d01aa+dirty)".
func String() string {
	stamp := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		stamp = info.Main.Version
	}
	return formatVersion(stamp)
}

func formatVersion(moduleVersion string) string {
	number := release.Current.String()
	if moduleVersion == "" || moduleVersion == "(devel)" || moduleVersion == "v"+number {
		return number
	}
	return number + " (" + moduleVersion[strings.LastIndexByte(moduleVersion, '-')+1:] + ")" // a pseudo-version ends with the commit
}

// FormatVersionLine returns the line that a program prints for --version.
func FormatVersionLine(program string, details ...string) string {
	facts := append([]string{String()}, details...)
	return fmt.Sprintf("%s %s, %s %s/%s\n", program, strings.Join(facts, ", "), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
