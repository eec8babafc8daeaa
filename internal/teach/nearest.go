package teach

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"image"
	"image/png"
	"path"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const (
	// maxCandidates limits how many good images are decoded and compared, because that takes CPU time from inspection.
	maxCandidates = 128
	// A part that should be upright may still be rotated, so rotations are tried against the first maxTurned training
	// images. A rotated match is used only if its error is below clearlyBetter times the upright error.
	maxTurned     = 20
	clearlyBetter = 0.8
	// finalists is the number of best matches that are aligned again at the finer resolution.
	finalists = 3
	// maxCachedModels limits the thumbnail cache to about 20 MB.
	maxCachedModels = 32
	maxTaughtPixels = 16 << 20
)

// TaughtImages looks up the images of good parts on which a model was trained. It is safe for concurrent use.
type TaughtImages struct {
	Models *models.Repository

	mu sync.Mutex
	// candidates maps a model's digest to a function that loads and caches thumbnails of its training images.
	candidates map[string]func() []thumbnail
}

// thumbnail is a good training image, shrunk to coarseSide x coarseSide.
type thumbnail struct {
	file  string
	plane plane
}

// Nearest returns the key of the good training image that looks most like the image `part`. It also returns the pose
// that aligns the training image with `part`, after scaling both to the same size.
//
// `part` must show the area that the model inspected, without stretching. If it is nil, Nearest returns the first good
// image. The error wraps ErrNotFound if this node lacks the model version, or if the version has no readable good
// image.
func (t *TaughtImages) Nearest(ref inspection.ModelRef, part image.Image) (string, inspection.Pose, error) {
	m, files := t.goodFiles(ref)
	if len(files) == 0 {
		return "", inspection.Pose{}, errNoTaughtImage(ref)
	}
	if part == nil {
		return path.Base(files[0]), inspection.Pose{}, nil
	}
	file, pose := nearest(part, t.candidatesOf(m, files), m.TrainingFile, m.Manifest.Training.Turns > 1)
	if file == "" {
		return "", pose, errNoTaughtImage(ref)
	}
	return path.Base(file), pose, nil
}

// Image returns the training image for a key that Nearest has returned. The image has the size of the model's input. An
// unknown key gives ErrNotFound.
func (t *TaughtImages) Image(ref inspection.ModelRef, key string) (inspection.Template, error) {
	m, files := t.goodFiles(ref)
	i := slices.IndexFunc(files, func(file string) bool { return path.Base(file) == key })
	if i < 0 {
		return inspection.Template{}, errNoTaughtImage(ref)
	}
	return trainingTemplate(m, files[i])
}

// Example returns a typical example of the class with the given number, at the size of the classifier's input. The error
// wraps ErrNotFound if this node lacks the model version, or if the version has no such example.
func (t *TaughtImages) Example(ref inspection.ModelRef, number int) (inspection.Template, error) {
	m, err := t.Models.Get(ref.Name, ref.Version)
	if err != nil || m.Ref != ref {
		return inspection.Template{}, errNoTaughtImage(ref)
	}
	taught := inspection.ClassifierRules{Classes: m.Manifest.SortClasses()}
	class, isTaught := taught.ByNumber(number)
	file := ""
	for _, im := range m.TrainingImages() {
		if !isTaught || im.Class != class.Name {
			continue
		}
		// Prefer an example that cross-validation recognised, because any other may have been misfiled.
		if im.HeldOutClass == class.Name {
			return trainingTemplate(m, im.File)
		}
		file = cmp.Or(file, im.File)
	}
	if file == "" {
		return inspection.Template{}, errNoTaughtImage(ref)
	}
	return trainingTemplate(m, file)
}

func trainingTemplate(m *models.Model, file string) (inspection.Template, error) {
	data, err := m.TrainingFile(file)
	return inspection.Template{
		Format: inspection.FormatPNG,
		Data:   data,
		Digest: fmt.Sprintf("%x", sha256.Sum256(data)),
	}, err
}

func errNoTaughtImage(ref inspection.ModelRef) error {
	return fmt.Errorf("%w: this node has no such training image of model %s@%s",
		inspection.ErrNotFound, ref.Name, ref.Version)
}

func (t *TaughtImages) goodFiles(ref inspection.ModelRef) (m *models.Model, files []string) {
	m, err := t.Models.Get(ref.Name, ref.Version)
	if err != nil || m.Ref != ref {
		return nil, nil
	}
	for _, im := range m.TrainingImages() {
		if !im.Defective() {
			files = append(files, im.File)
		}
	}
	return m, files
}

func (t *TaughtImages) candidatesOf(m *models.Model, files []string) []thumbnail {
	t.mu.Lock()
	load := t.candidates[m.Ref.Digest]
	if load == nil {
		if t.candidates == nil || len(t.candidates) == maxCachedModels {
			t.candidates = map[string]func() []thumbnail{}
		}
		load = sync.OnceValue(func() []thumbnail { return loadCandidates(files, m.TrainingFile) })
		t.candidates[m.Ref.Digest] = load
	}
	t.mu.Unlock()
	return load()
}

func loadCandidates(files []string, read func(file string) ([]byte, error)) (all []thumbnail) {
	n := min(len(files), maxCandidates)
	for i := range n {
		file := files[i*len(files)/n]
		if im := readPNG(file, read); im != nil {
			all = append(all, thumbnail{file, newPlane(im, coarseSide)})
		}
	}
	return all
}

// readPNG reads and decodes a PNG file. It returns nil if the file is missing, damaged or too large.
func readPNG(file string, read func(file string) ([]byte, error)) image.Image {
	data, err := read(file)
	if err != nil {
		return nil
	}
	size, err := png.DecodeConfig(bytes.NewReader(data))
	if err != nil || size.Width*size.Height > maxTaughtPixels {
		return nil
	}
	im, err := png.Decode(bytes.NewReader(data))
	if err != nil {
		return nil
	}
	return im
}

// nearest returns the file name and pose of the candidate that best matches the image of a part, or "" if there is
// none. If turned is true, parts may lie at any angle, so every candidate is tried in rotation. Otherwise only the
// first maxTurned are, in case training failed to notice that parts rotate.
func nearest(
	part image.Image,
	candidates []thumbnail,
	read func(file string) ([]byte, error),
	turned bool,
) (file string, pose inspection.Pose) {
	type match struct {
		file string
		fit  fit
	}
	byCost := func(a, b match) int { return cmp.Compare(a.fit.cost, b.fit.cost) }
	size := part.Bounds().Size()

	var coarse, fine []match
	target := newPlane(part, coarseSide)
	for i, c := range candidates {
		r := registration{target, c.plane, size}
		best := r.descend(motion{}, 2, 0.25)
		if turned || i < maxTurned {
			if f := r.searchCircle(best); turned || f.cost < clearlyBetter*best.cost {
				best = f
			}
		}
		coarse = append(coarse, match{c.file, best})
	}
	slices.SortStableFunc(coarse, byCost)

	target = newPlane(part, fineSide)
	for _, m := range coarse[:min(len(coarse), finalists)] {
		if im := readPNG(m.file, read); im != nil {
			r := registration{target, newPlane(im, fineSide), size}
			fine = append(fine, match{m.file, r.descend(m.fit.motion, 2, 0.06)})
		}
	}
	if len(fine) == 0 {
		return "", pose
	}
	best := slices.MinFunc(fine, byCost)
	return best.file, best.fit.pose(size)
}
