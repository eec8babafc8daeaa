package train

import (
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	xdraw "golang.org/x/image/draw"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

// requestOf returns a request for the smallest size, with the classes "0", "1", and so on.
func requestOf(t *testing.T, classes ...[]*image.NRGBA) SortRequest {
	t.Helper()
	req := SortRequest{Options: Options{Side: graph.MinSide}}
	for c, images := range classes {
		req.Classes = append(req.Classes, inspection.SortClass{Name: fmt.Sprint(c), Number: c + 1})
		for i, im := range images {
			file := asPNG(t, fmt.Sprint(c, "-", i), im)
			req.Examples = append(req.Examples, Example{Name: file.Name, Class: fmt.Sprint(c), Image: file.Image})
		}
	}
	return req
}

// countAbove counts the images for which a label of the model scores at least inspection.UnsureAt.
func countAbove(t *testing.T, m *SortModel, files map[string][]byte, label string, images []*image.NRGBA) (n int) {
	t.Helper()
	scores, err := sortScores(t.Context(), Config{}, files, images)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range scores {
		if row[len(m.Classes)+slices.Index(models.UnsureLabels(), label)] >= inspection.UnsureAt {
			n++
		}
	}
	return n
}

// photographs returns the real images of screws or holes in wood, at 128 x 128 px.
func photographs(t *testing.T, class string) (images []*image.NRGBA) {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(os.Getenv("INSPECTION_DATA"), "classes/screw_or_hole", class, "*"))
	if len(names) == 0 {
		t.Skip("the photographs of screws and holes are not here: set INSPECTION_DATA")
	}
	for _, name := range names {
		file, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		photo, _, err := image.Decode(file)
		file.Close()
		if err != nil {
			t.Fatal(err)
		}
		im := image.NewNRGBA(image.Rect(0, 0, graph.MinSide, graph.MinSide))
		xdraw.BiLinear.Scale(im, im.Rect, photo, photo.Bounds(), draw.Src, nil)
		images = append(images, im)
	}
	return images
}

// repeated returns several frames of each part, which differ in their noise and by a shift of one pixel.
func repeated(parts []*image.NRGBA, frames int) (all []*image.NRGBA) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, part := range parts {
		for frame := range frames {
			im := image.NewNRGBA(part.Rect)
			copy(im.Pix, part.Pix)
			draw.Draw(im, im.Rect, part, image.Pt(frame%2, frame/2%2), draw.Src)
			for i := range im.Pix {
				if i%4 != 3 {
					im.Pix[i] = uint8(min(max(int(im.Pix[i])+random.IntN(5)-2, 0), 255))
				}
			}
			all = append(all, im)
		}
	}
	return all
}

func TestMoreFramesOfTheSamePartsMakeAClassifierNoWorse(t *testing.T) {
	screws, holes := photographs(t, "screw"), photographs(t, "hole")
	fresh := slices.Concat(screws[12:28], holes[12:28])
	var unsure []int
	for _, frames := range []int{1, 4} {
		m, files := trainClassifier(t, requestOf(t, repeated(screws[:3], frames), repeated(holes[:3], frames)))
		unsure = append(unsure, countAbove(t, m, files, inspection.ClassUnsure, fresh))
		if !slices.Equal(m.Parts, []int{3, 3}) {
			t.Errorf("with %d frames of each part, teaching counted %v parts, want 3 of each class", frames, m.Parts)
		}
	}
	if unsure[0] > 21 || unsure[1] > unsure[0]+4 {
		t.Errorf("of 32 new parts, %d are unsure with one frame of each part, and %d with four", unsure[0], unsure[1])
	}
}

// onGround renders dark parts of one size somewhere on a grey ground, whose light varies from image to image. The
// argument `shadow` is the share of the light that is missing on the right side.
func onGround(size image.Point, shadow float64, count int) (all []*image.NRGBA) {
	random := rand.New(rand.NewPCG(uint64(size.X), uint64(count)))
	for range count {
		im := image.NewNRGBA(image.Rect(0, 0, 128, 128))
		light := 150 + 15*random.Float64()
		part := image.Rectangle{Max: size}.Add(image.Pt(24+random.IntN(40), 24+random.IntN(40)))
		for i := range 128 * 128 {
			at := image.Pt(i%128, i/128)
			grey := light * (1 - shadow/(1+math.Exp(float64(90-at.X)/4)))
			if at.In(part) {
				grey /= 3
			}
			im.Set(at.X, at.Y, color.Gray{uint8(grey + 2*random.Float64())})
		}
		all = append(all, im)
	}
	return all
}

func TestClassifierSaysIfTheBackgroundTellsItsClassesApart(t *testing.T) {
	rod, nut, plate := image.Pt(40, 8), image.Pt(20, 20), image.Pt(128, 128)
	for _, c := range []struct {
		name   string
		second []*image.NRGBA
		warns  bool
	}{
		{"the same ground", onGround(nut, 0, 10), false},
		{"a shadow beside one class", onGround(nut, 0.12, 10), true},
		{"a part that reaches the border", onGround(plate, 0, 10), false},
	} {
		m, err := TrainClassifier(t.Context(), Config{}, requestOf(t, onGround(rod, 0, 10), c.second))
		if err != nil {
			t.Fatal(err)
		}
		if warns := len(m.BackgroundDiffers) > 0; warns != c.warns {
			t.Errorf("%s: got the pairs %v", c.name, m.BackgroundDiffers)
		}
	}
}

func TestClassifierIsUnsureIfNothingIsThere(t *testing.T) {
	rod, nut := image.Pt(40, 8), image.Pt(20, 20)
	empty := onGround(image.Point{}, 0, 6)
	// One image without a part has been misfiled, which must not make the others familiar.
	m, files := trainClassifier(t, requestOf(t, onGround(rod, 0, 10), append(onGround(nut, 0, 10), empty[0])))
	if n := countAbove(t, m, files, "unsure:missing", empty[1:]); n != 5 {
		t.Errorf("the model misses the part in %d of 5 empty images", n)
	}
	if n := countAbove(t, m, files, "unsure:missing", append(onGround(rod, 0, 5), onGround(nut, 0, 5)...)); n > 0 {
		t.Errorf("the model misses the part in %d of 10 images that show one", n)
	}
}
