package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/node/backup"
)

func oneBackup(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("%w: got %d arguments: name the backup's file", usage.Err, len(args))
	}
	return nil
}

func backupCommand(load func() (config.Config, error)) *cobra.Command {
	var withoutImages bool
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up a single node's results, models and settings to one file",
		Long: "Write a single node's results, images, recipes, models and settings into a new file. The node can\n" +
			"keep running. Run this command as the node's user. The backup contains keys and certificates, so\n" +
			"let only admins read it.\n\n" +
			"If FILE is -, the backup goes to standard output. A file on the node's own disk is refused if it\n" +
			"would displace images. The command checks the database, the models and the images. If a file is\n" +
			"damaged, the command names it, saves everything else, and exits with status 1.",
		Example: "  assayd --config assay.yaml backup /backup/assay-2026-11-22.tar.zst\n" +
			"  assayd --config assay.yaml backup - | ssh archive 'cat > assay.tar.zst'",
		Args: oneBackup,
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := load()
			if err != nil {
				return err
			}
			if args[0] == "-" {
				return backup.Write(cmd.Context(), cfg.Node.DataDir, cmd.OutOrStdout(), withoutImages)
			}
			if err := backup.WriteFile(cmd.Context(), cfg.Node.DataDir, args[0], withoutImages); err != nil {
				return fmt.Errorf("back up node.data_dir: %w", err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Backed up %s to %s.\n", cfg.Node.DataDir, args[0])
			return nil
		},
	}
	cmd.Flags().BoolVar(&withoutImages, "without-images", false, "leave the images of results out")
	return cmd
}

const restoreWarning = "The interlock refuses parts from before the restore, because they may have failed " +
	"since the backup.\n" +
	"Inspect them again, or free them with 'assay free'.\n\n" +
	"Job orders, model versions, keys and accounts return to their state in the backup, so repeat any\n" +
	"later changes and revocations.\n\n" +
	"A camera may have moved since the backup. Tools that depend on a scale, a colour or grey levels\n" +
	"therefore give UNDETERMINED until a known part confirms them: see 'assay stations confirm --help'.\n\n" +
	"Settings tuned for the old PC, such as threads, memory limit and providers, are not restored."

const (
	ownCamerasNote = "The backup contains the cameras of the node's own agent. To run them, start the node with --cameras,\n" +
		"as 'make run' does."
	otherCamerasNote = "A backup does not contain the cameras.yaml of an agent that runs separately ('assay cameras run'),\n" +
		"so copy that file yourself."
	takeoverNote = "The node connects to no camera, watched folder, I/O module, broker, webhook, MES folder or bucket\n" +
		"until an admin confirms the takeover, and its users and keys may only read and inspect. Check them with\n" +
		"'assay takeover --list', stop the old node, then use the page or run 'assay takeover'."
	takenOverNote = "The takeover is confirmed, so stop the old node before you start this one. All users and keys " +
		"of the backup have their full rights: check them with 'assay users list' and 'assay keys list'."
)

func restoreCommand(load func() (config.Config, error)) *cobra.Command {
	var takeOver bool
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Unpack a backup into an empty node.data_dir",
		Long: "Unpack a backup into node.data_dir, which must be new or empty. Run it as the node's user.\n\n" +
			restoreWarning + "\n\n" + takeoverNote,
		Example: "  assayd --config assay.yaml restore /backup/assay-2026-11-22.tar.zst",
		Args:    oneBackup,
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := load()
			if err != nil {
				return err
			}
			toCopy, err := backup.Restore(cmd.Context(), args[0], cfg.Node.DataDir, takeOver)
			if err != nil {
				return fmt.Errorf("restore node.data_dir: %w", err)
			}
			out := cmd.OutOrStdout()
			fmt.Fprintf(out, "Restored %s to %s. Start the node.\n", args[0], cfg.Node.DataDir)
			fmt.Fprintf(out, "It has the old node's settings from %s, unless your configuration overrides them.\n",
				filepath.Join(cfg.Node.DataDir, config.RestoredFile))
			for _, path := range slices.Sorted(maps.Keys(toCopy)) {
				fmt.Fprintf(out, "A recipe or consumer needs %s: copy %s there.\n", path, toCopy[path])
			}
			if list, err := os.ReadFile(filepath.Join(cfg.Node.DataDir, datadir.DamageFile)); err == nil {
				fmt.Fprintf(out, "These files were already damaged when the backup was made:\n%s", list)
			}
			if backup.HasCameras(cfg.Node.DataDir) {
				fmt.Fprintln(out, ownCamerasNote)
			} else {
				fmt.Fprintln(out, "The backup contains no cameras.")
			}
			lastNote := strings.ReplaceAll(takeoverNote, "\n", " ")
			if takeOver {
				lastNote = takenOverNote
			}
			fmt.Fprintf(out, "%s\n\n%s\n\n%s\n", otherCamerasNote, restoreWarning, lastNote)
			return nil
		},
	}
	cmd.Flags().BoolVar(&takeOver, "takeover", false,
		"confirm that the old node has stopped, so that this node connects to the plant's devices when it starts")
	return cmd
}
