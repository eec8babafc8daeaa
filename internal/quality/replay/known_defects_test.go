package replay

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// imagesElsewhere is an image store that has none of the images, because they are on another node.
type imagesElsewhere struct{ asked int }

func (e *imagesElsewhere) Open(context.Context, inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	e.asked++
	return nil, inspection.ImageInfo{State: inspection.ImageKept, Node: "b"}, inspection.ErrNotFound
}

func knownDefectsOf(s *store.Store, images testset.Images) KnownDefects {
	return KnownDefects{
		Store:       testset.SQLStore{Store: s, Keeper: new(testset.Keeper)},
		Images:      images,
		Calibration: func(*inspection.Recipe, *inspection.Frame) int { return 7 },
		Log:         slog.New(slog.DiscardHandler),
	}
}

// addFiles adds images to a set. Each image is its own name, and its class is that name without the last character.
func addFiles(t *testing.T, k KnownDefects, set string, names ...string) {
	t.Helper()
	var files []inspection.LabelledFile
	for _, name := range names {
		class := name[:len(name)-1]
		image := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, []byte(name))}
		files = append(files, inspection.LabelledFile{
			Name:      name,
			Defective: class != "good",
			Class:     class,
			Read:      func() (inspection.Image, error) { return image, nil },
		})
	}
	change := testset.Change{Set: set, By: "eve"}
	_, err := testset.New(k.Store, k.Images).AddFiles(t.Context(), change, "top", "a", files)
	must(t, err)
}

func TestKnownDefectsAlternateTheirClasses(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	images := new(imagesElsewhere)
	k := knownDefectsOf(s, images)
	addFiles(t, k, "older", "dent1", "crack2", "crack1", "code_unread1", "good1")
	addFiles(t, k, "another", "stain1")
	escape := storetest.Entry(1, inspection.Pass)
	must(t, s.Commit(t.Context(), []inspection.Entry{escape}))
	id := escape.Key.ID()
	_, err := s.Dispose(t.Context(), id, inspection.Disposition{ID: "d", Kind: inspection.JudgedBad, Operator: "li"})
	must(t, err)
	_, err = k.Store.AddTestResults(t.Context(), testset.Change{Set: "boards", By: "eve"}, []inspection.ResultID{id})
	must(t, err)

	var got []string
	for f := range k.Frames(t.Context(), &inspection.Recipe{Name: "boards", Replaces: "older"}) {
		got = append(got, string(f.Image.Data.Bytes()))
		if f.Recipe != "boards" || f.View != "top" || f.Reference != "a" || f.Calibration != 7 || !f.Simulated {
			t.Errorf("got %+v, want the frame of a replay", f)
		}
	}
	if want := []string{"crack1", "dent1", "crack2", "code_unread1"}; !slices.Equal(got, want) || images.asked != 1 {
		t.Errorf("got %q after %d skipped images, want %q after 1", got, images.asked, want)
	}
}

func TestIntegrationKnownDefectsEndWithoutTheDatabase(t *testing.T) {
	link := pgtest.NewLink(t, pgtest.Database(t))
	k := knownDefectsOf(storetest.OpenShared(t, link.Database, "a"), new(imagesElsewhere))
	addFiles(t, k, "boards", "crack1", "crack2")
	got := 0
	for range k.Frames(t.Context(), &inspection.Recipe{Name: "boards"}) {
		got++
		link.Cut(true)
	}
	if got != 1 {
		t.Errorf("got %d frames, want only the one that was read before the outage", got)
	}
}
