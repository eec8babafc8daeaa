package parts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Command returns "assay parts".
func Command(a *cli.App) *cobra.Command {
	filter := &assayv1.PartFilter{}
	var verdicts []string
	var period cli.PeriodFlags
	var limit int
	var all, watch bool
	var cursor, pageToken, bind string
	cmd := &cobra.Command{
		Use:   "parts [serial]",
		Short: "List parts, or follow changes (--watch)",
		Long: "List the newest parts or those of one serial, or follow changes with --watch. A part is one run: the\n" +
			"frames of one measurement of a serial at one station. Simulated frames create no parts.\n\n" +
			"VERDICT is STOPPED if the part's verdict is PASS, but the interlock refuses the part. The last column\n" +
			"then begins with the reason, and 'assay interlock' gives the remedy.\n\n" +
			"--json prints one part per line. If --limit cuts the list, the last line is {\"next_page_token\":\n" +
			"\"...\"}: pass it to --page-token with the same filter for the next page. --watch prints {\"parts\":\n" +
			"[...], \"cursor\": \"...\"}: pass the last cursor to --cursor to resume, or 0 to start from the\n" +
			"first change.\n\n" +
			"--bind assigns a serial that was read after inspection. It takes the id of any result of the part.\n\n" +
			"Exit status: 0 success, 1 an error, 2 wrong usage.",
		Example: "  assay parts SN1\n" +
			"  assay parts SN9 --bind 208f21b5ff2d93c47320dc96cf64a647\n" +
			"  assay parts --lot LOT-7 --verdict FAIL,UNDETERMINED\n" +
			"  assay parts --lot LOT-7 --stopped\n" +
			"  assay parts --watch --json --cursor 0",
		Args: cli.Args(0, 1, "at most one"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if limit < 1 {
				return fmt.Errorf("%w: --limit %d: give at least 1, or --all", usage.Err, limit)
			}
			if len(args) == 1 {
				filter.Serial = args[0]
			}
			if filter.Verdicts, err = cli.ParseVerdicts(verdicts); err != nil {
				return err
			}
			if filter.From, filter.To, err = period.Times(); err != nil {
				return err
			}
			conn, err := a.Dial()
			if err != nil {
				return err
			}
			defer conn.Close()
			client := assayv1.NewPartServiceClient(conn)
			if bind != "" {
				return bindSerial(cmd.Context(), a, client,
					&assayv1.SetSerialRequest{Id: bind, Serial: filter.GetSerial()})
			}
			if watch {
				return watchParts(cmd.Context(), a, client, &assayv1.WatchPartsRequest{Filter: filter, Cursor: cursor})
			}
			return listParts(cmd.Context(), a, client, &assayv1.ListPartsRequest{Filter: filter, PageToken: pageToken},
				limit, all)
		},
	}
	flags := cmd.Flags()
	registerPartFilter(flags, filter)
	flags.StringSliceVar(&verdicts, "verdict", nil, "only these verdicts: PASS, FAIL, REVIEW, UNDETERMINED")
	period.Register(flags)
	flags.IntVarP(&limit, "limit", "n", 20, "show at most this many")
	flags.BoolVar(&all, "all", false, "show all that match")
	flags.BoolVar(&watch, "watch", false, "follow changes until interrupted")
	flags.StringVar(&pageToken, "page-token", "", "continue a list with this token of the previous page")
	flags.StringVar(&cursor, "cursor", "", "with --watch: resume after this cursor")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		return cli.CheckPosition(watch, pageToken, cursor)
	}
	flags.StringVar(&bind, "bind", "", "assign the serial to the part of this result id")
	cmd.AddCommand(repairCommand(a))
	return cmd
}

func registerPartFilter(flags *pflag.FlagSet, filter *assayv1.PartFilter) {
	for _, s := range []struct {
		field      *string
		name, help string
	}{
		{&filter.Line, "line", "line"},
		{&filter.Station, "station", "station"},
		{&filter.RunId, "run", "run id"},
		{&filter.Lot, "lot", "production batch"},
		{&filter.WorkOrder, "work-order", "work order"},
		{&filter.Product, "product", "product"},
		{&filter.Recipe, "recipe", "recipe"},
	} {
		flags.StringVar(s.field, s.name, "", "only this "+s.help)
	}
	flags.StringVar(&filter.Field, "field", "", cli.FieldFilterHelp)
	cli.RegisterStopped(flags, &filter.Stopped)
}

// partColumns returns the table columns that match the cells of partRow.
func partColumns() []cli.Column {
	return []cli.Column{
		{Name: "SERIAL", Width: 20},
		{Name: "VERDICT", Width: 12},
		{Name: "LINE/STATION", Width: 20},
		{Name: "RUN", Width: 4, DropPriority: 3},
		{Name: "FIRST FRAME", Width: cli.TimeWidth(), DropPriority: 2},
		{Name: "LOT", Width: 12, DropPriority: 4},
		{Name: "ID", Width: 32, DropPriority: 1},
		{Name: "VIEWS", Width: cli.LastColumnWidth},
	}
}

func partRow(p *assayv1.Part) []string {
	return []string{
		cli.OrDash(p.GetSerial()),
		cli.ShownVerdict(p.GetVerdict(), p.GetRefusal()),
		p.GetLine() + "/" + p.GetStation(),
		fmt.Sprint(p.GetRun()),
		cli.FormatTime(p.GetFirstFrameAt().AsTime()),
		cli.OrDash(p.GetLot()),
		p.GetId(),
		DescribeViews(p),
	}
}

// DescribeViews summarises the verdict of each view of a part, for example "top PASS, bottom missing". It appends notes
// on repairs and on other runs of the same part.
func DescribeViews(p *assayv1.Part) string {
	var views []string
	for _, v := range p.GetViews() {
		views = append(views, strings.TrimSpace(v.GetView()+" "+cli.VerdictName(v.GetVerdict())))
	}
	for _, view := range p.GetMissingViews() {
		state := " awaited"
		if p.GetClosed() {
			state = " missing"
		}
		views = append(views, view+state)
	}
	text := strings.Join(views, ", ") + describeFindingHistory(p)
	if p.GetReplaced() {
		text += "; another run decides"
	}
	return cli.WithRefusal(p.GetVerdict(), p.GetRefusal(), text)
}

func listParts(
	ctx context.Context,
	a *cli.App,
	client assayv1.PartServiceClient,
	req *assayv1.ListPartsRequest,
	limit int,
	all bool,
) error {
	var rows []*assayv1.Part
	for all || len(rows) < limit {
		req.PageSize = 1000
		if !all {
			req.PageSize = int32(min(limit-len(rows), 1000))
		}
		page, cancel := cli.CallContext(ctx)
		resp, err := client.ListParts(page, req)
		cancel()
		if err != nil {
			return a.WrapError("list parts", err)
		}
		rows = append(rows, resp.GetParts()...)
		if req.PageToken = resp.GetNextPageToken(); req.PageToken == "" {
			break
		}
	}
	return printParts(a, rows, req.GetPageToken())
}

// printParts prints one page of parts. If there are more pages, it also prints the page token `next`.
func printParts(a *cli.App, rows []*assayv1.Part, next string) error {
	if a.JSON {
		for _, p := range rows {
			if err := a.PrintProto(p); err != nil {
				return err
			}
		}
		if next == "" {
			return nil
		}
		return a.PrintJSON(map[string]string{"next_page_token": next})
	}
	if len(rows) == 0 {
		fmt.Fprintln(a.Out, "No part matches. Simulated frames make none.")
		return nil
	}
	cells := make([][]string, len(rows))
	for i, p := range rows {
		cells[i] = partRow(p)
	}
	if err := a.PrintGrid(partColumns(), cells); err != nil {
		return err
	}
	if next != "" {
		fmt.Fprintf(a.Out, "More match: continue with --page-token %s, or see --all.\n", next)
	}
	return nil
}

func bindSerial(
	ctx context.Context,
	a *cli.App,
	client assayv1.PartServiceClient,
	req *assayv1.SetSerialRequest,
) error {
	ctx, cancel := cli.CallContext(ctx)
	defer cancel()
	resp, err := client.SetSerial(ctx, req)
	if err != nil {
		return a.WrapError("bind a serial", err)
	}
	return printParts(a, []*assayv1.Part{resp.GetPart()}, "")
}

func watchParts(
	ctx context.Context,
	a *cli.App,
	client assayv1.PartServiceClient,
	req *assayv1.WatchPartsRequest,
) error {
	stream, err := client.WatchParts(ctx, req)
	if err != nil {
		return a.WrapError("watch parts", err)
	}
	rows := a.NewGrid(partColumns()...)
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
			return a.WrapError("watch parts", err)
		}
		if a.JSON {
			if err := a.PrintProto(resp); err != nil {
				return err
			}
			continue
		}
		for _, p := range resp.GetParts() {
			if err := rows.PrintRow(partRow(p)...); err != nil {
				return err
			}
		}
	}
}
