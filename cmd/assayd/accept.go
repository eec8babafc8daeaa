package main

import (
	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
)

func acceptCommand(load func() (config.Config, error)) *cobra.Command {
	var noRestore bool
	cmd := &cobra.Command{
		Use:   "accept",
		Short: "Make all nodes use a database that was restored or moved",
		Long: "Nodes refuse a database from before the last failover, because it may be the old primary. " +
			"After a restore,\n" +
			"run this command once, on any node. The node may run, wait or be stopped. All nodes then use the writable\n" +
			"server of record.url and refuse every other copy, also the nodes that are off now.\n" +
			"Do not accept an old primary while the new one can be brought back: it lacks the later dispositions.\n\n" +
			"After a restore, tools with a scale, a colour or grey levels pass no part until a known part " +
			"confirms them.\n" +
			"Promoting a replica needs no acceptance. If no backup was restored, add --no-restore.",
		Example: "  assayd --config assay.yaml record accept",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := load()
			if err != nil {
				return err
			}
			return node.AcceptDatabase(cmd.Context(), cfg, !noRestore, cmd.OutOrStdout())
		},
	}
	cmd.Flags().BoolVar(&noRestore, "no-restore", false,
		"the database was moved or failed over, so ask for no known parts")
	return cmd
}
