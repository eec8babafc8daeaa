package postgres_test

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/sim/pgserver"
)

func TestIntegrationAPromotedReplicaIsFoundBehindASilentHost(t *testing.T) {
	if testing.Short() {
		t.Skip("needs PostgreSQL")
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	primary, err := pgserver.Start(t.Context(), "fsync=off")
	must(err)
	defer primary.Close()
	replica, err := primary.StartReplica(t.Context())
	must(err)
	defer replica.Close()
	url := strings.Replace(primary.URL("postgres"), primary.Addr(), primary.Addr()+","+replica.Addr(), 1)
	db := postgres.Open(postgres.Config{URL: url + "&connect_timeout=3600", PasswordFile: primary.PasswordFile()}, 1,
		time.Minute)
	defer db.Close()
	ask := func() error { return db.QueryRowContext(t.Context(), "SELECT 1").Scan(new(int)) }

	must(ask())
	must(primary.Kill())
	if err := ask(); !errors.Is(err, inspection.ErrNotReady) {
		t.Fatalf("with only a standby: got %v, want ErrNotReady", err)
	}
	silent, err := net.Listen("tcp", primary.Addr())
	must(err)
	defer silent.Close()
	must(replica.Promote(t.Context()))
	must(ask())
}
