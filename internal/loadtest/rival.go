package main

import (
	"cmp"
	"context"
	"os/exec"
	"regexp"
)

// competitor is a store of another project.
type competitor struct {
	program string
	debian  string // the package that has the program
}

// competitorOf returns the zero value for a column that is no rival.
func competitorOf(col column) competitor {
	return [numColumns]competitor{colEtcd: {"etcd", "etcd-server"}, colRedis: {"redis-server", "redis-server"}}[col]
}

func installed(col column) bool {
	program := competitorOf(col).program
	if program == "" {
		return true
	}
	_, err := exec.LookPath(program)
	return err == nil
}

func (r competitor) version(ctx context.Context) string {
	text, _ := output(command(ctx, r.program, "--version")) // then there is no number in it
	return cmp.Or(string(regexp.MustCompile(`\d+\.\d+\.\d+`).Find(text)), "of an unknown version")
}
