package main

import (
	"cmp"
	"context"
	"os/exec"
	"regexp"
)

// competitor is a third-party store, etcd or Redis, that the benchmarks compare with Sequitur.
type competitor struct {
	program string
	debian  string // Debian package that contains the program
}

// competitorForColumn returns the third-party store that a column of the results table shows. It returns the zero value
// for the other columns.
func competitorForColumn(col systemColumn) competitor {
	return [numColumns]competitor{colEtcd: {"etcd", "etcd-server"}, colRedis: {"redis-server", "redis-server"}}[col]
}

func isInstalled(col systemColumn) bool {
	program := competitorForColumn(col).program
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
