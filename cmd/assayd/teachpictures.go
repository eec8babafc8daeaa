package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/internal/teach"
)

// mostPictures is how many good images a lesson takes. More would fill the memory and take minutes, for the model
// remembers a few thousand patches however many there are.
const mostPictures = 1000

// goodPictures are the images that the command names, those of the version before first.
type goodPictures struct {
	folders []camera.FolderConfig
	before  bool // the first folder is that of the version before
	count   int
	leftOut []camera.LeftOut
}

// open looks what there is. before is empty where there is nothing to add to.
func (t teachFlags) open(before string, paths []string) (goodPictures, error) {
	g := goodPictures{before: before != ""}
	levels, err := t.parseLevels()
	if err != nil {
		return g, err
	}
	if g.before {
		paths = append([]string{before}, paths...)
	}
	for _, path := range paths {
		cfg := camera.FolderConfig{
			NoSerial:  true,
			Recursive: t.recursive,
			Levels:    levels,
		}
		if info, err := os.Stat(path); err == nil && !info.IsDir() {
			cfg.Files = []string{path}
		} else {
			cfg.Dir = path
		}
		folder, err := camera.NewFolder(cfg)
		if err != nil {
			return g, err
		}
		g.folders = append(g.folders, cfg)
		g.count += folder.Len()
		for _, l := range folder.LeftOut() {
			g.leftOut = append(g.leftOut, camera.LeftOut{Name: filepath.Join(cfg.Dir, l.Name), Why: l.Why})
		}
		if err := folder.Close(); err != nil {
			return g, err
		}
	}
	if g.count > mostPictures {
		return g, fmt.Errorf(
			"%w: %d images: give at most %d: some hundred that differ teach as much",
			errUsage,
			g.count,
			mostPictures,
		)
	}
	return g, nil
}

// all yields each image, or why it cannot be read. It may be ranged over again.
func (g goodPictures) all(ctx context.Context) iter.Seq2[teach.GoodImage, error] {
	return func(yield func(teach.GoodImage, error) bool) {
		for i, cfg := range g.folders {
			folder, err := camera.NewFolder(cfg)
			if err != nil {
				yield(teach.GoodImage{Name: cfg.Dir}, err)
				return
			}
			for {
				shot, err := folder.Next(ctx)
				if errors.Is(err, io.EOF) {
					break
				}
				var bad *camera.BadShot
				if errors.As(err, &bad) {
					err = bad.Err // the image is named beside it
				}
				p := teach.GoodImage{
					Name:   filepath.Join(cfg.Dir, shot.Name),
					Image:  shot.Frame.Image,
					Before: g.before && i == 0,
				}
				if !yield(p, err) || ctx.Err() != nil {
					return
				}
			}
			_ = folder.Close()
		}
	}
}

// explain names what nothing was learned from, and images of more than one size.
func (g goodPictures) explain(out io.Writer, l *teach.Model) {
	if n := len(l.Frames); n > 1 {
		fmt.Fprintf(
			out,
			"\nThe images have %d sizes, such as %s and %s: each is stretched to what the model sees, "+
				"and frames of every size are judged.\n"+
				"Pictures of one camera, uncut, teach better.\n",
			n,
			l.Frames[0],
			l.Frames[1],
		)
	}
	if len(g.leftOut)+len(l.Skipped) == 0 {
		return
	}
	fmt.Fprintln(out, "\nNothing was learned from these:")
	for _, o := range g.leftOut {
		fmt.Fprintf(out, "  %s: %s\n", o.Name, o.Why)
	}
	for _, u := range l.Skipped {
		fmt.Fprintf(out, "  %s: %v\n", u.Name, u.Why)
	}
}
