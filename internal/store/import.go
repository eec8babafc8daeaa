package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// importBatch is how many frames share a transaction, for which the other nodes wait.
const importBatch = 16

// ImportReport counts what an import added.
type ImportReport struct {
	Results, Known                   int // Known were there already; their evidence is merged
	Images, Recipes, JobOrders, Acts int
	Warnings                         []string // what was left out, and why
}

// importer brings one source into a store.
type importer struct {
	ImportReport
	s         *Store
	src       *source
	revisions map[inspection.RecipeRef]int // of the source's recipes here, by name and revision
	serial    [3]string                    // with line and station, of the last run
	siblings  map[int64]bool               // the runs here that the source's runs of that serial have become
	badImages int
}

// Import merges the SQLite data directory dir into the store, and leaves dir as it is. It may be repeated, also after
// an error. No imported part passes while an import is incomplete: see AwaitedImports. No Images may be open on the
// store.
func (s *Store) Import(ctx context.Context, dir string) (ImportReport, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return ImportReport{}, err
	}
	im := importer{
		s:         s,
		src:       &source{dir: dir, scratch: filepath.Join(s.cfg.Dir, importDir)},
		revisions: map[inspection.RecipeRef]int{},
	}
	err = im.src.open(ctx, s.cfg)
	for _, step := range [...]func(context.Context) error{im.begin, im.recipes, im.results, im.jobOrders, im.acts, im.finish} {
		if err == nil {
			err = step(ctx)
		}
	}
	if err = errors.Join(err, im.src.close()); err != nil {
		return im.ImportReport, fmt.Errorf("import %s: %w", dir, err)
	}
	return im.ImportReport, nil
}

func (im *importer) warn(format string, args ...any) {
	im.Warnings = append(im.Warnings, fmt.Sprintf(format, args...))
}

func (im *importer) begin(ctx context.Context) error {
	return im.s.w.transact(ctx, func(t *tx) error {
		for _, p := range im.src.peers {
			if _, err := t.exec(
				"INSERT INTO imports (id, name, done) VALUES (?1, ?2, 0) ON CONFLICT DO NOTHING",
				p.id,
				p.name,
			); err != nil {
				return err
			}
		}
		_, err := t.exec(
			"INSERT INTO imports (id, name, done) VALUES (?1, ?2, 0) ON CONFLICT (id) DO UPDATE SET done = 0",
			im.src.id,
			im.src.dir,
		)
		return err
	})
}

func (im *importer) finish(ctx context.Context) error {
	if im.badImages > 0 {
		im.warn(
			"%d image files are missing or damaged, and count as lost: restore them, and import again",
			im.badImages,
		)
	}
	return im.s.w.transact(ctx, func(t *tx) error {
		_, err := t.exec("UPDATE imports SET done = 1 WHERE id = ?1", im.src.id)
		return err
	})
}

func awaitedImports(ctx context.Context, q querier) ([]string, error) {
	return readAll(ctx, q, scanValue[string], "SELECT name FROM imports WHERE done = 0 ORDER BY name")
}

// AwaitedImports names the directories whose import was interrupted, and the nodes that were in a cluster with an
// imported one and have not been imported. Any of them may have a FAIL of an imported part.
func (s *Store) AwaitedImports(ctx context.Context) ([]string, error) {
	return awaitedImports(ctx, s.nodePool.db)
}

// WaiveImport lets imported parts pass without one of AwaitedImports. ErrNotFound for a name that was never awaited.
func (s *Store) WaiveImport(ctx context.Context, name string) error {
	return s.w.transact(ctx, func(t *tx) error {
		n, err := t.changed("UPDATE imports SET done = 1 WHERE name = ?1", name)
		if err == nil && n == 0 {
			return fmt.Errorf("no import of %q is awaited: %w: check its spelling", name, inspection.ErrNotFound)
		}
		return err
	})
}

// holdImported holds an imported run while an import is awaited.
func holdImported(ctx context.Context, q querier, p *inspection.Part) error {
	if p.Order.Imported == nil {
		return nil
	}
	names, err := awaitedImports(ctx, q)
	if len(names) > 0 {
		p.Order.Imported.Held = "the part was imported, and " + strings.Join(names, ", ") +
			" may have a later FAIL of it: finish 'assayd record import', or measure it again"
	}
	return err
}

// recipes imports the recipes' revisions. One keeps its number unless another recipe text has it.
func (im *importer) recipes(ctx context.Context) error {
	all, err := im.src.RecipeRevisions(ctx, "")
	if err != nil {
		return err
	}
	for _, listed := range slices.Backward(all) {
		r, err := im.src.RecipeRevision(ctx, listed.Name, listed.Revision)
		if err != nil {
			return err
		}
		if err := im.s.w.transact(ctx, func(t *tx) error {
			return im.recipe(t, &r)
		}); err != nil {
			return fmt.Errorf("recipe %s: %w", r.Name, err)
		}
		im.revisions[inspection.RecipeRef{Name: r.Name, Revision: listed.Revision}] = r.Revision
	}
	return nil
}

func (im *importer) recipe(t *tx, r *RecipeRevision) error {
	digests, err := readAll(
		t.ctx,
		t,
		scanValue[string],
		"SELECT digest FROM recipe_revisions WHERE name = ?1 ORDER BY revision",
		r.Name,
	)
	if err != nil {
		return err
	}
	if r.Revision <= len(digests) && digests[r.Revision-1] == r.Digest {
		return nil
	}
	if i := slices.Index(digests, r.Digest); i >= 0 && r.Revision != len(digests)+1 {
		r.Revision = i + 1
		return nil
	}
	r.Revision = len(digests) + 1
	im.Recipes++
	return t.insertRecipe(*r)
}

// jobOrders continues each station's orders where the source knows the one in effect here. So none undoes a newer one.
func (im *importer) jobOrders(ctx context.Context) error {
	all, err := im.src.JobOrders(ctx, math.MaxInt32)
	if err != nil {
		return err
	}
	stations := map[[2]string][]inspection.JobOrder{}
	for _, o := range all {
		stations[[2]string{o.Line, o.Station}] = append(stations[[2]string{o.Line, o.Station}], o)
	}
	like := func(a inspection.JobOrder) func(inspection.JobOrder) bool {
		return func(b inspection.JobOrder) bool {
			return a.At.Equal(b.At) && a.By == b.By && a.Peer == b.Peer
		}
	}
	for station, theirs := range stations {
		ours, err := im.s.JobOrdersOf(ctx, station[0], station[1], math.MaxInt32)
		if err != nil {
			return err
		}
		continues := len(ours) == 0 || slices.ContainsFunc(theirs, like(ours[0]))
		theirs = slices.DeleteFunc(
			theirs,
			func(o inspection.JobOrder) bool {
				return slices.ContainsFunc(ours, like(o))
			},
		)
		if len(theirs) == 0 {
			continue
		}
		if !continues {
			im.warn(
				"%s/%s has another job order here, which stays active: %d of its orders are left out",
				station[0],
				station[1],
				len(theirs),
			)
			continue
		}
		now := im.s.Now()
		for i := range theirs { // Since orders them, so no two may get the same
			theirs[i].Since = min(theirs[i].Since, now-inspection.Instant(len(theirs)-i))
		}
		if err := im.s.RecordJobOrders(ctx, theirs...); err != nil {
			return err
		}
		im.JobOrders += len(theirs)
	}
	return nil
}

// acts imports keys, accounts and certificates. One that is here changes only by a decision that is later by count and
// by time, so an old directory does not undo a revocation.
func (im *importer) acts(ctx context.Context) error {
	theirs, err1 := im.src.SharedRecords(ctx)
	ours, err2 := im.s.SharedRecords(ctx)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	theirs = slices.DeleteFunc(theirs, func(a inspection.SharedRecord) bool {
		i := slices.IndexFunc(ours, func(o inspection.SharedRecord) bool {
			return o.Kind == a.Kind && o.Name == a.Name
		})
		if i < 0 || a.Count > ours[i].Count && a.At.After(ours[i].At) {
			return false
		}
		if !bytes.Equal(a.Body, ours[i].Body) {
			im.warn("%s %q differs from the one here, which stays: check that it is the right one", a.Kind, a.Name)
		}
		return true
	})
	kept, err := im.s.SaveSharedRecords(ctx, theirs...)
	im.Acts = len(kept)
	return err
}

func (im *importer) results(ctx context.Context) error {
	var batch []sourceRun
	frames := 0
	if err := im.src.runs(ctx, func(run sourceRun) (err error) {
		if batch, frames = append(batch, run), frames+len(run.frames); frames >= importBatch {
			err = im.commit(ctx, batch)
			batch, frames = nil, 0
		}
		return err
	}); err != nil {
		return err
	}
	return im.commit(ctx, batch)
}

// commit imports runs in one transaction, and then their images.
func (im *importer) commit(ctx context.Context, batch []sourceRun) error {
	var theirs, ours []*row
	if err := im.s.w.transact(ctx, func(t *tx) error {
		for _, run := range batch {
			rs, err := im.run(t, run)
			if err != nil {
				return fmt.Errorf("the part of frame %s: %w", run.frames[0].Frame.Key, err)
			}
			theirs = append(theirs, run.frames...)
			ours = append(ours, rs...)
		}
		return nil
	}); err != nil {
		return err
	}
	var marks []mark
	for i, r := range ours {
		if !hasFile(theirs[i].Image) || r.Image.State == inspection.ImageKept ||
			r.Image.XXH128 != theirs[i].Image.XXH128 {
			continue
		}
		m, err := im.copyImage(theirs[i])
		if err != nil {
			return fmt.Errorf("the image of result %s: %w", r.ID, err)
		}
		m.from = r.Image.State
		marks = append(marks, m)
	}
	if len(marks) == 0 {
		return nil
	}
	if err := syncFileSystem(filepath.Join(im.s.cfg.Dir, imagesDir)); err != nil {
		return err
	}
	return im.s.mark(ctx, marks)
}

func hasFile(im inspection.ImageInfo) bool {
	return im.State == inspection.ImageKept || im.State == inspection.ImagePending
}

// copyImage checks an image of the source and copies it, without a sync. The mark says kept or lost.
func (im *importer) copyImage(r *row) (mark, error) {
	ref := cmp.Or(r.Image.Ref, imagePath(r.ID, r.Received, r.Image.Format))
	if !filepath.IsLocal(ref) {
		return mark{}, fmt.Errorf("its file %q is outside the images folder: %s", ref, damagedRemedy)
	}
	data, err := os.ReadFile(filepath.Join(im.src.dir, imagesDir, ref))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return mark{}, err
	}
	sums := newChecksums()
	_, _ = sums.Write(data) // never fails
	if sums.sha256() != r.Image.SHA256 && (r.Image.SHA256 != "" || sums.xxh128() != r.Image.XXH128) {
		im.badImages++
		return mark{id: r.ID, to: inspection.ImageLost}, nil
	}
	to := filepath.Join(im.s.cfg.Dir, imagesDir, ref)
	// it is there when a node imports its own directory
	if existing, _ := os.ReadFile(to); !bytes.Equal(existing, data) {
		if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o750), os.WriteFile(to, data, 0o640)); err != nil {
			return mark{}, err
		}
	}
	im.Images++
	return mark{
		id:     r.ID,
		to:     inspection.ImageKept,
		ref:    ref,
		sha256: sums.sha256(),
		xxh128: r.Image.XXH128,
	}, nil
}
