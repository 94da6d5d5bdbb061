package errno

import (
	"errors"
	"go/build"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

func TestClasses(t *testing.T) {
	for _, test := range []struct {
		name           string
		class          Class
		posix, windows syscall.Errno
	}{
		{"ERROR_DISK_FULL", NoSpace, syscall.ENOSPC, 0x70},
		{"ERROR_HANDLE_DISK_FULL", NoSpace, syscall.ENOSPC, 0x27},
		{"ERROR_DISK_QUOTA_EXCEEDED", NoSpace, syscall.EDQUOT, 0x50F},
		{"ERROR_SHARING_VIOLATION", Locked, syscall.EAGAIN, 0x20},
		{"ERROR_PATH_NOT_FOUND", NotDirectory, syscall.ENOTDIR, 0x3},
		{"ERROR_WRITE_PROTECT", CannotSync, syscall.EROFS, 0x13},
		{"WSAECONNREFUSED", ConnectionRefused, syscall.ECONNREFUSED, 0x274D},
		{"WSAECONNRESET", ConnectionReset, syscall.ECONNRESET, 0x2746},
		{"WSAEHOSTUNREACH", HostUnreachable, syscall.EHOSTUNREACH, 0x2751},
		{"WSAENETUNREACH", NetworkUnreachable, syscall.ENETUNREACH, 0x2743},
	} {
		is := func(system string, number syscall.Errno) bool {
			return isOn(system, &net.OpError{Err: os.NewSyscallError("call", number)}, []Class{test.class})
		}
		if !is("windows", test.windows) || !is("linux", test.posix) {
			t.Errorf("%s or its POSIX equivalent is not in its class", test.name)
		}
		if is("linux", test.windows) || is("windows", syscall.EIO) {
			t.Errorf("the class of %s includes an unrelated error", test.name)
		}
	}
	if Is(nil, NoSpace) || !Is(errors.Join(syscall.EIO, syscall.ENOSPC), Locked, NoSpace) {
		t.Error("Is must check all classes and all wrapped errors")
	}
}

// TestNoErrorNumbersOnWindows checks that the store's files for Windows use this package.
func TestNoErrorNumbersOnWindows(t *testing.T) {
	windows, constant := build.Default, regexp.MustCompile(`\bsyscall\.E[A-Z0-9]+\b`)
	windows.GOOS, windows.GOARCH = "windows", "amd64"
	for _, dir := range []string{"client", "cmd/kvnode", "httpnode", "internal/auth", "internal/recording"} {
		err := filepath.WalkDir(filepath.Join("../../..", dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			if built, err := windows.MatchFile(filepath.Split(path)); !built {
				return err
			}
			text, err := os.ReadFile(path)
			if found := constant.Find(text); found != nil {
				t.Errorf("%s uses %s, which Windows never returns; use package errno", path, found)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}
