package benchmarks

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// queryCard returns a figure of the first NVIDIA card, such as memory.used in MiB. It returns 0 for any other provider,
// and if nvidia-smi does not know the figure.
func (r *cardRun) queryCard(ctx context.Context, figure string) (value int) {
	if r.Provider != "cuda" {
		return 0
	}
	out, _ := exec.CommandContext(ctx, "nvidia-smi", "--query-gpu="+figure, "--format=csv,noheader,nounits").Output()
	_, _ = fmt.Sscan(string(out), &value)
	return value
}

// nvidiaLibraries returns the versions of the NVIDIA libraries that a process has loaded. Another process asks the
// libraries, because cuDNN aborts its caller if it misses one of its parts.
func (r *cardRun) nvidiaLibraries(ctx context.Context, pid int) string {
	script := filepath.Join(r.Source, "benchmarks", "peers", "nvidia_versions.py")
	out, err := exec.CommandContext(ctx, cmp.Or(r.Python, "python3"), script, strconv.Itoa(pid)).CombinedOutput()
	text := strings.ReplaceAll(strings.TrimSpace(string(out)), "\n", ", ")
	if err != nil {
		return fmt.Sprintf("%s (%v)", text, err)
	}
	return cmp.Or(text, "none")
}
