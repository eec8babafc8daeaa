package admin

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	wire "github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"

	"github.com/assay-vision/assay/internal/cli"
)

// KeysCommand returns "assay keys".
func KeysCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keys",
		Short: "Manage API keys for access from other machines",
		Long: "Manage API keys for access from other machines. Requires the admin role.\n\n" +
			"The node's own user and root are admins through control.sock in the data directory. Without --addr\n" +
			"and --as, assay looks for the socket in $ASSAYD_NODE__DATA_DIR or ./assay-data. For another\n" +
			"directory use --addr unix:DIR/control.sock.\n\n" + cli.ExitStatusHelp,
		Args: cli.Args(0, 0, "create, list or revoke"),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(
		withSecretFile(a, withReasonFlag(createKeyCommand(a))),
		listKeysCommand(a),
		withReasonFlag(revokeKeyCommand(a)),
	)
	return cmd
}

// withAccess calls AccessService.
func withAccess(
	a *cli.App,
	cmd *cobra.Command,
	action string,
	call func(context.Context, assayv1.AccessServiceClient) error,
) error {
	return cli.Call(a, cmd, action, assayv1.NewAccessServiceClient, call)
}

func createKeyCommand(a *cli.App) *cobra.Command {
	key := &assayv1.Key{}
	var expires string
	var addresses []string
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a key and print its credential file",
		Long: "Create a key and print its credential file: all nodes' addresses, the key and the CA certificate.\n" +
			"The key is shown only once. Use the file with 'assay --as FILE' or $ASSAY_CREDENTIAL.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay keys create top --role camera --line L3 --out top.assay\n" +
			"  assay keys create mes --role mes --out mes.assay",
		Args: cli.Args(1, 1, "the holder's name"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			key.Name = args[0]
			if expires != "" {
				if key.Expires, err = cli.ParseTime("expires", expires); err != nil {
					return err
				}
			}
			var resp *assayv1.CreateKeyResponse
			err = withAccess(
				a,
				cmd,
				"create a key",
				func(ctx context.Context, c assayv1.AccessServiceClient) (err error) {
					resp, err = c.CreateKey(ctx, &assayv1.CreateKeyRequest{Key: key, Reason: reasonOf(cmd)})
					return err
				},
			)
			if err != nil {
				return err
			}
			if resp.GetPlaintext() {
				fmt.Fprintln(
					os.Stderr,
					"assay: this node serves gRPC on loopback only, where no key is needed: "+
						"for remote clients, set listen.grpc to an address that they reach, and create another key",
				)
			}
			if len(addresses) > 0 {
				resp.Addresses = addresses
			}
			_, err = io.WriteString(a.Out, wire.CredentialFile(key, resp))
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&key.Role, "role", "",
		"role: infer, camera, monitor, viewer, mes, reviewer, engineer or admin (required)")
	f.StringSliceVar(&key.Lines, "line", nil, "limit access to these lines (default: all)")
	f.StringVar(&key.Station, "station", "", "for a camera: the station name that it must use (default: any)")
	f.StringVar(&key.Camera, "camera", "", "for a camera: its name (default: any)")
	f.StringVar(&expires, "expires", "",
		"expiry, RFC 3339 such as 2027-12-31T00:00:00Z (default: never; an expired camera key stops its line)")
	f.StringSliceVar(&addresses, "address", nil,
		"host:port to put in the file, for a node behind a proxy or in a container (default: all nodes' addresses)")
	return cmd
}

func listKeysCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the keys with their roles and scopes",
		Args:  cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			var resp *assayv1.ListKeysResponse
			err := withAccess(
				a,
				cmd,
				"list keys",
				func(ctx context.Context, c assayv1.AccessServiceClient) (err error) {
					resp, err = c.ListKeys(ctx, &assayv1.ListKeysRequest{})
					return err
				},
			)
			if err != nil {
				return err
			}
			if a.JSON {
				for _, k := range resp.GetKeys() {
					if err := a.PrintProto(k); err != nil {
						return err
					}
				}
				return nil
			}
			if len(resp.GetKeys()) == 0 {
				fmt.Fprintln(a.Out, "There are no keys: create one with 'assay keys create NAME --role ROLE'.")
				return nil
			}
			return a.PrintTable("NAME\tROLE\tLINES\tSTATION\tCAMERA\tCREATED\tEXPIRES\tBY", func(w io.Writer) {
				for _, k := range resp.GetKeys() {
					ends := "never"
					switch {
					case k.GetRevoked():
						ends = "revoked"
					case k.GetExpires() != nil:
						ends = cli.FormatTime(k.GetExpires().AsTime())
					}
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", k.GetName(), k.GetRole(),
						cli.OrDash(strings.Join(k.GetLines(), ", ")), cli.OrDash(k.GetStation()),
						cli.OrDash(k.GetCamera()), cli.FormatTime(k.GetCreated().AsTime()), ends, k.GetBy())
				}
			})
		},
	}
}

func revokeKeyCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "revoke NAME",
		Short: "Revoke a key and cancel its calls",
		Args:  cli.Args(1, 1, "the holder's name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withAccess(a, cmd, "revoke a key", func(ctx context.Context, c assayv1.AccessServiceClient) error {
				_, err := c.RevokeKey(ctx, &assayv1.RevokeKeyRequest{Name: args[0], Reason: reasonOf(cmd)})
				if err == nil {
					fmt.Fprintf(a.Out, "The key of %s is revoked.\n", args[0])
				}
				return err
			})
		},
	}
}
