package learn

import (
	"context"
	"errors"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

func (p *serviceFixture) labelBad(id, checksum string) {
	it := inspection.TestItem{ID: id, Kind: inspection.TestDefect, Pinned: true}
	it.Image.XXH128 = checksum
	p.ownSet = append(p.ownSet, it)
}

func TestImagesLabelledBadAreNotLearnedAsGood(t *testing.T) {
	p := newServiceFixture(t)
	p.decide("b1", inspection.FalseCall)
	p.labelBad("b1", "")
	if r := p.learn(OutcomeTooFew); r.Disputed != 1 {
		t.Errorf("got %+v, want the false call disputed", r)
	}
	p.labelBad("a1", "")
	m, err := p.deps.Models.Get("part", p.learn(OutcomeCorrected).Version)
	p.check(err)
	if images := m.TrainingImages(); len(images) != 1 || images[0].File != "good/first.png" {
		t.Errorf("got %+v, want only the image that is still good", images)
	}
}

func TestBadLabelSparesOtherRegionsOnlyIfTheDefectIsKnown(t *testing.T) {
	p := newServiceFixture(t)
	part, err := p.product("part")
	p.check(err)
	p.labelBad("file", "checksum")
	p.labelBad("real", "")
	p.labelBad("cleared", "")
	frames := []frame{frameOf("real", "", inspection.RealDefect), frameOf("cleared", "", inspection.FalseCall)}
	for i := range frames {
		frames[i].Region = "left"
		frames[i].label = good
	}
	base := models.Training{Images: []models.TrainingImage{{File: "f", Region: "left", Part: []string{"checksum"}}}}
	bad, err := p.applyBadLabels(t.Context(), part, base, frames)
	p.check(err)
	if got := newPlanWithout(bad, base, frames); got.retracted != 1 || ids(got.add) != "real" {
		t.Errorf("got %d retracted and %q added, want 1 and real", got.retracted, ids(got.add))
	}
	if err := p.checkTraining(t.Context(), part, base); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("a proposal that has learned the file as good: got %v", err)
	}
}

// scrappedFile says that the item "scrapped" shows a bad part.
type scrappedFile struct{ TestSets }

func (scrappedFile) ShowBadParts(context.Context, []inspection.TestItem) (map[string]bool, error) {
	return map[string]bool{"scrapped": true}, nil
}

func TestFileOfAScrappedPartIsNotTaughtAsGood(t *testing.T) {
	s := New(Deps{TestSets: scrappedFile{}})
	items := []inspection.TestItem{{ID: "fine"}, {ID: "scrapped"}}
	var files []frame
	for _, it := range items {
		f := frame{item: &it, file: it.ID, label: good, usable: true}
		f.ID = inspection.ResultID(it.ID)
		files = append(files, f)
	}
	err := s.markBadCopies(t.Context(), files, []string{"part"})
	if got := newPlan(models.Training{}, files); err != nil || ids(got.add) != "fine" || len(got.disputedFiles) != 1 {
		t.Errorf("learning: got %+v, %v; want one file added and one named", got, err)
	}
}
