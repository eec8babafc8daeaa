package bridge

import (
	"testing"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestWentLive(t *testing.T) {
	const sentence = "the station is in setup mode: let it go live, and measure the part again"
	for name, c := range map[string]struct {
		state   *assayv1.ArmResponse
		refusal string
		want    bool
	}{
		"any wording":     {&assayv1.ArmResponse{SetupMode: true, Detail: "reworded"}, "NOT_INSPECTED", true},
		"still in setup":  {&assayv1.ArmResponse{SetupMode: true}, "SETUP", false},
		"a recorded part": {&assayv1.ArmResponse{Detail: sentence, Part: &assayv1.Part{}}, "", false},
		"another reason":  {&assayv1.ArmResponse{Detail: "no image"}, "NOT_INSPECTED", false},
	} {
		if got := wentLive(c.state, &assayv1.CheckInterlockResponse{Refusal: c.refusal}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
