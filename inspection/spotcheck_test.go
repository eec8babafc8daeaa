package inspection

import "testing"

func TestSpotChecksAreSpreadOverCavitiesAndCameras(t *testing.T) {
	r := &Recipe{SpotCheckEvery: 8}
	var byCavity [8]int
	both := 0
	for seq := range uint64(64_000) {
		if r.SpotChecks(FrameKey{Camera: "a", Seq: seq}) {
			byCavity[seq%8]++
			if r.SpotChecks(FrameKey{Camera: "b", Seq: seq}) {
				both++
			}
		}
	}
	for _, n := range append(byCavity[:], both) {
		if n < 880 || n > 1120 { // 4 standard deviations
			t.Fatalf("got %v by cavity and %d in both cameras, want about 1000 each", byCavity, both)
		}
	}
	if allocs := testing.AllocsPerRun(10, func() { r.SpotChecks(FrameKey{Camera: "a"}) }); allocs > 0 {
		t.Errorf("got %g allocations for a frame, want none", allocs)
	}
}
