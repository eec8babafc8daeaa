//go:build unix

package recipe

import (
	"os"
	"syscall"
)

// copyOwner copies the owner and group, so that the file stays editable for its authors. Only root may change the
// owner; other users copy just the group.
func copyOwner(to *os.File, from os.FileInfo) {
	if st, ok := from.Sys().(*syscall.Stat_t); ok && to.Chown(int(st.Uid), int(st.Gid)) != nil {
		_ = to.Chown(-1, int(st.Gid))
	}
}
