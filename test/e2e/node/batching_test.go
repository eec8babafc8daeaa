package node_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/testutil"
)

// Each board is first inspected alone. It must then get the same defects when batched with frames from other cameras.
// The model is restricted to batch size 2, because on some processors the scheduler would otherwise not batch at all.
func TestBatchedFramesGetTheirOwnDefects(t *testing.T) {
	t.Parallel()
	const boards, cameras = 7, 4
	n := testutil.NewNode(t, testutil.WithBoardModel(t), func(c *config.Config) { c.Inference.Threads = 1 })
	n.SetBatchSize(2)
	n.WriteRecipe("boards.yaml", testutil.BoardRecipe(testutil.Boards))
	n.Start().WaitReady()
	var streams []*camera.Stream
	for i := range cameras {
		streams = append(streams, n.NewCamera(fmt.Sprint("cam-", i)))
	}
	var alone [boards][]inspection.Defect
	for i := range alone {
		alone[i] = n.Judge(streams[0], n.Board(i, inspection.FormatJPEG)).Answer.Judgement.Called()
	}
	if slices.EqualFunc(alone[0], alone[1], isSameDefect) {
		t.Fatal("two boards have the same defects, so a mix-up would not show")
	}

	framesBeyondTheFirst := func() int {
		return n.MetricSum("assay_batch_size_sum") - n.MetricSum("assay_batch_size_count")
	}
	before := framesBeyondTheFirst()
	testutil.Eventually(t, "frames have run in a batch", func() error {
		var tickets []*camera.Ticket
		for i := range boards * cameras {
			tickets = append(tickets, n.Send(streams[i%cameras], n.Board(i%boards, inspection.FormatJPEG)))
		}
		for i, ticket := range tickets {
			got := n.WaitAnswer(ticket).Answer.Judgement.Called()
			if want := alone[i%boards]; !slices.EqualFunc(got, want, isSameDefect) {
				t.Fatalf("board %d has the defects %+v in a burst, and %+v alone", i%boards, got, want)
			}
		}
		if framesBeyondTheFirst() == before {
			return errors.New("each frame has run alone")
		}
		return nil
	})
}

// isSameDefect reports whether two defects have the same class and almost the same position. Rounding errors differ
// between batch sizes.
func isSameDefect(a, b inspection.Defect) bool {
	return a.Class == b.Class && math.Abs(a.Box.X1-b.Box.X1) < 1 && math.Abs(a.Box.Y1-b.Box.Y1) < 1
}
