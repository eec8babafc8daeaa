//go:build unix

package recipe

import (
	"os"
	"syscall"
)

// copyOwner keeps a file editable for its authors, as far as this user may: only root can give a file away.
func copyOwner(to *os.File, from os.FileInfo) {
	if st, ok := from.Sys().(*syscall.Stat_t); ok && to.Chown(int(st.Uid), int(st.Gid)) != nil {
		_ = to.Chown(-1, int(st.Gid))
	}
}
