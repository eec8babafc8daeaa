//go:build !unix

package recipe

import "os"

func copyOwner(*os.File, os.FileInfo) {}
