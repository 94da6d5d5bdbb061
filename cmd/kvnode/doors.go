package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Files of the directory of doorsDir.
const (
	clusterSecretName = "cluster-secret"
	certName          = "tls.crt"
	keyName           = "tls.key"
	caName            = "ca.crt"
	caKeyName         = "ca.key"
	clientsName       = "clients"
	clientSecretName  = "client-secret"
)

// securityFile is the name of a file of the doors: the file that a flag names, else the one in the
// directory of the doors, if it is there.
func (s settingSource) securityFile(flag, name string) (string, error) {
	file, _ := s.text(flag)
	return s.inSecurityDir(file, name)
}

func (s settingSource) inSecurityDir(file, name string) (string, error) {
	dir, _ := s.text(doorsFlag)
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

// completeSecurity adds the files of the directory of the doors to those that settings name.
func (s settingSource) completeSecurity(o *options) (err error) {
	d := &o.Doors
	d.Secret, _ = s.text("cluster-secret") // no flag has it: a list of processes would show it
	files := map[string]*string{certName: &d.CertFile, keyName: &d.KeyFile, caName: &d.CAFile, clientsName: &d.ClientsFile}
	if d.Secret == "" {
		files[clusterSecretName] = &d.SecretFile
	}
	for name, file := range files {
		if *file, err = s.inSecurityDir(*file, name); err != nil {
			return err
		}
	}
	if _, name := s.text(doorsFlag); o.securityDir != "" && d.IsOpen() {
		return usagef("%s is %s, and nothing there closes a store; kvnode doors %[2]s HOST... makes what does", name, o.securityDir)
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
