package collectioncmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/upload"
	"github.com/assay-vision/assay/internal/teach/layout"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// printLeft lists the images for teaching whose files have left one of the named folders. Deleting a file does not
// withdraw its image, although an engineer who finds a bad part among the good ones may well expect that.
func (t *teaching) printLeft(ctx context.Context, paths []string, uploaded []upload.File) error {
	if t.isNew() {
		return nil
	}
	itemAt := map[string]string{}
	isUploaded := map[string]bool{}
	for _, f := range uploaded {
		itemAt[f.Image.Path] = f.Item
		isUploaded[f.Item] = true
	}
	var prefixes []string
	for _, path := range slices.Concat(paths, t.labels.Good, t.labels.Bad) {
		prefixes = append(prefixes, layout.Disk{}.Abs(path)+string(filepath.Separator))
	}
	hasLeft := func(path string) bool {
		if !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(path, prefix) }) {
			return false
		}
		_, err := os.Stat(path)
		return errors.Is(err, fs.ErrNotExist) || itemAt[path] != "" // Another image may have taken the file's name.
	}
	var lines, ids []string
	for req := (&assayv1.GetTestSetRequest{Name: t.req.GetRecipe(), PageSize: 1000}); ; {
		page, err := assayv1.NewTestSetServiceClient(t.conn).GetTestSet(ctx, req)
		if err != nil {
			return err
		}
		for _, it := range page.GetItems() {
			at := slices.IndexFunc(it.GetPaths(), hasLeft)
			if at < 0 || isUploaded[it.GetId()] || it.GetUse() != assayv1.ImageUse_IMAGE_USE_TEACHING {
				continue
			}
			lines = append(lines, fmt.Sprintf("  %s  %s\n", it.GetId(), cli.OneLine(it.GetPaths()[at])))
			ids = append(ids, it.GetId())
		}
		if req.PageToken = page.GetNextPageToken(); req.GetPageToken() == "" {
			break
		}
	}
	if len(ids) > 0 {
		fmt.Fprintf(t.remarks, "Warning: these files have left their folder, but their images stay in the collection "+
			"and are still taught:\n%sTo withdraw them, run this command, and teach again:\n  assay collection remove %s %s "+
			"--reason 'the files were removed'\n",
			strings.Join(lines, ""), t.req.GetRecipe(), strings.Join(ids, " "))
	}
	return nil
}
