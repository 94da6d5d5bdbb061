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

// doorFile is the name of a file of the doors: the file that a flag names, else the one in the
// directory of the doors, if it is there.
func (s source) doorFile(flag, name string) (string, error) {
	file, _ := s.text(flag)
	return s.inDoors(file, name)
}

func (s source) inDoors(file, name string) (string, error) {
	dir, _ := s.text(doorsDir)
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

// completeDoors adds the files of the directory of the doors to those that settings name.
func (s source) completeDoors(o *options) (err error) {
	d := &o.Doors
	d.Secret, _ = s.text("cluster-secret") // no flag has it: a list of processes would show it
	files := map[string]*string{certName: &d.CertFile, keyName: &d.KeyFile, caName: &d.CAFile, clientsName: &d.ClientsFile}
	if d.Secret == "" {
		files[clusterSecretName] = &d.SecretFile
	}
	for name, file := range files {
		if *file, err = s.inDoors(*file, name); err != nil {
			return err
		}
	}
	if _, name := s.text(doorsDir); o.doorsDir != "" && d.IsOpen() {
		return usagef("%s is %s, and nothing there closes a store; kvnode doors %[2]s HOST... makes what does", name, o.doorsDir)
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
