package main

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/bench"
	"github.com/assay-vision/assay/internal/cli/cameras"
	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/cli/usage"
)

var errUsage = usage.Err

// app carries the commands of this package.
type app struct{ cli.App }

func newRoot() *cobra.Command {
	a := &app{cli.App{
		Out:     os.Stdout,
		Width:   cli.TerminalWidth(os.Stdout),
		Program: cli.Self(),
		Version: version,
	}}
	root := &cobra.Command{
		Use:   "assay",
		Short: "Send images to an Assay node, query its results and administer it",
		Long: "Send images to an Assay node, query its results and administer it.\n\n" +
			"Exit status: 0 success, 1 an error, 2 wrong usage, 3 a check failed (a frame without a recorded\n" +
			"model verdict, a part that may not pass, a node that is not ready, too few defects found in the\n" +
			"demo).",
		Example: "  assay demo --dir my-demo --stay 600                       # try it: " +
			"a node, boards, verdicts, a recipe to copy\n\n" +
			"  assayd --set recipes.dir=my-recipes &                     # 1. start a node\n" +
			"  assay status && assay recipes                             # 2. see that it is ready\n" +
			"  assay stream --recipe my-product my-pictures/             # 3. send images to it\n" +
			"  assay results --verdict FAIL,REVIEW,UNDETERMINED          # 4. see what is not good, and why\n" +
			"  assay results 208f21b5ff2d93c47320dc96cf64a647            # 5. one result with its evidence",
		Version:       version,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          usage.Mistyped,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	var credential string
	root.PersistentFlags().StringVar(&a.Addr, "addr", cli.DefaultAddr, "the node's gRPC address")
	root.PersistentFlags().
		StringVar(&credential, "as", "", "credential file from 'assay keys create' (default: $ASSAY_CREDENTIAL)")
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		return a.ChooseNode(cmd, credential)
	}
	root.PersistentFlags().BoolVar(&a.JSON, "json", false, "print JSON, one object per line, for scripts")
	usage.CheckFlags(root)
	a.addCommands(root)
	a.completeNames(root)
	return root
}

// addCommands groups the commands by what the reader of --help wants to do.
func (a *app) addCommands(root *cobra.Command) {
	group := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, c := range commands {
			c.GroupID = title
			root.AddCommand(c)
		}
	}
	group(
		"See results",
		a.resultsCommand(),
		a.partsCommand(),
		a.interlockCommand(),
		a.exportCommand(),
		a.alarmsCommand(),
	)
	group("Operate", a.statusCommand(), a.clusterCommand(), a.streamCommand(), a.jobCommand(), a.releaseCommand(),
		a.deliveriesCommand(), cameras.Command(&a.App), a.hermesCommand())
	group(
		"Models and recipes",
		a.modelsCommand(),
		a.recipesCommand(),
		a.thresholdsCommand(),
		a.templateCommand(),
		a.evalCommand(),
	)
	group("Access", a.keysCommand(), a.usersCommand(), a.certsCommand())
	shown := demo.Commands{Receive: receive, DrawResult: a.drawResult}
	group("Try it", demo.Command(&a.App, shown), a.renderCommand(), bench.Command(&a.App), a.receiveCommand())
	root.AddCommand(versionCommand())
}

// exitStatusHelp documents the exit status of commands without a check.
const exitStatusHelp = "Exit status: 0 success, 1 an error, 2 wrong usage."

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print this program's version",
		Args:  cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "assay", version)
			return err
		},
	}
}

// with calls one service of the node; doing prefixes its errors.
func with[Client any](
	a *app,
	cmd *cobra.Command,
	doing string,
	client func(grpc.ClientConnInterface) Client,
	call func(context.Context, Client) error,
) error {
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := cli.CallContext(cmd.Context())
	defer cancel()
	if err := call(ctx, client(conn)); err != nil {
		return a.Explain(doing, err)
	}
	return nil
}
