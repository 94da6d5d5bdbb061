//go:build ignore

// An LFS object is empty after a power loss, and the store still reports it as present.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"gitea.dev/modules/lfs"
	"gitea.dev/modules/log"
	"gitea.dev/modules/setting"
	"gitea.dev/modules/storage"
)

func main() {
	log.GetManager().GetLogger(log.DEFAULT).ReplaceAllWriters() // no log output
	config := &setting.Storage{Path: must(filepath.Abs("lfs"))}
	storage.LFS = must(storage.NewLocalStorage(context.Background(), config))
	store := lfs.NewContentStore()

	content := strings.Repeat("large file", 100_000)
	pointer := must(lfs.GeneratePointer(strings.NewReader(content)))

	// As in UploadHandler of services/lfs/server.go.
	if must(store.Exists(pointer)) {
		fmt.Println("push: the object exists, the upload is skipped")
	} else {
		fmt.Println("push: Put returns", store.Put(pointer, strings.NewReader(content)))
	}

	if os.Args[1] == "after" {
		stored := must(io.ReadAll(must(store.Get(pointer))))
		fmt.Printf("pull: %d of %d bytes\n", len(stored), pointer.Size)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
