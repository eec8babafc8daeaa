package results

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// options are the flags of "assay results".
type options struct {
	filter        cli.ResultFlags
	limit         int
	all           bool
	watch         bool
	ascending     bool
	pageToken     string
	cursor        string
	imageFile     string
	heatmapFile   string
	falseCallsDir string
}

// Command returns "assay results".
func Command(a *cli.App) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "results [ID | SERIAL]",
		Short: "List results, find those of a serial, show one by id, or follow changes (--watch)",
		Long:  resultsHelp,
		Example: "  assay results --verdict FAIL,REVIEW --since 2h\n" +
			"  assay results SN3\n" +
			"  assay results 208f21b5ff2d93c47320dc96cf64a647\n" +
			"  assay results 208f21b5ff2d93c47320dc96cf64a647 --image seen.png\n" +
			"  assay results --lot LOT-7 --all --json\n" +
			"  assay results --watch --json --cursor 0",
		Args: cli.Args(0, 1, "at most one"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.validate(len(args) == 1 && isResultID(args[0]), cmd.Flags().Changed("limit")); err != nil {
				return err
			}
			return o.run(cmd.Context(), a, args)
		},
	}

	o.filter.Register(cmd)
	f := cmd.Flags()
	f.IntVarP(&o.limit, "limit", "n", 20, "show at most this many")
	f.BoolVar(&o.all, "all", false, "show all that match")
	f.BoolVar(&o.ascending, "ascending", false, "oldest first")
	f.BoolVar(&o.watch, "watch", false, "follow changes until interrupted")
	f.StringVar(&o.pageToken, "page-token", "", "continue a list with this token of the previous page")
	f.StringVar(&o.cursor, "cursor", "", "with --watch: resume after this cursor")
	f.StringVar(&o.imageFile, "image", "", "write the result's annotated image to this PNG file")
	f.StringVar(&o.falseCallsDir, "false-calls", "", "export the images of false calls to this folder")
	f.StringVar(&o.heatmapFile, "heatmap", "", "write the heatmap of the result with this id to a file, as PNG")
	return cmd
}

func (o *options) validate(hasID, hasLimit bool) error {
	writesFile := o.heatmapFile != "" || o.imageFile != ""
	switch {
	case o.limit < 1:
		return fmt.Errorf("%w: --limit %d: give at least 1, or --all", usage.Err, o.limit)
	case o.falseCallsDir != "" && (hasID || hasLimit || o.watch || writesFile):
		return fmt.Errorf("%w: --false-calls writes all that match: "+
			"give it filters alone, such as --recipe and --since", usage.Err)
	case writesFile && !hasID:
		return fmt.Errorf("%w: --heatmap and --image need the id of one result", usage.Err)
	}
	return cli.CheckPosition(o.watch, o.pageToken, o.cursor)
}

func (o *options) run(ctx context.Context, a *cli.App, args []string) error {
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	client := assayv1.NewResultServiceClient(conn)

	filter, err := o.filter.Build()
	if err != nil {
		return err
	}
	if len(args) == 1 {
		if done, err := o.find(ctx, a, client, args[0]); done || err != nil {
			return err
		}
		filter.Serial = args[0]
	}
	switch {
	case o.falseCallsDir != "":
		return saveFalseCalls(ctx, a, client, filter, o.falseCallsDir)
	case o.watch:
		return watchResults(ctx, a, client, &assayv1.WatchResultsRequest{Filter: filter, Cursor: o.cursor})
	}
	req := &assayv1.ListResultsRequest{
		Filter:    filter,
		PageToken: o.pageToken,
		Ascending: o.ascending,
	}
	return listResults(ctx, a, client, req, o.limit, o.all)
}

const resultsHelp = "List the newest results, show one by id, or follow changes with --watch. Simulated frames are\n" +
	"excluded by default. In a cluster, any node shows the results of all nodes. SCORE is the highest\n" +
	"recorded score, called or not; \"-\" means that none was recorded. VERDICT is STOPPED if the image\n" +
	"passed, but the interlock refuses its part.\n\n" +
	"With a SERIAL it lists the results of that part. If no part has exactly this serial, it lists the\n" +
	"newest result of each serial that begins or ends with it, in upper or lower case. --serial is\n" +
	"always exact.\n\n" +
	"--json prints one result per line. If --limit cuts the list, the last line is {\"next_page_token\":\n" +
	"\"...\"}: pass it to --page-token with the same filter for the next page. --watch prints {\"result\":\n" +
	"..., \"cursor\": \"...\"}: pass the last cursor to --cursor to resume, or 0 to start from the first\n" +
	"result.\n\n" +
	"--image FILE writes one result's annotated image. Called defects are red (FAIL) or amber (REVIEW),\n" +
	"with number, class and score. Other candidates are grey. Masks and the heatmap are overlaid.\n\n" +
	"--false-calls FOLDER exports all matching images that the model called and an operator passed. Use\n" +
	"them for retraining.\n\n" +
	"Exit status: 0 success, 1 an error, 2 wrong usage."

// resultColumns returns the table columns that match the cells of resultRow.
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

// printResults prints one page of results. If there are more pages, it also prints the page token `next`.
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
	verdict := r.GetEffective().GetVerdict()
	summary := cli.VerdictSummary(j.GetSource() == assayv1.Source_SOURCE_MODEL, calledClasses(j.GetDefects()),
		r.GetEffective().GetReason(), cli.WithoutLightingNote(j.GetDetail(), j.GetLightingNote()))
	return []string{
		r.GetId(),
		cli.OrDash(r.GetFrame().GetSerial()),
		cli.ShownVerdict(verdict, r.GetRefusal()),
		scoreColumn(r),
		cli.FormatTime(r.GetReceived().AsTime()),
		infer,
		key.GetLine() + "/" + key.GetStation() + "/" + key.GetCamera(),
		imageColumn(r.GetImage()),
		cli.WithRefusal(verdict, r.GetRefusal(), summary),
	}
}

// imageColumn returns the storage state of a result's image, for the IMAGE column. It returns "-" if the node received
// no image, for example because the frame was dropped.
func imageColumn(im *assayv1.ImageInfo) string {
	if im.GetSize() == 0 {
		return "-"
	}
	return imageState(im.GetState())
}

// decidingJudgement chooses which judgement to show in a table, since a frame can be judged more than once. It returns
// the last judgement that agrees with the frame's overall verdict. If none agrees, it returns the first.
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

func calledClasses(defects []*assayv1.Defect) []string {
	var names []string
	for _, d := range defects {
		if d.GetCalled() {
			names = append(names, defectName(d))
		}
	}
	return names
}

func imageState(s assayv1.ImageState) string {
	return inspection.ImageState(s).String()
}

// scoreColumn formats the highest defect score in a result. It returns "-" if the result has no scores.
func scoreColumn(r *assayv1.Result) string {
	score := -1.0
	for _, j := range r.GetJudgements() {
		for _, d := range j.GetDefects() {
			score = max(score, d.GetScore())
		}
	}
	if score < 0 {
		return "-"
	}
	return fmt.Sprintf("%.3f", score)
}
