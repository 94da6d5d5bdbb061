package main

import "syscall"

// killWithParent makes the kernel kill a child process if this process dies.
func killWithParent(attributes *syscall.SysProcAttr) { attributes.Pdeathsig = syscall.SIGKILL }
