package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/plant/draft/draftservice"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// product is an archive that is being imported.
type product struct {
	index
	files   *reader
	recipe  *inspection.Recipe // recipe is the archive's recipe, before any renaming.
	change  inspection.RecipeChange
	digests map[inspection.ModelSelector]string // the digest of each model version
}

// versionOf returns the name and version under which the archive stores one of the recipe's models.
func (p *product) versionOf(s inspection.ModelSelector) inspection.ModelSelector {
	return inspection.ModelSelector{Name: s.Name, Version: cmp.Or(s.Version, p.Versions[s.String()])}
}

// add imports a product archive. It validates the whole archive before it stores anything.
func (s handlers) add(
	ctx context.Context,
	r *assayv1.ImportProductRequest,
	file io.ReaderAt,
	size int64,
) (*assayv1.ImportProductResponse, error) {
	r.By = api.AuthorName(ctx, r.GetBy())
	r.Reason = cmp.Or(r.GetReason(), "imported from an archive")
	if err := api.ValidateAuthor(r.By, r.Reason); err != nil {
		return nil, err
	}
	if err := s.turn.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer s.turn.Release(1)
	p, err := open(file, size)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(s.check(p), s.sets.CheckRoom(size)); err != nil {
		return nil, err
	}
	to, notes, err := s.chooseNames(ctx, p, cmp.Or(r.GetName(), p.recipe.Name))
	if err != nil {
		return nil, err
	}
	if p.change.YAML, err = recipe.Portable(p.change.YAML, to); err != nil {
		return nil, err
	}
	moved, err := recipe.Parse(recipeFile, p.change.YAML, p.change.Templates)
	if err != nil {
		return nil, err
	}
	d, err := s.commit(ctx, p, to, r)
	return &assayv1.ImportProductResponse{Recipe: to.Name, Draft: d.ID, Notes: append(notes, p.advice(moved)...)}, err
}

// countItems returns the number of test items in an archive's JSON index, without allocating memory for the items.
func countItems(index []byte) int {
	var lengths struct {
		TestSet []struct{} `json:"test_set"`
	}
	_ = json.Unmarshal(index, &lengths) // Ignore the error, which the caller reports when it parses the index.
	return len(lengths.TestSet)
}

func open(file io.ReaderAt, size int64) (_ *product, err error) {
	p := &product{digests: map[inspection.ModelSelector]string{}}
	if p.files, err = newReader(file, size); err != nil {
		return nil, err
	}
	text, err := p.files.read(indexFile, maxIndexBytes)
	if err != nil {
		return nil, err
	}
	// Limit the number of items before decoding, because a two-byte "{}" expands to a large struct.
	const maxObjects = 20 * testset.MaxPinnedItems
	objects := bytes.Count(text, []byte("{"))
	if objects > maxObjects || bytes.Count(text, []byte(",")) > 10*maxObjects || countItems(text) > objects {
		return nil, damaged("%s lists too much", indexFile)
	}
	if err := json.Unmarshal(text, &p.index); err != nil {
		return nil, damaged("%s: %v", indexFile, err)
	}
	if p.Format != format {
		return nil, fmt.Errorf("%w: the archive has format %.40q, and this node reads %q: upgrade the node",
			inspection.ErrInvalid, p.Format, format)
	}
	total := 0
	for _, name := range p.Templates {
		t, err := recipe.NewTemplate(name)
		if err == nil {
			t.Data, err = p.files.read(templatePath(name), recipe.MaxTemplateBytes)
		}
		total += len(t.Data)
		if err := cmp.Or(err, recipe.CheckTemplateSizes(len(p.Templates), len(t.Data), total)); err != nil {
			return nil, err
		}
		p.change.Templates = append(p.change.Templates, t)
	}
	if p.change.YAML, err = p.files.read(recipeFile, maxIndexBytes); err != nil {
		return nil, err
	}
	p.recipe, err = recipe.Parse(recipeFile, p.change.YAML, p.change.Templates)
	return p, err
}

// check validates each model and test image in the same way as a normal upload.
func (s handlers) check(p *product) error {
	for _, selector := range p.recipe.Models() {
		v := p.versionOf(selector)
		err := s.upload(
			p,
			v,
			inspection.Activation{Model: v.Name, To: v.Version},
			func(up inspection.ModelUpload) error {
				ref, err := up.Check()
				p.digests[v] = ref.Digest
				return err
			},
		)
		if err != nil {
			return err
		}
	}
	if len(p.TestSet) > testset.MaxPinnedItems {
		return damaged("its test set has more than %d images", testset.MaxPinnedItems)
	}
	for i, it := range p.TestSet {
		if !p.files.unread[it.path()] {
			return damaged("%.120q is missing, or listed twice", it.path())
		}
		im, err := s.testImage(p, i)
		if err = cmp.Or(err, it.validate(), im.Validate()); err == nil {
			_, err = imaging.ReadHeader(im, imaging.Limits{MaxPixels: int(s.MaxPixels), MaxBytes: int(s.MaxImageBytes)})
		}
		if err != nil {
			return fmt.Errorf("test image %.40q: %w", it.ID, err)
		}
	}
	for name := range p.files.unread {
		return damaged("%.120q belongs to nothing in it", name)
	}
	return nil
}

func (s handlers) testImage(p *product, i int) (inspection.Image, error) {
	data, err := p.files.read(p.TestSet[i].path(), s.MaxImageBytes)
	return testset.ImageOf(p.TestSet[i].Image, data), err
}

// upload starts a model upload, and fills it with the files of version v from the archive. The callback `finish` then
// either just validates the upload, or commits it.
func (s handlers) upload(
	p *product,
	v inspection.ModelSelector,
	as inspection.Activation,
	finish func(inspection.ModelUpload) error,
) (err error) {
	manifest, err := p.files.read(modelPath(v, models.ManifestFile), maxIndexBytes)
	if err != nil {
		return err
	}
	manifest, files, err := withoutEvidence(manifest)
	if err != nil {
		return fmt.Errorf("model %s: %w", v, err)
	}
	up, err := s.versions.BeginUpload(as)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, up.Close()) }()
	for _, file := range files {
		data := manifest
		if file != models.ManifestFile {
			data, err = p.files.read(modelPath(v, file), models.MaxGraphBytes)
		}
		if err == nil {
			err = models.WriteFile(up, file, data)
		}
		if err != nil {
			return err
		}
	}
	return finish(up)
}

// freeName returns name, or else the first of name-2, name-3 and so on that is not taken.
func freeName(name string, taken func(string) bool) string {
	free := name
	for n := 2; taken(free); n++ {
		free = fmt.Sprintf("%s-%d", name, n)
	}
	return free
}

// chooseNames picks unused names for the imported recipe, and for those of its models that are new to this plant. The
// returned notes describe any name conflicts for the user.
func (s handlers) chooseNames(
	ctx context.Context,
	p *product,
	name string,
) (to recipe.Renaming, notes []string, _ error) {
	drafts, errDrafts := draftservice.SQLStore{Store: s.store}.Drafts(ctx, false, 0, math.MaxInt32)
	sets, errSets := testset.SQLStore{Store: s.store}.TestSetNames(ctx)
	if err := cmp.Or(errDrafts, errSets, s.catalog.Sync(ctx)); err != nil {
		return to, nil, err
	}
	taken := proto.MapSlice(sets, inspection.TestSetRecipe)
	for _, d := range drafts {
		for _, r := range d.Recipes {
			taken = append(taken, r.Name)
		}
	}
	namedModels := map[string]bool{}
	for _, r := range s.catalog.Recipes() {
		taken = append(taken, r.Recipe.Name)
		for _, m := range r.Recipe.Models() {
			namedModels[m.Name] = true
		}
	}
	if owner, err := s.catalog.NameOfNumber(p.recipe.Number); err == nil && p.recipe.Number != 0 {
		to.DropNumber = true
		notes = append(notes, fmt.Sprintf("Recipe %s has the PLC number %d, so this one has none: give it another.",
			owner, p.recipe.Number))
	}
	to.Name = freeName(name, func(name string) bool {
		history, _ := s.catalog.RecipeHistory(name) // an error just means that there is no history
		return len(history) > 0 || slices.Contains(taken, name)
	})
	if to.Name != name {
		notes = append(notes, fmt.Sprintf("The name %s is taken, so the product is named %s.", name, to.Name))
	}
	to.Models = map[string]string{}
	for _, m := range p.recipe.Models() {
		if to.Models[m.Name] == "" && !s.canShare(p, m) {
			to.Models[m.Name] = freeName(m.Name, func(name string) bool {
				return namedModels[name] || s.versions.NextVersion(name) != "1"
			})
			namedModels[to.Models[m.Name]] = true
			if as := to.Models[m.Name]; as != m.Name && as != to.Name {
				notes = append(notes, fmt.Sprintf("The name %s is taken, so the model is named %s.", m.Name, as))
			}
		}
	}
	return to, notes, nil
}

// canShare reports whether an imported product can use an installed model instead of its own identical copy. A model
// that Assay trained is never shared, because it is retrained on production images, and must not learn from two
// products.
func (s handlers) canShare(p *product, selector inspection.ModelSelector) bool {
	m, err := s.models.Get(selector.Name, selector.Version)
	return err == nil && m.Ref.Digest == p.digests[p.versionOf(selector)] && len(m.TrainingImages()) == 0
}

// commit adds the models, the test set and a draft of the recipe. If it fails or is cancelled, it rolls back what it
// has added.
func (s handlers) commit(
	ctx context.Context,
	p *product,
	to recipe.Renaming,
	r *assayv1.ImportProductRequest,
) (d draft.Draft, err error) {
	var undo []func(context.Context) error
	defer func() {
		for i := 0; err != nil && i < len(undo); i++ {
			err = errors.Join(err, undo[i](context.WithoutCancel(ctx)))
		}
	}()
	request := draft.Request{Recipes: []inspection.RecipeChange{p.change}, By: r.By, Reason: r.Reason}
	for _, selector := range p.recipe.Models() {
		v := p.versionOf(selector)
		as := inspection.Activation{Model: to.Models[v.Name], To: v.Version, By: r.By, Reason: r.Reason}
		if as.Model == "" {
			continue
		}
		err = s.upload(p, v, as, func(up inspection.ModelUpload) error {
			_, existed, err := up.Commit(ctx)
			if err == nil && !existed {
				undo = append(undo, func(ctx context.Context) error { return s.versions.RemoveModel(ctx, as) })
			}
			return err
		})
		if err != nil {
			return d, err
		}
		if selector.Version == "" {
			request.Models = append(request.Models, inspection.ModelSelector{Name: as.Model, Version: as.To})
		}
	}
	if len(p.TestSet) > 0 {
		set := testset.Change{Set: to.Name, By: r.By, Reason: r.Reason}
		image := func(i int) (inspection.Image, error) { return s.testImage(p, i) }
		if _, err := s.sets.AddItems(ctx, set, proto.MapSlice(p.TestSet, testItem.toItem), image); err != nil {
			return d, err
		}
		undo = append(undo, func(ctx context.Context) error {
			_, err := s.sets.Delete(ctx, set)
			return err
		})
	}
	return s.catalog.SaveDraft(ctx, request)
}

// advice returns notes about the steps that the user must take after the import.
func (p *product) advice(r *inspection.Recipe) (notes []string) {
	bound := map[string]inspection.Constants{}
	for _, g := range r.Regions {
		maps.Copy(bound, r.ConstantsOf(g.View, inspection.Optics{}))
	}
	for _, name := range slices.Sorted(maps.Keys(bound)) {
		notes = append(notes,
			fmt.Sprintf("The %s %s is UNDETERMINED until a known part confirms it.", r.Tools[name].Kind, name))
	}
	if len(r.PxPerMM) > 0 {
		notes = append(notes, "px_per_mm is from the other plant, because min_size_mm needs it: measure it again.",
			"No part passes until you confirm that scale on the station's page.")
	}
	if r.Challenge != nil {
		notes = append(notes, "The recipe asks for the other plant's challenge parts: name your own under challenge.")
	}
	if p.LeftOut > 0 {
		notes = append(
			notes,
			fmt.Sprintf("Items of the test set without an image or a decision are left out: %d.", p.LeftOut),
		)
	}
	return notes
}
