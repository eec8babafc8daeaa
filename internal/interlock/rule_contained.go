package interlock

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

var contained = rule{
	code:    RefusalInDoubt,
	problem: "PART_IN_CONTAINMENT",
	when: "A [containment](../how-to/containment.md) covers one of the part's frames, at any station, and has " +
		"not finished with that frame.",
	remedy: "Ask again. The containment either finds the frame clean, or puts the part on hold.",
	check:  func(e evidence) Fact { return e.Contained },
	veto: func(_ *trace.Run, why string) Veto {
		// Answer the camera with REVIEW, as if the part were already on hold.
		return findingVeto(inspection.Review, why)
	},
}
