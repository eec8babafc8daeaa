package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/node/backup"
	"github.com/assay-vision/assay/proto"
)

// agentRestartPause is the delay before the node's camera agent is restarted after it exits.
const agentRestartPause = 5 * time.Second

// runWithAgent is like Run, but also runs a camera agent as a child process, in n.agentDir. On a restored node, the
// agent starts after the takeover. The agent stops before the node, so that its last frames are recorded.
func (n *Node) runWithAgent(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	program, err := exec.LookPath(filepath.Join(filepath.Dir(self), "assay"))
	if err != nil {
		if program, err = exec.LookPath("assay"); err != nil {
			return fmt.Errorf("--cameras: %w: install it beside assayd", err)
		}
	}
	if err := os.MkdirAll(n.agentDir, 0o750); err != nil {
		return fmt.Errorf("--cameras: %w: name a folder into which the node may write", err)
	}
	var work sync.WaitGroup
	defer work.Wait()
	agentCtx, stopAgent := context.WithCancel(ctx)
	defer stopAgent()
	nodeCtx, stopNode := context.WithCancel(context.WithoutCancel(ctx))
	work.Go(func() {
		defer stopNode()
		if !n.takeover.Wait(agentCtx) {
			return
		}
		if err := backup.InstallCameras(n.cfg.Node.DataDir, n.agentDir); err != nil {
			n.log.Error("the backup's cameras cannot be installed", "error", err)
		}
		credential := proto.Credential{
			Addresses: []string{n.server.AgentAddr()},
			Key:       n.access.NewAgentKey(),
			Plain:     true,
		}
		for again := true; again; again = syncutil.Sleep(agentCtx, agentRestartPause) {
			if err := n.runAgent(agentCtx, program, credential); agentCtx.Err() == nil {
				n.log.Error("the camera agent has ended, and is started again", "error", err)
			}
		}
	})
	return n.Run(nodeCtx)
}

// runAgent runs the camera agent until ctx is done. The agent exits when its standard input closes, so it also stops if
// the node is killed.
func (n *Node) runAgent(ctx context.Context, program string, credential proto.Credential) error {
	// The credential goes through a pipe, so that it appears in no file and in no list of processes.
	pipe, sender, err := os.Pipe()
	if err != nil {
		return err
	}
	defer pipe.Close()
	if err := errors.Join(json.NewEncoder(sender).Encode(credential), sender.Close()); err != nil {
		return err
	}
	agent := exec.CommandContext(
		ctx,
		program,
		"--as",
		"/dev/fd/3", // This is the first of agent.ExtraFiles.
		fmt.Sprint("--json=", n.cfg.Log.Format == "json"),
		"cameras",
		"run",
		"--managed",
		"--listen",
		"127.0.0.1:0",
		"--config",
		filepath.Join(n.agentDir, backup.CamerasFile),
	)
	agent.ExtraFiles = []*os.File{pipe}
	agent.Stderr = os.Stderr
	// Give the agent its own process group, so that Ctrl-C reaches only the node.
	agent.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := agent.StdinPipe()
	if err != nil {
		return err
	}
	agent.Cancel = input.Close
	agent.WaitDelay = drainTimeout
	return agent.Run()
}
