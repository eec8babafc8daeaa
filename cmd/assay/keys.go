package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	wire "github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"

	"github.com/assay-vision/assay/cmd/assay/cli"
)

func (a *app) keysCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keys",
		Short: "Say who may call the node from other machines",
		Long: "Say who may call the node from other machines. This is an admin's: the node's own user and root are through control.sock in its\n" +
			"data directory, which is taken where neither --addr nor --as is given and the data directory is ./assay-data or\n" +
			"$ASSAYD_NODE__DATA_DIR. Otherwise name it: --addr unix:DIR/control.sock.\n\n" + asksOnly,
		Args: cli.Args(0, 0, "create, list or revoke"),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.withSecretFile(a.createKeyCommand()), a.listKeysCommand(), a.revokeKeyCommand())
	return cmd
}

// withAccess asks the node about keys and accounts.
func (a *app) withAccess(cmd *cobra.Command, doing string, ask func(context.Context, assayv1.AccessServiceClient) error) error {
	return with(a, cmd, doing, assayv1.NewAccessServiceClient, ask)
}

func (a *app) createKeyCommand() *cobra.Command {
	key := &assayv1.Key{}
	var expires string
	var addresses []string
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Make a key, and print the file that its holder needs",
		Long: "Make a key, and print the file that its holder needs: addresses, key, and the certificate by which he knows the node. It is\n" +
			"printed once. 'assay --as FILE' and $ASSAY_CREDENTIAL take it.\n\n" + asksOnly,
		Example: "  assay keys create top --role camera --line L3 --out top.assay\n  assay keys create mes --role mes --out mes.assay",
		Args:    cli.Args(1, 1, "the name of who gets it"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			key.Name = args[0]
			if expires != "" {
				if key.Expires, err = parseTime("expires", expires); err != nil {
					return err
				}
			}
			var resp *assayv1.CreateKeyResponse
			if err := a.withAccess(cmd, "create a key", func(ctx context.Context, c assayv1.AccessServiceClient) (err error) {
				resp, err = c.CreateKey(ctx, &assayv1.CreateKeyRequest{Key: key})
				return err
			}); err != nil {
				return err
			}
			if resp.GetPlain() {
				fmt.Fprintln(os.Stderr, "assay: gRPC of this node is for its own machine alone, where nobody needs a key: for others, set listen.grpc to an address that they reach, and make another one")
			}
			if len(addresses) > 0 {
				resp.Addresses = addresses
			}
			return a.printCredential(wire.Credential{
				Name: key.GetName(), Role: key.GetRole(), Lines: key.GetLines(), Station: key.GetStation(), Camera: key.GetCamera(),
				Addresses: resp.GetAddresses(), HTTP: resp.GetHttp(), Key: resp.GetKey(), CA: resp.GetCa(), Plain: resp.GetPlain(),
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&key.Role, "role", "", "what he may do: camera, monitor, viewer, mes, reviewer, engineer or admin (required)")
	f.StringSliceVar(&key.Lines, "line", nil, "lines that he has to do with (default: all)")
	f.StringVar(&key.Station, "station", "", "for a camera: the station by which it must call itself (default: any)")
	f.StringVar(&key.Camera, "camera", "", "for a camera: its name (default: any)")
	f.StringVar(&expires, "expires", "", "when the key ends, RFC 3339 such as 2027-12-31T00:00:00Z (default: never; a line stops with its camera's key)")
	f.StringSliceVar(&addresses, "address", nil, "host:port of the node for the file, where it is behind a proxy or in a container (default: those that it knows)")
	return cmd
}

// printCredential writes the file that its holder needs.
func (a *app) printCredential(c wire.Credential) error {
	e := json.NewEncoder(a.Out)
	e.SetIndent("", "  ")
	return e.Encode(c)
}

func (a *app) listKeysCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "Show who has a key, and what for",
		Args:  cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			var resp *assayv1.ListKeysResponse
			if err := a.withAccess(cmd, "list keys", func(ctx context.Context, c assayv1.AccessServiceClient) (err error) {
				resp, err = c.ListKeys(ctx, &assayv1.ListKeysRequest{})
				return err
			}); err != nil {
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
				fmt.Fprintln(a.Out, "Nobody has a key: make one with 'assay keys create NAME --role ROLE'.")
				return nil
			}
			return a.Table("NAME\tROLE\tLINES\tSTATION\tCAMERA\tCREATED\tENDS\tBY", func(w io.Writer) {
				for _, k := range resp.GetKeys() {
					ends := "never"
					switch {
					case k.GetRevoked():
						ends = "revoked"
					case k.GetExpires() != nil:
						ends = k.GetExpires().AsTime().Format("2006-01-02 15:04")
					}
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", k.GetName(), k.GetRole(), cli.Dash(strings.Join(k.GetLines(), ", ")), cli.Dash(k.GetStation()), cli.Dash(k.GetCamera()),
						k.GetCreated().AsTime().Format("2006-01-02 15:04"), ends, k.GetBy())
				}
			})
		},
	}
}

func (a *app) revokeKeyCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "revoke NAME",
		Short: "End a key, and every call that goes by it",
		Args:  cli.Args(1, 1, "the name of who has it"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withAccess(cmd, "revoke a key", func(ctx context.Context, c assayv1.AccessServiceClient) error {
				_, err := c.RevokeKey(ctx, &assayv1.RevokeKeyRequest{Name: args[0]})
				if err == nil {
					fmt.Fprintf(a.Out, "The key of %s is revoked.\n", args[0])
				}
				return err
			})
		},
	}
}
