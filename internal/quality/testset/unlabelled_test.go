package testset_test

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
)

func TestUnlabelledFileCountsOnlyOnceItHasALabel(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		read := func() (inspection.Image, error) {
			return testset.ImageOf(inspection.ImageInfo{Format: inspection.FormatJPEG}, []byte("crack")), nil
		}
		add := func(c testset.Change, want string) testset.Addition {
			files := []inspection.LabelledFile{{Name: "1.jpg", Defective: !c.Unlabelled, Read: read}}
			added, err := p.AddFiles(p.t.Context(), c, "", "", files)
			p.check(err)
			if len(added.Rejected) > 0 {
				p.t.Errorf("got %q, want the file accepted", added.Rejected)
			}
			_, err = p.Item(p.t.Context(), own, added.Items[0])
			p.check(err)
			p.wantItems(own, want)
			return added
		}
		unlabelled := testset.Change{Set: own, By: "eve", Unlabelled: true}
		if set := add(unlabelled, "undecided/").Set; set.Good()+set.Defective() > 0 {
			p.t.Errorf("got %+v, want neither a good nor a bad image", set)
		}
		add(testset.Change{Set: own, By: "eve", Use: inspection.UseTeaching}, "defect/teaching")
		add(unlabelled, "defect/teaching")
	})
}
