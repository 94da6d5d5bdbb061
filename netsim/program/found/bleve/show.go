//go:build ignore

// A new index cannot be opened after a power failure, though its documents are on the disk.
package main

import (
	"fmt"
	"os"

	"github.com/blevesearch/bleve/v2"
)

func main() {
	if os.Args[1] == "before" {
		index := must(bleve.New("index", bleve.NewIndexMapping()))
		fmt.Println("Index:", index.Index("1", map[string]string{"text": "hello"}))
		fmt.Println("Close:", index.Close())
		return
	}

	fmt.Println("index_meta.json:", must(os.Stat("index/index_meta.json")).Size(), "bytes")
	index, err := bleve.Open("index")
	fmt.Println("Open:", err)
	if err != nil {
		_, err = bleve.New("index", bleve.NewIndexMapping())
		fmt.Println("New:", err)
		return
	}
	defer index.Close()
	fmt.Println("documents:", must(index.DocCount()))
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
