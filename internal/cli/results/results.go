package results

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Command returns "assay results".
func Command(a *cli.App) *cobra.Command {
	var flags resultFlags
	var limit int
	var all, watch, ascending bool
	var cursor, pageToken, heatmap, imageFile, falseCalls string
	cmd := &cobra.Command{
		Use:   "results [id]",
		Short: "List results, show one by id, or follow changes (--watch)",
		Long:  resultsHelp,
		Example: "  assay results --verdict FAIL,REVIEW --since 2h\n  assay results " +
			"208f21b5ff2d93c47320dc96cf64a647\n  assay results 208f21b5ff2d93c47320dc96cf64a647 --picture seen.png\n" +
			"  assay results --lot LOT-7 --all --json\n  assay results --watch --json --cursor 0",
		Args: cli.Args(0, 1, "at most one"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if limit < 1 {
				return fmt.Errorf("%w: --limit %d: give at least 1, or --all", usage.Err, limit)
			}
			conn, err := a.Dial()
			if err != nil {
				return err
			}
			defer conn.Close()
			client := assayv1.NewResultServiceClient(conn)
			if falseCalls != "" &&
				(len(args) == 1 || watch || heatmap != "" || imageFile != "" || cmd.Flags().Changed("limit")) {
				return fmt.Errorf(
					"%w: --false-calls writes all that match: give it filters alone, such as --recipe and --since",
					usage.Err,
				)
			}
			if len(args) == 1 {
				if imageFile != "" {
					if err := Draw(cmd.Context(), a, client, args[0], imageFile); err != nil {
						return err
					}
				}
				return showResult(cmd.Context(), a, client, args[0], heatmap)
			}
			if heatmap != "" || imageFile != "" {
				return fmt.Errorf("%w: --heatmap and --picture need the id of one result", usage.Err)
			}
			filter, err := flags.build()
			if err != nil {
				return err
			}
			if falseCalls != "" {
				return saveFalseCalls(cmd.Context(), a, client, filter, falseCalls)
			}
			if watch {
				return watchResults(
					cmd.Context(),
					a,
					client,
					&assayv1.WatchResultsRequest{Filter: filter, Cursor: cursor},
				)
			}
			return listResults(
				cmd.Context(),
				a,
				client,
				&assayv1.ListResultsRequest{
					Filter:    filter,
					PageToken: pageToken,
					Ascending: ascending,
				},
				limit,
				all,
			)
		},
	}
	flags.register(cmd)
	cmd.Flags().IntVarP(&limit, "limit", "n", 20, "show at most this many")
	cmd.Flags().BoolVar(&all, "all", false, "show all that match")
	cmd.Flags().BoolVar(&ascending, "ascending", false, "oldest first")
	cmd.Flags().BoolVar(&watch, "watch", false, "follow changes until interrupted")
	cmd.Flags().StringVar(&pageToken, "page-token", "", "continue a list with this token of the previous page")
	cmd.Flags().StringVar(&cursor, "cursor", "", "with --watch: resume after this cursor")
	cmd.MarkFlagsMutuallyExclusive("page-token", "cursor")
	cmd.Flags().StringVar(&imageFile, "picture", "", "write the result's annotated image to this PNG file")
	cmd.Flags().StringVar(&falseCalls, "false-calls", "", "export the images of false calls to this folder")
	cmd.Flags().StringVar(&heatmap, "heatmap", "", "write the heatmap of the result with this id to a file, as PNG")
	return cmd
}

const resultsHelp = "List the newest results, show one by id, or follow changes with --watch. Simulated frames are\n" +
	"excluded by default. In a cluster, any node shows the results of all nodes. SCORE is the highest\n" +
	"recorded score, called or not; \"-\" means that none was recorded.\n\n" +
	"--json prints one result per line. If --limit cuts the list, the last line is {\"next_page_token\":\n" +
	"\"...\"}: pass it to --page-token with the same filter for the next page. --watch prints {\"result\":\n" +
	"..., \"cursor\": \"...\"}: pass the last cursor to --cursor to resume, or 0 to start from the first\n" +
	"result.\n\n" +
	"--picture FILE writes one result's annotated image. Called defects are red (FAIL) or amber (REVIEW),\n" +
	"with number, class and score. Other candidates are grey. Masks and the heatmap are overlaid.\n\n" +
	"--false-calls FOLDER exports all matching images that the model called and an operator passed. Use\n" +
	"them for retraining with 'assayd teach --add'.\n\n" +
	"Exit status: 0 success, 1 an error, 2 wrong usage."

// resultColumns are what resultRow fills.
func resultColumns() []cli.Column {
	return []cli.Column{
		{Name: "ID", Width: 32},
		{Name: "SERIAL", Width: 20},
		{Name: "VERDICT", Width: 12},
		{Name: "SCORE", Width: 5, DropPriority: 1},
		{Name: "RECEIVED", Width: cli.TimeWidth(), DropPriority: 2},
		{Name: "INFER MS", Width: 8, DropPriority: 4},
		{Name: "LINE/STATION/CAMERA", Width: 24, DropPriority: 5},
		{Name: "IMAGE", Width: 7, DropPriority: 3},
		{Name: cli.ReasonColumn, Width: cli.LastColumnWidth},
	}
}

func listResults(
	ctx context.Context,
	a *cli.App,
	client assayv1.ResultServiceClient,
	req *assayv1.ListResultsRequest,
	limit int,
	all bool,
) error {
	var rows []*assayv1.Result
	for all || len(rows) < limit {
		req.PageSize = 1000
		if !all {
			req.PageSize = int32(min(limit-len(rows), 1000))
		}
		page, cancel := cli.CallContext(ctx)
		resp, err := client.ListResults(page, req)
		cancel()
		if err != nil {
			return a.WrapError("list results", err)
		}
		rows = append(rows, resp.GetResults()...)
		if req.PageToken = resp.GetNextPageToken(); req.PageToken == "" {
			break
		}
	}
	return printResults(a, rows, req.GetPageToken(), req.GetFilter().GetHeld())
}

// printResults prints a page, and the token of the next one.
func printResults(a *cli.App, rows []*assayv1.Result, next string, held bool) error {
	if a.JSON {
		for _, r := range rows {
			if err := a.PrintProto(r); err != nil {
				return err
			}
		}
		if next == "" {
			return nil
		}
		return a.PrintJSON(map[string]string{"next_page_token": next})
	}
	if len(rows) == 0 {
		fmt.Fprintln(a.Out, "No result matches. Simulated ones are shown with --simulated include.")
		return nil
	}
	table := printResultTable
	if held {
		table = printHeldTable
	}
	if err := table(a, rows); err != nil {
		return err
	}
	if next != "" {
		fmt.Fprintf(a.Out, "More match: continue with --page-token %s, or see --all.\n", next)
	}
	return nil
}

func printResultTable(a *cli.App, rows []*assayv1.Result) error {
	cells := make([][]string, len(rows))
	for i, r := range rows {
		cells[i] = resultRow(r)
	}
	return a.PrintGrid(resultColumns(), cells)
}

func watchResults(
	ctx context.Context,
	a *cli.App,
	client assayv1.ResultServiceClient,
	req *assayv1.WatchResultsRequest,
) error {
	stream, err := client.WatchResults(ctx, req)
	if err != nil {
		return a.WrapError("watch results", err)
	}
	rows := a.NewGrid(resultColumns()...)
	if !a.JSON {
		if err := rows.PrintHeader(); err != nil {
			return err
		}
	}
	for {
		resp, err := stream.Recv()
		if errors.Is(err, io.EOF) || ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return a.WrapError("watch results", err)
		}
		if a.JSON {
			err = a.PrintProto(resp)
		} else {
			err = rows.PrintRow(resultRow(resp.GetResult())...)
		}
		if err != nil {
			return err
		}
	}
}

func resultRow(r *assayv1.Result) []string {
	j := decidingJudgement(r)
	key := r.GetKey()
	infer := "-"
	if t := j.GetTimings().GetComputeInfer(); t != nil {
		infer = cli.FormatMillis(t.AsDuration())
	}
	return []string{
		r.GetId(),
		cli.OrDash(r.GetFrame().GetSerial()),
		cli.VerdictName(r.GetEffective().GetVerdict()),
		scoreColumn(r),
		cli.FormatTime(r.GetReceived().AsTime()),
		infer,
		key.GetLine() + "/" + key.GetStation() + "/" + key.GetCamera(),
		imageColumn(r.GetImage()),
		cli.VerdictSummary(
			j.GetSource() == assayv1.Source_SOURCE_MODEL,
			calledClasses(j.GetDefects()),
			r.GetEffective().GetReason(),
			j.GetDetail(),
		),
	}
}

// imageColumn is the state of a result's image, "-" where there never was one, as for a gap.
func imageColumn(im *assayv1.ImageInfo) string {
	if im.GetSize() == 0 {
		return "-"
	}
	return imageState(im.GetState())
}

// decidingJudgement returns the judgement that represents the result in a table: the last one with its effective
// verdict.
func decidingJudgement(r *assayv1.Result) *assayv1.Judgement {
	js := r.GetJudgements()
	for i := len(js) - 1; i >= 0; i-- {
		if js[i].GetVerdict() == r.GetEffective().GetVerdict() {
			return js[i]
		}
	}
	if len(js) > 0 {
		return js[0]
	}
	return nil
}

// showResult prints one result, and writes its first heatmap to a file where one is named.
func showResult(ctx context.Context, a *cli.App, client assayv1.ResultServiceClient, id, heatmap string) error {
	ctx, cancel := cli.CallContext(ctx)
	defer cancel()
	resp, err := client.GetResult(ctx, &assayv1.GetResultRequest{Id: id})
	if err != nil {
		return a.WrapError("get result "+id, err)
	}
	if heatmap != "" {
		if err := writeHeatmap(resp.GetResult(), heatmap); err != nil {
			return err
		}
	}
	if a.JSON {
		return a.PrintProto(resp.GetResult())
	}
	return printResult(a, resp.GetResult())
}

// writeHeatmap writes the image of a result's first heatmap to a file.
func writeHeatmap(r *assayv1.Result, file string) error {
	for _, j := range r.GetJudgements() {
		if encoded := j.GetHeatmap().GetPng(); len(encoded) > 0 {
			return os.WriteFile(file, encoded, 0o644) //nolint:gosec // an image for whoever may read the folder
		}
	}
	return fmt.Errorf("result %s has no heatmap: only anomaly models give one", r.GetId())
}

func printResult(a *cli.App, r *assayv1.Result) error {
	k := r.GetKey()
	f := r.GetFrame()
	im := r.GetImage()
	err := a.PrintTable("RESULT\t"+r.GetId(), func(w io.Writer) {
		for _, row := range [][2]string{
			{"frame", fmt.Sprintf("%s/%s/%s, session %s, seq %d", k.GetLine(), k.GetStation(), k.GetCamera(), k.GetSession(), k.GetSeq())},
			{"effective", strings.TrimSpace(cli.VerdictName(r.GetEffective().GetVerdict()) + " " + r.GetEffective().GetReason())},
			{"serial", f.GetSerial()},
			{"view", f.GetView()},
			{"run", f.GetRunId()},
			{"lot", f.GetLot()},
			{"work order", f.GetWorkOrder()},
			{"product", f.GetProduct()},
			{"recipe", f.GetRecipe()},
			{"captured", cli.FormatTimestamp(f.GetCapturedAt())},
			{"encoder", formatEncoder(f)},
			{"received", cli.FormatTimestamp(r.GetReceived())},
			{"recorded", cli.FormatTimestamp(r.GetRecorded())},
			{"image", describeImage(im)},
			{"node", r.GetNode()},
		} {
			if row[1] != "" {
				fmt.Fprintf(w, "%s\t%s\n", row[0], cli.Sanitize(row[1]))
			}
		}
		if r.GetSuperseded() {
			fmt.Fprintln(w, "superseded\tby a later run: it awaits no review")
		}
		if r.GetSimulated() {
			fmt.Fprintln(w, "simulated\tyes")
		}
	})
	if err != nil {
		return err
	}
	for i, j := range r.GetJudgements() {
		fmt.Fprintf(
			a.Out,
			"\nJudgement %d: %s by %s (%s) %s\n",
			i,
			cli.VerdictName(j.GetVerdict()),
			strings.ToLower(strings.TrimPrefix(j.GetSource().String(), "SOURCE_")),
			strings.ToLower(strings.TrimPrefix(j.GetRole().String(), "ROLE_")),
			j.GetReason(),
		)
		if j.GetDetail() != "" {
			for line := range strings.Lines(j.GetDetail()) {
				fmt.Fprintf(a.Out, "  %s\n", cli.Sanitize(strings.TrimSpace(line)))
			}
		}
		fmt.Fprintf(
			a.Out,
			"  model %s@%s %.12s, recipe %s revision %d %.12s, node %s\n",
			j.GetModel().GetName(),
			j.GetModel().GetVersion(),
			j.GetModel().GetDigest(),
			j.GetRecipe().GetName(),
			j.GetRecipe().GetRevision(),
			j.GetRecipe().GetDigest(),
			j.GetNode(),
		)
		if steps := formatTimings(j.GetTimings()); steps != "" {
			fmt.Fprintf(a.Out, "  ms: %s\n", steps)
		}
		if f := j.GetImageStats(); f != nil {
			fmt.Fprintf(
				a.Out,
				"  image: %dx%d px, mean %.1f, contrast %.1f, sharpness %.1f",
				f.GetWidth(),
				f.GetHeight(),
				f.GetMean(),
				f.GetContrast(),
				f.GetSharpness(),
			)
			if f.GetAligned() {
				fmt.Fprintf(a.Out, ", shifted by %.2f, %.2f px", f.GetShiftX(), f.GetShiftY())
			}
			fmt.Fprintln(a.Out)
		}
		if h := j.GetHeatmap(); h != nil {
			fmt.Fprintf(
				a.Out,
				"  heatmap: over %s px, scores %.4g to %.4g; --heatmap FILE writes its image\n",
				formatBox(h.GetArea(), 1),
				h.GetLow(),
				h.GetHigh(),
			)
		}
		if err := printDefects(a, j.GetDefects()); err != nil {
			return err
		}
	}
	for _, n := range r.GetAnnounced() {
		fmt.Fprintf(
			a.Out,
			"\nAnnounced: %s by %s %s at %s\n",
			cli.VerdictName(n.GetVerdict()),
			strings.ToLower(strings.TrimPrefix(n.GetSource().String(), "SOURCE_")),
			n.GetReason(),
			cli.FormatTime(n.GetAt().AsTime()),
		)
	}
	return printDispositions(a, r)
}

func printDefects(a *cli.App, defects []*assayv1.Defect) error {
	if len(defects) == 0 {
		return nil
	}
	inMM := slices.ContainsFunc(defects, func(d *assayv1.Defect) bool {
		return d.GetBoxMm() != nil
	})
	header := "  ID\tCLASS\tSCORE\tCALLED\tVERDICT\tCODE\tBOX (px)"
	if inMM {
		header += "\tBOX (mm)"
	}
	return a.PrintTable(header, func(w io.Writer) {
		for _, d := range defects {
			called, verdict := "no", "-" // an uncalled candidate has no verdict
			if d.GetCalled() {
				called = "yes"
				verdict = cli.VerdictName(d.GetVerdict())
			}
			fmt.Fprintf(
				w,
				"  %d\t%s\t%.3f\t%s\t%s\t%s\t%s",
				d.GetId(),
				cli.Sanitize(d.GetClass()),
				d.GetScore(),
				called,
				verdict,
				cli.Sanitize(cli.OrDash(d.GetCode())),
				formatBox(d.GetBox(), 1),
			)
			if inMM {
				fmt.Fprintf(w, "\t%s", formatBox(d.GetBoxMm(), 3))
			}
			fmt.Fprintln(w)
		}
	})
}

func formatBox(b *assayv1.Box, digits int) string {
	if b == nil {
		return "-"
	}
	return fmt.Sprintf(
		"%.*f, %.*f - %.*f, %.*f",
		digits,
		b.GetX1(),
		digits,
		b.GetY1(),
		digits,
		b.GetX2(),
		digits,
		b.GetY2(),
	)
}

func formatEncoder(f *assayv1.FrameInfo) string {
	if f == nil || f.Encoder == nil {
		return ""
	}
	return strconv.FormatInt(f.GetEncoder(), 10)
}

func describeImage(im *assayv1.ImageInfo) string {
	if im.GetSize() == 0 {
		return "none came"
	}
	fields := []string{
		strings.ToLower(strings.TrimPrefix(im.GetFormat().String(), "IMAGE_FORMAT_")),
		fmt.Sprintf("%d bytes", im.GetSize()),
	}
	for _, sum := range [][2]string{{"xxh128", im.GetXxh128()}, {"sha256", im.GetSha256()}} {
		if sum[1] != "" {
			fields = append(fields, sum[0]+" "+sum[1])
		}
	}
	return strings.Join(append(fields, imageState(im.GetState())), ", ")
}

// formatTimings lists the steps that were measured. The commit is not among them in the record: it ends after the row
// is written.
func formatTimings(t *assayv1.Timings) string {
	var steps []string
	for _, s := range []struct {
		name     string
		duration *durationpb.Duration
	}{
		{"receive", t.GetReceive()},
		{"queue", t.GetQueue()},
		{"decode", t.GetDecode()},
		{"input", t.GetComputeInput()},
		{"infer", t.GetComputeInfer()},
		{"output", t.GetComputeOutput()},
		{"forward", t.GetForward()},
		{"commit", t.GetCommit()},
	} {
		if s.duration.AsDuration() > 0 {
			steps = append(steps, s.name+" "+cli.FormatMillis(s.duration.AsDuration()))
		}
	}
	return strings.Join(steps, ", ")
}

func calledClasses(defects []*assayv1.Defect) []string {
	var names []string
	for _, d := range defects {
		if d.GetCalled() {
			names = append(names, d.GetClass())
		}
	}
	return names
}

func imageState(s assayv1.ImageState) string {
	return inspection.ImageState(s).String()
}

// scoreColumn is the highest score that a result records, or "-".
func scoreColumn(r *assayv1.Result) string {
	score := -1.0
	for _, j := range r.GetJudgements() {
		for _, d := range j.GetDefects() {
			if j.GetRole() != assayv1.Role_ROLE_SHADOW {
				score = max(score, d.GetScore())
			}
		}
	}
	if score < 0 {
		return "-"
	}
	return fmt.Sprintf("%.3f", score)
}
