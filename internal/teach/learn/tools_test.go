package learn

import (
	"errors"
	"image"
	"slices"
	"strconv"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/models"
)

const toolsText = `name: part
image: {size: [30, 10]}
regions:
  - {name: a, tool: screws, box: [0, 0, 10, 10]}
  - {name: b, tool: screws, box: [10, 0, 20, 10]}
  - {name: c, tool: seal, box: [20, 0, 30, 10]}
tools:
  screws: {model: seat, classes: {anomaly: {review_at: 0.6}}}
  seal: {model: ring, classes: {anomaly: {review_at: 0.7}}}
budget: 1s
fallback: REVIEW
`

func screwProduct(t *testing.T) product {
	t.Helper()
	r, err := recipe.Parse("part.yaml", []byte(toolsText), nil)
	if err != nil {
		t.Fatal(err)
	}
	return product{
		model: &models.Model{
			Ref:      inspection.ModelRef{Name: "seat"},
			Manifest: models.Manifest{Labels: []string{"anomaly", "crack"}},
		},
		recipes: map[string]*inspection.Recipe{"part": r},
	}
}

func TestPartJudgedBadAsAWholeTeachesNoCropButGuardsItsOnlyCall(t *testing.T) {
	r := decided("1", "s", inspection.JudgedBad)
	r.Frame.Recipe = "part"
	for i, name := range []string{"a", "b", "c"} {
		r.Judgements[0].Regions = append(r.Judgements[0].Regions, inspection.RegionResult{
			Name:    name,
			Crop:    inspection.BoxOf(image.Rect(10*i, 0, 10*i+10, 10)),
			Verdict: inspection.Pass,
		})
	}
	r.Judgements[0].Regions[1].Verdict = inspection.Review
	p := newPlan(models.Training{}, screwProduct(t).examplesOf(r))
	if len(p.add) != 0 || len(p.confirmed) != 1 || p.confirmed[0].Region != "b" {
		t.Errorf("got %v to learn and %v to keep calling, want none and region b", p.add, p.confirmed)
	}
}

func TestFilesOfAToolAreCutByTheirFolder(t *testing.T) {
	for _, c := range []struct {
		file  string
		label label
		want  []string
		err   error
	}{
		{"good/1.png", good, []string{"a", "b"}, nil},
		{"missing/b/1.png", defective, []string{"b"}, nil},
		{"missing/c/1.png", defective, nil, nil},
		{"missing/b/1.png", good, nil, inspection.ErrInvalid},
		{"crack/1.png", good, nil, inspection.ErrInvalid},
		{"missing/1.png", defective, nil, inspection.ErrInvalid},
	} {
		f := frame{file: c.file, label: c.label}
		f.Recipe = "part"
		crops, err := screwProduct(t).examplesOfFile(f)
		var got []string
		for _, crop := range crops {
			got = append(got, crop.Region)
		}
		if !slices.Equal(got, c.want) || !errors.Is(err, c.err) {
			t.Errorf("%s: got %v, %v; want %v, %v", c.file, got, err, c.want, c.err)
		}
	}
}

func TestNewVersionChangesOnlyTheRulesOfItsTool(t *testing.T) {
	p := screwProduct(t)
	changes := p.ruleChanges(inspection.NeverReject, true)
	if len(changes) != 1 {
		t.Fatalf("got %+v, want one change", changes)
	}
	text, err := recipe.ChangeRule([]byte(toolsText), changes[0])
	if err != nil {
		t.Fatal(err)
	}
	edited, err := recipe.Parse("part.yaml", text, nil)
	if err != nil {
		t.Fatal(err)
	}
	if tools := edited.Tools; tools["screws"].Classes["*"].ReviewAt != 0.5 ||
		tools["seal"].Classes["anomaly"].ReviewAt != 0.7 {
		t.Errorf("got %+v, want 0.5 for all classes of screws, and the seal as it was", tools)
	}
	if rules := p.recipes["part"].Tools["screws"].Classes; len(rules) != 1 || rules["anomaly"].ReviewAt != 0.6 {
		t.Errorf("the active recipe has become %+v", rules)
	}
}

func TestToolWithAPinnedVersionKeepsItsRules(t *testing.T) {
	p := screwProduct(t)
	seal := p.recipes["part"].Tools["seal"]
	seal.Model = inspection.ModelSelector{Name: "seat", Version: "1"}
	p.recipes["part"].Tools["seal"] = seal
	if got := p.ruleChanges(inspection.NeverReject, false); len(got) != 1 || got[0].Class != "screws/anomaly" {
		t.Errorf("got %+v, want only the rule of screws", got)
	}
}

func TestCropOfARetiredRecipeIsRetractedAndItsFrameNotLearned(t *testing.T) {
	base := models.Training{Images: []models.TrainingImage{
		{File: "good/1.png", Result: "1", Region: "a", Operators: []string{"eve"}},
	}}
	for retracted, kind := range []inspection.DispositionKind{inspection.FalseCall, inspection.JudgedBad} {
		p := screwProduct(t)
		r := decided("1", "s", kind)
		r.Frame.Recipe = "retired"
		r.Judgements[0].Regions = []inspection.RegionResult{{Name: "a", Model: p.model.Ref}}
		if got := newPlan(base, p.examplesOf(r)); len(got.add) != 0 || got.retracted != retracted {
			t.Errorf("%s: got %v to learn and %d retracted, want none and %d", kind, got.add, got.retracted, retracted)
		}
	}
}

func TestManyRegionsDoNotMakeOldDecisionsNew(t *testing.T) {
	const results, regions = 1000, 12
	var frames []frame
	for i := range results * regions {
		f := frame{label: good, usable: true}
		f.ID = inspection.ResultID(strconv.Itoa(i / regions))
		f.Region = strconv.Itoa(i % regions)
		frames = append(frames, f)
	}
	if p := newPlan(models.Training{Considered: considered(frames, nil)}, frames); p.hasNews() {
		t.Errorf("got %+v new crops, want none", p.fresh)
	}
}

func TestFalseCallsAreLearnedBeforeTheOtherCellsOfTheirTrays(t *testing.T) {
	const trays, cells = 10, 96
	var frames []frame
	for i := range trays * cells {
		f := frame{label: good, usable: true, called: i%cells == 0}
		f.ID = inspection.ResultID(strconv.Itoa(i / cells))
		f.Region = inspection.Cell{Row: 1, Column: 1 + i%cells}.Name("pocket")
		frames = append(frames, f)
	}
	added := newPlan(models.Training{}, frames).add
	if called := slices.DeleteFunc(added, func(f frame) bool { return !f.called }); len(called) != trays {
		t.Errorf("%d false calls are learned, want all %d", len(called), trays)
	}
}
