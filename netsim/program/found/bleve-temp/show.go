//go:build ignore

// After a DropFileWriterIDs on a full disk, Open destroys the intact index_meta.json.
package main

import (
	"fmt"
	"os"
	"syscall"

	"github.com/blevesearch/bleve/v2"
	"github.com/blevesearch/bleve/v2/util"
)

func main() {
	dir := must(os.MkdirTemp("", "bleve"))
	defer os.RemoveAll(dir)
	index := must(bleve.New(dir, bleve.NewIndexMapping()))
	check(index.Index("1", map[string]string{"text": "hello"}))

	// A limit on the file size stands for a full disk.
	var limit syscall.Rlimit
	check(syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit))
	check(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: 0, Max: limit.Max}))
	err := index.(bleve.IndexWithCallbacks).DropFileWriterIDs(map[string]struct{}{util.DefaultFileCallbackId: {}})
	check(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit))
	fmt.Println("DropFileWriterIDs failed:", err != nil)
	check(index.Close())

	fmt.Println("index_meta.json:", must(os.Stat(dir+"/index_meta.json")).Size(), "bytes")
	index, err = bleve.Open(dir)
	fmt.Println("Open:", err)
	fmt.Println("index_meta.json:", must(os.Stat(dir+"/index_meta.json")).Size(), "bytes")
	if err == nil {
		check(index.Close())
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
