package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/belt"
)

var errTriggerOverBelt = errors.New(
	"the product has a belt, which needs a camera that runs freely: remove the camera's trigger")

// partsOf returns the source that yields one image for each part. That is the runner itself, unless its camera runs freely
// and so may watch a belt.
func (r *runner) partsOf(s *camera.Stream) camera.Source {
	if !r.traits.freeRunning {
		return r
	}
	var logged uint64
	return belt.NewSource(r, s, belt.Config{Live: r.traits.live, OnPeriod: func(p inspection.UnobservedPeriod) {
		if p.Key.Seq != logged {
			logged = p.Key.Seq
			r.log.Warn("parts may pass unseen", "reason", p.Reason, "detail", p.Detail)
		}
	}})
}

// checkTriggerOverBelt returns an error if the camera cannot serve its product. The node judges none of its frames then.
func (c Camera) checkTriggerOverBelt(s *camera.Stream) error {
	if _, b := s.Belt(""); b != nil && c.traits().live && !c.traits().freeRunning {
		return errTriggerOverBelt
	}
	return nil
}

// searchBelt has the node look for parts in a test image. The image itself is no part, so the node would not inspect it.
func (c *checker) searchBelt(ctx context.Context, s *camera.Stream, im inspection.Image) error {
	name, b := s.Belt("")
	picture, err := belt.Decode(im)
	if err != nil {
		return err
	}
	small, err := picture.Small(b)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Wait)
	defer cancel()
	found, err := s.FindParts(ctx, inspection.Frame{Image: small, Simulated: true})
	switch {
	case err != nil:
		return fmt.Errorf("the node did not search the image for parts: %w", err)
	case found.Violation != "":
		return fmt.Errorf("the belt would be unobserved (%s): check the light and the lens", found.Violation)
	}
	parts := slices.DeleteFunc(
		found.Parts,
		func(k inspection.Candidate) bool { return k.Score < inspection.FoundScore },
	)
	c.add(OK, "node: recipe %s finds %s on the belt", name, english.Plural(len(parts), "part", ""))
	return nil
}
