//go:build !linux

package disk

func quickIDOf(string) fileID { return fileID{} }
