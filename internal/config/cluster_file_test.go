package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestClusterFileSuppliesDefaults(t *testing.T) {
	dir := t.TempDir()
	load := func(cluster map[string]any, set ...string) (Config, error) {
		text, err := FormatClusterFile(cluster)
		if err == nil {
			err = os.MkdirAll(filepath.Join(dir, ClusterDir), 0o700)
		}
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, ClusterDir, ClusterFile), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		return LoadToRun("", nil, append(set, "node.data_dir="+dir))
	}
	cluster := map[string]any{
		"listen.grpc":      "0.0.0.0:7070",
		"listen.http":      "0.0.0.0:7071",
		"record.url":       "postgres://assay@localhost/assay",
		"cluster.key_file": "gossip.key",
	}
	cfg, err := load(cluster, "listen.grpc=10.0.0.5:7070")
	if err != nil || cfg.Listen.HTTP != "0.0.0.0:7071" || cfg.GossipAddress() != "10.0.0.5:7072" {
		t.Errorf("got %+v, %v; want the file's HTTP port, and gossip beside the user's gRPC port", cfg.Listen, err)
	}
	cluster["models.onnxruntime"] = "/tmp/library.so"
	if _, err := load(cluster); !strings.Contains(fmt.Sprint(err), "sets models.onnxruntime") {
		t.Errorf("got %v, want the key refused", err)
	}
}
