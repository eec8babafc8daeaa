//go:build !unix

package certs

import "io/fs"

// isPrivate relies on the access list of the user's profile: this system has no Unix modes.
func isPrivate(fs.FileInfo) bool { return true }
