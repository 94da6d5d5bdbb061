//go:build !unix

package main

import "os"

func wake(*os.Process) {}
