package delivery_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/delivery"
)

func recordParts(t *testing.T, s delivery.SQLStore, n int) (messages []string) {
	t.Helper()
	for i := range n {
		record(t, s, fmt.Sprint("SN-", i), inspection.Pass)
		messages = append(messages, fmt.Sprint("SN-", i, " PASS"))
	}
	return messages
}

func TestThrottledPartsAllArriveWithoutDeadLetters(t *testing.T) {
	for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable} {
		s := open(t, t.TempDir())
		m := newMES(t)
		m.retryAfter = "0"
		_, stop := startOutbox(t, s, m, trace.RunQuery{})
		stop()
		want := recordParts(t, s, 40)
		// The receiver throttles every third request.
		requests := 0
		m.setAnswer(func(string) int {
			if requests++; requests%3 == 0 {
				return status
			}
			return http.StatusNoContent
		})
		o, _ := startOutbox(t, s, m, trace.RunQuery{})
		waitForStatus(t, o, func(d delivery.Status) bool {
			if d.Refused > 0 {
				t.Fatalf("status %d made a dead letter", status)
			}
			return d.Behind == 0
		})
		m.waitForExactly(want...)
	}
}

func TestRetryAfterPausesTheWholeConsumer(t *testing.T) {
	s := open(t, t.TempDir())
	m := newMES(t)
	_, stop := startOutbox(t, s, m, trace.RunQuery{})
	stop()
	recordParts(t, s, 40)
	m.retryAfter = "3600"
	m.setAnswer(func(string) int { return http.StatusServiceUnavailable })
	o, _ := startOutbox(t, s, m, trace.RunQuery{})
	requests := func() (n int) {
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, tries := range m.tries {
			n += tries
		}
		return n
	}
	waitForStatus(t, o, func(delivery.Status) bool { return requests() > 0 })
	recordParts(t, s, 40) // Meanwhile a consumer that is not paused would send them all.
	if n := requests(); n > 8 {
		t.Errorf("got %d requests, want only those that were under way", n)
	}
}

func TestOneThrottledPartDoesNotSilenceAConsumer(t *testing.T) {
	s := open(t, t.TempDir())
	m := newMES(t)
	m.setAnswer(func(serial string) int {
		if serial == "stuck" {
			return http.StatusTooManyRequests
		}
		return http.StatusNoContent
	})
	o, _ := startOutbox(t, s, m, trace.RunQuery{})
	record(t, s, "stuck", inspection.Pass)
	waitForStatus(t, o, func(d delivery.Status) bool { return strings.Contains(d.LastError, "429") })
	m.waitForExactly(recordParts(t, s, 20)...)
}

func TestRefusedPartHasItsSerialAndTheAnswer(t *testing.T) {
	s := open(t, t.TempDir())
	m := newMES(t)
	m.setAnswer(func(serial string) int {
		if serial == "SN-X" {
			return http.StatusUnprocessableEntity
		}
		return http.StatusNoContent
	})
	o, _ := startOutbox(t, s, m, trace.RunQuery{})
	record(t, s, "SN-X", inspection.Pass)
	status := waitForStatus(t, o, func(d delivery.Status) bool {
		record(t, s, fmt.Sprint("other-", seq), inspection.Pass)
		return d.Refused == 1
	})
	got := status.Latest[0]
	if got.Serial != "SN-X" || got.Answer != "unknown serial for token T0P" || strings.Contains(got.Error, "T0P") {
		t.Errorf("got %+v", got)
	}
}
