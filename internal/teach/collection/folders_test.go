package collection

import (
	"bytes"
	"compress/gzip"
	"errors"
	goimage "image"
	"image/png"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestLabelFoldersReadsPackedMasksWithinTheNodesLimits(t *testing.T) {
	h := handlers{Host: &api.Host{Env: &api.Env{MaxPixels: 100 * 100}}}
	label := func(maskPath string, side int) (*assayv1.LabelFoldersResponse, error) {
		mask := goimage.NewGray(goimage.Rect(0, 0, side, side))
		mask.Pix[side+2] = 255
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		if err := errors.Join(png.Encode(w, mask), w.Close()); err != nil {
			t.Fatal(err)
		}
		return h.LabelFolders(t.Context(), &assayv1.LabelFoldersRequest{Files: []*assayv1.FolderFile{
			{Path: "p/train/good/0.png"},
			{Path: "p/test/crack/0.png", Width: uint32(side), Height: uint32(side)},
			{Path: maskPath, Gzip: packed.Bytes()},
		}})
	}
	const maskPath = "p/ground_truth/crack/0_mask.png"
	got, err := label(maskPath, 50)
	if err != nil || len(got.GetImages()) != 1 || len(got.GetReserved()) != 1 {
		t.Fatalf("got %v and %v, want one image for teaching and one for testing", got, err)
	}
	if crack := got.GetReserved()[0]; crack.GetPath() != "p/test/crack/0.png" || crack.GetBoxes()[0].GetX1() != 2 {
		t.Errorf("got %v, want the crack with the box of its mask", crack)
	}
	if _, err := label(maskPath, 200); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("a mask with too many pixels: got %v, want a refusal", err)
	}
	if _, err := label("../0_mask.png", 50); err == nil || !strings.Contains(err.Error(), "is not valid") {
		t.Errorf("a path that leads out of the folder: got %v, want a refusal", err)
	}
}

func TestLabelFoldersCanAssumeNothing(t *testing.T) {
	h := handlers{Host: &api.Host{Env: &api.Env{}}}
	for folder, want := range map[string]int{"good": 1, "monday": 0} {
		got, err := h.LabelFolders(t.Context(), &assayv1.LabelFoldersRequest{
			Files:         []*assayv1.FolderFile{{Path: folder + "/0.png"}},
			AssumeNothing: true,
		})
		if err != nil || len(got.GetImages()) != want {
			t.Errorf("the folder %s: got %v and %v, want %d labelled images", folder, got, err, want)
		}
	}
}

func TestLabelFoldersTakesBoxesForPartsOnlyOnRequestAndNeverInABadFolder(t *testing.T) {
	h := handlers{Host: &api.Host{Env: &api.Env{}}}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write([]byte(`{"images": [{"id": 1, "file_name": "0.png", "width": 50, "height": 50}],
		"categories": [{"id": 1, "name": "nut"}], "annotations": [{"image_id": 1, "category_id": 1, "bbox": [1, 2, 9, 9]}]}`))
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		folder           string
		asParts, wantBad bool
	}{{"trays", true, false}, {"good", true, false}, {"trays", false, true}, {"p/defect", true, true}} {
		got, err := h.LabelFolders(t.Context(), &assayv1.LabelFoldersRequest{
			BoxesMarkParts: c.asParts,
			Files: []*assayv1.FolderFile{
				{Path: c.folder + "/0.png", Width: 50, Height: 50},
				{Path: c.folder + "/annotations.json", Gzip: packed.Bytes()},
			},
		})
		if err != nil || len(got.GetImages()) != 1 {
			t.Fatalf("%+v: got %v and %v, want one image", c, got, err)
		}
		parts := got.GetPartLabels()[c.folder+"/0.png"].GetBoxes()
		if got.GetImages()[0].GetDefective() != c.wantBad || (len(parts) == 1) == c.wantBad {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
