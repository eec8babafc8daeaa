package editor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// maxUnfinished limits the unfinished products of a plant, because they are listed in one response.
const maxUnfinished = 100

// unfinished is a product that somebody has begun in the editor, but has not created yet.
type unfinished struct {
	name     string
	revision int
	yaml     string
	// templates has the SHA-256 of each template, by the name of its file. The images are stored as attachments.
	templates   map[string]string
	models      []string // Each is written as NAME@VERSION.
	editorState string
	by          string
	at          time.Time
}

// unfinishedRow is an unfinished product whose templates and models are still in JSON.
type unfinishedRow struct {
	unfinished
	templatesJSON, modelsJSON string
}

func selectUnfinished(terms string, args ...any) store.Query[unfinishedRow] {
	return store.SelectRows(func(r *unfinishedRow) []store.Column {
		return []store.Column{
			{"name", &r.name},
			{"revision", &r.revision},
			{"yaml", &r.yaml},
			{"templates", &r.templatesJSON},
			{"models", &r.modelsJSON},
			{"editor_state", &r.editorState},
			{"author", &r.by},
			{"at", store.TimeColumn{&r.at}},
		}
	}, "unfinished_products "+terms, args...)
}

// listUnfinished returns all unfinished products, sorted by name.
func (s *Service) listUnfinished(ctx context.Context) (all []unfinished, _ error) {
	rows, err := store.ReadAll(ctx, s.deps.Store.DB().Queries, selectUnfinished("ORDER BY name"))
	for _, r := range rows {
		err = errors.Join(
			err,
			json.Unmarshal([]byte(r.templatesJSON), &r.templates),
			json.Unmarshal([]byte(r.modelsJSON), &r.models),
		)
		all = append(all, r.unfinished)
	}
	return all, err
}

// saveUnfinished stores p with its new templates, and returns p with its revision. It returns ErrStale if base is
// neither nil nor the stored revision, which is 0 for a product that is not stored.
func (s *Service) saveUnfinished(
	ctx context.Context,
	p unfinished,
	base *int32,
	added []inspection.Attachment,
) (unfinished, error) {
	db := s.deps.Store.DB()
	if err := db.StageAttachments(ctx, added); err != nil {
		return p, err
	}
	templates, _ := json.Marshal(p.templates) // These cannot fail, because they have only strings.
	models, _ := json.Marshal(p.models)
	err := db.Transact(ctx, func(t *store.Tx) error {
		stored, err := selectUnfinished("WHERE name = $1", p.name).First(t.Context(), t)
		switch {
		case err != nil:
		case base != nil && int(*base) != stored.revision:
			err = fmt.Errorf("%w: somebody else has changed or removed the unfinished product %s: read it again",
				inspection.ErrStale, p.name)
		case stored.revision == 0:
			err = beginUnfinished(t, p)
		}
		if err == nil {
			err = t.InsertAttachments(added)
		}
		if err != nil {
			return err
		}
		p.revision = stored.revision + 1
		p.at = t.WallClock()
		return t.Upsert("unfinished_products", []store.Column{{"name", p.name}}, []store.Column{
			{"revision", p.revision},
			{"yaml", p.yaml},
			{"templates", string(templates)},
			{"models", string(models)},
			{"editor_state", p.editorState},
			{"author", p.by},
			{"at", store.Micros(p.at)},
		})
	})
	return p, err
}

// beginUnfinished checks that there is room for one more unfinished product, and records who has begun it. Later saves
// get no audit entry, because the page saves after every edit, and no station can use the product.
func beginUnfinished(t *store.Tx, p unfinished) error {
	n, err := store.SelectValues[int]("SELECT count(*) FROM unfinished_products").One(t.Context(), t)
	if err != nil {
		return err
	}
	if n >= maxUnfinished {
		return fmt.Errorf("%w: %d products are unfinished: create or discard one of them first",
			inspection.ErrRefused, n)
	}
	return t.Audit(inspection.AuditEntry{Action: "product.begin", Subject: p.name, Actor: inspection.Actor{Name: p.by}})
}

// removeUnfinished forgets an unfinished product. It does nothing if there is none of that name.
func (s *Service) removeUnfinished(ctx context.Context, name, by string) error {
	return s.deps.Store.DB().Transact(ctx, func(t *store.Tx) error {
		n, err := t.ExecCounting("DELETE FROM unfinished_products WHERE name = $1", name)
		if err != nil || n == 0 {
			return err
		}
		return t.Audit(inspection.AuditEntry{Action: "product.close", Subject: name, Actor: inspection.Actor{Name: by}})
	})
}
