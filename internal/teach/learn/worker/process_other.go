//go:build !linux

package worker

import (
	"os"
	"os/exec"
)

func executable() string {
	path, _ := os.Executable() // Start reports an empty path
	return path
}

func startInBackground(cmd *exec.Cmd) error { return cmd.Start() }
