package inspection

import (
	"slices"
	"strings"
)

// systemFiles has the names in lower case. web/src/console/products/try/files.ts has the same list.
var systemFiles = []string{
	"__macosx", ".ds_store", ".appledouble", "icon\r", // macOS
	"thumbs.db", "desktop.ini", "$recycle.bin", "system volume information", // Windows
	"@eadir", "#recycle", "#snapshot", // Synology
	".@__thumb", "@recycle", "@recently-snapshot", // QNAP
}

// IsSystemFile reports whether an operating system or a file server adds a file or a folder of this name by itself, for
// example for thumbnails or deleted files. Every listing skips such an entry, and does not report it.
func IsSystemFile(name string) bool {
	// macOS stores the attributes of x.png in ._x.png.
	return strings.HasPrefix(name, "._") || slices.Contains(systemFiles, strings.ToLower(name))
}
