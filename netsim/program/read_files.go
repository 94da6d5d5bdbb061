//go:build !js && !wasip1

package program

import (
	"io/fs"
	"os"
	"path/filepath"
)

// ReadFiles reads the given files and directory trees for use as Program.Files. The program finds them under the same
// paths.
func ReadFiles(paths ...string) (map[string]string, error) {
	files := make(map[string]string)
	for _, path := range paths {
		err := filepath.WalkDir(path, func(name string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			data, err := os.ReadFile(name)
			files[filepath.ToSlash(filepath.Clean(name))] = string(data)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}
