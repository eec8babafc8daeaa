package parts

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// JobCommand returns "assay job".
func JobCommand(a *cli.App) *cobra.Command {
	next := &assayv1.SetJobRequest{}
	var plantFields inspection.Fields
	fields := []struct {
		field      *string
		name, help string
	}{
		{&next.Lot, "lot", "production batch"},
		{&next.Expiry, "expiry", "the lot's expiry date, such as 2029-01-31, for checks that demand one"},
		{&next.WorkOrder, "work-order", "work order"},
		{&next.Product, "product", "product"},
		{&next.Recipe, "recipe", "recipe that judges the station's frames (default: the previous one)"},
	}
	cmd := &cobra.Command{
		Use:   "job --line LINE --station STATION",
		Short: "Show or set a station's job order",
		Long: "Show a job order, or set it with --lot, --expiry, --work-order, --product, --recipe, --field or\n" +
			"--expected.\n" +
			"From the next frame on, the order supplies the fields that the station's frames leave empty. It\n" +
			"replaces the previous order: omitted flags become empty, but the recipe is kept. A frame that names\n" +
			"another recipe than --recipe is UNDETERMINED. --lot \"\" alone ends the job and clears the recipe.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay job --line line-1 --station station-1\n" +
			"  assay job --line line-1 --station station-1 --lot LOT-8 --recipe pump",
		Args: cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if next.GetLine() == "" || next.GetStation() == "" {
				return fmt.Errorf("%w: --line and --station are required: give both", usage.Err)
			}
			next.Fields = plantFields.Map()
			set := cmd.Flags().Changed("expected") || cmd.Flags().Changed("field")
			for _, f := range fields {
				set = set || cmd.Flags().Changed(f.name)
			}
			return showOrSetJob(cmd.Context(), a, next, set)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&next.Line, "line", "", "line")
	flags.StringVar(&next.Station, "station", "", "station")
	for _, f := range fields {
		flags.StringVar(f.field, f.name, "", f.help)
	}
	cli.RegisterFields(flags, &plantFields, "a field of the plant for the station's frames")
	flags.Int32Var(&next.Expected, "expected", 0, "planned number of parts in the lot")
	flags.StringVar(&next.By, "by", cli.CurrentUser(), "your name, for the audit log")
	return cmd
}

// showOrSetJob prints a station's job orders, which say what the station is producing. If `set` is true, it instead
// makes `next` the current order and prints that order.
func showOrSetJob(ctx context.Context, a *cli.App, next *assayv1.SetJobRequest, set bool) error {
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	client := assayv1.NewJobServiceClient(conn)
	ctx, cancel := cli.CallContext(ctx)
	defer cancel()
	if !set {
		resp, err := client.GetJob(ctx, &assayv1.GetJobRequest{Line: next.GetLine(), Station: next.GetStation()})
		if err != nil {
			return a.WrapError("get the job order", err)
		}
		if a.JSON {
			return a.PrintProto(resp)
		}
		return printJobOrders(a, resp)
	}
	resp, err := client.SetJob(ctx, next)
	if err != nil {
		return a.WrapError("set the job order", err)
	}
	if a.JSON {
		return a.PrintProto(resp)
	}
	if err := printJobOrders(a, &assayv1.GetJobResponse{Job: resp.GetJob()}); err != nil {
		return err
	}
	for _, e := range resp.GetEarlierExpiries() {
		passed := "unknown"
		if e.PassedParts != nil {
			passed = fmt.Sprint(e.GetPassedParts())
		}
		fmt.Fprintf(a.Out, "This corrects the lot's earlier expiry %s. Parts that have passed with that date: %s.\n",
			cli.Sanitize(e.GetExpiry()), passed)
		if id := cli.Sanitize(e.GetContainment()); id != "" && passed != "0" {
			fmt.Fprintf(a.Out, "Containment %s holds them, unless it was undone. To withdraw the holds:\n"+
				"  assay containments undo %[1]s --reason TEXT\n", id)
		}
	}
	return nil
}

// printJobOrders shows job orders, the latest first.
func printJobOrders(a *cli.App, resp *assayv1.GetJobResponse) error {
	if resp.GetJob() == nil {
		fmt.Fprintln(a.Out, "The station never had a job order: its cameras supply all fields.")
		return nil
	}
	return a.PrintTable("SINCE\tLOT\tWORK ORDER\tPRODUCT\tRECIPE\tEXPECTED\tBY\tFIELDS", func(w io.Writer) {
		for _, o := range append([]*assayv1.JobOrder{resp.GetJob()}, resp.GetEarlier()...) {
			recipe := cli.OrDash(o.GetRecipe())
			if o.GetRecipeKept() {
				recipe += " (kept)"
			}
			lot := cli.OrDash(o.GetLot())
			if o.GetExpiry() != "" {
				lot += " (expires " + cli.Sanitize(o.GetExpiry()) + ")"
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\t%s\t%s\n", cli.FormatTime(o.GetTime().AsTime()), lot,
				cli.OrDash(o.GetWorkOrder()), cli.OrDash(o.GetProduct()), recipe, o.GetExpected(),
				cli.Sanitize(o.GetBy()), cli.OrDash(inspection.RecordedFields(o.GetFields()).String()))
		}
	})
}
