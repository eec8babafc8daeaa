package trace

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
)

var partViews = []string{"top", "bottom", "side"}

// genFrames generates up to six frames for one run of a part, each with a random view and verdict.
func genFrames() *rapid.Generator[[]ViewTally] {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) ViewTally {
		f := ViewTally{View: rapid.SampledFrom(partViews).Draw(t, "view")}
		f.Frames[anyVerdict().Draw(t, "verdict")] = 1
		return f
	}), 0, 6)
}

func partFromFrames(spec inspection.PartSpec, frames []ViewTally) *Run {
	run := &Run{}
	for _, f := range frames {
		run.Add(spec, f.View, f.Verdict())
	}
	return run
}

func TestPartHasItsStrictestFramesVerdict(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		spec := inspection.PartSpec{
			Views: rapid.SampledFrom([][]string{nil, {"top"}, {"top", "bottom"}}).Draw(t, "spec"),
		}
		frames := genFrames().Draw(t, "frames")
		run := partFromFrames(spec, frames)
		all := []inspection.Verdict{}
		missing := slices.Clone(spec.Views)
		for _, f := range frames {
			all = append(all, f.Verdict())
			missing = slices.DeleteFunc(missing, func(v string) bool { return v == f.View })
		}
		if complete := len(frames) > 0 && len(missing) == 0; run.Complete != complete && len(frames) > 0 {
			t.Fatalf("complete is %v, want %v", run.Complete, complete)
		}
		if !run.Complete {
			all = append(all, inspection.Undetermined)
		}
		if want := inspection.Strictest(all...); run.Verdict != want || run.Frames() != len(frames) {
			t.Fatalf("got %v of %d frames, want %v of %d", run.Verdict, run.Frames(), want, len(frames))
		}
		if len(frames) > 0 && !slices.Equal(run.Missing(), missing) && len(run.Missing())+len(missing) > 0 {
			t.Fatalf("missing %v, want %v", run.Missing(), missing)
		}
		other := partFromFrames(spec, rapid.Permutation(frames).Draw(t, "order"))
		if other.Verdict != run.Verdict || other.Complete != run.Complete {
			t.Fatalf("got %v, in another order %v", run.Verdict, other.Verdict)
		}
		if len(frames) == 0 {
			return
		}
		// Changing a frame's verdict must give the same result as adding the frame with the new verdict.
		i := rapid.IntRange(0, len(frames)-1).Draw(t, "again")
		to := anyVerdict().Draw(t, "to")
		was := frames[i]
		frames[i] = ViewTally{View: was.View}
		frames[i].Frames[to] = 1
		run.Change(was.View, was.Verdict(), was.View, to)
		want := partFromFrames(spec, frames)
		if run.Verdict != want.Verdict || run.Complete != want.Complete || run.Frames() != want.Frames() {
			t.Fatalf("judged again: got %v, want %v", run.Verdict, want.Verdict)
		}
	})
}

func TestPartBoundsItsViews(t *testing.T) {
	run := &Run{}
	for i := range 2 * maxRunViews {
		run.Add(inspection.PartSpec{Views: []string{"top"}}, string(rune('一'+i)), inspection.Pass)
	}
	run.Add(inspection.PartSpec{}, "one more", inspection.Fail)
	if len(run.Views) > maxRunViews+1 || run.Frames() != 2*maxRunViews+1 || run.Verdict != inspection.Fail {
		t.Errorf("got %d views, %d frames, %v; want every frame counted under few views",
			len(run.Views), run.Frames(), run.Verdict)
	}
}

func anyVerdict() *rapid.Generator[inspection.Verdict] {
	return rapid.SampledFrom(
		[]inspection.Verdict{inspection.Pass, inspection.Fail, inspection.Review, inspection.Undetermined},
	)
}
