package results

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// chunkBytes limits one upload message, and uploadFiles and uploadBytes limit one streaming call. All three are well
// below the node's own limits.
const (
	chunkBytes  = 256 << 10
	uploadFiles = 500
	uploadBytes = 256 << 20
)

var resultID = regexp.MustCompile(`^[0-9a-f]{32}$`)

func addToTestSetCommand(a *cli.App) *cobra.Command {
	var filter resultFlags
	var all bool
	var use string
	header := &assayv1.TestFilesHeader{}
	cmd := &cobra.Command{
		Use:   "add SET [RESULT... | FOLDER]",
		Short: "Add decided results or a folder of images to a test set",
		Long: "Add images to a test set, which is created if needed. Images that you add are never dropped\n" +
			"automatically. Give one of:\n\n" +
			"  result ids   each needs an operator's individual decision, not a bulk decision\n" +
			"  a filter     all decided results of the set's recipe that match the filter, or --all\n" +
			"  a folder     with good/ and defect/; a folder in defect/ names a class\n\n" +
			"Exit status: 0 success, 1 an error, 2 wrong usage, 3 a named result or a file was left out.",
		Example: "  assay testsets add cups:golden ./samples\n" +
			"  assay testsets add cups:lot-7 --lot LOT-7\n" +
			"  assay testsets add cups 208f21b5ff2d93c47320dc96cf64a647",
		Args: cli.Args(1, 10_000, "a test set, and result ids or a folder"),
		RunE: func(cmd *cobra.Command, args []string) error {
			header.Name = args[0]
			req := &assayv1.AddTestResultsRequest{Name: args[0], By: header.GetBy(), Reason: header.GetReason()}
			query, err := filter.build()
			if err == nil {
				header.Use, err = cli.ParseUse(use)
			}
			if err != nil {
				return err
			}
			filtered := all || pb.Size(query) > 0
			isFolder := len(args) == 2 && !resultID.MatchString(args[1])
			switch {
			case filtered == (len(args) > 1):
				return fmt.Errorf("%w: give result ids, a folder, or a filter such as --lot or --all", usage.Err)
			case !isFolder && header.GetView()+header.GetReference() != "":
				return fmt.Errorf("%w: --view and --reference are for a folder: a result has its own", usage.Err)
			case !isFolder && use != "":
				return fmt.Errorf("%w: --use is for a folder: for results, run 'assay collection label'", usage.Err)
			case filtered:
				req.Filter = query
			case !isFolder:
				req.Results = args[1:]
			}
			return addToTestSet(cmd.Context(), a, req, header, args[len(args)-1])
		},
	}
	filter.register(cmd)
	flags := cmd.Flags()
	flags.BoolVar(&all, "all", false, "all decided results of the set's recipe")
	flags.StringVar(&use, "use", "", cli.UseHelp)
	flags.StringVar(&header.View, "view", "", "the view that the folder's images show")
	flags.StringVar(&header.Reference, "reference", "", "the template that the folder's images are compared with")
	registerAuthor(cmd, &header.By, &header.Reason, "reason, for the audit log")
	return cmd
}

// addToTestSet adds images to a test set. If req has a filter or result IDs, the images come from those results.
// Otherwise they are uploaded from folder. There is no timeout, because the node must copy every image.
func addToTestSet(
	ctx context.Context,
	a *cli.App,
	req *assayv1.AddTestResultsRequest,
	header *assayv1.TestFilesHeader,
	folder string,
) error {
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	u := folderUpload{client: assayv1.NewTestSetServiceClient(conn), header: header, sum: &assayv1.TestSetAddition{}}
	if req.GetFilter() == nil && len(req.GetResults()) == 0 {
		err = u.run(ctx, folder)
	} else {
		var resp *assayv1.AddTestResultsResponse
		resp, err = u.client.AddTestResults(ctx, req)
		u.sum = resp.GetAddition()
	}
	if err != nil {
		return a.WrapError("add to the test set", err)
	}
	if err := printAddition(a, u.sum); err != nil {
		return err
	}
	if len(u.sum.GetRejected()) > 0 || len(req.GetResults()) > 0 && u.sum.GetNoTruth() > 0 {
		return &cli.CheckError{Reason: "not all images were added"}
	}
	return nil
}

func printAddition(a *cli.App, sum *assayv1.TestSetAddition) error {
	if a.JSON {
		return a.PrintProto(sum)
	}
	fmt.Fprintf(a.Out, "Added %d.", sum.GetAdded())
	if n := sum.GetKnown(); n > 0 {
		fmt.Fprintf(a.Out, " In the set already: %d.", n)
	}
	if n := sum.GetNoTruth(); n > 0 {
		fmt.Fprintf(a.Out, " Left out, because no operator's own decision says what the image shows: %d.", n)
	}
	fmt.Fprintln(a.Out)
	for _, why := range sum.GetRejected() {
		fmt.Fprintln(a.Out, "Left out:", cli.OneLine(why))
	}
	for _, name := range sum.GetOtherUse() {
		fmt.Fprintf(a.Out, "%s is in the set already for the other use, which it keeps.\n", cli.OneLine(name))
	}
	if sum.GetSet().GetDigest() == "" {
		return nil
	}
	return printTestSets(a, sum.GetSet())
}

// folderUpload uploads a folder of labelled images to a test set. It splits a large folder across several streaming
// calls.
type folderUpload struct {
	client testSetClient
	header *assayv1.TestFilesHeader
	sum    *assayv1.TestSetAddition

	// These fields describe the current streaming call: the stream, the header that was sent, and the number of files
	// and bytes sent so far.
	stream       grpc.ClientStreamingClient[assayv1.AddTestFilesRequest, assayv1.AddTestFilesResponse]
	sent         *assayv1.TestFilesHeader
	files, bytes int
}

func (u *folderUpload) run(ctx context.Context, dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("%w: %w: give result ids, or a folder", usage.Err, err)
	}
	var skipped []files.SkippedFile
	// If an image is in both folders, the first label wins. That label is "defect", because ReadDir sorts defect/
	// before good/.
	var labels []string
	for _, e := range entries {
		switch name := e.Name(); {
		case name == "good", name == "defect":
			labels = append(labels, name)
		default:
			unlabelled := files.SkipEntry(filepath.Join(dir, name), "it has no label: move it into good/ or defect/")
			skipped = append(skipped, unlabelled...)
		}
	}
	u.sum.Rejected = files.Summarize(skipped)
	if len(labels) == 0 {
		return fmt.Errorf("%w: %s has neither good/ nor defect/: sort the images into these two", usage.Err, dir)
	}
	for _, label := range labels {
		if err := u.addFolder(ctx, filepath.Join(dir, label), label); err != nil {
			return err
		}
	}
	return u.flush()
}

func (u *folderUpload) reject(name, why string) {
	u.sum.Rejected = append(u.sum.Rejected, name+": "+why)
}

func (u *folderUpload) addFolder(ctx context.Context, dir, label string) error {
	folder, err := files.NewFolder(files.FolderConfig{Dir: dir, Recursive: true, NoSerial: true})
	if errors.Is(err, inspection.ErrNotFound) {
		u.reject(dir, err.Error())
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = folder.Close() }()
	skipped := folder.Skipped()
	for i, s := range skipped {
		skipped[i].Name = filepath.Join(dir, s.Name)
	}
	u.sum.Rejected = append(u.sum.Rejected, files.Summarize(skipped)...)
	for range folder.Len() {
		image, err := folder.Next(ctx)
		if err != nil && ctx.Err() == nil {
			u.reject(dir, err.Error())
			continue
		}
		f := &assayv1.LabelledFile{Name: path.Join(label, image.Name), Defective: label == "defect"}
		if class, _, nested := strings.Cut(image.Name, "/"); nested && f.GetDefective() {
			f.Class = class
		}
		if err := cmp.Or(err, u.send(ctx, f, image.Frame)); err != nil {
			return err
		}
	}
	return nil
}

func (u *folderUpload) send(ctx context.Context, f *assayv1.LabelledFile, frame inspection.Frame) (err error) {
	// Copy the header, because the folder's frames.csv file may set a different view or template for each image.
	header := pb.CloneOf(u.header)
	header.View = cmp.Or(frame.View, header.GetView())
	header.Reference = cmp.Or(frame.Reference, header.GetReference())
	var messages []*assayv1.AddTestFilesRequest
	if !pb.Equal(header, u.sent) || u.files == uploadFiles || u.bytes > uploadBytes {
		if err := u.flush(); err != nil {
			return err
		}
		if u.stream, err = u.client.AddTestFiles(ctx); err != nil {
			return err
		}
		u.sent = header
		messages = append(messages, &assayv1.AddTestFilesRequest{
			Message: &assayv1.AddTestFilesRequest_Header{Header: header},
		})
	}
	u.files++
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

// flush finishes the upload in progress, and adds its counts to u.sum.
func (u *folderUpload) flush() error {
	if u.stream == nil {
		return nil
	}
	resp, err := u.stream.CloseAndRecv()
	u.stream = nil
	u.files = 0
	u.bytes = 0
	one := resp.GetAddition()
	u.sum.Added += one.GetAdded()
	u.sum.Known += one.GetKnown()
	u.sum.Rejected = append(u.sum.Rejected, one.GetRejected()...)
	u.sum.OtherUse = append(u.sum.OtherUse, one.GetOtherUse()...)
	u.sum.Set = one.GetSet()
	return err
}
