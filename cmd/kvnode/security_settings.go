package main

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// Names of the files in the security directory (--certs-dir).
const (
	clusterSecretName = "cluster-secret"
	certName          = "tls.crt"
	keyName           = "tls.key"
	caName            = "ca.crt"
	caKeyName         = "ca.key"
	clientsName       = "clients"
	clientSecretName  = "client-secret"
)

// foreignCertsDirHint returns the end of the error message for an unusable security directory. name is the flag or
// variable that gave it.
func foreignCertsDirHint(name string) string {
	if name != envVarName(certsDir) {
		return ""
	}
	return " (if " + name + " is meant for another program, pass --" + certsDir + "=DIR, or --" + certsDir + "= to use no TLS)"
}

// securityFilePath returns the path given by flag. If the flag is not set, it returns the path of the named file in the
// security directory, or "" if there is no such file.
func (s settingSource) securityFilePath(flag, name string) (string, error) {
	file, _ := s.lookup(flag)
	return s.pathOrFileInSecurityDir(file, name)
}

func (s settingSource) pathOrFileInSecurityDir(file, name string) (string, error) {
	dir, _ := s.lookup(certsDir)
	if file != "" || dir == "" {
		return file, nil
	}
	path := filepath.Join(dir, name)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", usageError{err}
	}
	return path, nil
}

// resolveSecuritySettings fills in the TLS and authentication settings. Any certificate, key or secret file that is not
// set explicitly is taken from the security directory (--certs-dir), which must then have it.
func (s settingSource) resolveSecuritySettings(o *nodeOptions) (err error) {
	d := &o.Doors
	d.Secret, _ = s.lookup(clusterSecret)
	files := map[string]*string{certName: &d.CertFile, keyName: &d.KeyFile, caName: &d.CAFile, clientsName: &d.ClientsFile}
	if d.Secret == "" {
		files[clusterSecretName] = &d.SecretFile
	}
	for name, file := range files {
		if *file, err = s.pathOrFileInSecurityDir(*file, name); err != nil {
			return err
		}
	}
	if missing := missingSecurityFiles(d); o.securityDir != "" && len(missing) > 0 {
		_, name := s.lookup(certsDir)
		const format = "%s is %s, which lacks %s; put back the missing files, or generate a new directory with kvnode certs DIR HOST...%s"
		return usagef(format, name, o.securityDir, words.List(missing), foreignCertsDirHint(name))
	}
	switch o.openPaths {
	case "":
	case "none":
		d.OpenPaths = []string{}
	default:
		for path := range strings.SplitSeq(o.openPaths, ",") {
			d.OpenPaths = append(d.OpenPaths, strings.TrimSpace(path))
		}
	}
	return nil
}

// missingSecurityFiles returns the names of the files that a security directory needs to enable all protections.
func missingSecurityFiles(s *httpnode.Security) (names []string) {
	if cmp.Or(s.Secret, s.SecretFile, s.CAFile) == "" { // without a secret, peers authenticate by certificate
		names = append(names, clusterSecretName)
	}
	if s.CertFile == "" {
		names = append(names, certName)
	}
	if s.KeyFile == "" {
		names = append(names, keyName)
	}
	if s.ClientsFile == "" {
		names = append(names, clientsName)
	}
	return names
}
