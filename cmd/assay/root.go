package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/admin"
	"github.com/assay-vision/assay/internal/cli/bench"
	"github.com/assay-vision/assay/internal/cli/cameras"
	"github.com/assay-vision/assay/internal/cli/challenges"
	"github.com/assay-vision/assay/internal/cli/collectioncmd"
	"github.com/assay-vision/assay/internal/cli/completion"
	"github.com/assay-vision/assay/internal/cli/containments"
	"github.com/assay-vision/assay/internal/cli/deliveries"
	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/cli/evalcmd"
	"github.com/assay-vision/assay/internal/cli/hermescmd"
	"github.com/assay-vision/assay/internal/cli/modelcmd"
	"github.com/assay-vision/assay/internal/cli/parts"
	"github.com/assay-vision/assay/internal/cli/recipes"
	"github.com/assay-vision/assay/internal/cli/replays"
	"github.com/assay-vision/assay/internal/cli/results"
	"github.com/assay-vision/assay/internal/cli/settingscmd"
	"github.com/assay-vision/assay/internal/cli/stations"
	"github.com/assay-vision/assay/internal/cli/status"
	"github.com/assay-vision/assay/internal/cli/stream"
	"github.com/assay-vision/assay/internal/cli/usage"
)

func newRoot(completionTimeout time.Duration) *cobra.Command {
	a := cli.NewApp(version)
	root := &cobra.Command{
		Use:   "assay",
		Short: "Send images to an Assay node, query its results and administer it",
		Long: usage.Introduction +
			"assay is the client: it sends images to a running node, queries its results and administers it.\n" +
			"The node itself is the program assayd, which has these commands (see 'assayd --help'):\n\n" +
			"  Models    golden\n" +
			"  Set up    config, devices, runtime\n" +
			"  Backup    backup, restore\n" +
			"  Cluster   init, join, record\n\n" +
			"Exit status: 0 success, 1 an error, 2 wrong usage, 3 a check failed (a frame without a recorded\n" +
			"model verdict, a part that may not pass, a node that is not ready, too few defects found in the\n" +
			"demo).",
		Example: "  assay demo --dir my-demo --stay 600                       # try it: " +
			"a node, boards, verdicts, a recipe to copy\n\n" +
			"  assayd                                                    # 1. start a node\n" +
			"  assay teach --name my-product --release good-parts/       # 2. teach it a product\n" +
			"  assay stream --recipe my-product my-images/               # 3. send images to it\n" +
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
	usage.AddDescribe(root)
	addCommands(a, root)
	usage.AddAliases(root)
	completion.Register(a, root, completionTimeout)
	return root
}

// addCommands adds the subcommands to root. They are grouped by task in the output of --help.
func addCommands(a *cli.App, root *cobra.Command) {
	usage.Group(root, "See results",
		results.Command(a),
		parts.Command(a),
		parts.InterlockCommand(a),
		results.ExportCommand(a),
		status.AlarmsCommand(a),
	)
	usage.Group(root, "Operate",
		status.Command(a),
		admin.ClusterCommand(a),
		settingscmd.Command(a),
		stream.Command(a),
		parts.JobCommand(a),
		stations.Command(a),
		challenges.Command(a),
		containments.Command(a),
		admin.TakeoverCommand(a),
		parts.FreeCommand(a),
		deliveries.Command(a),
		cameras.Command(a),
		hermescmd.Command(a),
	)
	usage.Group(root, "Models and recipes",
		collectioncmd.TeachCommand(a),
		modelcmd.Command(a),
		recipes.Command(a),
		recipes.DraftsCommand(a),
		recipes.ProductsCommand(a),
		collectioncmd.Command(a),
		recipes.ThresholdsCommand(a),
		recipes.TemplateCommand(a),
		replays.Command(a),
		evalcmd.Command(a),
	)
	usage.Group(root, "Access",
		admin.KeysCommand(a),
		admin.UsersCommand(a),
		admin.CertsCommand(a),
		admin.AuditCommand(a),
	)
	usage.Group(root, "Try it",
		demo.Command(a),
		evalcmd.RenderCommand(a),
		bench.Command(a),
		deliveries.ReceiveCommand(a),
	)
	root.AddCommand(versionCommand())
}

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
