package collectioncmd

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/upload"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach/layout"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

var resultID = regexp.MustCompile(`^[0-9a-f]{32}$`)

func addCommand(a *cli.App) *cobra.Command {
	var filter cli.ResultFlags
	var all bool
	var use string
	var labels upload.Labels
	header := &assayv1.TestFilesHeader{}
	cmd := &cobra.Command{
		Use:   "add SET [RESULT... | FOLDER...]",
		Short: "Add decided results or a folder of images to a test set",
		Long: "Add images to a test set, which is created if needed. Images that you add are never dropped\n" +
			"automatically. Give one of:\n\n" +
			"  result ids   each needs an operator's individual decision, not a bulk decision\n" +
			"  a filter     all decided results of the set's recipe that match the filter, or --all\n" +
			"  folders      of images, or single images\n\n" + upload.LabelsHelp + "\n\n" +
			"Exit status: 0 success, 1 an error, 2 wrong usage, 3 a named result or a file was left out.",
		Example: "  assay collection add cups:golden ./samples\n" +
			"  assay collection add cups --bad ./rejects\n" +
			"  assay collection add cups:lot-7 --lot LOT-7\n" +
			"  assay collection add cups 208f21b5ff2d93c47320dc96cf64a647",
		Args: cli.Args(1, 10_000, "a test set, and result ids or a folder"),
		RunE: func(cmd *cobra.Command, args []string) error {
			header.Name = args[0]
			req := &assayv1.AddTestResultsRequest{Name: args[0], By: header.GetBy(), Reason: header.GetReason()}
			query, err := filter.Build()
			if err == nil {
				header.Use, err = cli.ParseUse(use)
			}
			if err != nil {
				return err
			}
			filtered := all || pb.Size(query) > 0
			isFolder := labels.AreGiven() || len(args) > 1 && !resultID.MatchString(args[1])
			switch {
			case filtered == (len(args) > 1 || isFolder):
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
			var images layout.Set
			if isFolder {
				if images, err = readFolders(a, &labels, header, args[1:]); err != nil {
					return err
				}
			}
			return addToTestSet(cmd.Context(), a, req, header, images)
		},
	}
	filter.Register(cmd)
	labels.Register(cmd)
	flags := cmd.Flags()
	flags.BoolVar(&all, "all", false, "all decided results of the set's recipe")
	flags.StringVar(&use, "use", "", cli.UseHelp)
	flags.StringVar(&header.View, "view", "", "the view that the folder's images show")
	flags.StringVar(&header.Reference, "reference", "", "the template that the folder's images are compared with")
	flags.StringVar(&header.Reason, "reason", "", "reason, for the audit log")
	registerBy(cmd, &header.By)
	return cmd
}

// addToTestSet adds images to a test set. If req has a filter or result IDs, the images come from those results.
// Otherwise they are uploaded from `images`. There is no timeout, because the node must copy every image.
func addToTestSet(
	ctx context.Context,
	a *cli.App,
	req *assayv1.AddTestResultsRequest,
	header *assayv1.TestFilesHeader,
	images layout.Set,
) error {
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	u := &upload.Uploader{
		Client: assayv1.NewTestSetServiceClient(conn),
		Header: header,
		Warn:   upload.WarnOnce(os.Stderr),
	}
	sum := &u.Sum
	if req.GetFilter() == nil && len(req.GetResults()) == 0 {
		err = u.Add(ctx, images)
	} else {
		var resp *assayv1.AddTestResultsResponse
		resp, err = u.Client.AddTestResults(ctx, req)
		sum = resp.GetAddition()
	}
	if err != nil {
		return a.WrapError("add to the test set", err)
	}
	if err := printAddition(a, sum); err != nil {
		return err
	}
	if len(sum.GetRejected()) > 0 || len(req.GetResults()) > 0 && sum.GetNoTruth() > 0 {
		return &cli.CheckError{Reason: "not all images were added"}
	}
	return nil
}

func printAddition(a *cli.App, sum *assayv1.TestSetAddition) error {
	if a.JSON {
		return a.PrintProto(sum)
	}
	upload.PrintAddition(a.Out, sum)
	if sum.GetSet().GetDigest() == "" {
		return nil
	}
	return printTestSets(a, sum.GetSet())
}

// readFolders labels the images under the paths, and prints the folders with their labels.
func readFolders(a *cli.App, labels *upload.Labels, h *assayv1.TestFilesHeader, paths []string) (layout.Set, error) {
	set, err := labels.Read(layout.Request{Paths: paths, Recursive: true})
	if err != nil {
		return set, err
	}
	if len(set.Images) == 0 {
		return set, fmt.Errorf("%w: no image was found: name a folder of images%s", usage.Err,
			strings.Join(append([]string{""}, files.Summarize(set.Skipped)...), "\nLeft out: "))
	}
	// Only a recipe's own set knows uses. A stated use outweighs a folder's name, unless the folder has several splits.
	isSplit := slices.ContainsFunc(set.Images, func(im layout.Image) bool { return !im.Reserved })
	if strings.Contains(h.GetName(), ":") || h.GetUse() == assayv1.ImageUse_IMAGE_USE_TEACHING && !isSplit {
		for i := range set.Images {
			set.Images[i].Reserved = false
		}
	}
	out := a.Out
	if a.JSON {
		out = os.Stderr
	}
	upload.PrintFolders(out, set, false)
	return set, nil
}
