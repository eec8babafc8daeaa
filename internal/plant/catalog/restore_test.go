package catalog

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir/datadirtest"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// sharedDatabase simulates PostgreSQL, which is restored independently of the node's disk.
type sharedDatabase struct{ *store.Store }

func (sharedDatabase) OpenedRestored() bool { return false }

func TestRefusedFileStaysADraftThroughARestore(t *testing.T) {
	if testing.Short() {
		t.Skip("it opens ten stores")
	}
	for name, shared := range map[string]bool{"the database": true, "the data directory": false} {
		t.Run(name, func(t *testing.T) {
			s := gated{&versionsFixture{fixture: newFixture(t, 0)}, &fakeGate{}}
			original := t.TempDir()
			backup := t.TempDir()
			run := func(dir string, during func()) {
				st, err := store.Open(t.Context(), store.Config{Dir: dir}, s.log, prometheus.NewRegistry())
				s.must(err)
				defer st.Close()
				var db revisions.Database = st
				if shared {
					db = sharedDatabase{st}
					dir = original
				}
				plant, err := revisions.Open(t.Context(), db, filepath.Join(dir, "revisions"), s.log)
				s.must(err)
				s.Catalog = New(s.cfg, s.engine, s.models, st, plant, s.log)
				s.SetGate(s.gate)
				defer s.start()()
				during()
			}
			staysADraft := func() {
				s.waitFor("the file is decided", func() bool { return len(s.warnings()) > 0 || s.history() > 1 })
				if s.history() > 1 {
					t.Fatal("the refused file was released")
				}
				s.waitForWarning("its edit is kept as draft")
			}

			s.write("1s")
			run(original, func() { s.waitFor("revision 1 is active", func() bool { return s.revision() == 1 }) })
			s.must(datadirtest.Copy(t.Context(), original, backup))
			s.write("20s")
			s.gate.defects = true
			run(original, staysADraft)
			s.gate.defects = false // The backup lacks the confirmed defects that blocked the edit.
			run(backup, staysADraft)
			run(backup, func() {
				staysADraft()
				drafts, err := s.store.Drafts(t.Context(), false, 0, 10)
				s.must(err)
				_, err = s.Release(t.Context(), drafts[0], draft.ReleaseRequest{By: "bob", Reason: "a test"})
				s.must(err)
				s.waitFor("it is released", func() bool { return s.history() == 2 && len(s.warnings()) == 0 })
				s.write("3s")
				s.waitFor("the next edit needs no person", func() bool { return s.history() == 3 })
			})
		})
	}
}

func TestFileThatAnotherNodeRefusedStaysADraft(t *testing.T) {
	edit := func(defects bool, restored []inspection.AuditEntry) []inspection.AuditEntry {
		s := gated{&versionsFixture{fixture: newFixture(t, 0)}, &fakeGate{}}
		st := storetest.Open(t, t.TempDir())
		plant, err := revisions.Open(t.Context(), st, t.TempDir(), s.log)
		s.must(err)
		s.must(st.AppendAudit(t.Context(), restored...))
		for _, budget := range []string{"1s", "20s"} {
			s.write(budget)
			s.Catalog = New(s.cfg, s.engine, s.models, st, plant, s.log)
			s.SetGate(s.gate)
			before := s.history()
			stop := s.start()
			s.waitFor("the file is decided", func() bool {
				return s.history() > before || strings.Contains(fmt.Sprint(s.warnings()), "kept as draft")
			})
			stop()
			s.gate.defects = defects
		}
		if s.history() != 1 {
			t.Fatalf("got %d revisions, want the edit to stay a draft", s.history())
		}
		refusals, err := st.AuditEntries(t.Context(), inspection.AuditQuery{Action: "draft.refuse"})
		s.must(err)
		return refusals
	}
	edit(false, edit(true, nil))
}
