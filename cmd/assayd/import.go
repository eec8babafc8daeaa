package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
)

func recordCommand(load func() (config.Config, error)) *cobra.Command {
	imp := &cobra.Command{
		Use:   "import DIRECTORY",
		Short: "Copy a SQLite data directory into the empty database of record.url",
		Long: "Copy the whole record of a SQLite data directory into the database of record.url. " +
			"No node may have used that\n" +
			"database yet. Images are copied into node.data_dir, so stop this node first, " +
			"and run the command as its user.\n" +
			"The directory stays as it is. After an error nothing is imported, and the command may be repeated.",
		Example: "  assayd --config assay.yaml record import /var/lib/assay-old",
		RunE: func(cmd *cobra.Command, dirs []string) error {
			if len(dirs) != 1 {
				return fmt.Errorf("%w: got %d arguments: name the one old data directory", usage.Err, len(dirs))
			}
			cfg, err := load()
			if err != nil {
				return err
			}
			return node.Import(cmd.Context(), cfg, dirs[0], cmd.OutOrStdout())
		},
	}
	record := &cobra.Command{
		Use:   "record",
		Short: "Work with the shared database",
		RunE: func(*cobra.Command, []string) error {
			return fmt.Errorf("%w: use 'record import DIRECTORY' or 'record accept'", usage.Err)
		},
	}
	record.AddCommand(imp, acceptCommand(load))
	return record
}
