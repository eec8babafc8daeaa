package optimize

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/optimize/proof"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

// job is everything that one optimisation needs.
type job struct {
	task    proof.Task
	by      string
	recipes []*inspection.Recipe
	// readers loads each of task.Images. An image's key is its index.
	readers []func(context.Context) (inspection.Image, error)
	notes   []inspection.Problem // notes applies only if there is a new version.
}

func (j *job) addImage(im proof.Image, read func(context.Context) (inspection.Image, error)) {
	im.Key = strconv.Itoa(len(j.readers))
	j.task.Images = append(j.task.Images, im)
	j.readers = append(j.readers, read)
}

// image implements worker.Source.
func (j *job) image(ctx context.Context, key string) (inspection.Image, error) {
	at, err := strconv.Atoi(key)
	if err != nil {
		return inspection.Image{}, err
	}
	return j.readers[at](ctx)
}

// newJob returns a job without images. Errors wrap inspection.ErrUnknownModel or ErrRefused.
func (s *Service) newJob(ctx context.Context, name, version, by string) (*job, error) {
	if err := s.deps.Catalog.Sync(ctx); err != nil {
		return nil, err
	}
	m, err := s.deps.Models.Get(name, version)
	if err != nil {
		return nil, err
	}
	j := &job{by: by, task: proof.Task{Model: m.Ref, Files: map[string][]byte{}, CPU: s.deps.CPU()}}
	switch {
	case len(m.TrainingImages()) > 0:
		return nil, refusal(inspection.Problemf("OPTIMIZE_TAUGHT",
			"Assay has taught model %s, so it has its fastest graph already: name an imported model", name))
	case proof.Int8.RunsOn(j.task.CPU) != nil:
		return nil, refusal(inspection.Problemf("OPTIMIZE_NO_OPENVINO",
			"the faster graphs need OpenVINO, which this node lacks: run 'assayd runtime install openvino' on it, "+
				"and restart it"))
	}
	for _, status := range s.deps.Catalog.Recipes() {
		if proof.Narrow(status.Recipe, m.Ref) == nil {
			continue
		}
		if belt := status.Recipe.Belt; belt != nil && proof.Selects(belt.Detector, m.Ref) {
			return nil, refusal(inspection.Problemf(
				"OPTIMIZE_BELT",
				"recipe %s follows its belt with model %s, and no stored image can show that a faster graph would still "+
					"find every part there: import the network under a second name for the other checks, and optimise that",
				status.Recipe.Name,
				name,
			).With("recipe", status.Recipe.Name))
		}
		v, err := s.deps.Catalog.Version(ctx, status.Recipe.Name, "")
		if err == nil {
			err = s.addRecipe(ctx, j, v)
		}
		if err != nil {
			return nil, err
		}
	}
	if len(j.recipes) == 0 {
		return nil, refusal(inspection.Problemf("OPTIMIZE_NO_RECIPE",
			"no recipe uses model %s, and only a recipe's thresholds can show that a defect is lost: "+
				"create the product first", m.Ref.Label()))
	}
	return j, nil
}

// addRecipe adds a recipe with its templates and the models that its comparison needs.
func (s *Service) addRecipe(ctx context.Context, j *job, v draft.Version) (err error) {
	base := j.task.Model
	narrow := proof.Narrow(v.Recipe, base)
	if narrow == nil { // The recipe has just been edited.
		return nil
	}
	r := proof.Recipe{Revision: v.Source.Revision()}
	r.Revision.Attachments = slices.Clone(r.Revision.Attachments)
	for i, a := range r.Revision.Attachments {
		if r.Revision.Attachments[i].Data, err = s.deps.Catalog.TemplateData(ctx, a.Digest); err != nil {
			return err
		}
	}
	var versions []string
	for _, selector := range narrow.Models() {
		ref := v.Model.Members()[slices.Index(v.Recipe.Models(), selector)]
		if proof.Selects(selector, base) {
			ref = base
		}
		if err := j.addModel(s.deps.Models, ref); err != nil {
			return err
		}
		versions = append(versions, ref.Version)
	}
	if slices.Contains(narrow.Models(), inspection.ModelSelector{Name: base.Name, Version: base.Version}) {
		j.notes = append(j.notes, inspection.Problemf("OPTIMIZE_PINNED",
			"recipe %s names version %s, so it keeps that version until you edit it", narrow.Name, base.Version).
			With("recipe", narrow.Name).With("version", base.Version))
	}
	r.Versions = strings.Join(versions, inspection.ModelSeparator)
	j.task.Recipes = append(j.task.Recipes, r)
	j.recipes = append(j.recipes, v.Recipe)
	return nil
}

func (j *job) addModel(repo *models.Repository, ref inspection.ModelRef) error {
	folder := path.Join(ref.Name, ref.Version)
	if j.task.Files[path.Join(folder, models.ManifestFile)] != nil {
		return nil
	}
	m, err := repo.Get(ref.Name, ref.Version)
	if err != nil {
		return err
	}
	files, err := m.Contents()
	for name, data := range files {
		j.task.Files[path.Join(folder, name)] = data
	}
	return err
}

// addCollections adds the labelled images of each recipe's collection.
func (s *Service) addCollections(ctx context.Context, j *job) error {
	for _, r := range j.recipes {
		_, items, err := s.deps.Sets.Items(ctx, r.Name, strings.Fields(r.Replaces)...)
		if err != nil {
			return err
		}
		for _, it := range items {
			if it.Kind.Truth() == inspection.TruthUndecided {
				continue
			}
			j.addImage(proof.Image{
				Name:      cmp.Or(it.Serial, it.Name()),
				Bad:       it.Kind.Truth() == inspection.TruthDefective,
				Part:      it.Part,
				Recipe:    r.Name,
				View:      it.Frame.View,
				Reference: it.Frame.Reference,
			}, func(ctx context.Context) (inspection.Image, error) { return s.deps.Sets.Image(ctx, it.Image) })
		}
	}
	return nil
}
