package inference

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/assay-vision/assay/inference/batch"
)

const ms = time.Millisecond

func mustSucceed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startBatcher(c batch.CPUConfig) (*batch.CPU, error) {
	return batch.NewCPU(c, slog.New(slog.DiscardHandler), batch.NewMetrics(nil))
}

var errBad = errors.New("the device cannot bear this batch")

func valueOf(t *testing.T, m prometheus.Metric) float64 {
	t.Helper()
	var out dto.Metric
	mustSucceed(t, m.Write(&out))
	return out.GetCounter().GetValue() + out.GetGauge().GetValue()
}
