package store_test

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestSeenBefore(t *testing.T) { testSeenBefore(t, store.Config{}) }

func TestIntegrationSeenBefore(t *testing.T) { testSeenBefore(t, sharedConfig(t)) }

func testSeenBefore(t *testing.T, cfg store.Config) {
	s := openWith(t, cfg, prometheus.NewRegistry())
	first := storetest.Key(0)
	second := first
	second.Session = "second"
	start := time.Now()
	save := func(key inspection.FrameKey, hoursAgo time.Duration) {
		noError(t, s.SaveSeen(t.Context(), map[inspection.FrameKey]time.Time{key: start.Add(-hoursAgo * time.Hour)}))
	}
	want := func(key inspection.FrameKey, hoursAgo time.Duration) {
		t.Helper()
		seen, err := s.SeenBefore(t.Context(), key)
		noError(t, err)
		if seen.IsZero() != (hoursAgo == 0) || hoursAgo > 0 && start.Sub(seen).Round(time.Hour) != hoursAgo*time.Hour {
			t.Errorf("session %s: got %v, want %d hours ago", key.Session, seen, hoursAgo)
		}
	}
	want(first, 0)
	save(first, 5)
	save(first, 4)
	want(first, 0)
	want(second, 4)
	save(second, 3)
	save(second, 2)
	save(first, 4) // from a node that was cut off
	want(second, 4)
}
