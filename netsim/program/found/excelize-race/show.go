//go:build ignore

// While one goroutine reads the first cell of a large workbook, another finds no text in it.
package main

import (
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/xuri/excelize/v2"
)

func main() {
	// 20 MB of text, which is over the default UnzipXMLSizeLimit, and a small second sheet.
	f := excelize.NewFile()
	for row := 1; row <= 100000; row++ {
		check(f.SetCellStr("Sheet1", fmt.Sprint("A", row), fmt.Sprint(row, strings.Repeat("x", 200))))
	}
	must(f.NewSheet("Sheet2"))
	check(f.SetSheetRow("Sheet2", "A1", &[]any{"alice", 42, "paid"}))
	dir := must(os.MkdirTemp("", "excelize"))
	defer os.RemoveAll(dir)
	f = must(excelize.OpenReader(must(f.WriteToBuffer()), excelize.Options{TmpDir: dir}))
	defer f.Close()

	// The first reader creates a temporary file. Waiting for it makes the output repeatable.
	files := len(must(os.ReadDir(dir)))
	var first sync.WaitGroup
	first.Go(func() { must(f.GetCellValue("Sheet1", "A1")) })
	defer first.Wait()
	for len(must(os.ReadDir(dir))) == files {
	}

	rows := must(f.Rows("Sheet2"))
	for rows.Next() {
		cells, err := rows.Columns()
		fmt.Printf("Rows: %q, error %v\n", cells, err)
	}
	check(rows.Close())
	value, err := f.GetCellValue("Sheet2", "A1")
	fmt.Printf("GetCellValue: %q, error %v\n", value, err)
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
