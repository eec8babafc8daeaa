//go:build gocv_specific_modules

package node_test

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// TestARecipeInPixelsNeedsTheSizeOfItsImages: without it nothing passes, and the node says what to write, from the
// frames that it has seen, after a restart too.
func TestARecipeInPixelsNeedsTheSizeOfItsImages(t *testing.T) {
	const text = `name: strip
model: steel
budget: 60s
classes: {"*": {reject_at: 1}}
regions: [{name: label, kind: exclude, polygon: [[0, 0], [320, 0], [320, 240], [0, 240]]}]
`
	h := prepare(t, nil)
	h.WriteRecipe("strip.yaml", text)
	h.Start()
	h.WaitReady()
	says := func(want string) {
		t.Helper()
		resp, err := assayv1.NewRecipeServiceClient(h.Conn()).ListRecipes(h.ctx(), &assayv1.ListRecipesRequest{})
		if err != nil || len(resp.GetRecipes()) != 1 {
			t.Fatalf("got %v, %v, want one recipe", resp, err)
		}
		if got := resp.GetRecipes()[0].GetMessage(); !strings.Contains(got, want) || (want == "") != (got == "") {
			t.Errorf("the recipe says %q, want %q", got, want)
		}
	}
	send := func(want inspection.Verdict, detail string) {
		t.Helper()
		f := h.board(0, inspection.FormatPNG)
		f.Recipe = "strip"
		f.Reference = ""
		j := h.judge(h.camera("cam", nil), f).Answer.Judgement
		if j.Verdict != want || !strings.Contains(j.Detail, detail) {
			t.Errorf("got %v, %q; want %v and %q", j.Verdict, j.Detail, want, detail)
		}
	}
	says("state image.size")
	send(inspection.Undetermined, "write image: {size: [640, 640]}")
	says("write image: {size: [640, 640]}")
	h.Restart(func(*config.Config) {})
	h.WaitReady()
	says("write image: {size: [640, 640]}")
	h.Restart(func(*config.Config) { h.WriteRecipe("strip.yaml", text+"image: {size: [1280, 1280]}\n") })
	h.WaitReady()
	says("")
	send(inspection.Undetermined, "the image is 640 x 640 px, the recipe is for 1280 x 1280 px")
	h.Restart(func(*config.Config) { h.WriteRecipe("strip.yaml", text+"image: {size: 640}\n") })
	h.WaitReady()
	send(inspection.Pass, "")
}
