package admin

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// TakeoverCommand returns "assay takeover", which confirms that a restored node replaces the old node.
func TakeoverCommand(a *cli.App) *cobra.Command {
	confirm := func(ctx context.Context, c assayv1.TakeoverServiceClient) error {
		resp, err := c.ConfirmTakeover(ctx, &assayv1.ConfirmTakeoverRequest{})
		switch {
		case err != nil:
			return err
		case a.JSON:
			return a.PrintProto(resp)
		case resp.GetWasPending():
			fmt.Fprintln(
				a.Out,
				"The node has taken over. It now connects to its devices, and sends the waiting messages.",
			)
		default:
			fmt.Fprintf(a.Out, "Nothing has changed, because the node at %s was not waiting for a takeover.\n", a.Addr)
		}
		return nil
	}
	return &cobra.Command{
		Use:   "takeover",
		Short: "Let a restored node connect to cameras, I/O modules and the MES",
		Long: "After 'assayd restore', a node does not start its own camera agent, and connects to no I/O module,\n" +
			"broker, webhook, delivery folder or bucket, because the old node may still use them. Stop the old\n" +
			"node, and then run this command. It cannot be undone, so do not run it during a rehearsal.\n" +
			"Requires the admin role: see 'assay keys --help'.\n\n" + cli.ExitStatusHelp,
		Example: "  assay takeover",
		Args:    cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.Call(a, cmd, "confirm the takeover", assayv1.NewTakeoverServiceClient, confirm)
		},
	}
}
