package teach_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// workerPID returns the PID of the training worker that the test process has started, or 0 if there is none.
func workerPID() int {
	for _, dir := range must(filepath.Glob("/proc/[0-9]*")) {
		args, _ := os.ReadFile(dir + "/cmdline")
		status, _ := os.ReadFile(dir + "/status")
		if strings.Contains(string(args), worker.Argument) &&
			strings.Contains(string(status), fmt.Sprintf("PPid:\t%d\n", os.Getpid())) {
			return must(strconv.Atoi(filepath.Base(dir)))
		}
	}
	return 0
}

func TestWorkerHasTheLowestPriorityAndMayDie(t *testing.T) {
	// This test is not parallel, because workerPID could find another test's worker.
	task := worker.TrainTask{New: []worker.Example{{Frame: worker.Frame{ID: "a"}}}}
	_, err := worker.Runner{}.Train(t.Context(), task, func(context.Context, string) (inspection.Image, error) {
		pid := workerPID()
		for _, thread := range must(os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))) {
			nice := 20 - must(syscall.Getpriority(syscall.PRIO_PROCESS, must(strconv.Atoi(thread.Name()))))
			if nice != 19 {
				t.Errorf("a thread has nice %d, want 19", nice)
			}
		}
		return inspection.Image{}, syscall.Kill(pid, syscall.SIGKILL)
	}, nil)
	wantError(t, err, "ended early")
}

func TestShutdownAbortsTraining(t *testing.T) {
	// This test is not parallel, because workerPID could find another test's worker.
	l := startLine(t)
	ended := make(chan error, 1)
	l.uploadGood("cover", goodCovers(8))
	go func() { // This uses HTTP, because Stop first closes the test's gRPC connection.
		req := &assayv1.TeachCollectionRequest{NewProduct: &assayv1.NewProduct{}, By: "eve"}
		ended <- l.postForm(teachCover, req, &assayv1.TeachCollectionResponse{})
	}()
	testutil.Eventually(t, "training has begun", func() error {
		if pid := workerPID(); pid != 0 {
			return syscall.Kill(pid, syscall.SIGSTOP)
		}
		return errors.New("no worker")
	})
	l.Stop()
	wantError(t, testutil.Receive(t, "the request has ended", ended), "shutting down")
	if l.Start(); workerPID() != 0 || l.product() != nil {
		t.Error("a worker or a product is left")
	}
}

func TestNodeCachesFeaturesInItsDataDirectory(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	must(l.create(goodCovers(8)))
	if entries := must(filepath.Glob(l.DataPath(datadir.TeachingCacheDir, "*.entry"))); len(entries) < 8 {
		t.Errorf("the cache has %d entries for 8 images", len(entries))
	}
}
