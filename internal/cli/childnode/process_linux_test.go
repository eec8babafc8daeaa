package childnode

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"github.com/assay-vision/assay/internal/testutil/poll"
)

// onEndingThread calls f on a thread that ends afterwards, and returns the ID of that thread.
func onEndingThread(f func()) int {
	thread := make(chan int)
	go func() {
		runtime.LockOSThread()
		if syscall.Gettid() == os.Getpid() {
			// Go never ends the main thread, so keep it occupied while another thread calls f.
			defer runtime.UnlockOSThread()
			thread <- onEndingThread(f)
			return
		}
		f()
		thread <- syscall.Gettid()
	}()
	return <-thread
}

func TestIntegrationChildOutlivesTheThreadOfItsCaller(t *testing.T) {
	cmd := exec.Command("cat")
	cmd.SysProcAttr = childAttributes()
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	var child *Process
	thread := onEndingThread(func() { child, err = StartProcess(cmd) })
	if err != nil {
		t.Fatal(err)
	}
	defer child.Kill()
	poll.Until(t, "the caller's thread ends", func() error {
		if _, err := os.Stat(fmt.Sprint("/proc/self/task/", thread)); !errors.Is(err, fs.ErrNotExist) {
			return errors.New("the thread still exists")
		}
		return nil
	})
	_ = input.Close() // The pipe is closed already if the child has died, which the next line reports.
	if state := child.State(); !state.Success() {
		t.Errorf("got %v, want the child to run until its input ends", state)
	}
}
