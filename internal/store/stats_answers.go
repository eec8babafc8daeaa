package store

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
)

const (
	// maxUnsavedAnswers limits the response-time histogram rows that are buffered while the database is unreachable.
	maxUnsavedAnswers = 50_000
	// answerBatch limits the histogram rows written per transaction, because each transaction delays incoming frames.
	answerBatch = 100
)

// answerTimes buffers frames' response times until they are saved. A response time cannot be saved with its frame,
// because it is known only after the frame has been committed.
type answerTimes struct {
	mu      sync.Mutex
	unsaved statsDeltas
	dropped int
	// lights has an entry for each camera and view whose light has recently differed.
	lights map[cameraView]lightHistory
}

// ObserveAnswer adds an answer that is being sent now to the response-time statistics. It only updates memory, and
// FlushAnswerTimes saves the counts later.
func (s *Store) ObserveAnswer(job inspection.Job, a inspection.Answer) {
	if job.Frame.Simulated || a.Repeated {
		return
	}
	took := time.Since(job.Received)
	budget := time.Duration(0)
	late := int64(0)
	if !job.Deadline.IsZero() {
		budget = job.Deadline.Sub(job.Received)
		if took > budget || stats.IsLate(a.Effective.Reason) {
			late = 1
		}
	}
	received := s.WallClock().Add(-took)
	k := statsKey{
		answerStats,
		frameScope(&job.Frame, received),
		[4]any{stats.TimeBin(took), stats.TimeBin(budget)},
	}
	s.answers.mu.Lock()
	defer s.answers.mu.Unlock()
	if len(s.answers.unsaved) >= maxUnsavedAnswers {
		s.answers.dropped++
		return
	}
	s.answers.observeLight(&job.Frame, &a.Judgement, received)
	s.answers.unsaved.add(k, 1, statsDelta{
		answerCount:  1,
		answerLate:   late,
		answerBudget: budget.Microseconds(),
	})
}

// FlushAnswerTimes saves the response times collected by ObserveAnswer to the database. After an error, the unsaved
// counts are kept for the next call.
func (s *Store) FlushAnswerTimes(ctx context.Context) error {
	for more := true; more; {
		batch, dropped := s.answers.take()
		if dropped > 0 {
			s.log.Warn("answer times are missing from the statistics: too many waited for the database",
				"answers", dropped)
		}
		if len(batch) == 0 {
			break
		}
		write := func(t *Tx) error { return t.writeStats(batch) }
		if err := s.w.transactUnordered(ctx, write); err != nil {
			s.answers.putBack(batch)
			return fmt.Errorf("store: save answer times: %w", err)
		}
		more = len(batch) == answerBatch
	}
	return nil
}

func (a *answerTimes) take() (batch statsDeltas, dropped int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for k, d := range a.unsaved {
		batch.add(k, 1, d)
		if delete(a.unsaved, k); len(batch) == answerBatch {
			break
		}
	}
	dropped = a.dropped
	a.dropped = 0
	return batch, dropped
}

func (a *answerTimes) putBack(batch statsDeltas) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unsaved.merge(batch, 1)
}
