package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/store"
)

var quiet = slog.New(slog.DiscardHandler)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openDatabase(t *testing.T) *store.Store {
	db, err := store.Open(t.Context(), store.Config{Dir: t.TempDir()}, quiet, prometheus.NewRegistry())
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// testNode is a Service with its own settings file and revision log. Tests drive it directly instead of calling Run.
type testNode struct {
	*Service
	t   *testing.T
	db  *store.Store
	dir string
	// countErr is the error of countExpiring.
	countErr error
}

func startNode(t *testing.T, db *store.Store, yaml string) *testNode {
	n := &testNode{t: t, db: db, dir: t.TempDir()}
	n.write(yaml)
	n.start(n.openLog())
	return n
}

func (n *testNode) path() string { return filepath.Join(n.dir, "assay.yaml") }

func (n *testNode) write(yaml string) { must(n.t, os.WriteFile(n.path(), []byte(yaml), 0o600)) }

func (n *testNode) openLog() *revisions.Log {
	log, err := revisions.Open(n.t.Context(), n.db, n.dir, quiet)
	must(n.t, err)
	return log
}

func (n *testNode) start(log *revisions.Log) {
	cfg, err := config.LoadToRun(n.path(), nil, []string{"record.url=postgres://assay@localhost/assay"})
	must(n.t, err)
	n.Service, err = Open(n.t.Context(), log, cfg, n.countExpiring, quiet)
	must(n.t, err)
}

// countExpiring pretends that each period, unless it is 0, selects as many results or images as it has days.
func (n *testNode) countExpiring(_ context.Context, periods config.Retention) (results, images int64, err error) {
	return int64(periods.Days), int64(periods.PassImageDays + periods.ImageDays), n.countErr
}

func (n *testNode) tick() {
	must(n.t, n.plant.Sync(n.t.Context()))
	n.file.scan()
	n.submitFile(n.t.Context())
}

func (n *testNode) edit(yaml string) {
	n.write(yaml)
	n.tick()
	n.tick()
}

// expect checks the value and revision of retention.days. It also checks that the node has exactly one warning or note,
// containing says, or none if says is empty.
func (n *testNode) expect(days, revision int, says string) {
	n.t.Helper()
	must(n.t, n.plant.Sync(n.t.Context()))
	n.submitFile(n.t.Context())
	v := n.Current()
	if v.Retention.Days != days || v.Revisions["retention"] != revision {
		n.t.Fatalf("got %d days in revision %d, want %d in %d",
			v.Retention.Days, v.Revisions["retention"], days, revision)
	}
	lines := slices.Concat(inspection.ProblemTexts(n.Warnings()), n.Notes())
	if len(lines) != min(len(says), 1) || !strings.Contains(fmt.Sprint(lines), says) {
		n.t.Fatalf("got the status %q, want %q", lines, says)
	}
}

func (n *testNode) apply(yaml string, base int, deleteHistory bool) error {
	req := inspection.SettingsRequest{Author: "anna", Reason: "test", DeleteHistory: deleteHistory}
	_, _, err := n.Apply(n.t.Context(), req, inspection.SettingsText{YAML: []byte(yaml), Base: base})
	return err
}

func TestLaterNodeSubmitsNothing(t *testing.T) {
	db := openDatabase(t)
	first := startNode(t, db, "")
	later := startNode(t, db, "retention: {days: 1}")
	later.expect(0, 1, "is not used")
	later.start(later.openLog())
	later.expect(0, 1, "assay settings export retention")
	later.edit("retention: {days: 2}")
	later.expect(0, 1, "is refused")
	first.expect(0, 1, "")

	later.edit(string(later.Active()[5].Body))
	later.expect(0, 1, "")
	later.edit("retention: {image_days: 100}")
	first.expect(0, 2, "")
}

func TestOneOfTwoFirstNodesSuppliesAllSections(t *testing.T) {
	db := openDatabase(t)
	slow := &testNode{t: t, db: db, dir: t.TempDir()}
	slow.write("retention: {days: 1}")
	stillEmpty := slow.openLog()
	startNode(t, db, "parts: {no_read: [x]}")
	slow.start(stillEmpty)
	slow.expect(0, 1, "is not used")
	if got := slow.Current().Parts.NoRead; !slices.Equal(got, []string{"x"}) {
		t.Errorf("got no_read %q, want that of the other node", got)
	}
}

func TestEditsOfTheFile(t *testing.T) {
	db := openDatabase(t)
	a := startNode(t, db, "")
	b := startNode(t, db, "")
	b.edit("retention: {days: 30}")
	must(t, a.apply("retention: {days: 30}", 1, true))
	b.expect(30, 2, "")
	a.edit("retention: {days: 5}")
	// The edit is refused, because node a's file was not based on the current revision, 2.
	a.expect(30, 2, "is refused")
	a.edit("")

	b.write("retention:\n  days: 3")
	b.tick()
	b.expect(30, 2, "")
	b.edit("retention:\n  days: 365")
	b.expect(365, 3, "")
	b.edit("retention: {days: 7")
	b.expect(365, 3, "changes nothing")
	b.edit("retention: {days: -7}")
	b.expect(365, 3, "negative")
	must(t, os.Remove(b.path()))
	b.tick()
	b.tick()
	b.expect(365, 3, "does not exist")
	b.edit("retention:\n  # days: 365\n")
	b.expect(365, 3, "")
	b.edit("log: {level: debug}")
	b.expect(365, 3, "(log.level): restart")

	b.write("retention: {days: 0}") // Edit the file while node b is off.
	b.start(b.openLog())
	a.expect(0, 4, "")
	must(t, a.apply("retention: {days: 90}", 4, true))
	b.start(b.openLog())
	b.expect(90, 5, "contains revision 4")
	b.write("retention: {days: 10}")
	b.start(b.openLog())
	b.expect(90, 5, "is refused")
}

func TestAShorterRetentionInTheFileWaitsForACommand(t *testing.T) {
	db := openDatabase(t)
	n := startNode(t, db, "retention: {days: 400, image_days: 365}")
	peer := startNode(t, db, "")
	wantPeriods := func(want config.Retention) {
		t.Helper()
		peer.tick()
		if got := peer.Current().Retention; got != want {
			t.Fatalf("got the periods %+v, want %+v", got, want)
		}
	}

	n.edit("retention: {days: 40, image_days: 365}")
	n.expect(400, 1, "'assay settings set retention.days=40 --delete-history")
	n.start(n.openLog())
	n.expect(400, 1, "retention.days goes from 400 to 40")
	n.edit("retention: {days: 400, image_days: 365}")
	n.expect(400, 1, "")

	// A key that is left out returns to its default, which is shorter. The longer period of the same edit takes effect.
	n.write("retention: {days: 500}")
	n.start(n.openLog())
	n.expect(500, 2, "set retention.image_days=90 --delete-history")
	wantPeriods(config.Retention{Days: 500, PassImageDays: 7, ImageDays: 365})

	must(t, peer.apply("retention: {days: 500}", 2, true))
	n.expect(500, 3, "")
	wantPeriods(config.Retention{Days: 500, PassImageDays: 7, ImageDays: 90})
	n.edit("retention: {days: 0}")
	n.expect(0, 4, "")
	n.edit("retention: {days: 9999}")
	n.expect(0, 4, "from no limit to 9999")
}

func TestApplyAndRollback(t *testing.T) {
	n := startNode(t, openDatabase(t), "")
	for _, c := range []struct {
		yaml          string
		base          int
		deleteHistory bool
		want          error
	}{
		{"retention: {days: 30}", 0, true, inspection.ErrStale},
		{"retention: {days: 30}", 1, false, inspection.ErrRefused},
		{"retention: {image_days: 89}", 1, false, inspection.ErrRefused},
		{"retention: {pass_image_days: 1}", 1, false, inspection.ErrRefused},
		{"retention: {days: -1}", 1, true, inspection.ErrInvalid},
		{"retention: {days: 30}", 1, true, nil},
		{"retention: {days: 30}", 1, false, nil},
		{"retention: {days: 60}", 1, false, inspection.ErrStale},
		{"retention: {days: 60, image_days: 0}", 2, false, nil},
	} {
		if err := n.apply(c.yaml, c.base, c.deleteHistory); !errors.Is(err, c.want) {
			t.Fatalf("%+v: got %v", c, err)
		}
	}
	n.expect(60, 3, "")

	req := inspection.SettingsRequest{Author: "anna", Reason: "test"}
	_, _, err := n.Apply(t.Context(), req,
		inspection.SettingsText{YAML: []byte("retention: {image_days: 0}"), Base: 3},
		inspection.SettingsText{YAML: []byte("parts: {max_runs: 1}"), Base: 7})
	if !errors.Is(err, inspection.ErrStale) {
		t.Errorf("got %v, want ErrStale", err)
	}
	if _, _, err := n.Rollback(t.Context(), req, "retention", 0, 0); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("a rollback to fewer days: got %v, want ErrRefused", err)
	}
	if _, _, err := n.Rollback(t.Context(), req, "parts", 0, 0); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("a rollback of the first revision: got %v, want ErrNotFound", err)
	}
	n.expect(60, 3, "")
	req.DeleteHistory = true
	_, _, err = n.Rollback(t.Context(), req, "retention", 0, 3)
	must(t, err)
	n.expect(30, 4, "")
	_, _, err = n.Rollback(t.Context(), req, "retention", 0, 0)
	must(t, err)
	n.expect(30, 4, "")
	_, _, err = n.Rollback(t.Context(), req, "retention", 1, 0)
	must(t, err)
	n.expect(0, 5, "")
}

func TestRevisionOfALaterVersionLeavesTheEarlierValues(t *testing.T) {
	n := startNode(t, openDatabase(t), "")
	must(t, n.apply("retention: {days: 30}", 1, true))
	c, err := n.change(config.DefaultPlant(), "retention", "a later version", "test")
	c.Base = 2
	c.Body = []byte("retention: {days: 1, except: audits}")
	_, submitErr := n.plant.Submit(t.Context(), c)
	must(t, cmp.Or(err, submitErr))
	n.start(n.openLog())
	n.expect(30, 2, "upgrade the node")
}
