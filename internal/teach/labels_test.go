package teach

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

var calledBox, drawnBox = inspection.Box{X2: 9, Y2: 9}, inspection.Box{X1: 20, Y1: 20, X2: 30, Y2: 30}

type kinds = []inspection.DispositionKind

// decided returns a result with one reported defect and the given dispositions. A withdrawal cancels the preceding
// disposition, and a kind that begins with "bulk " is decided in the grid.
func decided(id, serial string, kinds ...inspection.DispositionKind) inspection.Result {
	r := inspection.Result{
		ID: inspection.ResultID(id),
		Judgements: []inspection.Judgement{{
			Verdict: inspection.Review,
			Source:  inspection.SourceModel,
			Defects: []inspection.Defect{{ID: 1, Called: true, Verdict: inspection.Review, Box: calledBox}},
		}},
	}
	r.Frame.Recipe = "part"
	r.Frame.Serial = serial
	r.Image = inspection.ImageInfo{State: inspection.ImageKept, Size: 1, SHA256: id, XXH128: "bytes of " + id}
	for i, kind := range kinds {
		d := inspection.Disposition{
			ID:       fmt.Sprint(i),
			Of:       fmt.Sprint(i - 1),
			DefectID: 1,
			Box:      drawnBox,
			Operator: "anna",
		}
		name, isBulk := strings.CutPrefix(string(kind), "bulk ")
		if d.Kind = inspection.DispositionKind(name); isBulk {
			d.Bulk = "grid"
		}
		r.Dispositions = append(r.Dispositions, d)
	}
	r.Effective = inspection.Effective(r.Judgements, nil, r.Dispositions)
	return r
}

// inRegion is like decided, but the defect was reported in the given region of a recipe with tools.
func inRegion(region, id, serial string, kinds ...inspection.DispositionKind) inspection.Result {
	r := decided(id, serial, kinds...)
	r.Judgements[0].Defects[0].Tool = "a tool"
	r.Judgements[0].Defects[0].Region = region
	return r
}

// plant stands for the database. It has the results and the collection of the recipe "part".
type plant struct {
	Results
	TestSets
	results []inspection.Result
	items   []inspection.TestItem
}

// newPlant returns a plant with three good files for teaching, and with the images of the decided results.
func newPlant(results ...inspection.Result) *plant {
	p := &plant{results: results}
	for i := range minNewImages {
		p.addFile(fmt.Sprint("file", i), inspection.TestGood, inspection.UseTeaching)
	}
	for _, r := range results {
		it := truth.Item(r, results)
		it.Serial = r.Frame.Serial
		if it.Image.State = inspection.ImageKept; it.Kind != inspection.TestUndecided {
			p.items = append(p.items, it)
		}
	}
	return p
}

func (p *plant) addFile(name string, kind inspection.TestKind, use inspection.ImageUse) *inspection.TestItem {
	image := inspection.ImageInfo{State: inspection.ImageKept, SHA256: name, XXH128: "bytes of " + name}
	p.items = append(
		p.items,
		inspection.TestItem{ID: name, File: name, Kind: kind, Use: use, Image: image, Pinned: true},
	)
	return &p.items[len(p.items)-1]
}

func (p *plant) Get(_ context.Context, id inspection.ResultID) (none inspection.Result, _ error) {
	if at := slices.IndexFunc(p.results, func(r inspection.Result) bool { return r.ID == id }); at >= 0 {
		return p.results[at], nil
	}
	return none, inspection.ErrNotFound
}

func (p *plant) DecidedResults(
	_ context.Context, _ string, v inspection.Verdict, _ int,
) ([]inspection.Result, error) {
	return slices.DeleteFunc(slices.Clone(p.results), func(r inspection.Result) bool {
		isIndividual := func(d inspection.Disposition) bool { return d.Bulk == "" }
		return r.Effective.Verdict != v || !slices.ContainsFunc(r.Dispositions, isIndividual)
	}), nil
}

func (p *plant) Items(_ context.Context, name string, _ ...string) (testset.Set, []inspection.TestItem, error) {
	return testset.NewSet(name, p.items), slices.Clone(p.items), nil
}

// ShowBadParts says that the file "scrapped" is a copy of a scrapped part's image.
func (*plant) ShowBadParts(context.Context, []inspection.TestItem) (map[string]bool, error) {
	return map[string]bool{"scrapped": true}, nil
}

func (p *plant) service() *Service {
	isShared := func(_ inspection.FrameKey, serial string) bool { return serial == "carrier" }
	return New(Deps{Results: p, TestSets: p, IsSharedSerial: isShared})
}

var wholeFrames = &inspection.Recipe{Name: "part"}

// teach returns the images that a request for the model "seat" would learn, apart from the three good files, and the
// notes on the others. The version to be replaced has learned the images in `earlier`.
func (p *plant) teach(
	t *testing.T, r *inspection.Recipe, decisions bool, earlier ...models.TrainingImage,
) (images []models.TrainingImage, notes string) {
	t.Helper()
	req := Request{Name: "seat", Decisions: decisions}
	var versions []*models.Model
	if len(earlier) > 0 {
		versions = append(versions, &models.Model{Ref: inspection.ModelRef{Name: "seat", Version: "1"}})
		versions[0].Manifest.Training.Images = earlier
	}
	s := p.service()
	leftOut, err := s.withCollection(t.Context(), kindOf(r, req.Name), r, &req, p.items, versions)
	if err != nil {
		t.Fatal(err)
	}
	task := worker.TrainTask{For: r, Model: req.Name}
	s.addExamples(&task, req)
	for _, e := range task.New {
		if e.Origin.File = e.Key(); !strings.HasPrefix(e.Key(), "file") {
			images = append(images, e.Origin)
		}
	}
	return images, strings.Join(leftOut, "\n")
}

// describe lists images as in "good a, bad x/left".
func describe(images []models.TrainingImage) string {
	var words []string
	for _, im := range images {
		words = append(words, map[bool]string{false: "good ", true: "bad "}[im.Defective()]+im.File)
	}
	slices.Sort(words)
	return strings.Join(words, ", ")
}

func TestLearnedLabelIsCheckedAgainstLaterDecisions(t *testing.T) {
	x := func(kinds ...inspection.DispositionKind) inspection.Result { return decided("x", "1", kinds...) }
	again := x("false_call")
	again.Dispositions[0].ID = "after the restore"
	corrected := kinds{"false_call", "withdrawn", "judged_bad"}
	for name, tc := range map[string]struct {
		learned kinds
		now     []inspection.Result
		want    bool
	}{
		"unchanged":             {kinds{"false_call"}, []inspection.Result{x("false_call")}, false},
		"the result expired":    {kinds{"false_call"}, nil, false},
		"withdrawn":             {kinds{"false_call"}, []inspection.Result{x("false_call", "withdrawn")}, true},
		"inconclusive":          {kinds{"false_call"}, []inspection.Result{x("false_call", "inconclusive")}, true},
		"confirmed again":       {kinds{"false_call"}, []inspection.Result{x("false_call", "judged_good")}, false},
		"scrapped in the grid":  {kinds{"false_call"}, []inspection.Result{x("false_call", "bulk judged_bad")}, true},
		"bad in a later run":    {kinds{"false_call"}, []inspection.Result{decided("y", "1", "real")}, true},
		"another part is bad":   {kinds{"false_call"}, []inspection.Result{decided("y", "2", "real")}, false},
		"a defect was cleared":  {kinds{"real"}, []inspection.Result{x("real", "withdrawn", "false_call")}, true},
		"a restore lost a good": {kinds{"false_call"}, []inspection.Result{x()}, false},
		"a restore lost a bad":  {kinds{"judged_bad"}, []inspection.Result{x()}, false},
		"a lost correction":     {corrected, []inspection.Result{x("false_call")}, false},
		"decided after restore": {corrected, []inspection.Result{again}, true},
		"the backup has a defect": {
			kinds{"judged_bad", "withdrawn", "false_call"}, []inspection.Result{x("judged_bad")}, true,
		},
		"a dispute ends in review": {
			kinds{"false_call"}, []inspection.Result{decided("y", "1", "real", "false_call", "inconclusive")}, true,
		},
	} {
		images, _ := newPlant(x(tc.learned...)).teach(t, wholeFrames, true)
		l, err := newPlant(tc.now...).service().readLabels(t.Context(), []string{"part"}, images)
		if err != nil || l.contradicts(images[0]) != tc.want {
			t.Errorf("%s: got the error %v, or not %t", name, err, tc.want)
		}
	}
}

func TestBadLabelSparesOtherRegionsOnlyIfTheDefectIsKnown(t *testing.T) {
	p := newPlant(inRegion("right", "real", "", "real"), inRegion("right", "whole", "", "judged_bad"),
		decided("on a carrier", "carrier", "real"))
	p.items[len(p.items)-1].Serial = "" // A collection drops such a serial when it is read.
	p.addFile("sample", inspection.TestDefect, "").Serial = "7"
	l, err := p.service().readLabels(t.Context(), []string{"part"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	serial := func(s string) []string { return models.PartKeys(inspection.Frame{Serial: s}, inspection.ImageInfo{}) }
	for name, tc := range map[string]struct {
		im   models.TrainingImage
		want bool
	}{
		"the defect's region":          {models.TrainingImage{Result: "real", Region: "right"}, true},
		"another region":               {models.TrainingImage{Result: "real", Region: "left"}, false},
		"the whole frame":              {models.TrainingImage{Result: "real"}, true},
		"a part judged as a whole":     {models.TrainingImage{Result: "whole", Region: "left"}, true},
		"an engineer's bad file":       {models.TrainingImage{Part: []string{"bytes of sample"}, Region: "left"}, true},
		"another view of that file":    {models.TrainingImage{Part: serial("7")}, false},
		"another part on that carrier": {models.TrainingImage{Part: serial("carrier")}, false},
	} {
		if got := l.contradicts(tc.im); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
