package testset_test

import (
	"errors"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
)

// addFile adds a good file, and returns the ID of its item.
func (p *plant) addFile(c testset.Change, content, serial string) string {
	p.t.Helper()
	read := func() (inspection.Image, error) {
		return testset.ImageOf(inspection.ImageInfo{Format: inspection.FormatJPEG}, []byte(content)), nil
	}
	files := []inspection.LabelledFile{{Name: content + ".jpg", Serial: serial, Read: read}}
	added, err := p.AddFiles(p.t.Context(), c, "", "", files)
	p.check(err)
	return added.Items[0]
}

func (p *plant) wantUse(id string, want inspection.ImageUse) {
	p.t.Helper()
	_, items, err := p.Items(p.t.Context(), own)
	p.check(err)
	for _, it := range items {
		if it.ID == id && it.Use == want {
			return
		}
	}
	p.t.Errorf("got %+v, want item %s with the use %q", items, id, want)
}

// The page adds a file either with its label, or first without one. An engineer does both under a release rule.
func TestLabellingAFileInThePageMovesNoTestImage(t *testing.T) {
	ways := map[string]func(p *plant, content, serial string) string{
		"with its label": func(p *plant, content, serial string) string {
			c := testset.Change{Set: own, By: "eve", Use: inspection.UseTeaching, KeepUses: true}
			return p.addFile(c, content, serial)
		},
		"labelled later": func(p *plant, content, serial string) string {
			file := p.addFile(testset.Change{Set: own, By: "eve", Unlabelled: true}, content, serial)
			_, err := p.Update(p.t.Context(), byEve, []string{file}, confirm)
			p.check(err)
			return file
		},
	}
	for name, add := range ways {
		t.Run(name, func(t *testing.T) {
			onBothDatabases(t, func(p *plant) {
				p.collect("A")
				p.decide(1, inspection.JudgedGood)
				p.addFile(testset.Change{Set: own + ":golden", By: "eve"}, "golden", "")
				byCommand := p.addFile(byEve, "by command", "B")
				p.store.SetReleaseRules(successor{})

				p.wantUse(add(p, "new", ""), inspection.UseTeaching)
				p.wantUse(add(p, "golden", ""), "")
				p.wantUse(add(p, "part from the line", "A"), "")
				p.wantUse(string(id(1)), "")
				copied := add(p, "part of the command", "B")
				p.wantUse(byCommand, "")

				for _, item := range []string{string(id(1)), byCommand, copied} {
					_, err := p.Update(p.t.Context(), byEve, []string{item}, confirm)
					if !errors.Is(err, inspection.ErrForbidden) {
						p.t.Errorf("moving %s to teaching: got %v, want it left to an admin", item, err)
					}
				}
			})
		})
	}
}
