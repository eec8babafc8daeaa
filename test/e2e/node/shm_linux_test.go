package node_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node/nodetest"
)

// Slots are reused, and the node restarts with frames in flight. Each result must be of its own frame's pixels.
func TestLargeImagesGoThroughSharedMemory(t *testing.T) {
	dir, err := os.MkdirTemp("", "shm") //nolint:usetesting // a socket's path must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket := filepath.Join(dir, "node")
	series := nodetest.Series(t)
	n := nodetest.Prepare(t, func(c *config.Config) { c.Listen.Socket = socket })
	n.WriteTemplates(series)
	n.WriteRecipe("board.yaml", nodetest.BoardRecipe("board"))
	n.Start()
	n.WaitReady()

	cfg := camera.DefaultStream()
	cfg.Addrs = []string{"unix://" + socket}
	cfg.Line = "l"
	cfg.Station = "s"
	cfg.Camera = "c"
	cfg.Recipe = "board"
	cfg.Budget = time.Minute
	cfg.ReadyWait = time.Minute
	cfg.BackoffMax = cfg.BackoffMin
	stream, err := camera.NewStream(cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stream.Close(t.Context()) }()
	board, err := series.Board(0)
	if err != nil {
		t.Fatal(err)
	}
	var rgb []byte
	for _, v := range board.Test.Pix {
		rgb = append(rgb, v, v, v)
	}
	size := board.Test.Rect.Size()
	digests := map[*camera.Ticket]string{}
	for i := range byte(24) {
		pixels := bytes.Clone(rgb)
		pixels[0] = i
		ticket, err := stream.Send(t.Context(), inspection.Frame{
			View:      board.View,
			Reference: board.Reference,
			Image: inspection.Image{
				Format:      inspection.FormatRaw,
				PixelFormat: inspection.RGB8,
				Width:       size.X,
				Height:      size.Y,
				Stride:      3 * size.X,
				Data:        inspection.NewBuffer(nil, pixels),
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		digests[ticket] = fmt.Sprintf("%x", xxh3.Hash128(pixels).Bytes())
		switch i {
		case 0:
			_, _ = ticket.Settled(t.Context()) // checked below
		case 4:
			n.Restart(func(*config.Config) {})
		}
	}
	for ticket, digest := range digests {
		o, err := ticket.Settled(t.Context())
		if err != nil || !o.Recorded {
			t.Fatalf("got %+v, %v; want a recorded frame", o, err)
		}
		if _, _, body := n.Get(
			fmt.Sprintf("/v1/results/%s", o.Answer.ID),
			nil,
		); !strings.Contains(
			string(body),
			digest,
		) {
			t.Errorf("frame %d: got %s, want the digest %s", o.Frame.Key.Seq, body, digest)
		}
	}
	const metric = "\nassay_server_image_bytes_shared_total "
	if _, _, body := n.Get(
		"/metrics",
		nil,
	); !bytes.Contains(body, []byte(metric)) ||
		bytes.Contains(body, []byte(metric+"0\n")) {
		t.Error("no image came through shared memory after the restart")
	}
}
