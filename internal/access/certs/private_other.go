//go:build !unix

package certs

import "io/fs"

// private relies on the access list of the user's profile: this system has no Unix modes.
func private(fs.FileInfo) bool { return true }
