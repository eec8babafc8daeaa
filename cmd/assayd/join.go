package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
)

func joinCommand(load func() (config.Config, error)) *cobra.Command {
	return &cobra.Command{
		Use:   "join INVITATION",
		Short: "Join a cluster before the node's first start",
		Long: "Redeem an invitation from 'assay cluster invite', and store the cluster's secrets in the data\n" +
			"directory. An invitation is valid for one hour and one node. Add the printed settings to the node's\n" +
			"configuration.",
		Example: "  assay cluster invite --out node2.invite            # on a node of the cluster\n" +
			"  assayd join node2.invite >> assay.yaml             # on the new one",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return fmt.Errorf("%w: give the file that 'assay cluster invite' printed", usage.Err)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := load()
			if err != nil {
				return err
			}
			joined, err := node.Join(cmd.Context(), cfg, args[0])
			if err != nil {
				return err
			}
			out := fmt.Sprintf("cluster:\n  name: %q\n  join: [%s]\n", joined.Name, strings.Join(joined.Join, ", "))
			if joined.KeyFile != "" {
				out += fmt.Sprintf("  key_file: %q\n", joined.KeyFile)
			}
			if joined.Record.URL != "" {
				out += "record:\n  # As on the inviting node: check the host, " +
					"and copy the files that it names (sslrootcert).\n"
				out += fmt.Sprintf("  url: %q\n  password_file: %q\n", joined.Record.URL, joined.Record.PasswordFile)
			}
			_, err = fmt.Fprint(cmd.OutOrStdout(), out)
			return err
		},
	}
}
