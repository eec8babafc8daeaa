//go:build acceptance

package tools_test

import (
	"image"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gocv.io/x/gocv"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

// blurredFacts measures the first images that match a pattern, after a Gaussian blur of sigma px. A blurred image gets
// fresh noise of one grey level, because a sensor adds its noise behind the lens.
func blurredFacts(t *testing.T, pattern string, count int, sigma float64) (all []inspection.ImageFacts) {
	files, _ := filepath.Glob(filepath.Join(os.Getenv("INSPECTION_DATA"), pattern))
	files = slices.DeleteFunc(files, func(name string) bool { return filepath.Ext(name) == ".json" })
	if len(files) == 0 {
		t.Skipf("INSPECTION_DATA has no %s", pattern)
	}
	worker, err := imaging.NewWorker(imaging.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer worker.Close()
	random := rand.New(rand.NewPCG(1, 2))
	for _, file := range files[:min(count, len(files))] {
		grey := gocv.IMRead(file, gocv.IMReadGrayScale)
		if sigma > 0 {
			gocv.GaussianBlur(grey, &grey, image.Point{}, sigma, sigma, gocv.BorderDefault)
		}
		pixels := grey.ToBytes()
		for i := 0; sigma > 0 && i < len(pixels); i++ {
			pixels[i] = uint8(min(max(math.Round(float64(pixels[i])+random.NormFloat64()), 0), math.MaxUint8))
		}
		facts, err := worker.MeasureFile(inspection.Image{
			Format:      inspection.FormatRaw,
			PixelFormat: inspection.Mono8,
			Width:       grey.Cols(),
			Height:      grey.Rows(),
			Stride:      grey.Cols(),
			Data:        inspection.NewBuffer(nil, pixels),
		}, 0)
		if grey.Close(); err != nil {
			t.Fatal(err)
		}
		all = append(all, facts)
	}
	return all
}

// TestEverydayBlur takes image limits from one good image, which is each of the first ten in turn, and from up to twenty.
// It tries them on other good images, and on ten of those after a blur. The limits may stop at most 3 % of all good
// images, and 10 % of those of one product. TestEverydayImageLimits covers the limits of brightness from one image.
func TestEverydayBlur(t *testing.T) {
	type product struct {
		name            string
		needs           inspection.ImageNeeds
		taught, good    []inspection.ImageFacts
		blurredBy4, by2 []inspection.ImageFacts
	}
	var products []product
	add := func(folder, train, test string, needs inspection.ImageNeeds) {
		products = append(products, product{
			name:       folder,
			needs:      needs,
			taught:     blurredFacts(t, folder+train, 20, 0),
			good:       blurredFacts(t, folder+test, 100, 0),
			blurredBy4: blurredFacts(t, folder+test, 10, 4),
			by2:        blurredFacts(t, folder+test, 10, 2),
		})
	}
	for _, name := range []string{
		"ballscrew", "capsule", "casting", "commutator", "cookies", "fryum", "screw", "solar_mono", "toys",
	} {
		add("teach/"+name, "/train/good/*", "/test/good/*", inspection.ImageNeeds{NeedsPart: true})
	}
	add("boxes/ballscrew_pits", "/train/*", "/test/*", inspection.ImageNeeds{NeedsPart: true, RefusesNoise: true})
	for _, name := range []string{"bolts_washers", "bottles", "nuts_bolts", "screws"} {
		add("boxes/"+name, "/train/*", "/test/*", inspection.ImageNeeds{RefusesNoise: true})
	}
	for _, name := range []string{"cola/Normal", "cans"} {
		add("photos/"+name, "/*[02468].*", "/*[13579].*", inspection.ImageNeeds{})
	}
	add("photos/rods", "/*[02468].*", "/*[13579].*", inspection.ImageNeeds{IsLoose: true})

	for _, isFromOne := range []bool{true, false} {
		var total [3]rate
		for _, p := range products {
			draws := [][]inspection.ImageFacts{p.taught}
			if isFromOne {
				draws = slices.Collect(slices.Chunk(p.taught[:min(10, len(p.taught))], 1))
			}
			var refused [3]rate
			for _, draw := range draws {
				limits := inspection.LimitsFor(draw, p.needs)
				if isFromOne {
					limits.MinMean = nil
					limits.MaxMean = nil
				}
				for i, images := range [][]inspection.ImageFacts{p.good, p.blurredBy4, p.by2} {
					for _, f := range images {
						refused[i].add(limits.Violation(f) != "")
						total[i].add(limits.Violation(f) != "")
					}
				}
			}
			t.Logf("%s, from %d: refused are %v good images, %v blurred by 4 px, and %v by 2 px",
				p.name, len(draws[0]), refused[0], refused[1], refused[2])
			if refused[0].percent() > 10 {
				t.Error("MISSED (bar 10 %)")
			}
		}
		t.Logf("in all: refused are %v good images, %v blurred by 4 px, and %v by 2 px", total[0], total[1], total[2])
		if total[0].percent() > 3 {
			t.Error("MISSED (bar 3 %)")
		}
	}
}
