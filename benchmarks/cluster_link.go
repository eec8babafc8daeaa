package benchmarks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/internal/sim/slowlink"
	"github.com/assay-vision/assay/models/onnx"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

const (
	linkMegabits = 200
	linkBudget   = 500 * time.Millisecond
	// The camera of the benchmark slow-link has 5 MP.
	linkWidth, linkHeight = 2448, 2048
	// wholeFrameRate is how many whole frames the link carries in a second.
	wholeFrameRate = linkMegabits * 1e6 / 8 / (linkWidth * linkHeight)
	// linkHost is the address at which the other node reaches the node behind the link.
	linkHost = "127.0.0.2"
)

// slowLink measures the highest rate of raw frames that a fast peer behind a slow link judges in time, while the
// camera's own node is too slow for the budget. It also counts the bytes on that link.
func slowLink(ctx context.Context, s *suite) error {
	p, err := s.startPlant(ctx, plantConfig{
		delays:       []time.Duration{2 * linkBudget, 10 * time.Millisecond},
		writeProduct: writeLinkProducts,
		lastSettings: []string{"cluster.advertise=" + linkHost, "listen.cluster=" + linkHost + ":0"},
	})
	defer p.stop()
	if err != nil {
		return err
	}
	link, err := slowlink.Start(ctx, linkHost, p.nodes[1].GRPC, linkMegabits)
	if err != nil {
		return err
	}
	defer link.Close()
	for _, c := range []struct {
		recipe, what string
		rate, bytes  Bar
	}{
		{"whole", "whole frame", Bar{Guard: 5}, Bar{Guard: 0.15, AtMost: true}},
		{"located", "located part", Bar{}, Bar{AtMost: true}},
	} {
		rate, perFrame, err := s.highestRate(ctx, p, link, c.recipe)
		if err != nil {
			return err
		}
		what := fmt.Sprintf("%s, 5 MP over %d Mbit/s: ", c.what, linkMegabits)
		row := rowOf(idSlowLink, what+"rate with 97 % in time / rate of the link", c.rate, "", rate/wholeFrameRate)
		row.note("%.0f frames/s", rate)
		s.add(row)
		row = rowOf(
			idSlowLink,
			what+"bytes on the link / bytes of a frame",
			c.bytes,
			"",
			perFrame/(linkWidth*linkHeight),
		)
		row.note("%.0f bytes", perFrame)
		s.add(row)
	}
	return nil
}

// highestRate raises the rate at the first node step by step. It returns the last rate at which 97 % of the frames were
// in time, or 0, and the bytes on the link for each frame at that rate. A step may fail once, because a short run cannot
// absorb a stall of the machine.
func (s *suite) highestRate(
	ctx context.Context,
	p *plant,
	link *slowlink.Link,
	recipe string,
) (rate, bytesPerFrame float64, err error) {
	o := loadgen.Options{Margin: time.Millisecond, Budget: linkBudget}
	for i := range 4 {
		o.Frames = append(o.Frames, rawFrame(drawPlate(i).Pix, linkWidth, linkHeight, 1))
	}
	// These nodes do not profile their model when they start, so each needs a frame to learn its own speed.
	for _, n := range slices.Backward(p.nodes) {
		if _, err := sendTo(ctx, n, recipe, make(loadgen.Schedule, 1), loadgen.Options{Frames: o.Frames}); err != nil {
			return 0, 0, err
		}
	}
	for _, step := range []float64{2, 3, 4, 5, 7, 10, 15, 20, 25, 30, 40, 50, 65, 80, 100} {
		table, err := loadgen.Periodic(step, s.Unit, 1)
		if err != nil {
			return 0, 0, err
		}
		for try := 0; try < 2 && rate != step; try++ {
			before := link.Bytes()
			out, err := sendTo(ctx, p.nodes[0], recipe, table, o)
			if err != nil {
				return 0, 0, err
			}
			good := loadgen.NewReport(out).Goodput()
			s.logf("  %s at %.0f frames/s: %.3f in time %s", recipe, step, good, reasons(out))
			if good >= 0.97 {
				rate = step
				bytesPerFrame = float64(link.Bytes()-before) / float64(len(out))
			}
		}
		if rate != step {
			break
		}
	}
	return rate, bytesPerFrame, nil
}

func sendTo(
	ctx context.Context,
	n *nodeProcess,
	recipe string,
	table loadgen.Schedule,
	o loadgen.Options,
) ([]loadgen.Outcome, error) {
	c, err := n.dialTCP(ctx, recipe, 1)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.RunOpenLoop(ctx, table, o)
}

// drawPlate returns a noisy image of a bright plate with a tab on a dark belt. Each number puts the plate elsewhere.
func drawPlate(number int) *image.Gray {
	im := image.NewGray(image.Rect(0, 0, linkWidth, linkHeight))
	shift := image.Pt(40*number, 25*number)
	plate := image.Rect(500, 600, 1800, 1300).Add(shift)
	tab := image.Rect(500, 400, 800, 600).Add(shift)
	noise := rand.New(rand.NewPCG(uint64(number), 0))
	for i := range im.Pix {
		im.Pix[i] = 30 + byte(noise.IntN(8))
		if at := image.Pt(i%linkWidth, i/linkWidth); at.In(plate) || at.In(tab) {
			im.Pix[i] += 110
		}
	}
	return im
}

// writeLinkProducts writes two recipes and their model. The model has the input and the outputs of a taught model of
// 384 px, but it computes almost nothing, because the nodes simulate its time by sleeping.
func writeLinkProducts(recipes, models string) error {
	const manifest = `task: anomaly
inputs:
  - {name: image, layout: NCHW, type: uint8, width: 384, height: 384, color: rgb, decode: %s, resize: stretch,
     interpolation: area}
output: {decoder: anomaly, tensors: {map: anomaly_map, score: pred_score}}
labels: [anomaly]
batch_sizes: [1]
`
	const recipe = "name: %[1]s\nmodel: %[1]s\nbudget: 60s\nkeep: {pass: none}\n" +
		"image: {refuse_repeated: false}\nclasses: {anomaly: {reject_at: 0.9}}\n"
	const (
		onnxFloat = 1 // TensorProto.FLOAT
		reference = "reference: {folder: templates, align: silhouette, paint_background: true}\n"
	)
	g := &onnxtest.Graph{}
	pixels := g.Input("image", "uint8", -1, 3, 384, 384)
	grid := g.Op("Slice", nil, pixels, g.Ints(0, 0), g.Ints(384, 384), g.Ints(2, 3), g.Ints(8, 8))
	g.Anomalib(g.Op("Mul", nil, g.Op("Cast", onnxtest.Attributes{"to": onnxFloat}, grid), g.Floats(1.0/512)), 48)
	graph, err := onnx.Extend(onnx.Empty("stand-in"), g.Extension)
	var template bytes.Buffer
	err = errors.Join(err, png.Encode(&template, drawPlate(0)))
	for path, data := range map[string][]byte{
		filepath.Join(models, "whole", "1", "model.onnx"):   graph,
		filepath.Join(models, "whole", "1", "model.yaml"):   fmt.Appendf(nil, manifest, "scaled"),
		filepath.Join(models, "located", "1", "model.onnx"): graph,
		filepath.Join(models, "located", "1", "model.yaml"): fmt.Appendf(nil, manifest, "binned"),
		filepath.Join(recipes, "whole.yaml"):                fmt.Appendf(nil, recipe, "whole"),
		filepath.Join(recipes, "located.yaml"):              fmt.Appendf(nil, recipe+reference, "located"),
		filepath.Join(recipes, "templates", "top.png"):      template.Bytes(),
	} {
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o750), os.WriteFile(path, data, 0o600))
	}
	return err
}
