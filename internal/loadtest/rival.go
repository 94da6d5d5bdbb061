package main

import (
	"cmp"
	"context"
	"os/exec"
	"regexp"
)

// rival is a store of another project.
type rival struct {
	program string
	debian  string // the package that has the program
}

// rivalOf returns the zero value for a column that is no rival.
func rivalOf(who column) rival {
	return [columns]rival{ofEtcd: {"etcd", "etcd-server"}, ofRedis: {"redis-server", "redis-server"}}[who]
}

func installed(who column) bool {
	program := rivalOf(who).program
	if program == "" {
		return true
	}
	_, err := exec.LookPath(program)
	return err == nil
}

func (r rival) version(ctx context.Context) string {
	text, _ := output(command(ctx, r.program, "--version")) // then there is no number in it
	return cmp.Or(string(regexp.MustCompile(`\d+\.\d+\.\d+`).Find(text)), "of an unknown version")
}
