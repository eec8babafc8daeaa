package binding

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

const (
	saveTimeout       = 10 * time.Second
	retryEvery        = time.Second
	restorePeriodName = "plant"
)

// restorePeriod describes the period since the last database restore. A restore starts a new restore period, and only
// bindings from the current restore period are valid.
type restorePeriod struct {
	Number int `json:"number"`
	// Marks identifies the database restore that started this period.
	Marks store.RestoreMarks `json:"marks"`
	// Recipes lists the restored recipes that have camera-specific settings. Calibrations maps each camera to its
	// latest calibration revision in the backup.
	Recipes      []string       `json:"recipes,omitempty"`
	Calibrations map[string]int `json:"calibrations,omitempty"`
}

// followRestores starts a new restore period if the database has been restored from a backup. This invalidates all
// bindings, so camera-specific values from the backup must be checked again with a known good part.
func (s *Service) followRestores(ctx context.Context) error {
	marks, err := s.store.RestoreMarks(ctx)
	if err != nil {
		return err
	}
	recipes := s.recipesWithConstants()
	s.lock()
	defer s.mu.Unlock()
	if !marks.RestoredSince(s.period.Marks) {
		return nil
	}
	next := restorePeriod{Number: s.period.Number + 1, Marks: marks, Recipes: recipes, Calibrations: map[string]int{}}
	for _, r := range s.plant.AllActive(inspection.RevisionCalibration) {
		next.Calibrations[r.Name] = r.Number
	}
	s.period = next
	s.periodSaved = false
	s.reread()
	return nil
}

// run is the service's background loop, which ends with ctx. It saves newly accepted cameras, and watches a shared
// database for restores. It makes no queries while nothing changes.
func (s *Service) run(ctx context.Context) {
	defer func() { s.endAttempt(inspection.ErrClosed) }() // unblock frames that are still in flight at shutdown
	retry := time.NewTicker(retryEvery)
	defer retry.Stop()
	for known := ""; ; {
		claimed := s.claimed.Next()
		// Every database restore changes the version of TopicChallenges, so use that as a cheap signal to check for a
		// restore.
		version := s.store.Version(store.TopicChallenges)
		if version != "" && version != known && s.followRestores(ctx) == nil {
			known = version
		}
		s.saveAll(ctx)
		select {
		case <-claimed:
		case <-retry.C:
		case <-ctx.Done():
			s.saveAll(ctx)
			return
		}
	}
}

// saveAll makes one attempt to write all unsaved state to the database. It then wakes any frames that are waiting for
// the outcome.
func (s *Service) saveAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
	defer cancel()
	s.lock()
	names := slices.Sorted(maps.Keys(s.unsaved))
	s.mu.Unlock()
	err := s.savePeriod(ctx)
	for _, name := range names {
		err = cmp.Or(err, s.save(ctx, name, nil, s.author(), "the cameras have used the recipe"))
	}
	s.endAttempt(err)
}

func (s *Service) endAttempt(err error) {
	s.lock()
	defer s.mu.Unlock()
	s.saveErr = err
	s.attempted.Notify()
}

func (s *Service) author() string { return "node " + s.store.DB().NodeName }

// savePeriod saves s.period, which records the last database restore, unless it is already saved. A restore matters
// only to calibrations and to recipes with camera-specific settings, so nothing is saved until one of those exists.
func (s *Service) savePeriod(ctx context.Context) error {
	base := s.plant.Active(inspection.RevisionRestorePeriod, restorePeriodName).Number
	s.lock()
	e := s.period
	saved := s.periodSaved
	s.mu.Unlock()
	if saved || len(e.Calibrations) == 0 && len(s.recipesWithConstants()) == 0 {
		return nil
	}
	c := inspection.ConfigChange{
		Kind:   inspection.RevisionRestorePeriod,
		Name:   restorePeriodName,
		Base:   base,
		Author: s.author(),
	}
	c.Reason = "a backup was restored, so known parts must confirm the tools again"
	if e.Number == 0 {
		c.Reason = "the restores before the first binding ask for no known part"
	}
	return s.submit(ctx, c, e)
}

// save stores which cameras may use the named recipe's tools, by adding s.unsaved[name] and `confirmed` to the stored
// ledger. The write is a compare-and-swap, because two nodes may try to bind a tool to different cameras at once, and
// only one may succeed.
func (s *Service) save(ctx context.Context, name string, confirmed ledger, by, reason string) error {
	s.saving.Lock()
	defer s.saving.Unlock()
	if err := s.savePeriod(ctx); err != nil {
		return err
	}
	for {
		active := s.plant.Active(inspection.RevisionBinding, name)
		stored := s.decode(active)
		s.lock()
		unsaved := s.unsaved[name]
		s.mu.Unlock()
		c := inspection.ConfigChange{Kind: inspection.RevisionBinding, Name: name, Base: active.Number}
		c.Author = by
		c.Reason = reason
		err := s.submit(ctx, c, stored.with(unsaved).replacing(confirmed))
		if err == nil {
			s.settle(name, len(unsaved), unsaved.where(stored.preempts))
		}
		if !errors.Is(err, inspection.ErrStale) || ctx.Err() != nil {
			return err
		}
	}
}

// settle removes the n entries that have just been saved from s.unsaved[name].
//
// `lost` contains the entries that lost a race to become the recipe's first camera. If such a camera has already
// inspected parts, settle warns the user to check those parts.
func (s *Service) settle(name string, n int, lost ledger) {
	s.lock()
	defer s.mu.Unlock()
	if len(lost) > 0 && s.provisional[name] {
		warning := inspection.Problemf("BINDING_CONFLICT",
			"camera %s has used recipe %q since %s without the database, but another camera was "+
				"first: check the parts that it has passed since then",
			lost[0].Camera, name, lost[0].At.Format(time.RFC3339)).
			With("camera", lost[0].Camera).With("recipe", name).With("since", lost[0].At)
		s.log.Error("two cameras were each bound as a recipe's first camera", "warning", warning.Text)
		s.conflicts = append(s.conflicts, warning)
	}
	if s.unsaved[name] = s.unsaved[name][n:]; len(s.unsaved[name]) == 0 {
		delete(s.unsaved, name)
		delete(s.provisional, name)
	}
	s.reread()
}

// submit encodes body as JSON and submits the change. The JSON is indented, because the audit log shows a line diff.
func (s *Service) submit(ctx context.Context, c inspection.ConfigChange, body any) (err error) {
	if c.Body, err = json.MarshalIndent(body, "", " "); err != nil {
		return err
	}
	c.Digest = fmt.Sprintf("%x", sha256.Sum256(c.Body))
	_, err = s.plant.Submit(ctx, c)
	return err
}
