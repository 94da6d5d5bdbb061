package main

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// ensureSecurityDir generates the security directory (--certs-dir) for a local cluster if the directory is missing or
// empty. It does so only for a new cluster, since new secrets would lock out the clients of an existing one.
func (s settingSource) ensureSecurityDir() error {
	dir, _ := s.lookup(certsDir)
	if dir == "" {
		return nil
	}
	o := new(nodeOptions)
	if err := cmp.Or(s.parseIntoFields(selectSettings(o.settings(), dataDir, inMemory)), s.resolveDataDir(o, "")); err != nil {
		return err
	}
	if o.storage.dir != "" && pathExists(filepath.Join(o.storage.dir, localFlagsName)) {
		return nil
	}
	files, err := os.ReadDir(dir)
	if len(files) > 0 {
		return nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return usageError{err}
	}
	return generateSecurityDir(dir, []string{"127.0.0.1", "localhost"})
}

// curlCommand returns the curl command and the URL scheme for requests to a local cluster.
func (s settingSource) curlCommand(security *httpnode.Security) (command, scheme string) {
	command, scheme = "curl", "http"
	if security.CertFile != "" {
		scheme = "https"
		if security.CAFile != "" {
			command += " --cacert " + words.QuoteForShell(security.CAFile)
		}
	}
	if file, err := s.securityFilePath(clientSecretFile, clientSecretName); err == nil && file != "" && security.ClientsFile != "" {
		command += ` -H "Authorization: Bearer $(cat ` + words.QuoteForShell(file) + `)"`
	}
	return command, scheme
}
