//go:build gocv_specific_modules

package node_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node/nodetest"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/postgres"
)

func TestNodeOnPostgreSQL(t *testing.T) {
	server, db := pgtest.Server(t)
	h := open(t, func(c *config.Config) { c.Record = recordIn(db) })
	cam := h.camera("cam-1", nil)
	measure := func(serial string, board int) inspection.ResultID {
		f := h.board(board, inspection.FormatPNG)
		f.Serial = serial
		return h.judge(cam, f).Answer.ID
	}
	interlock := func(serial string, want int) {
		t.Helper()
		if got, _, body := h.Get("/v1/interlock?line=line-1&station=aoi&serial="+serial, nil); got != want {
			t.Errorf("interlock of %s: got %d %s, want %d", serial, got, body, want)
		}
	}
	measure("SN-1", h.good())
	bad := measure("SN-2", h.bad())
	nodetest.Until(t, "the image is kept", func() error {
		if status, _, body := h.Get("/v1/results/"+string(bad)+"/image", nil); status != http.StatusOK {
			return fmt.Errorf("%d %s", status, body)
		}
		return nil
	})
	if got := h.get(bad).Image.Node; got != h.Config.Name() {
		t.Errorf("the image is on node %q, want %q", got, h.Config.Name())
	}
	h.absent(filepath.Join(h.Config.Node.DataDir, "assay.db"))
	h.Restart(func(*config.Config) {})
	h.WaitReady()
	interlock("SN-1", http.StatusOK)
	interlock("SN-2", http.StatusConflict)

	if err := server.Kill(); err != nil {
		t.Fatal(err)
	}
	interlock("SN-1", http.StatusServiceUnavailable)
	if status, _, body := h.Get("/metrics", nil); status != http.StatusOK {
		t.Errorf("metrics without the database: got %d %s", status, body)
	}
	if err := server.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	measure("SN-3", h.good())
	nodetest.Until(t, "the node has its lease again", func() error {
		if got, _, body := h.Get("/v1/interlock?line=line-1&station=aoi&serial=SN-3", nil); got != http.StatusOK {
			return fmt.Errorf("%d %s", got, body)
		}
		return nil
	})
}

func TestRecordConfigIsChecked(t *testing.T) {
	for want, change := range map[string]func(*config.Config){
		"verify-full":                            func(c *config.Config) { c.Record.URL = "postgres://assay@db1/assay" },
		"without record.url":                     func(c *config.Config) { c.Record.PasswordFile = "password" },
		"share one PostgreSQL":                   func(c *config.Config) { c.Cluster.Join = []string{"127.0.0.1:7072"} },
		"remove cluster.join and listen.cluster": func(c *config.Config) { c.Listen.Cluster = "127.0.0.1:7072" },
	} {
		c := config.Default()
		change(&c)
		if err := c.Validate(); !holds(fmt.Sprint(err), want) {
			t.Errorf("got %v, want it to say %q", err, want)
		}
	}
}

// recordIn configures a database, with a lease that no busy machine lets run out.
func recordIn(db postgres.Config) config.Record {
	return config.Record{URL: db.URL, PasswordFile: db.PasswordFile, Lease: 30 * time.Second}
}
