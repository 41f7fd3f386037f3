//go:build unix

package files

import (
	"io/fs"
	"syscall"
)

// inode distinguishes a file from a replacement with the same size and modification time.
func inode(info fs.FileInfo) uint64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return uint64(s.Ino)
	}
	return 0
}

// dirID distinguishes a directory from its replacement.
type dirID struct{ device, inode uint64 }

func identify(info fs.FileInfo) dirID {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return dirID{uint64(s.Dev), uint64(s.Ino)}
	}
	return dirID{}
}
