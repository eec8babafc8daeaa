package gerber

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/draw"
	"image/png"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

const (
	maxSide   = 32767     // of a Cairo surface, which gerbv draws on
	maxPixels = 128 << 20 // a node's default limit
)

// Options say what to render.
type Options struct {
	Layer, Outline string      // paths of Gerber files with the same origin
	Scale          float64     // pixels per mm
	Size           image.Point // pixels, with the outline in the centre; zero: the size of the outline
	Mirror         bool        // swap left and right: a bottom layer as a camera sees it
}

// Render returns the layer with copper black on white, and whatever gerbv printed about it. It fails for a file that
// gerbv would draw wrongly, and for an image without copper or without substrate.
func Render(ctx context.Context, o Options) (template *image.Gray, warnings string, err error) {
	layer, err := readFile(o.Layer)
	if err != nil {
		return nil, "", err
	}
	edge, err := readFile(o.Outline)
	if err != nil {
		return nil, "", err
	}
	b, err := edge.outline()
	if err != nil {
		return nil, "", fmt.Errorf("outline %s: %w", o.Outline, err)
	}
	if o.Size, err = o.size(b); err != nil {
		return nil, "", err
	}
	if template, warnings, err = runGerbv(ctx, layer, o, b); err != nil {
		return nil, "", err
	}
	if slices.Min(template.Pix) == slices.Max(template.Pix) {
		return nil, "", fmt.Errorf("%s is blank inside the outline: export both files with the same origin", o.Layer)
	}
	if layer.negative { // gerbv ignores the attribute
		for i, v := range template.Pix {
			template.Pix[i] = 255 - v
		}
	}
	if o.Mirror {
		for row := range slices.Chunk(template.Pix, template.Stride) {
			slices.Reverse(row)
		}
	}
	return template, warnings, nil
}

func (o Options) size(b bounds) (image.Point, error) {
	w, h := math.Round((b.right-b.left)*o.Scale), math.Round((b.top-b.bottom)*o.Scale)
	if o.Size != (image.Point{}) {
		if float64(o.Size.X) < w || float64(o.Size.Y) < h {
			return o.Size, fmt.Errorf("the outline takes %.0fx%.0f px, more than the size %dx%d: check the scale",
				w, h, o.Size.X, o.Size.Y)
		}
		w, h = float64(o.Size.X), float64(o.Size.Y)
	}
	if !(min(w, h) >= 1 && max(w, h) <= maxSide && w*h <= maxPixels) {
		return o.Size, fmt.Errorf("the image would have %.0fx%.0f px, and the limits are %d a side and %d in all: "+
			"check that the scale is in pixels per mm", w, h, maxSide, maxPixels)
	}
	return image.Pt(int(w), int(h)), nil
}

func runGerbv(ctx context.Context, layer *file, o Options, b bounds) (*image.Gray, string, error) {
	dir, err := os.MkdirTemp("", "assay-gerber")
	if err != nil {
		return nil, "", err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	in, out, dpi := filepath.Join(dir, "layer.gbr"), filepath.Join(dir, "layer.png"), o.Scale*mmPerInch
	if err := os.WriteFile(in, layer.geometry(), 0o600); err != nil {
		return nil, "", err
	}
	w, h := float64(o.Size.X), float64(o.Size.Y)
	left, bottom := (b.left+b.right-w/o.Scale)/2, (b.bottom+b.top-h/o.Scale)/2
	cmd := exec.CommandContext(ctx, "gerbv", "--export=png", "--output="+out, fmt.Sprintf("--dpi=%.4f", dpi),
		"--antialias", "--border=0", "--foreground=#000000ff", "--background=#ffffff",
		fmt.Sprintf("--origin=%.5fx%.5f", left/mmPerInch, bottom/mmPerInch),
		// gerbv rounds the size down to pixels, so ask for a little more.
		fmt.Sprintf("--window_inch=%.5fx%.5f", (w+0.01)/dpi+1e-5, (h+0.01)/dpi+1e-5), in)
	cmd.Env = append(os.Environ(), "LC_ALL=C") // the numbers above have decimal points
	printed, err := cmd.CombinedOutput()
	printed = bytes.TrimSpace(printed)
	if errors.Is(err, exec.ErrNotFound) {
		return nil, "", errors.New("gerbv is not installed: apt install gerbv")
	}
	// A failed export exits with 0, so the image decides.
	data, _ := os.ReadFile(out)
	drawn, unreadable := png.Decode(bytes.NewReader(data))
	switch {
	case err != nil || unreadable != nil:
		return nil, "", fmt.Errorf("gerbv wrote no image of %s (%s, %q): open the file in gerbv", o.Layer, cmd.ProcessState, printed)
	case drawn.Bounds().Size() != o.Size:
		return nil, "", fmt.Errorf("gerbv drew %v px for %v: use gerbv 2.9", drawn.Bounds().Size(), o.Size)
	}
	grey := image.NewGray(drawn.Bounds())
	draw.Draw(grey, grey.Rect, drawn, image.Point{}, draw.Src)
	return grey, string(printed), nil
}
