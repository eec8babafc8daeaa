// Package beltteach teaches a product's belt from a video, and tests a changed belt on a clip of that video.
//
// A person marks the parts in a few frames. The package has a detector taught from them, follows the parts through the
// video with the camera agent's own code, and proposes the belt's settings. Once the person accepts them, the windows of
// the video join the product's collection, without a label. Teaching the product's checks is left to package collection.
package beltteach

import (
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

const (
	// maxVideos limits the disk space that the videos take. A further video displaces the one that was used longest ago.
	maxVideos = 4
	// keepFor is how long a video is kept after its last use.
	keepFor = time.Hour
)

// Engine runs a belt's detector. It is implemented by inference.Engine.
type Engine interface {
	Prepare(context.Context, *inspection.Recipe) (inspection.ModelRef, error)
	Release(*inspection.Recipe, inspection.ModelRef)
	FindParts(context.Context, inspection.Job) (inspection.BeltSighting, error)
}

// Catalog reads and amends recipes. It is implemented by catalog.Catalog.
type Catalog interface {
	Version(ctx context.Context, name, draftID string) (draft.Version, error)
	Amend(ctx context.Context, v draft.Version, a draft.Amendment) (draft.Draft, error)
}

// Deps holds the dependencies of a Service.
type Deps struct {
	Engine  Engine
	Catalog Catalog
	Learner *teach.Service
	Sets    *testset.Service
	Models  *models.Repository
	// RemoveModel removes a version that has only served for a proposal.
	RemoveModel func(context.Context, inspection.Activation) error
	Log         *slog.Logger
}

// Service keeps the videos from which belts are being taught. It is safe for concurrent use.
type Service struct {
	deps Deps

	mu     sync.Mutex
	videos map[string]*video
	// clipCounts caches the number of parts that a belt records in a clip, because the page asks the gate repeatedly.
	clipCounts map[string]int
}

// New returns a Service. It starts no goroutines.
func New(deps Deps) *Service {
	return &Service{deps: deps, videos: map[string]*video{}, clipCounts: map[string]int{}}
}

// explained returns an error of the given kind, for which the page has a sentence.
func explained(kind error, p inspection.Problem) error {
	return &inspection.ProblemError{Kind: kind, Problem: p}
}

// keep gives a video its ID, and keeps the video for later requests.
func (s *Service) keep(ctx context.Context, v *video) {
	v.id = rand.Text()
	v.used = time.Now()
	s.mu.Lock()
	s.videos[v.id] = v
	oldest := v.used
	if len(s.videos) <= maxVideos {
		oldest = time.Time{}
	}
	for _, other := range s.videos {
		if other.used.Before(oldest) {
			oldest = other.used
		}
	}
	s.mu.Unlock()
	s.dropUsedUntil(ctx, oldest)
}

// video returns the video with the given ID, or inspection.ErrNotFound.
func (s *Service) video(id string) (*video, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.videos[id]
	if v == nil {
		return nil, explained(inspection.ErrNotFound, inspection.Problemf("BELT_VIDEO_GONE", "this node does not "+
			"have the video, because it keeps one only for an hour and until a restart: choose the video again"))
	}
	v.used = time.Now()
	return v, nil
}

// dropUsedUntil deletes the videos that have not been used after the given time.
func (s *Service) dropUsedUntil(ctx context.Context, limit time.Time) {
	var dropped []*video
	s.mu.Lock()
	for id, v := range s.videos {
		if !v.used.After(limit) {
			dropped = append(dropped, v)
			delete(s.videos, id)
		}
	}
	s.mu.Unlock()
	for _, v := range dropped {
		v.working.Lock()
		s.removeAttempt(ctx, v)
		v.close()
		v.working.Unlock()
	}
}

// removeAttempt removes the version of the detector that has served for a video's proposals. The caller must hold
// v.working.
func (s *Service) removeAttempt(ctx context.Context, v *video) {
	a := v.attempt
	if v.attempt = nil; a == nil || ctx.Err() != nil {
		return
	}
	err := s.deps.RemoveModel(ctx, inspection.Activation{
		Model:  a.detector.Name,
		To:     a.detector.Version,
		By:     a.by,
		Reason: "it has only served for the proposal of a belt",
	})
	if err != nil {
		s.deps.Log.Info("an attempt at a belt's detector is kept", "model", a.detector.Label(), "reason", err)
	}
}

// expireVideos deletes the videos that nobody uses any more, and all videos once ctx ends.
func (s *Service) expireVideos(ctx context.Context) {
	for syncutil.Sleep(ctx, time.Minute) {
		s.dropUsedUntil(ctx, time.Now().Add(-keepFor))
	}
	s.dropUsedUntil(ctx, time.Now())
}
