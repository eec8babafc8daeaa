package cli_test

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// recordForExport returns a data directory with the four parts that testdata/read_export.py expects.
func recordForExport(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	s, err := store.Open(t.Context(), store.Config{Dir: dir}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	testutil.NoError(t, err)
	verdicts := []inspection.Verdict{inspection.Fail, inspection.Review, inspection.Pass, inspection.Undetermined}
	for i, v := range verdicts {
		e := storetest.Entry(uint64(i+1), v)
		e.Frame.Serial = []string{"00123", "=1+1", "板-3", ""}[i]
		e.Frame.Lot = "12345678901234567890"
		e.Frame.RunID = fmt.Sprint("run-", i)
		e.Frame.WorkOrder = ""
		e.Received = e.Received.Add(time.Duration(i) * time.Microsecond)
		err = errors.Join(err, s.Commit(t.Context(), []inspection.Entry{e}))
	}
	_, refused := s.Dispose(t.Context(), storetest.Key(1).ID(),
		inspection.Disposition{ID: "d", Kind: inspection.FalseCall, DefectID: 1, Operator: "李娜"})
	testutil.NoError(t, errors.Join(err, refused, s.Close()))
	return dir
}

func TestExportIsReadByPandasAndDuckDB(t *testing.T) {
	t.Parallel()
	const readers = "pandas==3.1.2 pyarrow==27.0.0 duckdb==2.0.1 openpyxl==3.1.5"
	const zone = "TZ=Asia/Shanghai"
	n := testutil.NewChildNode(t, "node.data_dir="+recordForExport(t)).UseTinyModel("tiny")
	n.Env = []string{zone}
	n.Start()
	dir := t.TempDir()
	for file, args := range map[string][]string{
		"parts.parquet":   {"parts", "--format", "parquet"},
		"parts.xlsx":      {"parts"},
		"parts.csv":       {"parts"},
		"parts.ndjson":    {"parts"},
		"results.parquet": {"results"},
		"defects.parquet": {"defects"},
		"none.parquet":    {"parts", "--lot", "none"},
	} {
		n.MustAssay(append([]string{"export", "--out", filepath.Join(dir, file)}, args...)...)
	}
	read := pythontest.CommandWith(t.Context(), t, readers, "testdata/read_export.py", dir)
	read.Env = append(read.Env, zone)
	t.Log(testutil.MustRun(t, read))
	listed, _, _ := n.Assay("results")
	testutil.WantText(t, listed, "SCORE", "0.875")
}

// halfExport is a fake server that sends a truncated export. The stream ends without an error, but lacks the final
// summary message.
type halfExport struct {
	assayv1.UnimplementedExportServiceServer
}

func (halfExport) Export(_ *assayv1.ExportRequest, stream grpc.ServerStreamingServer[assayv1.ExportResponse]) error {
	return stream.Send(&assayv1.ExportResponse{Message: &assayv1.ExportResponse_Chunk{Chunk: []byte("part_id\n")}})
}

func TestInterruptedExportKeepsTheOldFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "parts.csv")
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.NoError(t, errors.Join(err, os.WriteFile(file, []byte("old"), 0o600)))
	srv := grpc.NewServer()
	assayv1.RegisterExportServiceServer(srv, halfExport{})
	go func() { _ = srv.Serve(lis) }()
	defer srv.Stop()
	_, errs, status := testutil.Assay(t, "--addr", lis.Addr().String(), "export", "parts", "--out", file)
	testutil.WantText(t, errs, "was not written", "without its summary")
	text, _ := os.ReadFile(file)
	if files, _ := os.ReadDir(filepath.Dir(file)); status != 1 || string(text) != "old" || len(files) != 1 {
		t.Errorf("exit status %d, content %q, files %v", status, text, files)
	}
}
