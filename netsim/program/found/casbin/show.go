//go:build ignore

// A SavePolicy on a full disk leaves a part of the policy, which loads and grants what was denied.
package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/casbin/casbin/v3"
)

const (
	model  = "examples/rbac_with_deny_model.conf"
	policy = "p, alice, payroll, read, allow\np, alice, payroll, read, deny\n"
)

func main() {
	dir, err := os.MkdirTemp("", "casbin")
	check(err)
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "policy.csv")
	check(os.WriteFile(path, []byte(policy), 0600))
	e, err := casbin.NewEnforcer(model, path)
	check(err)
	ask(e)

	// A limit on the file size stands for a disk that is full after the first rule.
	check(e.SavePolicy())
	saved, err := os.ReadFile(path)
	check(err)
	room := uint64(bytes.IndexByte(saved, '\n') + 1)
	var limit syscall.Rlimit
	check(syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit))
	check(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: room, Max: limit.Max}))
	_, err = e.AddPolicy("bob", "wiki", "read", "allow")
	check(err)
	err = e.SavePolicy()
	check(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit))
	fmt.Println("SavePolicy failed:", err != nil)

	e, err = casbin.NewEnforcer(model, path)
	fmt.Println("NewEnforcer after a restart:", err)
	ask(e)
}

func ask(e *casbin.Enforcer) {
	ok, err := e.Enforce("alice", "payroll", "read")
	check(err)
	fmt.Println("alice may read payroll:", ok)
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
