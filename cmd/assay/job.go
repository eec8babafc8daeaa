package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"

	"github.com/assay-vision/assay/cmd/assay/cli"
)

func (a *app) jobCommand() *cobra.Command {
	next := &assayv1.SetJobRequest{}
	fields := []struct {
		field      *string
		name, help string
	}{
		{&next.Lot, "lot", "production batch"}, {&next.WorkOrder, "work-order", "work order"}, {&next.Product, "product", "product"},
		{&next.Recipe, "recipe", "recipe of frames whose camera names none"},
	}
	cmd := &cobra.Command{
		Use:   "job --line LINE --station STATION",
		Short: "Show what a station works on, or give it the next job order (--lot, --work-order, --product, --recipe, --expected)",
		Long: "Show what a station works on, or give it the next job order. An order fills in what frames of the station leave empty, from the\n" +
			"next frame on. It takes the place of the one before as a whole: what no flag states is empty then.\n\n" + asksOnly,
		Example: "  assay job --line line-1 --station station-1\n  assay job --line line-1 --station station-1 --lot LOT-8 --recipe pump",
		Args:    cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if next.GetLine() == "" || next.GetStation() == "" {
				return fmt.Errorf("%w: --line and --station say whose job order is meant: give both", errUsage)
			}
			set := cmd.Flags().Changed("expected")
			for _, f := range fields {
				set = set || cmd.Flags().Changed(f.name)
			}
			return a.job(cmd.Context(), next, set)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&next.Line, "line", "", "line")
	flags.StringVar(&next.Station, "station", "", "station")
	for _, f := range fields {
		flags.StringVar(f.field, f.name, "", f.help)
	}
	flags.Int32Var(&next.Expected, "expected", 0, "parts that the lot will have")
	flags.StringVar(&next.By, "by", whoAmI(), "who asks, for the record")
	return cmd
}

// job shows a station's job orders, or gives it the next one.
func (a *app) job(ctx context.Context, next *assayv1.SetJobRequest, set bool) error {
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
			return a.Explain("ask for the job order", err)
		}
		if a.JSON {
			return a.PrintProto(resp)
		}
		return a.printOrders(resp)
	}
	resp, err := client.SetJob(ctx, next)
	if err != nil {
		return a.Explain("give the job order", err)
	}
	if a.JSON {
		return a.PrintProto(resp)
	}
	if err := a.printOrders(&assayv1.GetJobResponse{Job: resp.GetJob()}); err != nil {
		return err
	}
	return nil
}

// printOrders shows job orders, the latest first.
func (a *app) printOrders(resp *assayv1.GetJobResponse) error {
	if resp.GetJob() == nil {
		fmt.Fprintln(a.Out, "The station never had a job order: its cameras say all by themselves.")
		return nil
	}
	return a.Table("SINCE\tLOT\tWORK ORDER\tPRODUCT\tRECIPE\tEXPECTED\tBY", func(w io.Writer) {
		for _, o := range append([]*assayv1.JobOrder{resp.GetJob()}, resp.GetEarlier()...) {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\t%s\n", o.GetTime().AsTime().Local().Format(receivedFormat), cli.Dash(o.GetLot()), cli.Dash(o.GetWorkOrder()),
				cli.Dash(o.GetProduct()), cli.Dash(o.GetRecipe()), o.GetExpected(), cli.Plain(o.GetBy()))
		}
	})
}
