//go:build gocv_specific_modules

package imaging

import (
	"fmt"
	"image"

	"gocv.io/x/gocv"
)

// For returns p with the components that an input needs: p itself, or its conversion in scratch. One frame can so serve
// grey and colour models.
func (p *Image) For(spec Spec, scratch *Image) (*Image, error) {
	switch {
	case p.serves(spec):
		return p, nil
	case p.c == 1:
		return scratch, scratch.convert(p, 3, gocv.ColorGrayToBGR)
	}
	return scratch, scratch.convert(p, 1, p.toGray())
}

// Grey returns the grey form of p. Its pixels are those of p or of the worker, and live until the next use of either.
func (w *Worker) Grey(p *Image) (*image.Gray, error) {
	grey, err := w.grayOf(p)
	if err != nil {
		return nil, fmt.Errorf("convert to grey: %w", err)
	}
	return &image.Gray{Pix: grey.buf, Stride: grey.w, Rect: image.Rect(0, 0, grey.w, grey.h)}, nil
}

// TemplateOf is NewTemplate for pixels that are decoded already, such as a crop of a template. It copies them, and
// cannot serve Align.
func (w *Worker) TemplateOf(key string, p *Image, spec Spec) (*Template, error) {
	t := &Template{key: key}
	source, err := p.For(spec, &t.full)
	if err == nil && source == p {
		err = t.full.allocate(p.w, p.h, p.c)
		t.full.rgb = p.rgb
		copy(t.full.buf, p.buf)
	}
	if err == nil {
		err = w.fitInto(&t.fitted, &w.fitted, spec, &t.full)
	}
	if err == nil {
		t.contrast, err = w.contrastOf(&t.full)
	}
	if err != nil {
		t.Close()
		return nil, fmt.Errorf("template %q: %w", key, err)
	}
	return t, nil
}
