package store

import (
	"errors"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

func TestIntegrationAChangeStampsOnlyItsTopic(t *testing.T) {
	db := pgtest.Database(t)
	ctx := t.Context()
	writer := openOn(t, db)
	reader := openOn(t, db)
	var journal *Journal
	renewed := func() error {
		before := journal.RenewedForTest()
		poll.Until(t, "the lease is renewed", func() error {
			if journal.RenewedForTest() == before {
				return errors.New("not yet")
			}
			return nil
		})
		return journal.Commit(ctx, newParts(1, 1))
	}
	topics := []Topic{
		TopicAlarms, TopicClockOffsets, TopicConfig, TopicJobOrders, TopicSharedRecords, topicClockBreaks, topicCluster,
	}
	sql := func(text string) func() error {
		return func() error { return writer.ExecForTest(ctx, text) }
	}
	for _, c := range []struct {
		what  string
		topic Topic
		do    func() error
	}{
		{"a node starts", topicCluster, func() (err error) {
			journal, err = OpenJournal(ctx, JournalConfig{Lease: time.Minute}, writer, prometheus.NewRegistry())
			return err
		}},
		{"it renews its lease and ships", "", renewed},
		{"it stops", topicCluster, func() error { return journal.Close(ctx) }},
		{"it is forgotten", topicCluster, func() error { return writer.Forget(ctx, "a", "Li") }},
		{"a camera moves", topicCluster, sql("UPDATE registrations SET moved = 1")},
		{"an alarm", TopicAlarms, func() error {
			return writer.DB().Transact(ctx, func(t *Tx) error { return t.RecordAlarms([]alarm.Alarm{{ID: "x"}}) })
		}},
		{"an empty checkpoint", "", sql("INSERT INTO alarm_checkpoints VALUES ('lines', '', '', '', '')")},
		{"a checkpoint", TopicAlarms, sql("UPDATE alarm_checkpoints SET token = 'x'")},
		{"a clock offset", TopicClockOffsets, func() error {
			return writer.SaveClockOffsets(ctx, map[inspection.CameraName]time.Duration{{}: 1})
		}},
		{"a revision", TopicConfig, func() error {
			return writer.RestoreRevisions(ctx, inspection.ConfigRevision{Kind: "recipe", Number: 1, Body: []byte("x")})
		}},
		{"a job order", TopicJobOrders, func() error {
			_, err := writer.AddJobOrder(ctx, inspection.JobOrder{Line: "l", Station: "s"})
			return err
		}},
		{"a key", TopicSharedRecords, func() error {
			_, err := writer.SaveSharedRecords(ctx, inspection.SharedRecord{Count: 1, Body: []byte("x")})
			return err
		}},
		{"an epoch", topicClockBreaks, sql("INSERT INTO epochs VALUES (1, 1)")},
	} {
		before, err := reader.pollChanges(ctx, reader.nodePool.db, "")
		noError(t, errors.Join(err, c.do()))
		after, err := reader.pollChanges(ctx, reader.nodePool.db, "")
		noError(t, err)
		for _, topic := range topics {
			if got := before.version(topic) != after.version(topic); got != (topic == c.topic) {
				t.Errorf("%s: topic %s changed: got %v, want %v", c.what, topic, got, !got)
			}
		}
	}
}

// commitOverduePart stores a part that has only one of its two required views. The wait for the second view timed out
// an hour ago.
func commitOverduePart(t *testing.T, s *Store) {
	t.Helper()
	late := newParts(1, 1)
	late[0].Received = time.Now().Add(-time.Hour)
	late[0].Frame.View = "top"
	late[0].Part = inspection.PartSpec{Views: []string{"top", "bottom"}, Timeout: time.Second}
	past := s.Now().Add(-time.Hour)
	late[0].At = inspection.CaptureTime{Earliest: past, Taken: past, Latest: past, Received: past}
	noError(t, s.Commit(t.Context(), late))
}

func wantClosedParts(t *testing.T, s *Store, want int) {
	t.Helper()
	if closed, err := s.CloseRuns(t.Context()); err != nil || closed != want {
		t.Errorf("got %d closed parts, %v; want %d", closed, err, want)
	}
}

func TestIntegrationAPartThatArrivesOverdueIsClosed(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	wantClosedParts(t, s, 0)
	commitOverduePart(t, s)
	wantClosedParts(t, s, 1)
}

func TestIntegrationNoPartIsClosedWhileItsViewMayBeInTheBacklog(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	commitOverduePart(t, s)
	behind := &Journal{last: 2, shipped: 1, caughtUp: time.Now().Add(-time.Hour)}
	s.w.journal.Store(behind)
	wantClosedParts(t, s, 0)
	s.w.journal.Store(nil)
	wantClosedParts(t, s, 1)
}
