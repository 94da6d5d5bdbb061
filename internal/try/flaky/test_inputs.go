package flaky

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// shellVariables change from one command to the next, and are not settings.
var shellVariables = []string{"_", "PWD", "OLDPWD", "SHLVL"}

// readActionLog returns the inputs in the file that a test binary in dir has written for -test.testlogfile. As for the
// cache of go test, they omit the reads before the first test.
func readActionLog(name, dir string) (in gotest.Inputs, ok bool) {
	text, err := os.ReadFile(name)
	actions, ok := strings.CutPrefix(string(text), "# test log\n")
	for line := range strings.Lines(actions) {
		action, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if action == "getenv" {
			in.Variables = append(in.Variables, name)
			continue
		}
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		if in.Files = append(in.Files, name); action == "chdir" {
			dir = name
		} else if action == "open" && isDirectory(name) {
			in.Listings = append(in.Listings, name)
		}
	}
	return in, ok && err == nil
}

func isDirectory(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

// mergeInputs returns the union of the inputs of the tests in the module at root. Outside the module, it omits the files
// that the kernel generates, and keeps of the temporary directory only the regular files that still exist.
func mergeInputs(root string, a, b gotest.Inputs) gotest.Inputs {
	union := func(a, b []string, omit func(string) bool) []string {
		return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))), omit)
	}
	temp := filepath.Clean(os.TempDir())
	resolved, resolvedTemp := realPath(root), realPath(temp)
	isVolatile := func(name string) bool {
		isBelow := func(dirs ...string) bool {
			return slices.ContainsFunc(dirs, func(dir string) bool { return isWithin(name, dir) })
		}
		info, err := os.Stat(name)
		isRegular := err == nil && info.Mode().IsRegular()
		return !isBelow(root, resolved) && (isBelow("/proc", "/sys", "/dev") || !isRegular && isBelow(temp, resolvedTemp))
	}
	return gotest.Inputs{
		Variables: union(a.Variables, b.Variables, func(name string) bool { return slices.Contains(shellVariables, name) }),
		Files:     union(a.Files, b.Files, isVolatile),
		Listings:  union(a.Listings, b.Listings, isVolatile),
		Clock:     a.Clock || b.Clock,
	}
}

// digestInputs returns a digest of the present values of inputs. It takes the date from now.
func digestInputs(in gotest.Inputs, now time.Time) string {
	hash := sha256.New()
	for _, name := range in.Variables {
		value, set := os.LookupEnv(name)
		if fmt.Fprintf(hash, "%q %q %t\n", name, value, set); name == program.AllVariables {
			fmt.Fprintf(hash, "%q\n", slices.DeleteFunc(slices.Sorted(slices.Values(os.Environ())), func(entry string) bool {
				name, _, _ := strings.Cut(entry, "=")
				return slices.Contains(shellVariables, name)
			}))
		}
	}
	for _, name := range in.Files {
		fmt.Fprintf(hash, "%q %s\n", name, describeFile(name))
	}
	for _, name := range in.Listings {
		entries, err := os.ReadDir(name)
		fmt.Fprintf(hash, "%q %q %t\n", name, entries, err == nil)
	}
	if in.Clock {
		fmt.Fprintln(hash, now.Format(time.DateOnly), now.UTC().Format(time.DateOnly))
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// describeFile returns the mode of a file and a digest of its content. It ignores times, which a checkout does not keep.
func describeFile(name string) string {
	target, _ := os.Readlink(name) // most files are not links
	info, err := os.Stat(name)
	if err != nil {
		return fmt.Sprintf("%q missing", target)
	}
	hash := sha256.New()
	if info.Mode().IsRegular() {
		var file *os.File
		if file, err = os.Open(name); err == nil {
			_, err = io.Copy(hash, file)
			_ = file.Close() // it was only read
		}
	}
	return fmt.Sprintf("%q %v %x %t", target, info.Mode(), hash.Sum(nil), err == nil)
}

// wasModifiedSince reports whether a regular file has been written between a time and now.
func wasModifiedSince(name string, since time.Time) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular() && info.ModTime().After(since) && !info.ModTime().After(time.Now())
}
