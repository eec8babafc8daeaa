package golden

import (
	"bytes"
	"fmt"
	"math/rand/v2"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

// Input is one image of a golden set. Reference is the image's template, if the model needs one.
type Input struct {
	Name             string // identifies the image in error messages
	Image, Reference []byte // PNG or JPEG
}

// Sample is an image that has been converted to a model's input tensors.
type Sample struct {
	Inputs [][]byte // Inputs contains the tensor data for each of the model's image inputs.
	Place  inspection.Placement
}

// SampleOf returns a sample with the given tensors, as if they showed an image of the size of the model's input.
func SampleOf(specs []imaging.Spec, inputs [][]byte) Sample {
	unscaled := inspection.Placement{ScaleX: 1, ScaleY: 1, Width: specs[0].Width, Height: specs[0].Height}
	return Sample{Inputs: inputs, Place: unscaled}
}

// Noise returns a sample of random pixels, which is the same in every call.
func Noise(specs []imaging.Spec) Sample {
	var inputs [][]byte
	random := rand.NewChaCha8([32]byte{})
	for _, spec := range specs {
		narrow := spec
		narrow.Uint8 = true
		pixels := make([]byte, narrow.SampleBytes())
		_, _ = random.Read(pixels) // This cannot fail.
		tensor := make([]byte, spec.SampleBytes())
		imaging.Widen(tensor, spec, pixels, narrow)
		inputs = append(inputs, tensor)
	}
	return SampleOf(specs, inputs)
}

// Prepare converts images to samples. It runs on the calling goroutine, so it occupies no inference worker.
func Prepare(limits imaging.Limits, specs []imaging.Spec, inputs []Input) (samples []Sample, _ error) {
	w, err := imaging.NewWorker(limits)
	if err != nil {
		return nil, err
	}
	defer w.Close()
	img := imaging.NewImage()
	defer img.Close()
	for _, in := range inputs {
		s, err := prepare(w, img, specs, in)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", in.Name, err)
		}
		samples = append(samples, s)
	}
	return samples, nil
}

// prepare preprocesses one test image in the same way as a camera frame.
func prepare(w *imaging.Worker, img *imaging.Image, specs []imaging.Spec, in Input) (Sample, error) {
	defer img.Clear() // Clear img afterwards, so that it keeps no pointer into in.Image.
	var out Sample
	im := inspection.Image{Format: formatOf(in.Image), Data: inspection.NewBuffer(nil, in.Image)}
	if err := w.DecodeFor(im, specs, false, img); err != nil {
		return out, err
	}
	for i, spec := range specs {
		slot := make([]byte, spec.SampleBytes())
		place, err := fillSlot(w, img, spec, in, slot)
		if err != nil {
			return out, err
		}
		if i == 0 {
			out.Place = place
		}
		out.Inputs = append(out.Inputs, slot)
	}
	return out, nil
}

func fillSlot(
	w *imaging.Worker,
	img *imaging.Image,
	spec imaging.Spec,
	in Input,
	slot []byte,
) (inspection.Placement, error) {
	var template *imaging.Template
	if spec.NeedsReference() {
		if in.Reference == nil {
			return inspection.Placement{}, fmt.Errorf("%w: the model compares an image with its template: name one",
				inspection.ErrInvalid)
		}
		var err error
		template, err = w.NewTemplate(
			inspection.Template{
				Key:    in.Name,
				Path:   "golden set",
				Format: formatOf(in.Reference),
				Data:   in.Reference,
			},
			spec,
			false,
		)
		if err != nil {
			return inspection.Placement{}, err
		}
		defer template.Close()
	}
	return w.Fill(slot, spec, img, template, imaging.Shift{})
}

// pngMagic is the start of the PNG signature.
const pngMagic = "\x89PNG"

func formatOf(data []byte) inspection.ImageFormat {
	if bytes.HasPrefix(data, []byte(pngMagic)) {
		return inspection.FormatPNG
	}
	return inspection.FormatJPEG
}
