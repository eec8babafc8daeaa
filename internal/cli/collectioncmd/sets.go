package collectioncmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type testSetClient = assayv1.TestSetServiceClient

func listCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "list [RECIPE]",
		Short: "List the collections and the named test sets",
		Long: "List the test sets, with the numbers of their good and bad images. A product's collection is the set\n" +
			"that has the product's name.\n\n" + cli.ExitStatusHelp,
		Example: "  assay collection list cups",
		Args:    cli.Args(0, 1, "at most a recipe"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req := &assayv1.ListTestSetsRequest{Recipe: strings.Join(args, "")}
			return cli.Call(a, cmd, "list test sets", assayv1.NewTestSetServiceClient,
				func(ctx context.Context, client testSetClient) error {
					resp, err := client.ListTestSets(ctx, req)
					if err != nil {
						return err
					}
					return printTestSets(a, resp.GetSets()...)
				})
		},
	}
}

func printTestSets(a *cli.App, sets ...*assayv1.TestSet) error {
	var rows [][]string
	var notes []string
	for _, s := range sets {
		if a.JSON {
			if err := a.PrintProto(s); err != nil {
				return err
			}
		}
		n := s.GetCounts()
		rows = append(rows, []string{
			s.GetName(),
			fmt.Sprint(n.GetEscapes()),
			fmt.Sprint(n.GetDefects()),
			fmt.Sprint(n.GetFalseCalls()),
			fmt.Sprint(n.GetGood()),
			fmt.Sprint(s.GetMissing()),
			fmt.Sprintf("%.1f", float64(s.GetBytes())/(1<<20)),
		})
		notes = append(notes, testSetNotes(s)...)
	}
	switch {
	case a.JSON:
		return nil
	case len(sets) == 0:
		fmt.Fprintln(a.Out,
			"No test set has an image yet. A recipe's own set grows as operators decide on its results.")
		return nil
	}
	err := a.PrintGrid([]cli.Column{
		{Name: "SET"},
		{Name: "ESCAPES"},
		{Name: "DEFECTS"},
		{Name: "FALSE CALLS"},
		{Name: "GOOD"},
		{Name: "NO IMAGE"},
		{Name: "MIB"},
	}, rows)
	for _, note := range notes {
		fmt.Fprintln(a.Out, cli.Sanitize(note))
	}
	return err
}

func testSetNotes(s *assayv1.TestSet) (notes []string) {
	if n := s.GetMissing(); n > 0 {
		notes = append(notes, fmt.Sprintf("%s: %d without image, which no replay can check: "+
			"see 'assay collection show %[1]s --missing'.", s.GetName(), n))
	}
	if n := s.GetCounts().GetUndecided(); n > 0 {
		notes = append(notes, fmt.Sprintf("%s: %d without truth, because the decision was withdrawn "+
			"or the collected image is not confirmed.", s.GetName(), n))
	}
	if d := s.GetDropped(); d.GetEscapes()+d.GetDefects()+d.GetFalseCalls()+d.GetGood() > 0 {
		notes = append(notes, fmt.Sprintf("%s is full, and has dropped %d escapes, %d defects, %d false calls and "+
			"%d good parts. What 'assay collection add' adds is never dropped.",
			s.GetName(), d.GetEscapes(), d.GetDefects(), d.GetFalseCalls(), d.GetGood()))
	}
	return notes
}

func showCommand(a *cli.App) *cobra.Command {
	req := &assayv1.GetTestSetRequest{PageSize: 1000}
	cmd := &cobra.Command{
		Use:     "show SET",
		Short:   "List the images of a test set",
		Long:    "List the images of a test set, escapes and defects first.\n\n" + cli.ExitStatusHelp,
		Example: "  assay collection show cups --missing",
		Args:    cli.Args(1, 1, "a test set"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Name = args[0]
			return cli.Call(a, cmd, "show the test set", assayv1.NewTestSetServiceClient,
				func(ctx context.Context, client testSetClient) error {
					var items []*assayv1.TestItem
					for {
						resp, err := client.GetTestSet(ctx, req)
						if err != nil {
							return err
						}
						items = append(items, resp.GetItems()...)
						if req.PageToken = resp.GetNextPageToken(); req.GetPageToken() == "" {
							return printTestItems(a, resp.GetSet(), items)
						}
					}
				})
		},
	}
	cmd.Flags().StringVar(&req.Kind, "kind", "", "only these: escape, defect, false_call, good or undecided")
	cmd.Flags().BoolVar(&req.Missing, "missing", false, "only the items without image")
	return cmd
}

func printTestItems(a *cli.App, set *assayv1.TestSet, items []*assayv1.TestItem) error {
	var rows [][]string
	for _, it := range items {
		if a.JSON {
			if err := a.PrintProto(it); err != nil {
				return err
			}
		}
		image := cmp.Or(it.GetFile(), it.GetSerial(), "-")
		if it.GetImage().GetState() != assayv1.ImageState_IMAGE_STATE_KEPT {
			image += " (no image: " + cmp.Or(it.GetMissing(), "not copied yet") + ")"
		}
		how := "decided"
		if it.GetPinned() {
			how = "added"
		}
		rows = append(rows, []string{
			it.GetId(),
			proto.EnumName(it.GetKind()),
			cli.OrDash(it.GetClass()),
			cli.FormatTimestamp(it.GetAt()),
			how + " by " + it.GetBy(),
			image,
		})
	}
	if a.JSON {
		return nil
	}
	if len(rows) > 0 {
		err := a.PrintGrid([]cli.Column{
			{Name: "ITEM"},
			{Name: "KIND"},
			{Name: "CLASS", DropPriority: 1},
			{Name: "TIME", DropPriority: 3},
			{Name: "FROM", DropPriority: 2},
			{Name: "SERIAL OR FILE"},
		}, rows)
		if err != nil {
			return err
		}
		fmt.Fprintln(a.Out)
	}
	return printTestSets(a, set)
}

const removalReason = "reason, for the audit log (required if an image is defective, or counts for a release rule)"

func removeCommand(a *cli.App) *cobra.Command {
	req := &assayv1.RemoveTestItemsRequest{}
	cmd := &cobra.Command{
		Use:   "remove SET ITEM...",
		Short: "Remove images from a test set",
		Long: "Remove images from a test set. Their results and decisions stay. If the recipe has a release rule,\n" +
			"this requires the admin role. A removed result is added to its recipe's own test set again if an\n" +
			"operator makes a new decision on it.\n\n" + cli.ExitStatusHelp,
		Example: "  assay collection remove cups 208f21b5ff2d93c47320dc96cf64a647 --reason \"the crack is on the far side\"",
		Args:    cli.Args(2, 10_000, "a test set and the ids of its items"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Name = args[0]
			req.Items = args[1:]
			return cli.Call(a, cmd, "remove from the test set", assayv1.NewTestSetServiceClient,
				func(ctx context.Context, client testSetClient) error {
					resp, err := client.RemoveTestItems(ctx, req)
					if err != nil {
						return err
					}
					return printRemoved(a, req.GetName(), resp.GetRemoved())
				})
		},
	}
	cmd.Flags().StringVar(&req.Reason, "reason", "", removalReason)
	registerBy(cmd, &req.By)
	return cmd
}

func deleteCommand(a *cli.App) *cobra.Command {
	req := &assayv1.RemoveTestSetRequest{}
	cmd := &cobra.Command{
		Use:   "delete SET",
		Short: "Remove all images of a test set",
		Long: "Remove all images of a test set. A recipe's own set then grows again from the next decisions.\n" +
			"If the recipe has a release rule, this requires the admin role.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay collection delete cups:lot-7 --reason \"old fixture\"",
		Args:    cli.Args(1, 1, "a test set"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Name = args[0]
			return cli.Call(a, cmd, "delete the test set", assayv1.NewTestSetServiceClient,
				func(ctx context.Context, client testSetClient) error {
					resp, err := client.RemoveTestSet(ctx, req)
					if err != nil {
						return err
					}
					return printRemoved(a, req.GetName(), resp.GetRemoved())
				})
		},
	}
	cmd.Flags().StringVar(&req.Reason, "reason", "", removalReason)
	registerBy(cmd, &req.By)
	return cmd
}

func printRemoved(a *cli.App, set string, n int32) error {
	if a.JSON {
		return a.PrintProto(&assayv1.RemoveTestItemsResponse{Removed: n})
	}
	_, err := fmt.Fprintf(a.Out, "Removed %d from test set %s.\n", n, cli.Sanitize(set))
	return err
}
