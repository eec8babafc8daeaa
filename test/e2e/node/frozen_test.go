//go:build gocv_specific_modules

package node_test

import (
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/node/nodetest"
)

// Frames that are in flight together are compared in the camera's order, whichever is judged first.
func TestOnlyTheFirstOfABurstOfEqualImagesPasses(t *testing.T) {
	h := prepare(t, nil)
	h.WriteRecipe("boards.yaml", nodetest.BoardRecipe(boards)+"image: {refuse_repeated: true}\n")
	h.Start()
	h.WaitReady()
	s := h.camera("cam-1", nil)
	const burst = 4
	var tickets []*camera.Ticket
	for i := range burst + 1 {
		frame := h.board(h.good(), inspection.FormatPNG)
		frame.Simulated = i == burst
		ticket, err := s.Send(t.Context(), frame)
		if err != nil {
			t.Fatal(err)
		}
		tickets = append(tickets, ticket)
	}
	for i, ticket := range tickets {
		o, err := ticket.Settled(t.Context())
		want := inspection.ReasonRepeatedImage
		if i == 0 || i == burst { // evaluations may reuse an image
			want = inspection.ReasonNone
		}
		if err != nil || o.Reason != want {
			t.Errorf("frame %d: got %v %s, %v; want the reason %q", i+1, o.Verdict, o.Reason, err, want)
		}
	}
}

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
	if o := h.judge(
		s,
		h.board(h.good(), inspection.FormatPNG),
	); o.Verdict != inspection.Undetermined ||
		o.Reason != inspection.ReasonRepeatedImage {
		t.Errorf(
			"the same image after a restart: got %v %s, want UNDETERMINED %s",
			o.Verdict,
			o.Reason,
			inspection.ReasonRepeatedImage,
		)
	}
	h.judge(s, h.board(h.bad(), inspection.FormatPNG))
	if o := h.judge(s, h.board(h.good(), inspection.FormatPNG)); o.Verdict != inspection.Pass {
		t.Errorf("the image again, after another one: got %v %s, want PASS", o.Verdict, o.Reason)
	}
}
