package testset

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// maxPaths limits TestItem.Paths.
const maxPaths = 4

// addPaths records the paths of files that the set had already, for example from another folder.
func addPaths(t *store.Tx, set string, files []inspection.TestItem) error {
	paths := map[string][]string{}
	var ids []string
	for _, f := range files {
		if len(f.Paths) > 0 {
			paths[f.ID] = append(paths[f.ID], f.Paths...)
			ids = append(ids, f.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	rows, err := ownItems(t, set, ids, nil)
	if err != nil {
		return err
	}
	for _, r := range rows {
		added := slices.DeleteFunc(paths[r.ID], func(path string) bool { return slices.Contains(r.Paths, path) })
		if len(added) == 0 {
			continue
		}
		r.Paths = append(r.Paths, added...)
		r.Paths = r.Paths[max(len(r.Paths)-maxPaths, 0):]
		columns, err := labelColumns(r.TestItem)
		if err == nil {
			err = t.Update("test_items", columns, store.Column{"test_set", set}, store.Column{"id", r.ID})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
