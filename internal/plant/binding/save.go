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
	saveTimeout = 10 * time.Second
	retryEvery  = time.Second
	epochName   = "plant"
)

// epoch is the period between two restores. Only the bindings of the present epoch hold.
type epoch struct {
	Number int                `json:"number"`
	Marks  store.RestoreMarks `json:"marks"` // of the database when the epoch began
	// Recipes and Calibrations say what the backup had: the recipes with constants, and each camera's last revision.
	Recipes      []string       `json:"recipes,omitempty"`
	Calibrations map[string]int `json:"calibrations,omitempty"`
}

// followRestores begins an epoch if the database was restored. With isUpgrade it only notes the database's marks,
// because the plant has gone on producing since the restores under an earlier release.
func (s *Service) followRestores(ctx context.Context, isUpgrade bool) error {
	marks, err := s.store.RestoreMarks(ctx)
	if err != nil {
		return err
	}
	recipes := s.recipesWithConstants()
	s.lock()
	defer s.mu.Unlock()
	if !marks.RestoredSince(s.epoch.Marks) {
		return nil
	}
	next := epoch{Marks: marks, Calibrations: map[string]int{}}
	if !isUpgrade {
		next.Number = s.epoch.Number + 1
		next.Recipes = recipes
		for _, r := range s.plant.AllActive(inspection.RevisionCalibration) {
			next.Calibrations[r.Name] = r.Number
		}
	}
	s.epoch = next
	s.epochSaved = false
	s.reread()
	return nil
}

// run saves this node's bindings, and watches a shared database for a restore, until ctx ends. While nothing changes,
// it sends no statement.
func (s *Service) run(ctx context.Context) {
	defer func() { s.endAttempt(inspection.ErrClosed) }() // frames that are being drained must not wait
	retry := time.NewTicker(retryEvery)
	defer retry.Stop()
	for known := ""; ; {
		claimed := s.claimed.Next()
		version := s.store.Version(store.TopicChallenges) // a restore changes this topic
		if version != "" && version != known && s.followRestores(ctx, false) == nil {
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

// saveAll makes one attempt to write what only this node knows, and wakes the frames that wait for it.
func (s *Service) saveAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
	defer cancel()
	s.lock()
	names := slices.Sorted(maps.Keys(s.unsaved))
	s.mu.Unlock()
	err := s.saveEpoch(ctx)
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

// saveEpoch writes a new epoch, as soon as the plant has anything that an epoch concerns.
func (s *Service) saveEpoch(ctx context.Context) error {
	base := s.plant.Active(inspection.RevisionBindingEpoch, epochName).Number
	s.lock()
	e := s.epoch
	saved := s.epochSaved
	s.mu.Unlock()
	if saved || len(e.Calibrations) == 0 && len(s.recipesWithConstants()) == 0 {
		return nil
	}
	c := inspection.ConfigChange{Kind: inspection.RevisionBindingEpoch, Name: epochName, Base: base, Author: s.author()}
	c.Reason = "a backup was restored, so known parts must confirm the tools again"
	if e.Number == 0 {
		c.Reason = "the restores before the first binding ask for no known part"
	}
	return s.submit(ctx, c, e)
}

// save adds this node's unsaved bindings of a recipe, and the confirmed ones, to those in the database. The revision's
// base works as a compare-and-swap, so of two nodes that bind different cameras at once, only one succeeds.
func (s *Service) save(ctx context.Context, name string, confirmed ledger, by, reason string) error {
	s.saving.Lock()
	defer s.saving.Unlock()
	if err := s.saveEpoch(ctx); err != nil {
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
		err := s.submit(ctx, c, stored.with(slices.Concat(unsaved, confirmed)))
		if err == nil {
			s.settle(name, len(unsaved), unsaved.where(stored.preempts))
		}
		if !errors.Is(err, inspection.ErrStale) || ctx.Err() != nil {
			return err
		}
	}
}

// settle forgets the first n unsaved bindings of a recipe. lost are those of them that another camera has preempted.
func (s *Service) settle(name string, n int, lost ledger) {
	s.lock()
	defer s.mu.Unlock()
	if len(lost) > 0 && s.provisional[name] {
		warning := fmt.Sprintf("camera %s has used recipe %q since %s without the database, but another camera was "+
			"first: check the parts that it has passed since then",
			lost[0].Camera, name, lost[0].At.Format(time.RFC3339))
		s.log.Error("two cameras took themselves for a recipe's first", "warning", warning)
		s.conflicts = append(s.conflicts, warning)
	}
	if s.unsaved[name] = s.unsaved[name][n:]; len(s.unsaved[name]) == 0 {
		delete(s.unsaved, name)
		delete(s.provisional, name)
	}
	s.reread()
}

// submit completes a change with its body. The body is indented, because the audit log shows the lines that differ.
func (s *Service) submit(ctx context.Context, c inspection.ConfigChange, body any) (err error) {
	if c.Body, err = json.MarshalIndent(body, "", " "); err != nil {
		return err
	}
	c.Digest = fmt.Sprintf("%x", sha256.Sum256(c.Body))
	_, err = s.plant.Submit(ctx, c)
	return err
}
