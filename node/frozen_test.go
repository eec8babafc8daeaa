//go:build gocv_specific_modules

package node_test

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/node/nodetest"
)

// A camera that was frozen before its node was started again lets no part pass by the image of an earlier one.
func TestAFrozenCameraIsKnownAfterARestart(t *testing.T) {
	h := prepare(t, nil)
	h.WriteRecipe("boards.yaml", nodetest.BoardRecipe(boards)+"image: {refuse_repeated: true}\n")
	h.Start()
	h.WaitReady()
	good := h.board(h.good(), inspection.FormatPNG)
	if o := h.judge(h.camera("cam-1", nil), good); o.Verdict != inspection.Pass {
		t.Fatalf("got %v, want a good board to pass", o.Verdict)
	}
	h.Stop()
	h.Start()
	s := h.camera("cam-1", nil)
	if o := h.judge(s, h.board(h.good(), inspection.FormatPNG)); o.Verdict != inspection.Undetermined || o.Reason != inspection.ReasonRepeatedImage {
		t.Errorf("the same image after a restart: got %v %s, want UNDETERMINED %s", o.Verdict, o.Reason, inspection.ReasonRepeatedImage)
	}
	h.judge(s, h.board(h.bad(), inspection.FormatPNG))
	if o := h.judge(s, h.board(h.good(), inspection.FormatPNG)); o.Verdict != inspection.Pass {
		t.Errorf("the image again, after another one: got %v %s, want PASS", o.Verdict, o.Reason)
	}
}
