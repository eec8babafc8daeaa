package inspection

import (
	"testing"
	"time"
)

func aligningRecipe(regions ...Region) *Recipe {
	r := boardRecipe()
	r.Reference = ReferenceSpec{Align: AlignTranslation, MaxShiftPx: 40, UnseenMarginPx: new(40.0)}
	r.Regions = regions
	return r
}

// shifted returns an observation of a part that is displaced from its template by (dx, dy) pixels. The part has a
// defect at b, in template coordinates.
func shifted(b Box, dx, dy float64) Observation {
	o := observationOf(at("short", 0.9, b.X1+dx, b.Y1+dy, b.X2+dx, b.Y2+dy))
	o.Facts.Aligned = true
	o.Facts.ShiftX = dx + 0.3
	o.Facts.ShiftY = dy - 0.3
	return o
}

func TestRegionsMoveWithThePart(t *testing.T) {
	exclude := Region{Name: "label", Exclude: true, Polygon: square(100, 100, 200, 200)}
	include := Region{Name: "pads", Polygon: square(100, 100, 200, 200)}
	for name, c := range map[string]struct {
		region Region
		defect Box
		want   Verdict
	}{
		"beside an exclude region":     {exclude, Box{205, 150, 215, 160}, Fail},
		"above an exclude region":      {exclude, Box{150, 90, 160, 95}, Fail},
		"in an exclude region's edge":  {exclude, Box{190, 100, 200, 110}, Pass},
		"in an include region's edge":  {include, Box{195, 100, 200, 105}, Fail},
		"outside of an include region": {include, Box{205, 150, 215, 160}, Pass},
	} {
		for _, shift := range []Point{{0, 0}, {20, 12}, {-20, 12}, {20, -12}, {-20, -12}} {
			o := shifted(c.defect, shift.X, shift.Y)
			got := aligningRecipe(c.region).Judge(o)
			if got.Verdict != c.want || got.Defects[0].Box != o.Candidates[0].Box {
				t.Errorf("%s, shifted by %v: got %s at %v, want %s at the frame's pixels",
					name, shift, got.Verdict, got.Defects[0].Box, c.want)
			}
		}
	}
}

func TestDefectWhollyInBlindMarginIsNotCalled(t *testing.T) {
	for _, c := range []struct {
		shift           Point
		wholly, partway Box
	}{
		{Point{20, 0}, Box{-15, 100, 0, 110}, Box{-15, 100, 1, 110}},
		{Point{-20, 5}, Box{640, 100, 650, 110}, Box{639, 100, 650, 110}},
		{Point{5, 20}, Box{100, -15, 110, 0}, Box{100, -15, 110, 1}},
		{Point{0, -20}, Box{100, 640, 110, 650}, Box{100, 639, 110, 650}},
	} {
		for box, want := range map[Box]Verdict{c.wholly: Pass, c.partway: Fail} {
			got := aligningRecipe().Judge(shifted(box, c.shift.X, c.shift.Y))
			if got.Verdict != want || len(got.Defects) != 1 {
				t.Errorf("%v shifted by %v: got %+v, want %s with the detection as evidence", box, c.shift, got, want)
			}
		}
	}
}

func TestPartlyUnseenRegionNeverPasses(t *testing.T) {
	whole := Region{Name: "board", Polygon: square(0, 0, 640, 640)}
	rail := Region{Exclude: true, Polygon: square(600, 0, 640, 640)}
	for name, c := range map[string]struct {
		regions []Region
		shift   Point
		want    Verdict
	}{
		"within the tolerance":  {[]Region{whole}, Point{1, -1}, Pass},
		"off to the right":      {[]Region{whole}, Point{2, 0}, Undetermined},
		"off to the left":       {[]Region{whole}, Point{-2, 0}, Undetermined},
		"off at the top":        {[]Region{whole}, Point{0, -2}, Undetermined},
		"off at the bottom":     {[]Region{whole}, Point{0, 2}, Undetermined},
		"only the rail is off":  {[]Region{whole, rail}, Point{20, 0}, Pass},
		"more than the rail":    {[]Region{whole, rail}, Point{20, 20}, Undetermined},
		"clear of the margin":   {[]Region{{Polygon: square(40, 40, 600, 600)}}, Point{-39, 0}, Pass},
		"of another view":       {[]Region{{View: "other", Polygon: whole.Polygon}, {Polygon: square(40, 40, 600, 600)}}, Point{20, 0}, Pass},
		"oversized, in place":   {[]Region{{Polygon: square(-50, -50, 900, 900)}}, Point{}, Pass},
		"beyond the template":   {[]Region{{Polygon: square(-50, 100, 200, 200)}}, Point{20, 0}, Undetermined},
		"moved into the middle": {[]Region{{Polygon: square(0, 0, 200, 200)}}, Point{20, 20}, Pass},
	} {
		o := shifted(Box{}, c.shift.X, c.shift.Y)
		o.Candidates = nil
		r := aligningRecipe(c.regions...)
		r.Reference.UnseenMarginPx = nil
		got := r.Judge(o)
		if got.Verdict != c.want || c.want == Undetermined && got.Reason != ReasonAlignment {
			t.Errorf("%s: got %s (%s), want %s", name, got.Verdict, got.Detail, c.want)
		}
	}
}

func TestShiftedPartPassesOnlyIfTheTemplateWasSeenUpToItsMargin(t *testing.T) {
	rail := Region{Exclude: true, Polygon: square(600, 0, 640, 640)}
	for name, c := range map[string]struct {
		margin  *float64
		regions []Region
		shift   Point
		want    ProblemCode
	}{
		"within the tolerance":         {nil, nil, Point{1, -1}, ""},
		"to the right":                 {nil, nil, Point{2, 0}, CauseEdgeUnseen},
		"to the left":                  {nil, nil, Point{-2, 0}, CauseEdgeUnseen},
		"up":                           {new(0.0), nil, Point{0, -2}, CauseEdgeUnseen},
		"down":                         {nil, nil, Point{0, 30}, CauseEdgeUnseen},
		"within the margin":            {new(6.0), nil, Point{-6, 6}, ""},
		"beyond the margin":            {new(6.0), nil, Point{6, -7}, CauseEdgeUnseen},
		"only an excluded rail is off": {new(6.0), []Region{rail}, Point{20, 6}, ""},
		"the side without a rail":      {new(6.0), []Region{rail}, Point{-20, 0}, CauseEdgeUnseen},
		"a region of another view":     {nil, []Region{{View: "other", Polygon: square(40, 40, 99, 99)}}, Point{20, 0}, CauseEdgeUnseen},
		"a region within the margin":   {new(6.0), []Region{{Polygon: square(0, 0, 640, 640)}}, Point{6, 6}, ""},
		"a region beyond the margin":   {new(6.0), []Region{{Polygon: square(10, 10, 630, 630)}}, Point{12, 0}, CauseRegionOutside},
	} {
		o := shifted(Box{}, c.shift.X, c.shift.Y)
		o.Candidates = nil
		r := aligningRecipe(c.regions...)
		r.Reference.UnseenMarginPx = c.margin
		if got := r.Judge(o); got.Cause.Code != c.want || (got.Verdict == Pass) != (c.want == "") {
			t.Errorf("%s: got %s (%s), want the cause %q", name, got.Verdict, got.Detail, c.want)
		}
	}
	r := aligningRecipe()
	r.Reference.UnseenMarginPx = nil
	if got := r.Judge(shifted(Box{100, 100, 110, 110}, 20, 0)); got.Verdict != Fail {
		t.Errorf("a defect that was seen: got %s, want FAIL", got.Verdict)
	}
}

func TestRecipeThatNeedsAMarginIsNamed(t *testing.T) {
	top := Region{View: "top", Polygon: square(40, 40, 600, 600)}
	for name, c := range map[string]struct {
		change func(*Recipe)
		want   int
	}{
		"nothing is stated":    {func(*Recipe) {}, 1},
		"a margin of 0":        {func(r *Recipe) { r.Reference.UnseenMarginPx = new(0.0) }, 0},
		"hardly any shift":     {func(r *Recipe) { r.Reference.MaxShiftPx = 1 }, 0},
		"a located part":       {func(r *Recipe) { r.Reference.Align = AlignRigid }, 0},
		"tools":                {func(r *Recipe) { r.Tools = map[string]Tool{"t": {}} }, 0},
		"regions in each view": {func(r *Recipe) { r.Views, r.Regions = []string{"top"}, []Region{top} }, 0},
		"a view without any":   {func(r *Recipe) { r.Views, r.Regions = []string{"top", "bottom"}, []Region{top} }, 1},
	} {
		r := aligningRecipe()
		r.Reference.UnseenMarginPx = nil
		if c.change(r); len(r.MarginWarnings()) != c.want {
			t.Errorf("%s: got %v, want %d warnings", name, r.MarginWarnings(), c.want)
		}
	}
}

func TestRegionAtBorderExtendsBeyondTemplate(t *testing.T) {
	beyond := shifted(Box{-15, 100, 5, 110}, 20, 0)
	if got := aligningRecipe(Region{Polygon: square(0, 0, 640, 640)}).Judge(beyond); got.Verdict != Fail {
		t.Errorf("everything is included: got %s, want FAIL", got.Verdict)
	}
	if got := aligningRecipe(Region{Exclude: true, Polygon: square(0, 0, 50, 640)}).Judge(beyond); got.Verdict != Pass {
		t.Errorf("the rail is excluded: got %s, want PASS", got.Verdict)
	}
}

func TestUnitRegionsMoveWithThePanel(t *testing.T) {
	r := aligningRecipe(Region{Unit: "1", Polygon: square(0, 0, 200, 200)},
		Region{Unit: "2", Polygon: square(200, 0, 400, 200)})
	o := shifted(Box{185, 50, 195, 60}, 20, 0)
	j := r.Judge(o).Judgement(Job{Recipe: r}, "node", o.Facts, Timings{}, time.Time{})
	frame := Result{Frame: Frame{View: o.View}, Judgements: []Judgement{j}}
	frame.Effective = Effective(frame.Judgements, nil, nil)
	if got := r.ExamineUnits([]Result{frame}, nil); got[0].Clean || !got[1].Clean {
		t.Errorf("got %+v, want unit 1 bad and unit 2 good", got)
	}
}

func TestExcludesRequiresCoverageAtEveryShift(t *testing.T) {
	frame := Size{640, 640}
	blind := Box{0, 100, 200, 200}
	if aligningRecipe(Region{Exclude: true, Polygon: square(0, 100, 200, 200)}).Excludes(frame, blind) {
		t.Error("a region of the blind spot's own size is said to cover it")
	}
	if !aligningRecipe(Region{Exclude: true, Polygon: square(0, 60, 240, 240)}).Excludes(frame, blind) {
		t.Error("a region that is larger by max_shift_px is said not to cover it")
	}
}
