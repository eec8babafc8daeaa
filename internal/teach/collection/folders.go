package collection

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	goimage "image"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/teach/layout"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The limits of LabelFolders.
const (
	maxFolderFiles   = 20_000
	maxFolderPath    = 1024
	maxUnpackedBytes = 64 << 20 // for each file
)

func (s handlers) LabelFolders(
	ctx context.Context,
	r *assayv1.LabelFoldersRequest,
) (*assayv1.LabelFoldersResponse, error) {
	if len(r.GetFiles()) > maxFolderFiles {
		return nil, fmt.Errorf("%w: the folders have %d files: give at most %d",
			inspection.ErrInvalid, len(r.GetFiles()), maxFolderFiles)
	}
	src := packedFolders{
		Memory:  layout.Memory{Images: map[string]goimage.Point{}, Files: map[string][]byte{}},
		limits:  imaging.Limits{MaxPixels: int(s.MaxPixels)},
		stopped: ctx.Err,
	}
	roots := map[string]bool{}
	for _, f := range r.GetFiles() {
		path := f.GetPath()
		if !fs.ValidPath(path) || path == "." || len(path) > maxFolderPath {
			return nil, fmt.Errorf("%w: the path %.80q is not valid: give one such as parts/good/1.png",
				inspection.ErrInvalid, path)
		}
		if len(f.GetGzip()) == 0 {
			src.Images["/"+path] = goimage.Pt(int(f.GetWidth()), int(f.GetHeight()))
		} else {
			src.Files["/"+path] = f.GetGzip()
		}
		root, _, _ := strings.Cut(path, "/")
		roots[root] = true
	}
	req := layout.Request{Paths: slices.Sorted(maps.Keys(roots)), Recursive: true, Assume: layout.AssumeGood}
	req.BoxesMarkParts = r.GetBoxesMarkParts()
	switch {
	case r.GetAssumeNothing():
		req.Assume = layout.AssumeNothing
	case r.GetDefective():
		req.Assume = layout.AssumeBad
	}
	set, err := layout.Label(src, req)
	if _, isUnlabelled := errors.AsType[*layout.UnlabelledError](err); isUnlabelled {
		if r.GetAssumeNothing() {
			return &assayv1.LabelFoldersResponse{}, nil
		}
		return nil, fmt.Errorf("%w: %s: add the good and the bad images separately, or name the folders good and bad",
			inspection.ErrInvalid, err.Error())
	}
	return fromFolders(set), err
}

func fromFolders(set layout.Set) *assayv1.LabelFoldersResponse {
	resp := &assayv1.LabelFoldersResponse{Notes: set.Warnings, PartLabels: map[string]*assayv1.PartLabels{}}
	for _, line := range files.Summarize(set.Skipped) {
		resp.Notes = append(resp.Notes, "Left out: "+line)
	}
	for _, im := range set.Images {
		f := im.Labelled()
		f.Path = strings.TrimPrefix(im.Path, "/")
		if im.Reserved {
			resp.Reserved = append(resp.Reserved, f)
		} else {
			resp.Images = append(resp.Images, f)
		}
		if im.HasParts {
			resp.PartLabels[f.Path] = &assayv1.PartLabels{Boxes: proto.MapSlice(im.Parts, fromPart)}
		}
	}
	return resp
}

func fromPart(b layout.Box) *assayv1.PartBox {
	return &assayv1.PartBox{Box: proto.FromBox(b.Box), Class: cmp.Or(b.Class, "part")}
}

// packedFolders is a layout.Memory whose files are compressed with gzip.
type packedFolders struct {
	layout.Memory
	limits  imaging.Limits
	stopped func() error // stopped returns an error once the request has ended.
}

// ReadFile unpacks a file. It refuses a mask that is larger than the images which the node accepts.
func (p packedFolders) ReadFile(path string) ([]byte, error) {
	packed, err := p.Memory.ReadFile(path)
	if err = errors.Join(err, p.stopped()); err != nil {
		return nil, err
	}
	file, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(file, maxUnpackedBytes+1))
	if len(data) > maxUnpackedBytes {
		return nil, fmt.Errorf("the file has more than %d MiB", maxUnpackedBytes>>20)
	}
	if err == nil && formats.HasImageExtension(path) {
		var mask inspection.Image
		if mask, err = formats.Read(data, formats.Options{MaxBytes: maxUnpackedBytes}); err == nil {
			_, err = imaging.ReadHeader(mask, p.limits)
		}
	}
	return data, err
}
