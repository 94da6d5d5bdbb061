package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

// backupDirectory is the target of kvnode backup --keep. Its backups are ordered by number, because clocks can jump.
type backupDirectory struct {
	path string
	keep int
}

// numberedBackup is a backup in a backupDirectory.
type numberedBackup struct {
	number uint64
	header backup.Header
}

var numberedName = regexp.MustCompile(`^(\d{6,18})-\d{8}T\d{6}Z-[0-9a-f]{16}\.backup$`)

func (b numberedBackup) name() string {
	cluster, _ := strconv.ParseUint(b.header.Cluster, 16, 64) // other text must not become a path
	return fmt.Sprintf("%06d-%s-%016x.backup", b.number, b.header.Time.UTC().Format("20060102T150405Z"), cluster)
}

// add writes a backup. Only once that is verified and durable does it delete older ones. If only that fails, it returns
// both the report and an error.
func (d backupDirectory) add(ctx context.Context, env environment, source backupSource) (*backupFileReport, error) {
	// It is not created, because a missing directory may be a missing mount.
	if info, err := os.Stat(d.path); err != nil || !info.IsDir() {
		return nil, usagef("--keep requires an existing directory, got %q", d.path)
	}
	unnamed := filepath.Join(d.path, ".kvnode-backup")
	release, taken := tryLockFile(unnamed + lockSuffix)
	if taken {
		return nil, usagef("another backup is being written to %s; wait for it to finish", d.path)
	}
	defer release()
	older, highest, err := d.list()
	if err != nil {
		return nil, err
	}
	report, err := writeVerifiedBackup(ctx, env, source, unnamed+partSuffix, func(header backup.Header) string {
		return filepath.Join(d.path, numberedBackup{highest + 1, header}.name())
	})
	if err != nil {
		return nil, err
	}
	// A cluster that has started empty by mistake must not displace the backups of the real one.
	older = slices.DeleteFunc(older, func(b numberedBackup) bool { return b.header.Cluster != report.Cluster })
	for _, b := range older[min(d.keep-1, len(older)):] {
		err = errors.Join(err, os.Remove(filepath.Join(d.path, b.name())))
	}
	if err != nil {
		return report, fmt.Errorf("the backup is complete, but older ones remain: %w", err)
	}
	return report, nil
}

// list returns the backups that add has written, newest first: the regular files whose names match their headers. It also
// returns the highest number of any backup, even a damaged one.
func (d backupDirectory) list() (backups []numberedBackup, highest uint64, err error) {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return nil, 0, err
	}
	for _, entry := range entries {
		match := numberedName.FindStringSubmatch(entry.Name())
		if match == nil {
			continue
		}
		number, _ := strconv.ParseUint(match[1], 10, 64) // the pattern limits its digits
		highest = max(highest, number)
		if !entry.Type().IsRegular() {
			continue
		}
		header, err := readBackupHeader(filepath.Join(d.path, entry.Name()))
		b := numberedBackup{number, header}
		if err == nil && b.name() == entry.Name() {
			backups = append(backups, b)
		}
	}
	slices.SortFunc(backups, func(a, b numberedBackup) int { return cmp.Compare(b.number, a.number) })
	return backups, highest, nil
}

func readBackupHeader(path string) (backup.Header, error) {
	file, err := os.Open(path)
	if err != nil {
		return backup.Header{}, err
	}
	defer file.Close()
	reader, err := backup.NewReader(file)
	if err != nil {
		return backup.Header{}, err
	}
	return reader.Header, nil
}
