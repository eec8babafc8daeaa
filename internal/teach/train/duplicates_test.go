package train

import (
	"fmt"
	"image"
	"math"
	"math/cmplx"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/internal/teach/graph"
)

// alteredCopy turns an image by up to 3 degrees, shifts it by up to 1 %, and changes its brightness by up to 5 %.
func alteredCopy(im image.Image, seed uint64, mirrored bool) *image.NRGBA {
	random := rand.New(rand.NewPCG(seed, 1))
	upTo := func(limit float64) float64 { return limit * (2*random.Float64() - 1) }
	gain := 1 + upTo(0.05)
	out := tinted(im, gain, gain, gain)
	w := out.Rect.Dx()
	h := out.Rect.Dy()
	centre := complex(float64(w)/2, float64(h)/2)
	turn := cmplx.Rect(1, upTo(3)*math.Pi/180)
	shift := complex(upTo(float64(w)/100), upTo(float64(h)/100))
	channel := make([]float32, w*h)
	for c := range 3 {
		for i := range channel {
			channel[i] = float32(out.Pix[4*i+c])
		}
		for i := range channel {
			p := complex(float64(i%w), float64(i/w)) - centre
			if mirrored {
				p = cmplx.Conj(p)
			}
			p = turn*p + centre + shift
			out.Pix[4*i+c] = uint8(vision.Bilinear(channel, w, h, float32(real(p)), float32(imag(p))) + 0.5)
		}
	}
	return out
}

func TestAlteredCopiesAreHeldOutTogether(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a model")
	}
	var images []GoodImage
	req := Request{Options: Options{DryRun: true}}
	for n := range 11 {
		im := vision.GaussianBlur(blotches(n, 8), 1)
		images = append(images, asPNG(t, fmt.Sprint(n), im),
			asPNG(t, fmt.Sprint("copy of ", n), alteredCopy(im, uint64(n), false)))
	}
	req.Good = readable(images[:12])
	for _, im := range images[12:] {
		req.Defects = append(req.Defects, DefectImage{Name: im.Name, Image: im.Image})
	}
	found := must(trainSmall(t.Context(), req))
	for i := range images {
		images[i].Part = fmt.Sprint(i / 2)
	}
	for i := range req.Defects {
		req.Defects[i].Part = images[12+i].Part
	}
	named := must(trainSmall(t.Context(), req))
	if found.Validation.Parts() != named.Validation.Parts() || found.Threshold != named.Threshold {
		t.Errorf("got %+v at the threshold %v, but with serials %+v at %v",
			found.Validation.Parts(), found.Threshold, named.Validation.Parts(), named.Threshold)
	}
}

// Rendered covers differ less from each other than a real part does from its copy.
func TestPartsThatAreMerelyAlikeAreNotGrouped(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a model")
	}
	m := must(trainSmall(t.Context(), Request{Options: Options{DryRun: true}, Good: readable(covers(t, 12))}))
	if got := m.Validation.Parts().GoodParts; got != 12 {
		t.Errorf("12 covers count as %d parts", got)
	}
}

func TestGroupsOfDuplicates(t *testing.T) {
	for name, c := range map[string]struct{ originals, want []int }{
		"mirrored copies":          {[]int{0, 0, 1, 1, 2, 3, 4}, []int{0, 0, 2, 2, 4, 5, 6}},
		"a few variants":           {[]int{0, 0, 1, 1, 2, 2, 3, 3}, nil},
		"most parts look the same": {[]int{0, 0, 0, 0, 0, 0, 1, 1, 2, 3, 4}, nil},
	} {
		var parts []graph.PartImages
		for i, n := range c.originals {
			im := alteredCopy(vision.GaussianBlur(blotches(n, 8), 1), uint64(i), i == 1)
			parts = append(
				parts,
				graph.PartImages{Images: []*image.NRGBA{im}, Embedding: graph.Embedding{float64(n)}},
			)
		}
		if got := graph.GroupDuplicates(t.Context(), parts, nil); !slices.Equal(got, c.want) {
			t.Errorf("%s: got the groups %v, want %v", name, got, c.want)
		}
	}
}
