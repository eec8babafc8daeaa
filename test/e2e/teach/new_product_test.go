package teach_test

import (
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestNewProductPassesTheGateAndIgnoresTheOrderOfUploads(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	files := goodCovers(7)
	// The last cover stands for a defect that the light does not show.
	labels := []*assayv1.LabelledFile{
		{Name: "z/0"}, {Name: "y/1"}, {Name: "2"}, {Name: "3"}, {Name: "4"}, {Name: "5"}, {Name: "6", Defective: true},
	}
	teachNew := func(name string) *assayv1.TeachCollectionResponse {
		req := &assayv1.TeachCollectionRequest{Recipe: name, NewProduct: &assayv1.NewProduct{}, Size: 128, By: "eve"}
		return must(assayv1.NewCollectionServiceClient(l.Conn()).TeachCollection(t.Context(), req))
	}
	items := l.upload("cover", labels, files)
	for i := range files {
		l.upload("other", labels[i:i+1], files[i:i+1])
	}
	made, other := teachNew("cover"), teachNew("other")
	if !slices.Equal(made.GetItems(), items) || !slices.Equal(other.GetItems(), items) {
		t.Errorf("got the orders %v and %v, want %v", made.GetItems(), other.GetItems(), items)
	}
	if l.product() != nil {
		t.Error("teaching has released a product")
	}
	release := &assayv1.ReleaseDraftRequest{Id: made.GetDraft(), By: "eve", Reason: "new product"}
	drafts := assayv1.NewDraftServiceClient(l.Conn())
	_, err := drafts.ReleaseDraft(t.Context(), release)
	wantError(t, err, "would pass 1 confirmed defect (6)")
	release.Override = true
	must(drafts.ReleaseDraft(t.Context(), release))
	if a := l.inspect(20, parts.MissingPlate); a.Verdict == inspection.Pass || made.GetReport().GetFound() != 0 {
		t.Errorf("got %s for a bad cover, and the report %v", a.Verdict, made.GetReport())
	}
}
