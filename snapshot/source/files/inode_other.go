//go:build !unix

package files

import "io/fs"

func inode(fs.FileInfo) uint64 { return 0 }

// dirID distinguishes a directory from its replacement.
type dirID struct{}

func identify(fs.FileInfo) dirID { return dirID{} }
