// Package upload sends folders of labelled images to a test set, for "assay teach" and "assay collection add".
package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/grpc"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/teach/layout"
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

// A File is an image that was uploaded.
type File struct {
	// Image is the image as package layout has read it.
	Image layout.Image
	// Label has the image's label and its name. The name starts with the name of a folder, as in "good/1.png".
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

// Add uploads the images of a set. It names the files that are left out in u.Sum.
func (u *Uploader) Add(ctx context.Context, s layout.Set) error {
	u.Sum.Rejected = files.Summarize(s.Skipped)
	for _, warning := range s.Warnings {
		u.Warn(warning)
	}
	sources, err := u.openTables(s.Images)
	if err != nil {
		return err
	}
	// The first label wins if two files have the same image, so bad parts go before good ones. Reserved images go
	// last, because the node accepts them for a new product only after its images for teaching.
	rank := map[[2]bool]int{{false, true}: 0, {false, false}: 1, {true, true}: 2, {true, false}: 3}
	images := slices.SortedStableFunc(slices.Values(s.Images), func(a, b layout.Image) int {
		return rank[[2]bool{a.Reserved, a.Bad}] - rank[[2]bool{b.Reserved, b.Bad}]
	})
	bar := cli.Progress(len(images), "uploading")
	defer bar.Close()
	for _, im := range images {
		if err := u.addImage(ctx, im, sources[im.Table]); err != nil {
			return err
		}
		_ = bar.Add(1)
	}
	return u.flush()
}

// openTables opens the folders that have a frames.csv, by their paths. It does so before anything is sent, so that a
// table with a faulty header adds nothing.
func (u *Uploader) openTables(images []layout.Image) (map[string]*files.Folder, error) {
	tables := map[string]*files.Folder{}
	var unlisted []files.SkippedFile
	for _, im := range images {
		if im.Table != "" && tables[im.Table] == nil {
			cfg := files.FolderConfig{Dir: im.Table, NoSerial: true, Levels: u.Levels, Warn: u.Warn}
			folder, err := files.NewFolder(cfg)
			if err != nil {
				return nil, err
			}
			tables[im.Table] = folder
		}
		if im.Table != "" && tables[im.Table].Only(im.Local).Len() == 0 {
			unlisted = append(unlisted, files.SkippedFile{Name: im.Name, Reason: files.NotInTable})
		}
	}
	u.Sum.Rejected = append(u.Sum.Rejected, files.Summarize(unlisted)...)
	return tables, nil
}

// addImage sends an image once for each of its rows in `table`, or just once if table is nil.
func (u *Uploader) addImage(ctx context.Context, im layout.Image, table *files.Folder) (err error) {
	var rows *files.Folder
	if table != nil {
		rows = table.Only(im.Local)
	} else {
		rows, err = files.NewFolder(
			files.FolderConfig{Files: []string{im.Local}, NoSerial: true, Levels: u.Levels, Warn: u.Warn},
		)
	}
	for i := 0; err == nil && i < rows.Len(); i++ {
		var read camera.Acquisition
		if read, err = rows.Next(ctx); err == nil {
			if err := u.send(ctx, im, read.Frame); err != nil {
				return err
			}
		}
	}
	if err != nil && ctx.Err() == nil {
		u.Sum.Rejected = append(u.Sum.Rejected, im.Folder+": "+err.Error())
	}
	return ctx.Err()
}

func (u *Uploader) send(ctx context.Context, im layout.Image, frame inspection.Frame) (err error) {
	f := im.Labelled()
	f.Serial = frame.Serial
	f.Name = strings.ToValidUTF8(f.GetName(), "?")
	if utf8.ValidString(im.Path) {
		f.Path = im.Path
	}
	// Copy the header, because the folder's frames.csv file may set a different view or template for each image.
	header := pb.CloneOf(u.Header)
	header.View = cmp.Or(frame.View, im.View, header.GetView())
	header.Reference = cmp.Or(frame.Reference, im.Reference, header.GetReference())
	if im.Reserved {
		header.Use = assayv1.ImageUse_IMAGE_USE_TESTING
	}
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
	u.Files = append(u.Files, File{Image: im, Label: f, View: header.GetView()})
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
