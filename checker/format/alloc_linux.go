package format

import (
	"os"
	"syscall"
	"unsafe"

	"github.com/sequitur-kv/sequitur/checker"
)

// allocOperations returns an empty slice with capacity n. A large one requests huge pages, because faulting in small
// pages takes longer than parsing the operations.
func allocOperations(n int) []checker.Operation {
	ops := make([]checker.Operation, n)
	if size := n * int(unsafe.Sizeof(checker.Operation{})); size >= 8<<20 {
		memory := unsafe.Slice((*byte)(unsafe.Pointer(&ops[0])), size)
		toPage := int(-uintptr(unsafe.Pointer(&ops[0])) % uintptr(os.Getpagesize()))
		_ = syscall.Madvise(memory[toPage:], syscall.MADV_HUGEPAGE) // only advice
	}
	return ops[:0]
}
