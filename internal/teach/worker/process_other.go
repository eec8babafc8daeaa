//go:build !linux

package worker

import (
	"os"
	"os/exec"
)

func executable() string {
	path, _ := os.Executable() // On error the path is empty, which makes exec.Cmd.Start fail later.
	return path
}

func startInBackground(cmd *exec.Cmd) error { return cmd.Start() }
