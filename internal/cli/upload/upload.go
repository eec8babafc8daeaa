// Package upload sends folders of labelled images to a test set, for "assay teach" and "assay testsets add".
package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/grpc"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/teach/eval"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// chunkBytes limits one upload message, and maxFiles and maxBytes limit one streaming call. All three are well below
// the node's own limits.
const (
	chunkBytes = 256 << 10
	maxFiles   = 500
	maxBytes   = 256 << 20
)

// annotationsFile is the name of an optional COCO file that marks defects with boxes. The file belongs in a folder of
// images of defective parts.
const annotationsFile = "annotations.json"

// A File is an image that was uploaded.
type File struct {
	// Label has the image's label and its name. The name starts with the name of the Folder, as in "good/1.png".
	Label *assayv1.LabelledFile
	View  string
	// Item is the ID of the image in the test set. It is empty if the node could not read the image.
	Item string
}

// An Uploader adds images to a test set. It splits a large folder across several streaming calls.
type Uploader struct {
	Client assayv1.TestSetServiceClient
	Header *assayv1.TestFilesHeader
	Levels formats.Levels
	// Warn receives warnings about the files that are uploaded all the same.
	Warn func(message string)

	// Sum and Files are the results of Add.
	Sum   assayv1.TestSetAddition
	Files []File

	// These fields describe the current streaming call: the stream, the header that was sent, and the number of files
	// and bytes sent so far.
	stream       grpc.ClientStreamingClient[assayv1.AddTestFilesRequest, assayv1.AddTestFilesResponse]
	sent         *assayv1.TestFilesHeader
	files, bytes int
}

// Add uploads the selected folders. It names the files that are left out in u.Sum.
func (u *Uploader) Add(ctx context.Context, s Selection) error {
	u.Sum.Rejected = files.Summarize(s.Skipped)
	for _, warning := range s.Warnings {
		u.Warn(warning)
	}
	// Bad parts go first, because the first label wins if two folders contain the same image.
	folders := slices.Clone(s.Folders)
	slices.SortStableFunc(folders, func(a, b Folder) int { return strings.Compare(b.Label, a.Label) })
	for _, f := range folders {
		if err := u.addFolder(ctx, f); err != nil {
			return err
		}
	}
	return u.flush()
}

func (u *Uploader) reject(name string, why error) {
	u.Sum.Rejected = append(u.Sum.Rejected, name+": "+why.Error())
}

func (u *Uploader) addFolder(ctx context.Context, f Folder) error {
	dir := folderOf(f.Path)
	cfg := files.FolderConfig{Dir: dir, Recursive: f.Recursive, NoSerial: true, Levels: u.Levels, Warn: u.Warn}
	if dir != f.Path {
		cfg.Dir = ""
		cfg.Files = []string{f.Path}
	}
	folder, err := files.NewFolder(cfg)
	if errors.Is(err, inspection.ErrNotFound) {
		u.reject(f.Path, err)
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = folder.Close() }()
	var marked map[string]annotation
	if f.Label != "" {
		if marked, err = u.readAnnotations(dir); err != nil {
			return err
		}
	}
	var skipped []files.SkippedFile
	for _, s := range folder.Skipped() {
		if s.Name != annotationsFile || marked == nil {
			skipped = append(skipped, files.SkippedFile{Name: filepath.Join(dir, s.Name), Reason: s.Reason})
		}
	}
	u.Sum.Rejected = append(u.Sum.Rejected, files.Summarize(skipped)...)

	bar := cli.Progress(folder.Len(), "uploading "+f.Path)
	defer bar.Close()
	for range folder.Len() {
		image, err := folder.Next(ctx)
		_ = bar.Add(1)
		if err != nil && ctx.Err() == nil {
			u.reject(f.Path, err)
			continue
		}
		if cfg.Dir == "" {
			image.Name = filepath.Base(image.Name)
		}
		file := labelFile(f.Label, image.Name, marked[filepath.Join(dir, image.Name)])
		file.Name = path.Join(filepath.Base(dir), image.Name)
		file.Serial = image.Frame.Serial
		if err := cmp.Or(err, u.send(ctx, file, image.Frame)); err != nil {
			return err
		}
	}
	return nil
}

// labelFile labels the image that has the given name within a Folder. If the folder's label is a generic word, a
// subfolder names the defect class, as in defect/crack/1.png, or else the annotation does.
func labelFile(label, name string, marked annotation) *assayv1.LabelledFile {
	f := &assayv1.LabelledFile{Defective: label != "", Class: label, Boxes: marked.boxes}
	if isUnnamedDefect(label) {
		f.Class = marked.class
		if subfolder, _, nested := strings.Cut(name, "/"); nested {
			f.Class = subfolder
		}
	}
	return f
}

// An annotation marks the defects of one image.
type annotation struct {
	boxes []*assayv1.Box
	class string // class is set if all boxes have the same category.
}

// readAnnotations reads the COCO file in dir, and returns its annotations by the path of the image. The result is nil
// if there is no such file.
func (u *Uploader) readAnnotations(dir string) (map[string]annotation, error) {
	file := filepath.Join(dir, annotationsFile)
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	set, err := eval.ReadCOCO(file)
	if err != nil {
		return nil, err
	}
	for _, note := range set.Notes {
		u.Warn(file + ": " + note)
	}
	marked := map[string]annotation{}
	for _, truth := range set.Truths {
		name := filepath.Join(set.Dir, set.Images[truth.Image].File)
		a, known := marked[name]
		if !known && !isUnnamedDefect(truth.Class) {
			a.class = truth.Class
		} else if a.class != truth.Class {
			a.class = ""
		}
		a.boxes = append(a.boxes, proto.FromBox(truth.Box))
		marked[name] = a
	}
	return marked, nil
}

func (u *Uploader) send(ctx context.Context, f *assayv1.LabelledFile, frame inspection.Frame) (err error) {
	// Copy the header, because the folder's frames.csv file may set a different view or template for each image.
	header := pb.CloneOf(u.Header)
	header.View = cmp.Or(frame.View, header.GetView())
	header.Reference = cmp.Or(frame.Reference, header.GetReference())
	var messages []*assayv1.AddTestFilesRequest
	if !pb.Equal(header, u.sent) || u.files == maxFiles || u.bytes > maxBytes {
		if err := u.flush(); err != nil {
			return err
		}
		if u.stream, err = u.Client.AddTestFiles(ctx); err != nil {
			return err
		}
		u.sent = header
		messages = append(messages, &assayv1.AddTestFilesRequest{
			Message: &assayv1.AddTestFilesRequest_Header{Header: header},
		})
	}
	u.files++
	u.Files = append(u.Files, File{Label: f, View: header.GetView()})
	u.bytes += frame.Image.Data.Len()
	messages = append(messages, &assayv1.AddTestFilesRequest{
		Message: &assayv1.AddTestFilesRequest_File{File: proto.FromLabelledImage(f, frame.Image)},
	})
	for chunk := range slices.Chunk(frame.Image.Data.Bytes(), chunkBytes) {
		messages = append(messages, &assayv1.AddTestFilesRequest{
			Message: &assayv1.AddTestFilesRequest_Chunk{Chunk: chunk},
		})
	}
	for _, m := range messages {
		// io.EOF only means that the node ended the stream. u.flush returns the real error.
		if err := u.stream.Send(m); errors.Is(err, io.EOF) {
			return cmp.Or(u.flush(), err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// flush finishes the upload in progress, and adds its counts to u.Sum.
func (u *Uploader) flush() error {
	if u.stream == nil {
		return nil
	}
	resp, err := u.stream.CloseAndRecv()
	one := resp.GetAddition()
	for i, item := range one.GetItems() {
		u.Files[len(u.Files)-u.files+i].Item = item
	}
	u.stream = nil
	u.files = 0
	u.bytes = 0
	u.Sum.Added += one.GetAdded()
	u.Sum.Known += one.GetKnown()
	u.Sum.Rejected = append(u.Sum.Rejected, one.GetRejected()...)
	u.Sum.OtherUse = append(u.Sum.OtherUse, one.GetOtherUse()...)
	u.Sum.Set = one.GetSet()
	return err
}

// PrintAddition says how many images were added to a test set, and names those that were not.
func PrintAddition(out io.Writer, sum *assayv1.TestSetAddition) {
	fmt.Fprintf(out, "Added %d.", sum.GetAdded())
	if n := sum.GetKnown(); n > 0 {
		fmt.Fprintf(out, " In the set already: %d.", n)
	}
	if n := sum.GetNoTruth(); n > 0 {
		fmt.Fprintf(out, " Left out, because no operator's own decision says what the image shows: %d.", n)
	}
	fmt.Fprintln(out)
	for _, why := range sum.GetRejected() {
		fmt.Fprintln(out, "Left out:", cli.OneLine(why))
	}
	for _, name := range sum.GetOtherUse() {
		fmt.Fprintf(out, "%s is in the set already for the other use, which it keeps.\n", cli.OneLine(name))
	}
}

// WarnOnce returns a function for Uploader.Warn that prints each distinct warning once.
func WarnOnce(out io.Writer) func(string) {
	return formats.WarnOnce(func(message string, _ ...any) { fmt.Fprintf(out, "Warning: %s.\n", message) })
}
