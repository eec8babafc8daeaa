package colour

import (
	"math"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// The pairs are from Sharma, Wu and Dalal 2005. Four lie on both sides of a jump of the mean hue.
func TestDifferenceEqualsThePublishedValues(t *testing.T) {
	for want, pair := range map[float64][2]lab{
		2.0425:  {{50, 2.6772, -79.7751}, {50, 0, -82.7485}},
		7.1792:  {{50, 2.49, -0.001}, {50, -2.49, 0.0009}},
		7.2195:  {{50, 2.49, -0.001}, {50, -2.49, 0.0011}},
		4.8045:  {{50, -0.001, 2.49}, {50, 0.0009, -2.49}},
		4.7461:  {{50, -0.001, 2.49}, {50, 0.0011, -2.49}},
		27.1492: {{50, 2.5, 0}, {73, 25, -18}},
	} {
		if got := pair[0].deltaE(pair[1]); !(math.Abs(got-want) <= 0.00005) {
			t.Errorf("%v: got %.5f, want %v", pair, got, want)
		}
	}
}

type rgb = [3]byte

// pair returns a frame of two pixels.
func pair(left, right rgb) tooltest.Frame {
	size := inspection.Size{Width: 2, Height: 1}
	return tooltest.Frame{Pixels: inspection.Pixels{Size: size, Channels: 3, Bytes: append(left[:], right[:]...)}}
}

const (
	left      = "box: [0, 0, 1, 1]"
	firebrick = "colour: {lab: [39.12, 55.92, 37.65], max_delta_e: 1}" // sRGB 178, 34, 34
)

func TestColourFollowsPoseAndChannelOrder(t *testing.T) {
	f := pair(rgb{178, 34, 34}, rgb{34, 34, 178})
	f.Judge(t, left, firebrick).WantNear(t, "delta_e", 0, 0.02)
	f.Pose.X = 1
	f.Judge(t, left, firebrick).Want(t, inspection.Fail, "delta_e")
	f.Pixels.BGR = true
	f.Judge(t, left, firebrick).Want(t, inspection.Pass, "")
}

func TestMeanIsTakenInLinearLight(t *testing.T) {
	// Half of the light of the grey value 250 has L = 74.7. The grey value 125 has 52.4.
	pair(rgb{250, 250, 250}, rgb{0, 0, 1}).Judge(t, "box: [0, 0, 2, 1]", firebrick).WantNear(t, "L", 74.7, 0.1)
}

func TestWhitePatchCancelsTheLight(t *testing.T) {
	const balanced = "colour: {lab: [39.12, 55.92, 37.65], max_delta_e: 1, white: [1, 0, 2, 1]}"
	halfLight := rgb{130, 22, 22}
	f := pair(halfLight, rgb{188, 188, 188})
	f.Judge(t, left, firebrick).Want(t, inspection.Fail, "delta_e")
	f.Judge(t, left, balanced).Want(t, inspection.Pass, "")

	pair(halfLight, rgb{255, 240, 240}).Judge(t, left, balanced).Want(t, inspection.Undetermined, "overexposed")
	pair(halfLight, halfLight).Judge(t, left, balanced).Want(t, inspection.Undetermined, "is dark")
	const outside = "colour: {lab: [39, 56, 38], max_delta_e: 1, white: [1, 0, 3, 1]}"
	f.Judge(t, left, outside).Want(t, inspection.Undetermined, "does not show")
}

func TestColourThatTheCameraCannotSeeIsUndetermined(t *testing.T) {
	const grey = "colour: {lab: [50, 0, 0], max_delta_e: 5}"
	pair(rgb{119, 119, 119}, rgb{9, 9, 9}).Judge(t, left, grey).Want(t, inspection.Undetermined, "no colour")
	pair(rgb{119, 119, 119}, rgb{9, 9, 10}).Judge(t, left, grey).Want(t, inspection.Pass, "")
	pair(rgb{255, 34, 34}, rgb{}).Judge(t, left, firebrick).Want(t, inspection.Undetermined, "overexposed")
}

func TestIncompleteSettingsAreRefused(t *testing.T) {
	for settings, want := range map[string]string{
		"{max_delta_e: 5}":               "try a good part",
		"{lab: [50, 0, 0]}":              "largest difference",
		"{lab: [50, 0], max_delta_e: 5}": "write 3 numbers",
		"{white: [5, 0, 4, 1]}":          "it is empty",
	} {
		tooltest.WantRefused(t, "colour: "+settings, want)
	}
}
