package learn

import (
	"context"
	"errors"
	"io"
	"iter"
	"log/slog"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/catalog/registry"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// serviceFixture is a Service with fake dependencies, so that a test can intervene between the steps of retraining.
//
// Result IDs stand in for images, and IDs with the same first letter look alike. For example, a model trained on the
// good image "a1" passes "a2" but not "b1". IDs that start with "o" are outliers.
type serviceFixture struct {
	*Service
	t       *testing.T
	results []inspection.Result
	line    []inspection.Result // the most recent production results
	catalog *fakeCatalog
	reports map[string]*Report // reports contains the stored learning reports, by model digest.
	ownSet  []inspection.TestItem
	replays [][]replay.ReplayImage
}

// newServiceFixture returns a fixture whose active model, version 1, was trained on the single frame "a1".
func newServiceFixture(t *testing.T) *serviceFixture {
	t.Helper()
	p := &serviceFixture{t: t, catalog: &fakeCatalog{}, reports: map[string]*Report{}}
	p.setRules(`{"*": {review_at: 0.5}}`)
	log := slog.New(slog.DiscardHandler)
	db, err := store.Open(t.Context(), store.Config{Dir: t.TempDir()}, log, prometheus.NewRegistry())
	p.check(err)
	t.Cleanup(func() { p.check(db.Close()) })
	deps := registry.Deps{Log: log}
	deps.Plant, err = revisions.Open(t.Context(), db, t.TempDir(), log)
	p.check(err)
	deps.Store, err = models.OpenStore(models.StoreConfig{Dir: t.TempDir(), MaxBytes: 1 << 30})
	p.check(err)
	deps.Found, err = models.Open()
	p.check(err)
	plant, err := registry.New(t.Context(), deps)
	p.check(err)
	versions := fakeVersions{plant, deps.Plant}
	p.catalog.versions = versions
	p.Service = New(Deps{
		Backbone: func() ([]byte, error) { return nil, os.ErrNotExist },
		Results:  p,
		Images:   p,
		TestSets: p,
		Replays:  p,
		Catalog:  p.catalog,
		Models:   plant.Repository(),
		Versions: versions,
		Worker:   p,
		Log:      log,
	})
	p.decide("a1", inspection.FalseCall)
	first, err := p.Train(t.Context(), worker.TrainTask{New: []worker.Example{
		{Frame: worker.Frame{ID: "first"}},
		{Frame: worker.Frame{ID: "a1"}, Origin: newFrame(p.results[0], nil).origin()},
	}}, nil, nil)
	p.check(err)
	by := inspection.Activation{Model: "part", To: "1", By: "eve"}
	_, err = p.install(t.Context(), by, first)
	p.check(err)
	_, _, err = versions.Activate(t.Context(), by)
	p.check(err)
	return p
}

func (p *serviceFixture) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// decide stores one reviewed frame for each ID in a list such as "a1 a2". Each frame gets the given dispositions, and
// uses its ID as its serial number.
func (p *serviceFixture) decide(ids string, kinds ...inspection.DispositionKind) {
	for id := range strings.FieldsSeq(ids) {
		r := decided(id, id, kinds...)
		r.Frame.Recipe = "part"
		p.results = slices.DeleteFunc(p.results, func(old inspection.Result) bool { return old.ID == r.ID })
		if len(p.results) > 0 {
			r.Number = p.results[len(p.results)-1].Number + 1
		}
		p.results = append(p.results, r)
	}
}

func (p *serviceFixture) learn(want Outcome) Report {
	p.t.Helper()
	r, err := p.Learn(p.t.Context(), Request{Name: "part", By: "eve"})
	if err != nil || r.Outcome != want {
		p.t.Fatalf("got %+v, %v; want %s", r, err, want)
	}
	return r
}

func (p *serviceFixture) Get(_ context.Context, id inspection.ResultID) (inspection.Result, error) {
	return p.results[slices.IndexFunc(p.results, func(r inspection.Result) bool { return r.ID == id })], nil
}

func (p *serviceFixture) List(context.Context, inspection.Query) (inspection.Page, error) {
	return inspection.Page{Results: p.line}, nil
}

func (*serviceFixture) Commit(context.Context, []inspection.Entry) error {
	return errors.ErrUnsupported
}

func (p *serviceFixture) DecidedResults(
	_ context.Context,
	_ string,
	v inspection.Verdict,
	_ int,
) ([]inspection.Result, error) {
	return slices.DeleteFunc(slices.Clone(p.results),
		func(r inspection.Result) bool { return r.Effective.Verdict != v }), nil
}

func (*serviceFixture) CountReviews(
	context.Context, inspection.RecipeRef, inspection.ModelRef,
) (inspection.LineRates, error) {
	return inspection.LineRates{}, errors.ErrUnsupported
}

func (*serviceFixture) Train(
	_ context.Context, t worker.TrainTask, _ worker.Source, choose worker.Chooser,
) (out worker.Trained, _ error) {
	e := taught.Extractor{Size: taught.SizeFor(1, taught.MinSide)}
	graph, err := e.Graph(
		taught.Scorer{Banks: []taught.Bank{{Patches: make([]float32, taught.Channels), Weight: 1}}, Threshold: 1},
	)
	out.Files = map[string][]byte{
		models.GraphFile:    graph,
		models.ManifestFile: e.Manifest(models.DecodeFull, 1, 0, nil),
	}
	out.Training.Images = slices.Clone(t.Base.Images)
	var names []string
	for _, im := range t.Base.Images {
		names = append(names, im.File)
	}
	for _, example := range t.New {
		im := example.Origin
		if im.File = "good/" + example.Key() + ".png"; im.Bad {
			im.File = "defects/" + example.Key() + ".png"
		}
		if im.Class != "" {
			out.Draft.Classes = []string{im.Class}
		}
		if example.ID[0] == 'o' {
			out.Outliers = append(out.Outliers, example.Key())
		}
		out.Training.Images = append(out.Training.Images, im)
		names = append(names, example.Key())
	}
	for _, im := range out.Training.Images {
		out.Files[im.File] = []byte(im.File)
	}
	for i, im := range out.Training.Images {
		others := maps.Clone(out.Files)
		delete(others, im.File)
		s := teach.HeldOutScore{Name: names[i], Defective: im.Bad, Score: scoreBy(others, path.Base(im.File))}
		out.Draft.Validation.Scores = append(out.Draft.Validation.Scores, s)
	}
	out.Draft.Scores = map[string]float64{}
	for _, f := range t.ForChooser {
		out.Draft.Scores[f.Key()] = scoreBy(out.Files, f.Key())
	}
	if choose != nil {
		out.Threshold = choose(out.Draft)
	}
	return out, err
}

func scoreBy(files map[string][]byte, id string) float64 {
	for file := range files {
		if strings.HasPrefix(file, "good/"+id[:1]) {
			return 0.2
		}
	}
	return 0.9
}

func (p *serviceFixture) SaveLearningReport(
	_ context.Context,
	m inspection.ModelRef,
	r Report,
) error {
	p.reports[m.Digest] = &r
	return nil
}

func (p *serviceFixture) LearningReport(_ context.Context, m inspection.ModelRef) (*Report, error) {
	return p.reports[m.Digest], nil
}

func (*serviceFixture) Open(context.Context, inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	return nil, inspection.ImageInfo{}, inspection.ErrNotFound
}

func (p *serviceFixture) JudgedBad(context.Context, ...inspection.ResultID) (map[inspection.ResultID]bool, error) {
	return nil, nil
}

func (p *serviceFixture) ShowBadParts(context.Context, []inspection.TestItem) (map[string]bool, error) {
	return nil, nil
}

func (p *serviceFixture) Items(
	_ context.Context,
	name string,
	_ ...string,
) (testset.Set, []inspection.TestItem, error) {
	return testset.NewSet(name, p.ownSet), p.ownSet, nil
}

func (*serviceFixture) CheckRoom(int64) error { return nil }

func (*serviceFixture) Keep(context.Context, inspection.Image) (inspection.ImageInfo, error) {
	return inspection.ImageInfo{}, errors.ErrUnsupported
}

func (*serviceFixture) Image(context.Context, inspection.ImageInfo) (inspection.Image, error) {
	return inspection.Image{}, errors.ErrUnsupported
}

func (*serviceFixture) AddItems(
	context.Context, testset.Change, []inspection.TestItem, func(int) (inspection.Image, error),
) (testset.Addition, error) {
	return testset.Addition{}, errors.ErrUnsupported
}

// Requests returns one replay request for the draft. In this fixture, a draft's ID is the model version that it
// proposes.
func (*serviceFixture) Requests(_ context.Context, draftID, _ string) ([]replay.Request, error) {
	return []replay.Request{{DraftID: draftID}}, nil
}

func (p *serviceFixture) Run(_ context.Context, req replay.Request) (replay.Replay, error) {
	judge := func(version, id string) *inspection.Judgement {
		m, err := p.deps.Models.Get("part", version)
		p.check(err)
		files, err := m.Contents()
		p.check(err)
		j := &inspection.Judgement{Verdict: inspection.Pass, Source: inspection.SourceModel}
		if scoreBy(files, id) >= 0.5 {
			j.Verdict = inspection.Review
		}
		return j
	}
	if req.TestSet != "" {
		req.Items = p.ownSet
	}
	var images []replay.ReplayImage
	for _, it := range req.Items {
		images = append(images, replay.ReplayImage{
			Item:     it.ID,
			Result:   it.Result,
			Truth:    it.Kind.Truth(),
			Draft:    judge(req.DraftID, it.ID),
			Baseline: judge("", it.ID),
		})
	}
	p.replays = append(p.replays, images)
	return replay.Replay{ID: strconv.Itoa(len(p.replays) - 1)}, nil
}

func (p *serviceFixture) Images(
	_ context.Context, id string, _ ...replay.ImageState,
) iter.Seq2[replay.ReplayImage, error] {
	return func(yield func(replay.ReplayImage, error) bool) {
		n, err := strconv.Atoi(id)
		for _, im := range p.replays[n] {
			if !yield(im, err) {
				return
			}
		}
	}
}

func TestLearnRetractsDespiteHarmfulDecisions(t *testing.T) {
	p := newServiceFixture(t)
	p.decide("b1 b2", inspection.FalseCall)
	p.decide("b3", inspection.RealDefect)
	p.learn(OutcomeLosesDefects)
	p.decide("a1", inspection.FalseCall, inspection.Withdrawn)
	m, err := p.deps.Models.Get("part", p.learn(OutcomeCorrected).Version)
	p.check(err)
	if images := m.TrainingImages(); len(images) != 1 || images[0].File != "good/first.png" {
		t.Errorf("got %+v, want only the engineer's image", images)
	}
}

func TestLineThatCallsTooFewPartsGetsACandidateWithoutNewDecisions(t *testing.T) {
	p := newServiceFixture(t)
	m, err := p.deps.Models.Get("part", "")
	p.check(err)
	for i := range 100 {
		// Sixty parts without a false call are not yet enough evidence to change the threshold.
		if i == 60 {
			p.learn(OutcomeTooFew)
		}
		r := decided("a-passed-"+strconv.Itoa(i), "")
		r.Frame.Recipe = "part"
		r.Judgements[0] = inspection.Judgement{
			Verdict: inspection.Pass,
			Source:  inspection.SourceModel,
			Model:   m.Ref,
			Recipe:  p.catalog.status.Recipe.Ref(),
		}
		r.Effective = inspection.Effective(r.Judgements, nil, nil)
		p.line = append(p.line, r)
	}
	// Every part scores 0.2, so lowering the threshold flags no additional parts.
	if r := p.learn(OutcomeNotBetter); r.LineParts != 100 || r.Threshold > 0.21 {
		t.Errorf("got %+v, want a threshold from the 100 parts", r)
	}
}

func TestDefectThatOnlyTheTestSetHasStopsAProposal(t *testing.T) {
	p := newServiceFixture(t)
	p.decide("b1 b2", inspection.FalseCall)
	// Simulate a defect whose result has expired, so that its image survives only in the test set.
	p.ownSet = []inspection.TestItem{{ID: "b9", Result: "b9", Kind: inspection.TestDefect}}
	r := p.learn(OutcomeLosesDefects)
	if len(r.Lost) != 1 || r.Lost[0].Result != "b9" || len(r.Replays) != 1 {
		t.Errorf("got %+v, want b9 lost in one replay", r)
	}
	if m, err := p.deps.Models.Get("part", "2"); err == nil {
		t.Errorf("the candidate stays as %v", m.Ref)
	}
}

func TestActivateRechecksProposal(t *testing.T) {
	for name, tc := range map[string]struct {
		// After the new model version is proposed, a reviewer makes the dispositions in `kinds` on this frame.
		frame   string
		kinds   []inspection.DispositionKind
		refusal string
	}{
		"a defect that it finds": {"c1", []inspection.DispositionKind{"real"}, ""},
		"a withdrawal":           {"b1", []inspection.DispositionKind{"false_call", "withdrawn"}, "withdrawn"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newServiceFixture(t)
			p.decide("b1 b2", inspection.FalseCall)
			p.learn(OutcomeBetter)
			p.decide(tc.frame, tc.kinds...)
			_, err := p.Activate(t.Context(), inspection.Activation{Model: "part", To: "2", By: "eve"})
			want := "1"
			if tc.refusal == "" {
				p.check(err)
				want = "2"
			} else if !errors.Is(err, inspection.ErrRefused) || !strings.Contains(err.Error(), tc.refusal) {
				t.Errorf("got %v, want a refusal with %q", err, tc.refusal)
			}
			m, err := p.deps.Models.Get("part", "")
			if p.check(err); m.Ref.Version != want {
				t.Errorf("version %s is active, want %s", m.Ref.Version, want)
			}
		})
	}
}

func TestDisputeEndingInReviewRetractsPart(t *testing.T) {
	p := newServiceFixture(t)
	again := decided("a2", "a1", inspection.RealDefect, inspection.FalseCall, inspection.Inconclusive)
	if again.Effective.Verdict != inspection.Review {
		t.Fatalf("got %+v, want REVIEW", again.Effective)
	}
	p.results = append(p.results, again)
	if r := p.learn(OutcomeCorrected); r.Retracted != 1 || r.Disputed != 2 || r.Added.Good+r.Confirmed != 0 {
		t.Errorf("got %+v, want the image retracted and both frames disputed", r)
	}
}

func TestProposalListsOutliers(t *testing.T) {
	p := newServiceFixture(t)
	p.decide("b1 b2 o1", inspection.FalseCall)
	p.learn(OutcomeBetter)
	all, err := p.Products(t.Context())
	p.check(err)
	if got := all[0].Proposal.Outliers; len(got) != 1 || got[0].Result != "o1" {
		t.Errorf("the stored proposal names %v, want o1", got)
	}
}

func TestContradictedTrainingImageRaisesWarning(t *testing.T) {
	p := newServiceFixture(t)
	p.decide("b1", inspection.RealDefect)
	p.check(p.checkContradictions(t.Context()))
	if got := p.Warnings(); len(got) > 0 {
		t.Errorf("a defect on another part: got %q, want no warning", got)
	}
	// A new inspection finds a real defect on part a1, which the model has learned as good.
	p.results = append(p.results, decided("a2", "a1", inspection.RealDefect))
	p.check(p.checkContradictions(t.Context()))
	if got := p.Warnings(); len(got) != 1 || !strings.Contains(got[0].Text, "part@1 learned result a1 as good") {
		t.Errorf("got %q, want a warning that names the learned image", got)
	}
}

func (*serviceFixture) RecordGolden(context.Context, worker.GoldenTask) (map[string][]byte, error) {
	return nil, errors.ErrUnsupported
}
