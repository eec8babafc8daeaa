package store_test

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestUnobservedPeriods(t *testing.T) { testUnobservedPeriods(t, store.Config{}) }

func TestIntegrationUnobservedPeriods(t *testing.T) { testUnobservedPeriods(t, sharedConfig(t)) }

func testUnobservedPeriods(t *testing.T, cfg store.Config) {
	s := openWith(t, cfg, prometheus.NewRegistry())
	ctx := t.Context()
	start := time.Now().Truncate(time.Hour).Add(-time.Hour)
	report := func(number uint64, from, length time.Duration, videoTime *time.Duration) {
		t.Helper()
		p := inspection.UnobservedPeriod{
			Key:       storetest.Key(number),
			From:      start.Add(from),
			Duration:  length,
			VideoTime: videoTime,
			Reason:    inspection.UnobservedImage,
			Lot:       "OLD",
		}
		noError(t, s.Commit(ctx, []inspection.Entry{{Key: p.Key, Unobserved: &p}}))
	}
	// A period's number must not be taken for a frame of this gap.
	noError(t, s.Commit(ctx, []inspection.Entry{{Gap: &inspection.Gap{Key: storetest.Key(0), First: 1, Last: 9}}}))
	report(1, -time.Minute, time.Second, new(1500*time.Millisecond))
	report(1, time.Minute, 3*time.Minute, nil)
	report(1, time.Minute, 2*time.Minute, nil) // an older report that is sent again
	report(2, 30*time.Minute, 3*time.Hour, nil)
	key := storetest.Key(0)
	_, err := s.AddJobOrder(ctx, inspection.JobOrder{Line: key.Line, Station: key.Station, Lot: "NEW"})
	noError(t, err)

	for _, c := range []struct {
		filter  stats.Query
		count   int
		minutes float64
	}{
		{stats.Query{Line: key.Line, Lot: "OLD"}, 2, 2 + 30},
		{stats.Query{Lot: "NEW"}, 1, 30},
		{stats.Query{Lines: []string{"another"}}, 0, 0},
	} {
		c.filter.From, c.filter.To = start, start.Add(time.Hour)
		sums, err := s.ReadStatistics(ctx, c.filter)
		noError(t, err)
		got := sums.Unobserved
		if got.Count != int64(c.count) || len(got.Periods) != c.count || got.Seconds != 60*c.minutes {
			t.Fatalf("%+v: got %+v, want %d periods of %v minutes", c.filter, got, c.count, c.minutes)
		}
		if c.count == 2 && (got.Periods[0].VideoSeconds != nil || *got.Periods[1].VideoSeconds != 1.5) {
			t.Errorf("got the periods %+v, want a video's time in the older one", got.Periods)
		}
	}
	changes, err := s.ChangedUnobserved(ctx, 1)
	noError(t, err)
	if len(changes) != 2 || changes[0].Number != 2 || changes[1].Number != 3 {
		t.Errorf("got the changes %+v, want the numbers 2 and 3", changes)
	}
	page, err := s.List(ctx, inspection.Query{})
	noError(t, err)
	if len(page.Results) != 1 {
		t.Errorf("got %d results, want only that of the gap", len(page.Results))
	}
}
