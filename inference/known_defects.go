package inference

import (
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	// A product's known defects are inspected until the CPU has found wantedDefects of them. The model may miss many,
	// so at most maxKnownDefects are read.
	wantedDefects   = 3
	maxKnownDefects = 16
	// knownDefectsPeriod is how often the engine asks again while an accelerator has not yet seen a defect. A person
	// may have labelled one meanwhile, or the database may have been away.
	knownDefectsPeriod = 15 * time.Second
)

// triedImages is the set of known defects that have been inspected with a prepared recipe, by their checksums. Only
// Prepare uses it, and afterwards only Engine.followKnownDefects.
type triedImages map[uint32]bool

// auditKnownDefects inspects the product's known defects on the CPU, if a golden set has no defect to test accelerators on.
// The accelerators that run the model, or get it later, must reproduce what the CPU finds.
func (e *Engine) auditKnownDefects(ctx context.Context, in *instance) {
	if e.knownDefects == nil || !slices.ContainsFunc(in.checkedModels(), (*loadedModel).NeedsKnownDefects) {
		return
	}
	read, found := 0, 0
	for frame := range e.knownDefects(ctx, in.recipe) {
		read++
		if sum := crc32.ChecksumIEEE(frame.Image.Data.Bytes()); !in.triedDefects[sum] {
			showsDefect, err := e.audit(ctx, in, frame, inspection.PriorityBackground)
			// Only a bad image is given up, because any other error may have gone at the next attempt.
			in.triedDefects[sum] = err == nil || errors.Is(err, inspection.ErrImage)
			if showsDefect {
				found++
			}
		}
		if found == wantedDefects || read == maxKnownDefects || ctx.Err() != nil {
			return
		}
	}
}

// followKnownDefects tests unproven accelerators on the defects that become known, until the engine is closed.
func (e *Engine) followKnownDefects() {
	for syncutil.Sleep(e.running, knownDefectsPeriod) {
		var unproven []*instance
		e.mu.Lock()
		for _, in := range e.instances {
			if in.pins > 0 && slices.ContainsFunc(in.checkedModels(), (*loadedModel).IsUnproven) {
				in.jobs++
				unproven = append(unproven, in)
			}
		}
		e.mu.Unlock()
		for _, in := range unproven {
			e.auditKnownDefects(e.running, in)
			e.releaseInstance(in)
		}
	}
}
