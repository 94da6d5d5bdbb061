//go:build !unix

package main

import "os"

func resumeProcess(*os.Process) {}
