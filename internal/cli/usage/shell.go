package usage

import (
	"path/filepath"
	"strings"
)

// ShellPath writes a path for a command that the user will paste into a POSIX shell. It quotes special characters, and
// keeps a leading dash from being read as a flag. An ordinary path is returned unchanged.
func ShellPath(path string) string {
	const special = " \t\n'\"\\$`&|;<>()*?[]{}!#~"
	if strings.HasPrefix(path, "-") {
		path = "./" + path
	}
	if path != "" && !strings.ContainsAny(path, special) {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}

// Sibling returns what the user must type to run the program `other`, which lies beside the program that was started
// as `self`. For example, "./assayd" has the sibling "./assay", whereas "assayd" on the PATH has the sibling "assay".
func Sibling(self, other string) string {
	dir, _ := filepath.Split(self)
	return ShellPath(dir + other)
}
