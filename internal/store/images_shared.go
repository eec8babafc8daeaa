package store

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// wantedFiles returns which of the files must stay. ids is the JSON list of their result ids.
func (im *Images) wantedFiles(ctx context.Context, files []string, ids string) (map[string]bool, error) {
	rows, err := im.store.queryImages(ctx, "id IN (SELECT CAST(value AS TEXT) FROM json_each(?1))", ids)
	if err != nil {
		return nil, err
	}
	if im.store.cfg.shared() {
		return im.wantedShared(ctx, files, rows)
	}
	wanted := map[string]bool{}
	for _, r := range rows {
		wanted[r.ref] = r.state == inspection.ImageKept.String() && r.node != bucketHolder ||
			r.state == inspection.ImagePending.String()
	}
	return wanted, nil
}

// wantedShared lets a file go only if its image was shed or is kept in another file. A missing row proves nothing: the
// database may be a restored one, or the wrong one. Images kept under an earlier name of this node get the new name.
func (im *Images) wantedShared(ctx context.Context, files []string, rows []imageRow) (map[string]bool, error) {
	byID := map[inspection.ResultID]imageRow{}
	for _, r := range rows {
		byID[r.id] = r
	}
	wanted := map[string]bool{}
	unknown := 0
	var renamed []mark
	for _, file := range files {
		switch r := byID[idOfFile(file)]; r.state {
		case inspection.ImageShed.String():
		case inspection.ImagePending.String():
			wanted[file] = true
		case inspection.ImageKept.String():
			wanted[file] = r.ref == file && slices.Contains(im.store.names, r.node)
			if wanted[file] && r.node != im.store.cfg.Node {
				kept := inspection.ImageKept
				renamed = append(renamed, mark{
					id:     r.id,
					from:   kept,
					to:     kept,
					ref:    r.ref,
					xxh128: r.xxh128,
				})
			}
		default:
			wanted[file] = true
			unknown++
		}
	}
	if unknown > 0 {
		im.log.Warn("the shared database does not list some image files, so retention leaves them: check record.url, "+
			"or remove them by hand", "files", unknown, "from", files[0], "to", files[len(files)-1])
	}
	if len(renamed) == 0 {
		return wanted, nil
	}
	return wanted, im.mark(ctx, renamed)
}
