package main

import (
	"cmp"
	"context"
	"os/exec"
	"regexp"
)

// competitor is a third-party store that the table compares with.
type competitor struct {
	program string
	debian  string // Debian package that contains the program
}

// competitorOf returns the competitor of a column, or the zero value if it has none.
func competitorOf(col systemColumn) competitor {
	return [numColumns]competitor{colEtcd: {"etcd", "etcd-server"}, colRedis: {"redis-server", "redis-server"}}[col]
}

func isInstalled(col systemColumn) bool {
	program := competitorOf(col).program
	if program == "" {
		return true
	}
	_, err := exec.LookPath(program)
	return err == nil
}

func (r competitor) version(ctx context.Context) string {
	text, _ := commandOutput(newInterruptibleCommand(ctx, r.program, "--version")) // an error leaves the version unknown
	return cmp.Or(string(regexp.MustCompile(`\d+\.\d+\.\d+`).Find(text)), "of an unknown version")
}
