package testset_test

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/plant/draft/draftservice"
	"github.com/assay-vision/assay/models"
)

func TestDecisionsThatTheActiveVersionOrADraftHasLearnedAreNotEvicted(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		// Each version has learned the result with its number. Version 1 is active, and version 2 is in a draft.
		var versions []models.Entry
		for i, version := range []string{"1", "2", "3"} {
			m := &models.Model{}
			m.Manifest.Training.Images = []models.TrainingImage{{Result: id(uint64(i + 1))}}
			versions = append(versions, models.Entry{Name: "m", Version: version, Active: i == 0, Model: m})
		}
		p.store.SetModels(func() []models.Entry { return versions })
		d := draft.New(nil, []inspection.ModelRef{{Name: "m", Version: "2"}})
		d.Author = "ann"
		_, err := draftservice.SQLStore{Store: p.store.Store}.SaveDraft(p.t.Context(), d)
		p.check(err)
		for seq := uint64(1); seq <= 7; seq++ {
			p.inspect(seq, inspection.Fail, 100, nil)
			p.decide(seq, inspection.JudgedBad)
		}
		p.want(own, "defect:7 defect:6 defect:5 defect:2 defect:1")
	})
}
