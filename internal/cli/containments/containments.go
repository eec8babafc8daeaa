// Package containments implements "assay containments" and "assay replay --contain". When a faulty inspection may have
// passed defective parts, a containment puts those parts on hold.
package containments

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// pollEvery is how often a command asks whether the nodes have finished.
const pollEvery = 300 * time.Millisecond

type client = assayv1.ContainmentServiceClient

// Command returns "assay containments".
func Command(a *cli.App) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use:   "containments [ID]",
		Short: "Put parts on hold that a faulty inspection may have passed",
		Long: "List the containments, or show one with its parts. A containment puts parts on hold that a faulty\n" +
			"inspection may have passed.\n\n" +
			"Start with a dry run, which only lists the parts: use 'assay replay DRAFT --contain' or\n" +
			"'assay containments hold'. Then put the parts on hold with 'assay containments apply'.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay replay cups --contain --since 8h\n" +
			"  assay containments apply c-1a2b3c4d --reason \"cracks escaped\"\n" +
			"  assay containments c-1a2b3c4d --all",
		Args: cli.Args(0, 1, "the id of a containment, or none"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cli.Call(a, cmd, "list containments", assayv1.NewContainmentServiceClient,
					func(ctx context.Context, c client) error { return list(ctx, a, c) })
			}
			get := func(ctx context.Context, c client) (*assayv1.Containment, error) {
				return c.GetContainment(ctx, &assayv1.GetContainmentRequest{Id: args[0]})
			}
			if all {
				return run(cmd.Context(), a, "show containment", allItems, get)
			}
			return run(cmd.Context(), a, "show containment", shownItems, get)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "list every frame, not only the last ones")
	cmd.AddCommand(holdCommand(a), applyCommand(a), undoCommand(a))
	return cmd
}

func holdCommand(a *cli.App) *cobra.Command {
	scope := &assayv1.ContainmentScope{}
	var period cli.PeriodFlags
	cmd := &cobra.Command{
		Use:   "hold",
		Short: "Dry run: list all parts of a time range or lot, without judging them again",
		Long: "List all parts of a time range or lot, for when their images cannot be trusted. This is a dry\n" +
			"run: 'assay containments apply' holds them.\n\n" + cli.ExitStatusHelp,
		Example: "  assay containments hold --line L1 --station AOI --since 8h",
		Args:    cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if scope.From, scope.To, err = period.Times(); err != nil {
				return err
			}
			if scope.GetFrom() == nil && scope.GetLot() == "" {
				return fmt.Errorf("%w: which parts? Give --since, --from or --lot", usage.Err)
			}
			return Hold(a, cmd, scope)
		},
	}
	flags := cmd.Flags()
	period.Register(flags)
	flags.StringVar(&scope.Line, "line", "", "only on this line")
	flags.StringVar(&scope.Station, "station", "", "only at this station")
	flags.StringVar(&scope.Lot, "lot", "", "only of this lot")
	flags.StringSliceVar(&scope.Recipes, "recipe", nil, "only of these recipes")
	return cmd
}

// Hold lists the parts in a scope, such as a lot or a time range, in preparation for putting them on hold. This is a
// dry run: the node saves the list, but no part is held yet.
func Hold(a *cli.App, cmd *cobra.Command, scope *assayv1.ContainmentScope) error {
	return plan(cmd.Context(), a, &assayv1.CreateContainmentRequest{Scope: scope, By: cli.CurrentUser()})
}

// HoldAndApply immediately puts all parts in a scope, such as a lot or a time range, on hold.
func HoldAndApply(a *cli.App, cmd *cobra.Command, scope *assayv1.ContainmentScope, reason string) error {
	req := &assayv1.ApplyContainmentRequest{Reason: reason, By: cli.CurrentUser()}
	quiet := *a
	quiet.Out = io.Discard
	err := run(
		cmd.Context(),
		&quiet,
		"dry run",
		shownItems,
		func(ctx context.Context, c client) (*assayv1.Containment, error) {
			planned, err := c.CreateContainment(ctx, &assayv1.CreateContainmentRequest{Scope: scope, By: req.GetBy()})
			req.Id = planned.GetId()
			return planned, err
		},
	)
	if err != nil {
		return err
	}
	return decide(a, cmd, reason, func(ctx context.Context, c client) (*assayv1.Containment, error) {
		return c.ApplyContainment(ctx, req)
	})
}

// Plan lists the parts to put on hold as a result of the given replays. A replay is a job that judges stored images
// again. This is a dry run: the node saves the list, but holds no part yet.
func Plan(ctx context.Context, a *cli.App, replays []string, by string) error {
	return plan(ctx, a, &assayv1.CreateContainmentRequest{ReplayIds: replays, By: by})
}

func plan(ctx context.Context, a *cli.App, req *assayv1.CreateContainmentRequest) error {
	return run(ctx, a, "dry run", shownItems, func(ctx context.Context, c client) (*assayv1.Containment, error) {
		return c.CreateContainment(ctx, req)
	})
}

func applyCommand(a *cli.App) *cobra.Command {
	req := &assayv1.ApplyContainmentRequest{}
	cmd := &cobra.Command{
		Use:   "apply ID",
		Short: "Hold the parts that a dry run lists",
		Long: "Put the affected parts of a dry run on hold. With --unjudged, parts that could not be judged again\n" +
			"are put on hold too. You can also repeat the command later to add them. If you interrupt the\n" +
			"command, the nodes still finish the work.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay containments apply c-1a2b3c4d --reason \"cracks escaped\"\n" +
			"  assay containments apply c-1a2b3c4d --reason \"no image: sort by hand\" --unjudged",
		Args: cli.Args(1, 1, "the id of a dry run"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Id = args[0]
			return decide(a, cmd, req.GetReason(), func(ctx context.Context, c client) (*assayv1.Containment, error) {
				return c.ApplyContainment(ctx, req)
			})
		},
	}
	cmd.Flags().BoolVar(&req.Unjudged, "unjudged", false, "also hold the parts without a usable image")
	cmd.Flags().StringVar(&req.Reason, "reason", "", "reason that operators see beside each held image (required)")
	cmd.Flags().StringVar(&req.By, "by", cli.CurrentUser(), "your name, for the audit log")
	return cmd
}

func undoCommand(a *cli.App) *cobra.Command {
	req := &assayv1.UndoContainmentRequest{}
	cmd := &cobra.Command{
		Use:   "undo ID",
		Short: "Withdraw the holds of a containment",
		Long: "Withdraw the holds of one containment. Operators' decisions and the holds of other\n" +
			"containments stay.\n\n" + cli.ExitStatusHelp,
		Example: "  assay containments undo c-1a2b3c4d --reason \"wrong lot\"",
		Args:    cli.Args(1, 1, "the id of a containment"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Id = args[0]
			return decide(a, cmd, req.GetReason(), func(ctx context.Context, c client) (*assayv1.Containment, error) {
				return c.UndoContainment(ctx, req)
			})
		},
	}
	cmd.Flags().StringVar(&req.Reason, "reason", "", "why (required)")
	cmd.Flags().StringVar(&req.By, "by", cli.CurrentUser(), "your name, for the audit log")
	return cmd
}

// A call makes one gRPC request about a containment, and returns the containment's current state.
type call func(context.Context, client) (*assayv1.Containment, error)

func decide(a *cli.App, cmd *cobra.Command, reason string, first call) error {
	if reason == "" {
		return fmt.Errorf("%w: --reason is missing: say why", usage.Err)
	}
	return run(cmd.Context(), a, cmd.Name()+" containment", 0, first)
}

// run sends the request `first`, waits for the containment to finish, and prints the containment. It lists at most
// `items` frames of each kind.
func run(ctx context.Context, a *cli.App, action string, items int, first call) error {
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	c, err := await(ctx, conn, first)
	if err == nil {
		err = show(ctx, a, assayv1.NewContainmentServiceClient(conn), c, items)
	}
	if err != nil {
		return a.WrapError(action, err)
	}
	if c.GetState() == assayv1.ContainmentState_CONTAINMENT_STATE_FAILED {
		return fmt.Errorf("the dry run failed: %s", cli.OneLine(c.GetDetail()))
	}
	return nil
}

func await(ctx context.Context, conn *grpc.ClientConn, next call) (*assayv1.Containment, error) {
	for polls := 0; ; polls++ {
		limited, cancel := cli.CallContext(ctx)
		c, err := next(limited, assayv1.NewContainmentServiceClient(conn))
		cancel()
		if err != nil || !isBusy(c) {
			return c, err
		}
		if polls == 10 {
			fmt.Fprintf(os.Stderr, "Containment %s is %s. The nodes go on if you stop waiting.\n",
				c.GetId(), stateOf(c))
		}
		if !syncutil.Sleep(ctx, pollEvery) {
			return nil, ctx.Err()
		}
		next = func(ctx context.Context, service client) (*assayv1.Containment, error) {
			return service.GetContainment(ctx, &assayv1.GetContainmentRequest{Id: c.GetId()})
		}
	}
}
