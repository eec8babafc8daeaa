package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
)

func oneDirectory(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("%w: got %d arguments: name the backup's directory", usage.Err, len(args))
	}
	return nil
}

func backupCommand(load func() (config.Config, error)) *cobra.Command {
	return &cobra.Command{
		Use:   "backup DIRECTORY",
		Short: "Copy node.data_dir into a new directory, also while the node runs",
		Long: "Copy node.data_dir into a new or empty directory, also while the node runs.\n" +
			"Run it as the node's user. The backup holds keys and certificates: only admins may read it.",
		Example: "  assayd --config assay.yaml backup /backup/assay-2026-11-22",
		Args:    oneDirectory,
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := load()
			if err != nil {
				return err
			}
			if err := node.Backup(cmd.Context(), cfg, args[0]); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(),
				"Backed up %s to %s.\nBack up the configuration and models.dir separately.\n",
				cfg.Node.DataDir, args[0])
			return nil
		},
	}
}

const restoreWarning = "Parts that were measured before may have failed since the backup:\n" +
	"they need a new measurement, or 'assay release'.\n" +
	"Job orders, model versions, keys and accounts are those of the backup:\n" +
	"repeat later changes and revocations."

func restoreCommand(load func() (config.Config, error)) *cobra.Command {
	return &cobra.Command{
		Use:   "restore DIRECTORY",
		Short: "Copy a backup into an empty node.data_dir",
		Long: "Copy a backup into node.data_dir, which must be new or empty. Run it as the node's user.\n\n" +
			restoreWarning,
		Example: "  assayd --config assay.yaml restore /backup/assay-2026-11-22",
		Args:    oneDirectory,
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := load()
			if err != nil {
				return err
			}
			if err := node.Restore(cmd.Context(), cfg, args[0]); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Restored %s to %s. Start the node.\n%s\n",
				args[0], cfg.Node.DataDir, restoreWarning)
			return nil
		},
	}
}
