package store

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// RecipeRevision is a recipe as it was imported.
type RecipeRevision struct {
	Name       string
	Revision   int    // from 1
	Digest     string // over YAML and template images, hexadecimal
	YAML       []byte // nil in a list
	Templates  []inspection.Template
	ImportedAt time.Time
}

// ImportRecipe stores a recipe and returns its revision: the latest one if the digest matches, otherwise a new one.
// Reverting to older content also creates a new revision.
func (s *Store) ImportRecipe(
	ctx context.Context,
	name, digest string,
	yaml []byte,
	templates []inspection.Template,
) (revision int, err error) {
	if name == "" || digest == "" || len(yaml) == 0 {
		return 0, fmt.Errorf("%w: a recipe revision needs name, digest and YAML", inspection.ErrInvalid)
	}
	if err := inspection.ValidName("recipe", name); err != nil {
		return 0, err
	}
	for _, p := range templates {
		if sum := sha256.Sum256(p.Data); hex.EncodeToString(sum[:]) != p.Digest {
			return 0, fmt.Errorf(
				"%w: recipe %s: template %s: the image's SHA-256 is %x, not %s",
				inspection.ErrInvalid,
				name,
				p.Key,
				sum,
				p.Digest,
			)
		}
	}
	now := s.cfg.Now()
	err = s.w.transact(ctx, func(t *tx) error {
		var latest string
		const from = "recipe_revisions WHERE name = $1 ORDER BY revision DESC LIMIT 1"
		err := readRow(t.ctx, t, []column{{"revision", &revision}, {"digest", &latest}}, from, name)
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			return err
		}
		if latest == digest {
			return nil
		}
		revision++
		return t.insertRecipe(RecipeRevision{
			Name:       name,
			Revision:   revision,
			Digest:     digest,
			YAML:       yaml,
			Templates:  templates,
			ImportedAt: now,
		})
	})
	if err != nil {
		return 0, fmt.Errorf("store: import recipe %s: %w", name, err)
	}
	return revision, nil
}

func (t *tx) insertRecipe(r RecipeRevision) error {
	err := t.insert("recipe_revisions", []column{
		{"name", r.Name},
		{"revision", r.Revision},
		{"digest", r.Digest},
		{"yaml", r.YAML},
		{"imported_at", r.ImportedAt.UnixMicro()},
	})
	if err != nil {
		return err
	}

	for _, p := range r.Templates {
		if err := t.insertIfNew("template_images", []column{{"digest", p.Digest}, {"data", p.Data}}); err != nil {
			return fmt.Errorf("template %s: %w", p.Key, err)
		}
		err := t.insert("recipe_templates", []column{
			{"name", r.Name},
			{"revision", r.Revision},
			{"key", p.Key},
			{"path", p.Path},
			{"format", p.Format.String()},
			{"digest", p.Digest},
		})
		if err != nil {
			return fmt.Errorf("template %s: %w", p.Key, err)
		}
	}
	return nil
}

// listColumns are those of recipe_revisions that a list has.
func (r *RecipeRevision) listColumns() []column {
	return []column{
		{"name", &r.Name},
		{"revision", &r.Revision},
		{"digest", &r.Digest},
		{"imported_at", timeColumn{&r.ImportedAt}},
	}
}

// selectTemplates selects templates t of the recipe $1 in revision $2.
func selectTemplates(terms string, args ...any) query[inspection.Template] {
	const from = "recipe_templates t JOIN template_images i ON i.digest = t.digest WHERE t.name = $1 AND t.revision = $2 "
	return selectRows(func(p *inspection.Template) []column {
		return []column{
			{"t.key", &p.Key},
			{"t.path", &p.Path},
			{"t.format", textColumn{&p.Format}},
			{"t.digest", &p.Digest},
			{"i.data", &p.Data},
		}
	}, from+terms, args...)
}

// RecipeRevision returns a revision with its YAML and images; revision 0 means the latest. ErrNotFound when there is
// none.
func (s *Store) RecipeRevision(ctx context.Context, name string, revision int) (RecipeRevision, error) {
	r := RecipeRevision{Name: name}
	err := s.snapshot(ctx, s.nodePool, func(q querier) error {
		const from = "recipe_revisions WHERE name = $1 AND ($2 = 0 OR revision = $2) ORDER BY revision DESC LIMIT 1"
		err := readRow(ctx, q, append(r.listColumns(), column{"yaml", &r.YAML}), from, name, revision)
		if errors.Is(err, sql.ErrNoRows) {
			return inspection.ErrNotFound
		}
		if err != nil {
			return err
		}
		r.Templates, err = selectTemplates("ORDER BY t.key", name, r.Revision).all(ctx, q)
		return err
	})
	if err != nil {
		return RecipeRevision{}, fmt.Errorf("store: recipe %s revision %d: %w", name, revision, err)
	}
	return r, nil
}

// RecipeTemplate returns one image of a revision, or ErrNotFound.
func (s *Store) RecipeTemplate(
	ctx context.Context,
	name string,
	revision int,
	key string,
) (inspection.Template, error) {
	found, err := readAll(ctx, s, s.queryPool, selectTemplates("AND t.key = $3", name, revision, key))
	if err == nil && len(found) == 0 {
		err = inspection.ErrNotFound
	}
	if err != nil {
		return inspection.Template{}, fmt.Errorf(
			"store: template %q of recipe %s revision %d: %w",
			key,
			name,
			revision,
			err,
		)
	}
	return found[0], nil
}

// RecipeRevisions lists a recipe's revisions, the latest first, without YAML and templates; an empty name lists those
// of every recipe, by name. There may be none.
func (s *Store) RecipeRevisions(ctx context.Context, name string) ([]RecipeRevision, error) {
	const from = "recipe_revisions WHERE $1 = '' OR name = $1 ORDER BY name, revision DESC"
	out, err := readAll(ctx, s, s.nodePool, selectRows((*RecipeRevision).listColumns, from, name))
	if err != nil {
		return nil, fmt.Errorf("store: list revisions of recipe %q: %w", name, err)
	}
	return out, nil
}
