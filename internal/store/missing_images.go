package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/images"
)

// This file says which frames have no image that a person can look at, and what may still be decided about them.

// checkDecidableUnseen returns ErrRefused if the frame's latest disposition clears a defect whose image is missing. A
// false call is a statement about an image, so it is always refused. Judging the whole frame good needs a reason, such
// as that somebody has looked at the part itself.
//
// The argument `before` lists the earlier dispositions. The function compares the dispositions that are in force,
// because withdrawing a withdrawal can also clear a defect.
func (t *Tx) checkDecidableUnseen(r *resultRow, before []inspection.Disposition) error {
	wereActive := inspection.ActiveDispositions(before)
	clears := slices.ContainsFunc(inspection.ActiveDispositions(r.Dispositions), func(d inspection.Disposition) bool {
		needsImage := d.Kind == inspection.FalseCall ||
			d.Kind == inspection.JudgedGood && !hasReason(d) && r.hasStandingDefect(before)
		return needsImage && !slices.Contains(wereActive, d)
	})
	if !clears {
		return nil
	}
	why, err := t.whyImageIsMissing(r)
	if why == "" || err != nil {
		return err
	}
	return fmt.Errorf("%w: %s, so nobody can see that its defect is a false call: look at the part itself and "+
		"judge the whole part with a reason (judged_good with a comment), "+
		"or record its repair and inspect it again",
		inspection.ErrRefused, why)
}

func hasReason(d inspection.Disposition) bool { return strings.TrimSpace(d.Comment) != "" }

// hasStandingDefect reports whether the frame has a defect that nobody has dismissed, given its dispositions. The
// defect may have been called on the line, or by a containment.
func (r *resultRow) hasStandingDefect(dispositions []inspection.Disposition) bool {
	citesDefect := func(hold inspection.Disposition) bool {
		return hold.Judgement > 0 && len(r.Judgements[hold.Judgement].Called()) > 0
	}
	return r.counted.Findings[inspection.FindingCalled] > 0 ||
		slices.ContainsFunc(inspection.UnresolvedHolds(r.Judgements, dispositions), citesDefect)
}

// whyImageIsMissing says why nobody can look at a frame's image now. It returns "" if the image is stored, or is about
// to be.
func (t *Tx) whyImageIsMissing(r *resultRow) (string, error) {
	const lost = "the image is lost"
	switch im := r.Image; {
	case im.State == inspection.ImageEvicted:
		return "the image was not kept or has been deleted", nil
	case im.State == inspection.ImageLost:
		return lost, nil
	case im.Node == images.BucketNode:
		return "", nil
	}

	why := ""
	if r.Image.Node != t.imageNode {
		journals, err := selectJournals("node = $1", r.Image.Node).All(t.ctx, t)
		if err != nil {
			return "", err
		}
		isRunning := func(j journalRow) bool { return t.w.monotonic.now() < j.expires.Add(leaseGrace) }
		if len(journals) > 0 && !slices.ContainsFunc(journals, isRunning) {
			why = fmt.Sprintf("the image is on node %s, which is not running or is cut off", r.Image.Node)
		}
	} else if r.Image.State == inspection.ImageKept {
		// The record learns of a file that somebody has removed only when the image is opened.
		if _, err := os.Stat(filepath.Join(t.w.imagesDir, r.Image.Ref)); errors.Is(err, fs.ErrNotExist) {
			why = lost
		}
	}
	if why == "" {
		return "", nil
	}
	if copies, err := uploadedObjectQuery(r.ID).All(t.ctx, t); len(copies) > 0 || err != nil {
		return "", err
	}
	return why, nil
}

// losePendingImages records that the images which a node had yet to write are lost. A node does this itself when it
// starts after a crash, so this function is for a node that will not start again.
func (t *Tx) losePendingImages(node string) error {
	const query = "SELECT id FROM results WHERE image_state = 'pending' AND image_node = $1"
	ids, err := SelectValues[inspection.ResultID](query, node).All(t.ctx, t)
	if err != nil {
		return fmt.Errorf("find the pending images of node %s: %w", node, err)
	}
	for _, id := range ids {
		r, err := imageStateQuery(id).One(t.ctx, t)
		if err != nil {
			return err
		}
		if err := t.writeImageState(&r, images.StateChange{To: inspection.ImageLost}, node); err != nil {
			return err
		}
	}
	return nil
}
