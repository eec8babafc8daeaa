package cli_test

import (
	"log/slog"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestBackupRestoreRelease(t *testing.T) {
	old := t.TempDir()
	backup := t.TempDir()
	data := t.TempDir()
	s, err := store.Open(t.Context(), store.Config{Dir: old}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Commit(t.Context(), []inspection.Entry{storetest.Entry(1, inspection.Pass)}); err != nil {
		t.Fatal(err)
	}
	for _, step := range [][2]string{{"backup", old}, {"restore", data}} {
		if out, err := exec.Command(filepath.Join(bin, "assayd"), step[0], backup, "--set", "node.data_dir="+step[1]).
			CombinedOutput(); err != nil {
			t.Fatalf("assayd %s: %v\n%s", step[0], err, out)
		}
	}
	n := node(t, "node.data_dir="+data)
	interlock := []string{"--addr", n.GRPC, "interlock", "SN0001", "--line", "L1", "--station", "S1"}
	for _, c := range []struct {
		args   []string
		status int
		says   string
	}{
		{[]string{"release", "SN0001"}, 2, "--reason"},
		{[]string{"release", "--reason", "checked"}, 2, "--all"},
		{[]string{"--addr", n.GRPC, "release", "--all", "--reason", "checked"}, 1, "admin"},
		{interlock, 3, "RESTORED"},
		{[]string{"release", "SN0001", "--reason", "checked"}, 0, "Released SN0001"},
		{interlock, 0, "may pass"},
	} {
		out, errs, status := assay(t, []string{"ASSAYD_NODE__DATA_DIR=" + data}, c.args...)
		if status != c.status {
			t.Errorf("assay %q: exit status %d, want %d", c.args, status, c.status)
		}
		contains(t, out+errs, c.says)
	}
	out, _, _ := assay(t, nil, "--addr", n.GRPC, "status")
	contains(t, out, "the store was restored")
}
