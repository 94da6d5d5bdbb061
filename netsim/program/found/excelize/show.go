//go:build ignore

// With a full temporary directory, a large workbook is read without most of its text, and without an error.
package main

import (
	"bytes"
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
	var free syscall.Rlimit
	check(syscall.Getrlimit(syscall.RLIMIT_FSIZE, &free))
	full := syscall.Rlimit{Cur: 1 << 20, Max: free.Max}

	for _, when := range []string{"before", "after"} {
		if when == "before" {
			check(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &full))
		}
		f, err := excelize.OpenReader(bytes.NewReader(workbook.Bytes()))
		check(err)
		check(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &full))
		rows, rowsErr := f.GetRows("Sheet1")
		value, cellErr := f.GetCellValue("Sheet1", "A105")
		check(f.Close())
		check(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &free))

		fmt.Printf("full %s OpenReader: %d of 2000 rows, A105 has %d of 10000 characters, errors %v %v\n",
			when, len(rows), len(value), rowsErr, cellErr)
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
