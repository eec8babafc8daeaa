package benchmarks

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/benchmarks/raw"
	"github.com/assay-vision/assay/inference/tiling"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// cardCase defines a workload of `make bench BENCH=gpu`.
type cardCase struct {
	name, title string
	// graph and manifest describe a network with random weights. If graph is nil, a model of the grade fine is taught.
	graph      networkBuilder
	manifest   string
	fixedBatch bool
	batchSizes string // batchSizes replaces importedBatchSizes, unless it is empty.
	tiled      bool
}

func cardCases() []cardCase {
	return []cardCase{
		{name: "resnet50", title: "ResNet-50, 640 px JPEG", graph: resNet50, manifest: resNet50Manifest},
		{name: "yolov8n", title: "YOLOv8n, 640 px JPEG", graph: yolov8n, manifest: yolov8nManifest},
		{
			name:       "yolov8n-batch1",
			title:      "YOLOv8n with a fixed batch of one, 640 px JPEG",
			graph:      yolov8n,
			manifest:   yolov8nManifest,
			fixedBatch: true,
		},
		{
			name:     "yolov8s-tiles",
			title:    "YOLOv8s on tiles, raw Mono8",
			graph:    yolov8s,
			manifest: yolov8nManifest,
			tiled:    true,
		},
		{name: "fine", title: "taught model of grade fine, small real JPEG"},
	}
}

// cardWorkload is a cardCase that is ready to run.
type cardWorkload struct {
	*peerWorkload
	of    cardCase
	tiles []image.Rectangle // tiles is empty unless the frames are cut into tiles.
	// constant is the same workload with a constantNetwork, whose model is in the folder constantModels.
	constant *peerWorkload
}

func (w *cardWorkload) constantModels() string { return filepath.Join(w.dir, "constant") }

// samplesPerFrame returns how often the network runs for one frame.
func (w *cardWorkload) samplesPerFrame() int { return max(len(w.tiles), 1) }

// newCardWorkload writes the models and the recipe of a workload, and computes the expected answers on the CPU.
func newCardWorkload(ctx context.Context, c CardConfig, of cardCase) (w *cardWorkload, err error) {
	if c.Quick { // A software adapter needs a second for each frame of a batch that the node warms up.
		of.batchSizes = "batch_sizes: [1, 2]\n"
	}
	w = &cardWorkload{of: of}
	row := peerCase{name: of.name, format: inspection.FormatJPEG, prepare: (*peerWorkload).prepareFine}
	if of.graph != nil {
		row.prepare = func(p *peerWorkload, _ context.Context) error {
			w.peerWorkload = p
			return w.prepareNetwork()
		}
	}
	if w.peerWorkload, err = newPeerWorkload(ctx, c.PeersConfig, row); err != nil {
		return nil, err
	}
	// A card judges thousands of frames a second in batches of up to 32, so hundreds of frames must be in flight.
	w.streams = 32
	w.window = 256
	constant, err := w.writeConstantModel()
	if err == nil && of.tiled {
		err = w.useTiledFrames()
	}
	if err != nil {
		return nil, err
	}
	if c.Quick {
		w.streams = 2
		w.window = 2
	}
	w.constant = new(*w.peerWorkload)
	w.constant.reference = w.sameInEveryTile(constant)
	return w, nil
}

// prepareNetwork writes a plant's own model with its recipe, and draws the frames.
func (w *cardWorkload) prepareNetwork() error {
	w.model = "own"
	w.colour = true
	count := largeFrames
	if w.of.tiled || w.config.Quick {
		count = 3
	}
	if err := errors.Join(w.drawOwnFrames(count), w.writeRecipe(passEverything)); err != nil {
		return err
	}
	_, err := w.of.writeModel(w.models(), w.model, w.frames[0])
	return err
}

// writeModel writes the network into a folder of models, and returns its files. Its golden set has the given JPEG
// frame, in which the network finds clear defects, and a black frame.
func (c cardCase) writeModel(dir, name string, defective inspection.Frame) (map[string][]byte, error) {
	manifest := c.manifest
	if !c.fixedBatch {
		manifest += cmp.Or(c.batchSizes, importedBatchSizes)
	}
	graph, errGraph := c.graph(networkOptions{dynamicBatch: !c.fixedBatch, findsNothingInBlack: true})
	black, errBlack := encodeFrame(image.NewGray(image.Rect(0, 0, yoloSide, yoloSide)), inspection.FormatJPEG)
	files := map[string][]byte{models.GraphFile: graph, models.ManifestFile: []byte(manifest)}
	version := filepath.Join(dir, name, "1")
	if err := errors.Join(errGraph, errBlack, train.WriteFiles(version, files)); err != nil {
		return nil, err
	}
	m, err := raw.Open(dir, name)
	if err != nil {
		return nil, err
	}
	golden := []inspection.Frame{defective, black}
	_, found, err := m.Expected(golden, nil)
	if err != nil {
		return nil, err
	}
	addGoldenSet(files, golden, found)
	return files, train.WriteFiles(version, files)
}

// writeConstantModel writes a copy of the model whose network always gives the outputs that the real network gives for
// one frame. It returns the detections in that frame.
func (w *cardWorkload) writeConstantModel() ([]inspection.Candidate, error) {
	frames := w.frames[1:2] // The first frame of a taught product is defective, and the node would keep every image.
	m, err := raw.Open(w.models(), w.model)
	if err != nil {
		return nil, err
	}
	graph, errGraph := onnx.Read(m.Graph())
	samples, found, errFound := m.Expected(frames, nil)
	if err := errors.Join(errGraph, errFound); err != nil {
		return nil, err
	}
	outputs, err := m.Outputs(samples[0])
	if err != nil {
		return nil, err
	}
	source := os.DirFS(w.models())
	manifests, _ := fs.Glob(source, w.model+"/*/"+models.ManifestFile) // The pattern is valid.
	if len(manifests) != 1 {
		return nil, fmt.Errorf("the model %s has %d versions, want one", w.model, len(manifests))
	}
	manifest, errManifest := fs.ReadFile(source, manifests[0])
	constant, errConstant := constantNetwork(graph.Inputs[0], outputs)
	// A taught model's manifest also names the images that it was taught from.
	if err := errors.Join(errManifest, errConstant, os.CopyFS(w.constantModels(), source)); err != nil {
		return nil, err
	}
	files := map[string][]byte{
		models.GraphFile:    constant,
		models.ManifestFile: append(models.WithoutSections(manifest, "golden", "variants"), '\n'),
	}
	addGoldenSet(files, frames, found)
	return found[0], train.WriteFiles(filepath.Join(w.constantModels(), filepath.Dir(manifests[0])), files)
}

// useTiledFrames replaces the JPEG frames with raw frames of 5 MP, which the recipe cuts into 16 tiles. A quick run
// gets frames of two tiles.
func (w *cardWorkload) useTiledFrames() error {
	const frames = 4
	t := inspection.Tiling{Width: yoloSide, Height: yoloSide, Overlap: 32}
	size := image.Pt(largeWidth, largeHeight)
	if w.config.Quick {
		size = image.Pt(largeWidth/2, yoloSide)
	}
	grid, err := tiling.NewGrid(t, size.X, size.Y)
	if err != nil {
		return err
	}
	w.tiles = grid.Tiles
	w.format = inspection.FormatRaw
	w.colour = false
	w.streams = 8
	w.window = 32
	w.frames, err = drawFrames(frames, w.format, func(i int) (image.Image, error) {
		return photographAt(size, drawSteelStrip(uint64(i)+1), 0, i), nil
	})
	// The network's bias decides where it finds objects, so the CPU need not compute every tile.
	w.reference = w.sameInEveryTile(w.reference.found[0][0])
	file := filepath.Join(w.recipes(), w.model+".yaml")
	recipe, errRecipe := os.ReadFile(file)
	recipe = bytes.Replace(recipe, []byte("image: {"), fmt.Appendf(nil, "image: {size: [%d, %d], ", size.X, size.Y), 1)
	recipe = fmt.Appendf(recipe, "tiling: {size: %d, overlap: %d}\n", t.Width, t.Overlap)
	return errors.Join(err, errRecipe, os.WriteFile(file, recipe, 0o600))
}

// sameInEveryTile returns a reference that expects the given detections in every frame, or in every tile of it.
func (w *cardWorkload) sameInEveryTile(found []inspection.Candidate) reference {
	all := found
	if len(w.tiles) > 0 {
		all = nil
	}
	for _, tile := range w.tiles {
		x := float64(tile.Min.X)
		y := float64(tile.Min.Y)
		for _, c := range found {
			c.Box = inspection.Box{X1: c.Box.X1 + x, Y1: c.Box.Y1 + y, X2: c.Box.X2 + x, Y2: c.Box.Y2 + y}
			all = append(all, c)
		}
	}
	r := w.reference
	r.found = [][][]inspection.Candidate{slices.Repeat([][]inspection.Candidate{all}, len(w.frames))}
	return r
}
