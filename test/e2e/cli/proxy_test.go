package cli_test

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/internal/synthetic"
)

// A plant's PC often has the office's proxy in its environment: what goes to a node must not go there.
func TestNoCommandAsksTheProxyOfTheEnvironment(t *testing.T) {
	n := node(t)
	series, _ := synthetic.NewSeries(synthetic.DefaultSeries(synthetic.SetDemo))
	board, err := series.Board(0)
	if err != nil {
		t.Fatal(err)
	}
	data, _ := board.JPEG(95)
	pictures := t.TempDir()
	if err := os.WriteFile(filepath.Join(pictures, "p.jpg"), data, 0o600); err != nil {
		t.Fatal(err)
	}
	_, port, err := net.SplitHostPort(n.GRPC)
	if err != nil {
		t.Fatal(err)
	}
	addr := "0.0.0.0:" + port // this host, and unlike 127.0.0.1 no address that libraries spare the proxy by themselves
	proxy := "http://127.0.0.1:1"
	env := []string{
		"HTTPS_PROXY=" + proxy,
		"https_proxy=" + proxy,
		"HTTP_PROXY=" + proxy,
		"http_proxy=" + proxy,
		"NO_PROXY=",
		"no_proxy=",
	}
	for _, args := range [][]string{
		{"recipes"},
		{"status"},
		{"models"},
		{"results"},
		{"stream", "-r", "demo-board", "--reference", board.Reference, "--budget", "1m", pictures},
		{"bench", "-r", "demo-board", "--boards", "1", "--seconds", "0.1", "--budget", "1m"},
	} {
		t.Run(args[0], func(t *testing.T) {
			// 3: it ran to its end
			if _, errs, status := assay(
				t,
				env,
				append([]string{"--addr", addr}, args...)...); status != 0 &&
				status != 3 {
				t.Errorf("exit status %d\n%s", status, errs)
			}
		})
	}
}
