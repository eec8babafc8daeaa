package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
)

func recordCommand(load func() (config.Config, error)) *cobra.Command {
	var without []string
	imp := &cobra.Command{
		Use:   "import DIRECTORY...",
		Short: "Merge SQLite data directories into the database of record.url",
		Long: "Merge SQLite data directories into the database of record.url: " +
			"results, dispositions, recipe revisions, job orders\n" +
			"and keys. Images are copied into node.data_dir, so stop this node first, and run the command as its user.\n" +
			"The directories stay as they are. The command may be repeated.",
		Example: "  assayd --config assay.yaml record import /var/lib/assay-old",
		RunE: func(cmd *cobra.Command, dirs []string) error {
			if len(dirs)+len(without) == 0 {
				return fmt.Errorf("%w: got no argument: name the old data directory", errUsage)
			}
			cfg, err := load()
			if err != nil {
				return err
			}
			return node.Import(cmd.Context(), cfg, dirs, without, cmd.OutOrStdout())
		},
	}
	imp.Flags().StringArrayVar(&without, "without", nil,
		"a former `NODE` whose directory is lost: imported parts may then pass, although it may have failed them")
	record := &cobra.Command{
		Use:   "record",
		Short: "Work with the shared database",
		RunE: func(*cobra.Command, []string) error {
			return fmt.Errorf("%w: use 'record import DIRECTORY'", errUsage)
		},
	}
	record.AddCommand(imp)
	return record
}
