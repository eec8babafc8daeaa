package process_test

import (
	"path/filepath"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/video/videotest"
	"github.com/assay-vision/assay/internal/synthetic/biscuits"
	"github.com/assay-vision/assay/internal/testutil"
)

// filmBiscuits writes the videos of a rendered belt into a new folder.
func (f fixture) filmBiscuits() (dir string, mixed *biscuits.Belt) {
	dir = f.t.TempDir()
	mixed, err := biscuits.Write(dir)
	testutil.NoError(f.t, err)
	return dir, mixed
}

// setUpBelt adds the product "biscuit", which has a belt with a taught detector, and a surface check of each window.
func (f fixture) setUpBelt() {
	dir, _ := f.filmBiscuits()
	f.asEve(
		"teach",
		"--name=biscuit",
		"--belt",
		filepath.Join(dir, biscuits.GoodVideo),
		filepath.Join(
			dir,
			biscuits.Labels,
		),
		"--all-good",
		"--grade=fine",
		"--size=128",
		"--cycle-time=10m",
		"--release",
	)
	f.WaitRecipeReady("biscuit")
}

// countBiscuits plays a video of the belt at a station, and checks that each biscuit gets one record.
func (f fixture) countBiscuits(station string) {
	videotest.UseDecoder(f.t)
	dir, mixed := f.filmBiscuits()
	f.asEve("stream", "--addr", f.GRPCAddr(), "--recipe=biscuit", "--line=line-1", "--station="+station,
		"--video", filepath.Join(dir, biscuits.MixedVideo))
	recorded := map[int]bool{}
	for _, r := range f.ListResults(inspection.Query{Station: station}) {
		i := mixed.Shown(*r.Frame.Window)
		if i < 0 || recorded[i] || mixed.Biscuits[i].Burnt && r.Effective.Verdict == inspection.Pass {
			f.t.Fatalf("biscuit %d is none, is recorded twice, or is burnt and has passed: %+v", i, r.Frame.Window)
		}
		recorded[i] = true
	}
	if len(recorded) != len(mixed.Biscuits) {
		f.t.Errorf("%d of %d biscuits have a record", len(recorded), len(mixed.Biscuits))
	}
}
