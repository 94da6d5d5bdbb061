//go:build !unix

package httpnode

func maxOpenFiles() uint64 { return 0 }
