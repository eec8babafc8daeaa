package inspection

import (
	"bytes"
	"errors"
	"image"
	"image/jpeg"
	"image/png"
	"math/rand/v2"
	"testing"
	"time"
)

func encodedWindows(t *testing.T) map[string][]byte {
	t.Helper()
	var asJPEG, asPNG bytes.Buffer
	picture := image.NewGray(image.Rect(0, 0, 16, 16))
	if err := errors.Join(jpeg.Encode(&asJPEG, picture, nil), png.Encode(&asPNG, picture)); err != nil {
		t.Fatal(err)
	}
	return map[string][]byte{"jpeg": asJPEG.Bytes(), "png": asPNG.Bytes()}
}

func TestMarkedWindowStaysAnImageAndKeepsItsBox(t *testing.T) {
	want := BeltWindow{Part: Box{1, 2, 9, 12}, Origin: Point{X: -3, Y: 40}, Cut: true, VideoTime: time.Second}
	for format, file := range encodedWindows(t) {
		if got, err := WindowOf(file); got != nil || err != nil {
			t.Errorf("%s: a plain file gives %v, %v", format, got, err)
		}
		touching := Box{8, 0, 16, 9}
		marked, err := MarkWindow(file, want, touching, Box{10, 0, 16, 9})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := WindowOf(marked); err != nil || *got != want {
			t.Errorf("%s: got %v, %v, want %v", format, got, err, want)
		}
		if got := NeighboursIn(marked); len(got) != 1 || got[0] != touching {
			t.Errorf("%s: got the neighbours %v, want only %v", format, got, touching)
		}
		if _, _, err := image.Decode(bytes.NewReader(marked)); err != nil {
			t.Errorf("%s: the marked file cannot be decoded: %v", format, err)
		}
	}
}

func TestDamagedWindowHasAValidBoxOrAnError(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	marked, _ := MarkWindow(encodedWindows(t)["jpeg"], BeltWindow{Part: Box{1, 2, 9, 12}})
	refused := 0
	for range 2000 {
		damaged := bytes.Clone(marked[:random.IntN(len(marked))+1])
		damaged[random.IntN(min(len(damaged), 100))] = byte(random.IntN(256))
		switch w, err := WindowOf(damaged); {
		case errors.Is(err, ErrImage):
			refused++
		case err != nil || w != nil && !(w.Part.W() > 0 && w.Part.H() > 0):
			t.Fatalf("%q gives %v, %v", damaged[:100], w, err)
		}
	}
	if refused == 0 {
		t.Error("no damage was noticed")
	}
}

func TestCutPartGetsReview(t *testing.T) {
	r := &Recipe{Classes: map[string]ClassRule{"*": {ReviewAt: 0.5, RejectAt: 0.9}}}
	for isCut, want := range map[bool]Verdict{false: Pass, true: Review} {
		facts := &ImageFacts{Width: 16, Height: 16, IsWindow: true, PartIsCut: isCut}
		if got := r.Judge(Observation{Completed: true, Facts: facts}); got.Verdict != want {
			t.Errorf("cut %t: got %s (%s), want %s", isCut, got.Verdict, got.Detail, want)
		}
	}
}

func TestBeltSightsEachPartOnceAndDistrustsADarkFrame(t *testing.T) {
	b := &Belt{
		Classes:   []string{"egg", "cracked"},
		SmallSize: Size{40, 20},
		Image:     ImageLimits{MinMean: new(40.0), MinSharpness: new(10.0)},
	}
	found := []Candidate{
		{Class: "egg", Score: 0.9, Box: Box{0, 0, 10, 10}},
		{Class: "cracked", Score: 0.6, Box: Box{1, 0, 10, 10}},
		{Class: "hand", Score: 0.9, Box: Box{20, 0, 30, 10}},
	}
	facts := ImageFacts{Width: 40, Height: 20, Mean: 90, Sharpness: 50}
	if got := b.Sight(facts, found); len(got.Parts) != 1 || got.Violation != "" {
		t.Errorf("got %+v, want one part", got)
	}
	facts.Mean = 9
	if got := b.Sight(facts, nil); got.Violation == "" {
		t.Error("a dark frame is trusted")
	}
}

func TestGaugeOnABeltIsNoSideCheck(t *testing.T) {
	j := Judgement{
		Model:   ModelRef{Name: "belt-detector"},
		Facts:   &ImageFacts{IsWindow: true},
		Regions: []RegionResult{{Name: "bore", Tool: "gauge"}},
	}
	if j.IsAuxiliary(Defect{Region: "bore", Class: ClassAboveLimit}) {
		t.Error("the belt's detector counts as a check")
	}
}
