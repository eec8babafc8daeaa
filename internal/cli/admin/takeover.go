package admin

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// TakeoverCommand returns "assay takeover", which confirms that a restored node replaces the old node.
func TakeoverCommand(a *cli.App) *cobra.Command {
	var onlyLists bool
	cmd := &cobra.Command{
		Use:   "takeover",
		Short: "Let a restored node connect to cameras, I/O modules and the MES",
		Long: "After 'assayd restore', a node does not start its own camera agent, and connects to no I/O module,\n" +
			"broker, webhook, delivery folder or bucket, because the old node may still use them. Its users and\n" +
			"keys may only read and inspect, because some may have been revoked after the backup.\n\n" +
			"Check them with --list, and revoke those again. Stop the old node, and then run this command. It\n" +
			"cannot be undone, so do not run it during a rehearsal.\n" +
			"Requires the admin role: see 'assay keys --help'.\n\n" + cli.ExitStatusHelp,
		Example: "  assay takeover --list\n  assay takeover",
		Args:    cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if onlyLists {
				connect := func(conn grpc.ClientConnInterface) grpc.ClientConnInterface { return conn }
				return cli.Call(a, cmd, "list the restored credentials", connect,
					func(ctx context.Context, conn grpc.ClientConnInterface) error {
						return listRestored(ctx, a, conn)
					})
			}
			return cli.Call(a, cmd, "confirm the takeover", assayv1.NewTakeoverServiceClient,
				func(ctx context.Context, c assayv1.TakeoverServiceClient) error { return confirmTakeover(ctx, a, c) })
		},
	}
	cmd.Flags().BoolVar(&onlyLists, "list", false, "list the users and keys that have come back, and confirm nothing")
	return cmd
}

func listRestored(ctx context.Context, a *cli.App, conn grpc.ClientConnInterface) error {
	// GetTakeover gives other roles an empty list, which would look as if nothing had come back. This call refuses them.
	if _, err := assayv1.NewAccessServiceClient(conn).ListKeys(ctx, &assayv1.ListKeysRequest{}); err != nil {
		return err
	}
	resp, err := assayv1.NewTakeoverServiceClient(conn).GetTakeover(ctx, &assayv1.GetTakeoverRequest{})
	switch {
	case err != nil:
		return err
	case a.JSON:
		return a.PrintProto(resp)
	case !resp.GetPending():
		fmt.Fprintf(a.Out, "The node at %s is not waiting for a takeover.\n", a.Addr)
		return nil
	}
	return printRestored(a, resp.GetCredentials())
}

func confirmTakeover(ctx context.Context, a *cli.App, c assayv1.TakeoverServiceClient) error {
	resp, err := c.ConfirmTakeover(ctx, &assayv1.ConfirmTakeoverRequest{})
	switch {
	case err != nil:
		return err
	case a.JSON:
		return a.PrintProto(resp)
	case !resp.GetWasPending():
		fmt.Fprintf(a.Out, "Nothing has changed, because the node at %s was not waiting for a takeover.\n", a.Addr)
		return nil
	}
	fmt.Fprintln(a.Out, "The node has taken over. It now connects to its devices, and sends the waiting messages.")
	return printRestored(a, resp.GetCredentials())
}

func printRestored(a *cli.App, credentials []*assayv1.RestoredCredential) error {
	if len(credentials) == 0 {
		fmt.Fprintln(a.Out, "No users or keys have come back with the backup.")
		return nil
	}
	fmt.Fprintln(
		a.Out,
		"These credentials are valid as in the backup. If one was revoked later, revoke it again with\n"+
			"'assay users remove', 'assay keys revoke' or 'assay certs revoke'.",
	)
	return a.PrintTable("KIND\tNAME\tROLE\tLINES\tCREATED", func(w io.Writer) {
		for _, c := range credentials {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", c.GetKind(), c.GetName(), c.GetRole(),
				cli.OrDash(strings.Join(c.GetLines(), ", ")), cli.FormatTimestamp(c.GetCreated()))
		}
	})
}
