package results

import (
	"context"
	"fmt"
	"image/png"
	"io"
	"os"
	"path/filepath"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/imagefile"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// saveFalseCalls saves the images of false calls in dir. In a false call, a model reported a defect but an operator
// passed the frame. These images are the most useful for retraining.
func saveFalseCalls(
	ctx context.Context,
	a *cli.App,
	client assayv1.ResultServiceClient,
	filter *assayv1.ResultFilter,
	dir string,
) error {
	if len(filter.GetVerdicts()) > 0 {
		return fmt.Errorf("%w: --false-calls with --verdict: false calls are always PASS: leave --verdict out",
			usage.Err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil { //nolint:gosec // images for all who may read the folder
		return fmt.Errorf("save false calls: %w", err)
	}
	filter.Verdicts = []assayv1.Verdict{assayv1.Verdict_VERDICT_PASS}
	req := &assayv1.ListResultsRequest{Filter: filter, PageSize: 1000}
	saved := 0
	missing := 0
	recipes := map[string]bool{}
	for {
		page, cancel := cli.CallContext(ctx)
		resp, err := client.ListResults(page, req)
		cancel()
		if err != nil {
			return a.WrapError("list results", err)
		}
		for _, r := range resp.GetResults() {
			if !isFalseCall(r) {
				continue
			}
			file, err := saveFrame(ctx, a, client, r.GetId(), dir)
			if err != nil {
				return err
			}
			if file == "" {
				missing++
				continue
			}
			saved++
			recipes[r.GetFrame().GetRecipe()] = true
			if a.JSON {
				if err := a.PrintJSON(map[string]string{"id": r.GetId(), "file": file}); err != nil {
					return err
				}
			}
		}
		if req.PageToken = resp.GetNextPageToken(); req.PageToken == "" {
			break
		}
	}
	if a.JSON {
		return nil
	}
	if saved+missing == 0 {
		fmt.Fprintln(a.Out,
			"No false calls were found. Mark them on the review page, and check the filters, such as --recipe.")
		return nil
	}
	fmt.Fprintf(a.Out, "%d false calls were saved in %s.\n", saved, dir)
	if missing > 0 {
		fmt.Fprintf(a.Out, "%d more have no image any more.\n", missing)
	}
	switch {
	case len(recipes) > 1:
		fmt.Fprintln(
			a.Out,
			"They belong to several recipes: export each with --recipe, into a folder of its own, "+
				"before a model learns from them.",
		)
	case saved > 0:
		fmt.Fprintln(a.Out, "A taught model learns from them with 'assay teach --name PRODUCT --decisions'.")
	}
	return nil
}

// isFalseCall reports whether a model found a defect in the frame but an operator then passed the frame. A bulk
// disposition, made for many frames at once, does not count.
func isFalseCall(r *assayv1.Result) bool {
	if r.GetEffective().GetVerdict() != assayv1.Verdict_VERDICT_PASS {
		return false
	}
	res := proto.ToResult(r)
	individual := inspection.IndividualDispositions(res.Dispositions)
	hasBulk := len(individual) < len(res.Dispositions)
	if hasBulk && inspection.Effective(res.Judgements, res.Announced, individual).Verdict != inspection.Pass {
		return false // The frame passed only because an operator approved many frames at once.
	}
	for _, j := range r.GetJudgements() {
		called := j.GetVerdict() == assayv1.Verdict_VERDICT_REVIEW || j.GetVerdict() == assayv1.Verdict_VERDICT_FAIL
		if called && j.GetSource() == assayv1.Source_SOURCE_MODEL && inspection.JudgementKind(j.GetRole()).Counts() {
			return true
		}
	}
	return false
}

// saveFrame writes a result's image into dir, converting raw pixels to PNG. It returns the file's name, or "" if the
// image is no longer stored.
func saveFrame(ctx context.Context, a *cli.App, client assayv1.ResultServiceClient, id, dir string) (string, error) {
	_, im, err := fetchResultAndImage(ctx, a, client, id)
	if err != nil || len(im.Data.Bytes()) == 0 {
		return "", err
	}
	file := filepath.Join(dir, id+".png")
	write := func(w io.Writer) error {
		_, err := w.Write(im.Data.Bytes())
		return err
	}
	switch im.Format {
	case inspection.FormatPNG, inspection.FormatUnknown: // These formats are written unchanged.
	case inspection.FormatReduced:
		file = filepath.Join(dir, id+".reduced.png")
	case inspection.FormatJPEG:
		file = filepath.Join(dir, id+".jpg")
	case inspection.FormatRaw:
		frame, err := imagefile.Frame(im)
		if err != nil {
			return "", fmt.Errorf("the image of result %s cannot be read: %w", id, err)
		}
		write = func(w io.Writer) error { return png.Encode(w, frame) }
	}
	return file, cli.WriteFile(file, write)
}
