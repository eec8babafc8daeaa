package learn

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// TeachTool teaches the model req.Name of a recipe anew, from good parts that are cut as the recipe says. The recipe
// need not be saved. files has the view and reference of req.Files. The version is added, and not activated. Errors
// wrap inspection.ErrInvalid, or ErrRefused if the model is not this recipe's to teach.
func (s *Service) TeachTool(
	ctx context.Context,
	r *inspection.Recipe,
	req NewProduct,
	files inspection.Frame,
) (out TaughtProduct, err error) {
	done, err := s.acquireTrainingSlot(ctx)
	if err != nil {
		return out, err
	}
	defer done()
	if err := validate(req); err != nil {
		return out, err
	}
	if err := s.checkTeachable(r, req.Name); err != nil {
		return out, err
	}
	task, err := s.toolTask(r, req)
	if err != nil {
		return out, err
	}
	frames, images, err := s.goodFrames(ctx, req, files)
	if err != nil {
		return out, err
	}
	for _, f := range frames {
		f.Recipe = r.Name
		for _, f.Region = range regionsOf(r, req.Name, f.View) {
			task.Parts[f.Key()] = string(f.ID)
			task.New = append(task.New, worker.Example{Frame: f.Frame, Origin: f.origin()})
		}
	}
	if n := len(task.New); n == 0 || n > models.MaxTrainingImages {
		return out, fmt.Errorf("%w: the images give %d crops: give 3 to %d, of a view that the tool's regions are in",
			inspection.ErrInvalid, n, models.MaxTrainingImages)
	}
	trained, err := s.deps.Worker.Train(ctx, task, images, nil)
	if err != nil {
		return out, err
	}
	out.Images = trained.Screened
	out.Model, err = s.install(ctx, inspection.Activation{
		Model:  req.Name,
		To:     s.deps.Versions.NextVersion(req.Name),
		By:     req.By,
		Peer:   req.Peer,
		Reason: fmt.Sprintf("taught for recipe %s from %d images", r.Name, len(frames)),
	}, trained)
	return out, err
}

// checkTeachable refuses a model that was trained elsewhere, or whose new version would judge another product too.
func (s *Service) checkTeachable(r *inspection.Recipe, name string) error {
	const remedy = "give the model a new name in this recipe"
	if r.Tiling != (inspection.Tiling{}) {
		return refusal("the recipe cuts frames into tiles: teach from tiles, with 'assayd teach'")
	}
	if m, err := s.deps.Models.Get(name, ""); err == nil && len(m.TrainingImages()) == 0 {
		return refusal("model %s was not made by teaching: %s", name, remedy)
	}
	for _, other := range s.deps.Catalog.Recipes() {
		if other.Recipe.Name != r.Name && slices.Contains(other.Recipe.Models(), inspection.ModelSelector{Name: name}) {
			return refusal("recipe %s uses model %s too: %s", other.Recipe.Name, name, remedy)
		}
	}
	return nil
}

// toolTask returns a task without its examples.
func (s *Service) toolTask(r *inspection.Recipe, req NewProduct) (t worker.TrainTask, err error) {
	t.Grade = taught.Grade(req.Grade)
	t.For = r
	t.Recipes = map[string]*inspection.Recipe{r.Name: r}
	t.Parts = map[string]string{}
	if t.Backbone, err = s.backbone(t.Grade); err != nil {
		return t, err
	}
	active, err := s.deps.Models.Get(req.Name, "")
	if err == nil && t.Grade == "" { // as accurate and as fast as before
		files, err := active.Contents()
		if err != nil {
			return t, err
		}
		t.Backbone = files[models.GraphFile]
		t.Grade = taught.GradeOf(t.Backbone)
		in := active.Manifest.Inputs[0]
		t.Side = min(max(int(math.Sqrt(float64(in.Width*in.Height))), taught.MinSide), taught.MaxSide)
	}
	if len(r.Tools) > 0 {
		t.Side = teach.ToolSide(r, req.Name, t.Grade)
	}
	// What differs from part to part would raise the threshold, so the model is blind where the recipe calls nothing.
	if size, ok := r.SizeOf(""); ok && len(r.Tools) == 0 && r.Reference.Align == inspection.AlignNone {
		for _, g := range r.Regions {
			if b := inspection.BoxOf(g.Rect()); g.Exclude && r.Excludes(size, b) {
				t.Base.Ignore = append(t.Base.Ignore, models.CornersOf([]inspection.Box{b})...)
			}
		}
	}
	return t, nil
}

// regionsOf names the regions of a view that a model checks. A recipe without tools has one, without a name.
func regionsOf(r *inspection.Recipe, model, view string) (names []string) {
	if len(r.Tools) == 0 {
		return []string{""}
	}
	for _, g := range r.ToolRegions(view) {
		if r.Tools[g.Tool].Model.Name == model {
			names = append(names, g.Name)
		}
	}
	return names
}

// goodFrames returns the files and then the results of a request, and a source of their images. The id of a file is its
// name. It refuses a result in which an operator has found a defect.
func (s *Service) goodFrames(
	ctx context.Context,
	req NewProduct,
	like inspection.Frame,
) (frames []frame, _ worker.Source, _ error) {
	files := map[string]inspection.ImageFile{}
	for _, f := range req.Files {
		data, err := f.Read()
		if err != nil {
			return nil, nil, err
		}
		key := f.Name
		for n := 2; files[key].Read != nil; n++ { // files of different folders may share a name
			key = fmt.Sprintf("%s (%d)", f.Name, n)
		}
		files[key] = f
		frames = append(frames, frame{
			Frame: worker.Frame{ID: inspection.ResultID(key), View: like.View, Reference: like.Reference},
			file:  key,
			part:  []string{models.PartKey(data)},
		})
	}
	for _, id := range req.Results {
		r, err := s.deps.Results.Get(ctx, id)
		if err != nil {
			return nil, nil, err
		}
		f := newFrame(r, s.noRead())
		if f.label == defective || f.label == disputed || f.rejected {
			return nil, nil, refusal("an operator found a defect in result %s (serial %q): leave it out",
				id, r.Frame.Serial)
		}
		frames = append(frames, frame{Frame: f.Frame, part: f.part})
	}
	return frames, func(ctx context.Context, key string) (inspection.Image, error) {
		f, uploaded := files[key]
		if !uploaded {
			return testset.ReadImage(ctx, s.deps.Images, inspection.ResultID(key))
		}
		return f.Image()
	}, nil
}
