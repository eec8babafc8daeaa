package archive

import (
	"archive/zip"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// write exports the named recipe to `out` as a ZIP archive. It uses the recipe's active revision.
func (s handlers) write(ctx context.Context, out io.Writer, name string, withTestSet bool) error {
	w := &writer{zip: zip.NewWriter(out)}
	var x index
	if err := s.writeProduct(ctx, w, name, &x); err != nil {
		return err
	}
	if withTestSet {
		if err := s.writeTestSet(ctx, w, name, &x); err != nil {
			return err
		}
	}
	text, err := json.MarshalIndent(x, "", " ")
	w.add(indexFile, text, err)
	return cmp.Or(w.err, w.zip.Close())
}

// writeProduct writes the recipe with its templates and models.
func (s handlers) writeProduct(ctx context.Context, w *writer, name string, x *index) error {
	active, err := s.catalog.ResolveActive(ctx, name)
	if err != nil {
		return err
	}
	revision, err := s.catalog.Revision(ctx, name, active.Recipe.Revision)
	if err != nil {
		return err
	}
	x.Format = format
	x.Versions = map[string]string{}
	text, err := recipe.Portable(revision.Body, recipe.Renaming{})
	w.add(recipeFile, text, err)
	for _, a := range revision.Attachments {
		data, err := s.catalog.TemplateData(ctx, a.Digest)
		w.add(templatePath(path.Base(a.Path)), data, err)
		x.Templates = append(x.Templates, path.Base(a.Path))
	}
	refs := active.Model.Members()
	for i, selector := range active.Recipe.Models() {
		x.Versions[selector.String()] = refs[i].Version
		if slices.Contains(refs[:i], refs[i]) {
			continue
		}
		if err := s.writeModel(w, refs[i]); err != nil {
			return err
		}
	}
	return w.err
}

func (s handlers) writeModel(w *writer, ref inspection.ModelRef) error {
	m, err := s.models.Get(ref.Name, ref.Version)
	if err != nil {
		return err
	}
	files, err := m.Contents()
	if err != nil {
		return err
	}
	files[models.ManifestFile], _, err = withoutEvidence(files[models.ManifestFile])
	for _, file := range m.Manifest.Files() {
		w.add(modelPath(inspection.ModelSelector{Name: ref.Name, Version: ref.Version}, file), files[file], err)
	}
	return w.err
}

func (s handlers) writeTestSet(ctx context.Context, w *writer, name string, x *index) error {
	_, items, err := s.sets.Items(ctx, name)
	if p := previewImages(w.size, *x, items); !p.GetImagesFit() {
		return fmt.Errorf("%w: the images have %d MiB, but the file's limit of 1 GiB leaves %d MiB for them: "+
			"export the product without its test set, or remove images",
			inspection.ErrRefused, p.GetImageBytes()>>20, p.GetRoomBytes()>>20)
	}
	for _, it := range items {
		if !isExported(it) {
			x.LeftOut++
			continue
		}
		im, err := s.sets.Image(ctx, it.Image)
		if w.add(fromItem(it).path(), im.Data.Bytes(), err); w.err != nil {
			return w.err
		}
		x.TestSet = append(x.TestSet, fromItem(it))
	}
	return err
}

func isExported(it inspection.TestItem) bool {
	return it.Image.State == inspection.ImageKept && isLabelled(it)
}

// isLabelled reports whether an image is good or bad, has a class for at least one of its regions, or has
// confirmed boxes of its parts.
func isLabelled(it inspection.TestItem) bool {
	return it.Kind.Truth() != inspection.TruthUndecided ||
		it.Kind == inspection.TestUndecided && (len(it.Classes) > 0 || it.PartLabels != nil)
}

// previewImages says whether the items fit into an archive that has `used` bytes and the index x so far. It reads no
// image.
func previewImages(used int, x index, items []inspection.TestItem) *assayv1.PreviewProductExportResponse {
	var size int64
	for _, it := range items {
		if isExported(it) {
			size += it.Image.Size
			used += entrySize(fromItem(it).path(), 0)
			x.TestSet = append(x.TestSet, fromItem(it))
		}
	}
	text, _ := json.MarshalIndent(x, "", " ") // The export reports this error.
	room := int64(max(maxBytes-used-entrySize(indexFile, len(text)), 0))
	return &assayv1.PreviewProductExportResponse{ImageBytes: size, RoomBytes: room, ImagesFit: size <= room}
}
