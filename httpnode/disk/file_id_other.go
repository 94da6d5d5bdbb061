//go:build !unix

package disk

import "io/fs"

func idOf(fs.FileInfo) fileID { return fileID{} }
