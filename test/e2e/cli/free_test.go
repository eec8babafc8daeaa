package cli_test

import (
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
	"github.com/assay-vision/assay/internal/testutil"
)

func TestBackupRestoreFree(t *testing.T) {
	t.Parallel()
	old := t.TempDir()
	backup := t.TempDir()
	data := testutil.ShortTempDir(t)
	s, err := store.Open(t.Context(), store.Config{Dir: old}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	testutil.NoError(t, err)
	defer s.Close()
	testutil.NoError(t, s.Commit(t.Context(), []inspection.Entry{storetest.Entry(1, inspection.Pass)}))
	for _, step := range [][2]string{{"backup", old}, {"restore", data}} {
		testutil.MustRun(
			t,
			testutil.Command(t, "assayd", step[0], backup+".tar.zst", "--set", "node.data_dir="+step[1]),
		)
	}
	n := testutil.StartDemoNode(t, "node.data_dir="+data)
	interlock := []string{"--addr", n.GRPCAddr(), "interlock", "SN0001", "--line", "L1", "--station", "S1"}
	for _, c := range []struct {
		args   []string
		status int
		says   string
	}{
		{[]string{"free", "SN0001"}, 2, "--reason"},
		{[]string{"free", "--reason", "checked"}, 2, "--all"},
		{[]string{"--addr", n.GRPCAddr(), "free", "--all", "--reason", "checked"}, 1, "admin"},
		{interlock, 3, "RESTORED"},
		{[]string{"free", "SN0001", "--reason", "checked"}, 0, "Freed SN0001"},
		{interlock, 0, "may pass"},
	} {
		out, errs, status := testutil.AssayWithEnv(t, []string{"ASSAYD_NODE__DATA_DIR=" + data}, c.args...)
		if status != c.status {
			t.Errorf("assay %q: exit status %d, want %d", c.args, status, c.status)
		}
		testutil.WantText(t, out+errs, c.says)
	}
	out, _, _ := n.Assay("status")
	testutil.WantText(t, out, "the store was restored")
}
