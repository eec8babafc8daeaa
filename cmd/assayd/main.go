// Command assayd is an Assay node: it takes frames over gRPC, judges them, records the results and answers queries.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
	"github.com/assay-vision/assay/internal/teach/worker"
)

// version is set by the linker.
var version = "dev"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), stopSignals()...)
	defer stop()
	switch cmd, err := newRoot().ExecuteContextC(ctx); {
	case errors.Is(err, usage.Err):
		fmt.Fprintln(os.Stderr, usage.Explain(cmd, err))
		os.Exit(2)
	case err != nil:
		fmt.Fprintln(os.Stderr, "assayd:", err)
		os.Exit(1)
	}
}

// stopSignals returns the signals that make the node shut down gracefully. SIGHUP is left out if the process already
// ignores it, for example under nohup.
func stopSignals() []os.Signal {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}

func noArgs(cmd *cobra.Command, args []string) error {
	if err := usage.Mistyped(cmd, args); err != nil {
		return err
	}
	if len(args) > 0 {
		return fmt.Errorf("%w: unknown argument %q", usage.Err, args[0])
	}
	return nil
}

func newRoot() *cobra.Command {
	var path, camerasDir string
	var set []string
	load := func() (config.Config, error) {
		return config.Load(path, os.Environ(), set)
	}
	root := &cobra.Command{
		Use:   "assayd",
		Short: "Run an Assay node",
		Long: usage.Introduction +
			"Run an Assay node. Without --config, it uses the default settings and the built-in models. On\n" +
			"SIGTERM, SIGINT or SIGHUP, the node first judges, records and answers the frames that it has\n" +
			"accepted. Its cameras then fail over to other nodes.\n\n" +
			"To send images, see results or manage recipes, use the program assay (see 'assay --help').",
		Version:       version,
		Args:          noArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := config.LoadToRun(path, os.Environ(), set)
			if err != nil {
				return err
			}
			return node.Run(cmd.Context(), cfg, version, camerasDir, cfg.Log.Logger(os.Stderr))
		},
	}
	usage.CheckFlags(root)
	usage.AddDescribe(root)
	root.PersistentFlags().StringVarP(&path, "config", "c", "", "configuration file (YAML)")
	root.PersistentFlags().
		StringArrayVar(&set, "set", nil, "override one key, such as --set listen.grpc=127.0.0.1:7070; may be repeated")
	root.Flags().StringVar(&camerasDir, "cameras", "",
		"also run a camera agent, which keeps its cameras.yaml and its watched folders in this folder")
	usage.Group(root, "Set up", configCommand(load), devicesCommand(load), runtimeCommand(load))
	usage.Group(root, "Models", goldenCommand(load))
	usage.Group(root, "Backup", backupCommand(load), restoreCommand(load))
	usage.Group(root, "Cluster", initCommand(&path, &set), joinCommand(&path, &set), recordCommand(load))
	root.AddCommand(workerCommand())
	usage.AddAliases(root)
	return root
}

func configCommand(load func() (config.Config, error)) *cobra.Command {
	return &cobra.Command{
		Use:   "config",
		Short: "Print the effective configuration with a description of each setting",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := load()
			if err != nil {
				return err
			}
			return cfg.Print(cmd.OutOrStdout())
		},
	}
}

// workerCommand returns the hidden command that a node runs as its training subprocess.
func workerCommand() *cobra.Command {
	return &cobra.Command{
		Use:    worker.Argument,
		Hidden: true,
		Args:   noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return worker.Serve(cmd.Context(), os.Stdin, os.Stdout)
		},
	}
}
