//go:build ignore

// With a full temporary directory, a large workbook is read without most of its text, and without an error.
package main

import (
	"fmt"
	"strings"
	"syscall"

	"github.com/xuri/excelize/v2"
)

func main() {
	// 20 MB of text, which is over the default UnzipXMLSizeLimit.
	f := excelize.NewFile()
	for row := 1; row <= 2000; row++ {
		check(f.SetCellStr("Sheet1", fmt.Sprint("A", row), fmt.Sprintf("%04d", row)+strings.Repeat("x", 9996)))
	}
	workbook, err := f.WriteToBuffer()
	check(err)

	// A limit on the file size stands for a temporary directory with little room.
	var limit syscall.Rlimit
	check(syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit))
	limit.Cur = 1 << 20
	check(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit))

	f, err = excelize.OpenReader(workbook)
	check(err)
	defer f.Close()
	rows, err := f.GetRows("Sheet1")
	fmt.Printf("GetRows: %d of 2000 rows, error %v\n", len(rows), err)
	for _, cell := range []string{"A105", "A2000"} {
		value, err := f.GetCellValue("Sheet1", cell)
		fmt.Printf("GetCellValue(%s): %d of 10000 characters, error %v\n", cell, len(value), err)
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
