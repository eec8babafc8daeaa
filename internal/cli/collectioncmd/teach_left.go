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
	"syscall"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/upload"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach/layout"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// leftChoice is the flag --left-files, which says what becomes of the images whose files have left their folder.
type leftChoice string

const (
	keepLeft     leftChoice = "keep"
	withdrawLeft leftChoice = "withdraw"
)

func (c *leftChoice) String() string { return string(*c) }
func (c *leftChoice) Type() string   { return "keep|withdraw" }

func (c *leftChoice) Set(text string) error {
	if *c = leftChoice(text); *c != keepLeft && *c != withdrawLeft {
		return errors.New("give keep or withdraw")
	}
	return nil
}

// leftFile is an image for teaching whose file is no longer at `path`.
type leftFile struct {
	id, path string
	isBad    bool
}

// settleLeft keeps or withdraws the images for teaching whose files have left one of the named folders. An engineer who
// deletes a bad part from the good ones expects the model to forget it, but a folder may also be emptied only to make
// room for new images. Unless the images are bad, the command therefore releases nothing until it is told which it is.
func (t *teaching) settleLeft(ctx context.Context, paths []string, uploaded []upload.File) error {
	choice := t.leftFiles
	if t.isNew() && choice == keepLeft {
		return nil
	}
	left, err := t.findLeft(ctx, paths, uploaded)
	if t.isNew() && choice == "" { // This teaching leaves them out, so the next one must not learn them unasked.
		choice = withdrawLeft
		left = slices.DeleteFunc(left, func(f leftFile) bool { return f.isBad })
	}
	if err != nil || len(left) == 0 {
		return err
	}
	var list string
	var ids []string
	for _, f := range left {
		list += fmt.Sprintf("  %s  %s\n", f.id, cli.OneLine(f.path))
		ids = append(ids, f.id)
	}
	switch choice {
	case keepLeft:
		fmt.Fprintf(t.remarks, "Images whose files have left their folder, and that are still taught: %d.\n", len(left))
		return nil
	case withdrawLeft:
		req := &assayv1.RemoveTestItemsRequest{Name: t.req.GetRecipe(), Items: ids, By: t.req.GetBy()}
		req.Reason = "the files have left their folder: " + t.reason
		if _, err := assayv1.NewTestSetServiceClient(t.conn).RemoveTestItems(ctx, req); err != nil {
			return err
		}
		fmt.Fprintf(t.remarks, "These files have left their folder, so their images are withdrawn:\n%s", list)
		return nil
	}
	fmt.Fprintf(t.remarks, "Warning: these files have left their folder, but their images stay in the collection "+
		"and are still taught:\n%sTo withdraw them all, add --left-files withdraw. To choose among them, edit and run "+
		"this command:\n  assay collection remove %s %s --reason 'the files were removed'\n",
		list, t.req.GetRecipe(), strings.Join(ids, " "))
	if t.release && slices.ContainsFunc(left, func(f leftFile) bool { return !f.isBad }) {
		return fmt.Errorf("%w: nothing is taught or released, because files that were learned as good have left their "+
			"folder, and parts like them would still pass: add --left-files withdraw, or --left-files keep if they "+
			"show good parts", usage.Err)
	}
	return nil
}

// findLeft returns the images for teaching whose files have left one of the named folders.
func (t *teaching) findLeft(ctx context.Context, paths []string, uploaded []upload.File) (left []leftFile, _ error) {
	itemAt := map[string]string{}
	isUploaded := map[string]bool{}
	for _, f := range uploaded {
		itemAt[f.Image.Path] = f.Item
		isUploaded[f.Item] = true
	}
	var prefixes []string
	isNamed := map[string]bool{} // A pattern such as good/*.jpg names a folder too, but not its subfolders.
	for _, path := range slices.Concat(paths, t.labels.Good, t.labels.Bad) {
		path = layout.Disk{}.Abs(path)
		prefixes = append(prefixes, path+string(filepath.Separator))
		if itemAt[path] != "" {
			isNamed[filepath.Dir(path)] = true
		}
	}
	hasLeft := func(path string) bool {
		isBelow := func(prefix string) bool { return strings.HasPrefix(path, prefix) }
		if !isNamed[filepath.Dir(path)] && !slices.ContainsFunc(prefixes, isBelow) {
			return false
		}
		_, err := os.Stat(path)
		isGone := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) // The latter lay in a ZIP file.
		return isGone ||
			itemAt[path] != "" // Another image may have taken the file's name.
	}
	for req := (&assayv1.GetTestSetRequest{Name: t.req.GetRecipe(), PageSize: 1000}); ; {
		page, err := assayv1.NewTestSetServiceClient(t.conn).GetTestSet(ctx, req)
		if err != nil {
			return nil, err
		}
		for _, it := range page.GetItems() {
			at := slices.IndexFunc(it.GetPaths(), hasLeft)
			if at < 0 || isUploaded[it.GetId()] || it.GetUse() != assayv1.ImageUse_IMAGE_USE_TEACHING {
				continue
			}
			isBad := it.GetKind() == assayv1.TestKind_TEST_KIND_DEFECT ||
				it.GetKind() == assayv1.TestKind_TEST_KIND_ESCAPE
			left = append(left, leftFile{id: it.GetId(), path: it.GetPaths()[at], isBad: isBad})
		}
		if req.PageToken = page.GetNextPageToken(); req.GetPageToken() == "" {
			return left, nil
		}
	}
}
