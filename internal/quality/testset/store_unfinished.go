package testset

import (
	"context"

	"github.com/assay-vision/assay/internal/store"
)

// HasUnfinishedProduct reports whether somebody has begun a product of that name in the editor, and not created it yet.
func (s SQLStore) HasUnfinishedProduct(ctx context.Context, name string) (bool, error) {
	query := store.SelectValues[string]("SELECT name FROM unfinished_products WHERE name = $1", name)
	found, err := store.ReadAll(ctx, s.DB().Queries, query)
	return len(found) > 0, err
}
