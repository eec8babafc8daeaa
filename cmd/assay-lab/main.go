// Command assay-lab runs Assay's larger demos: inspecting assembled parts, running a cluster, and connecting a
// production line to a manufacturing execution system (MES). It is left out of Assay's packages, because it launches
// PostgreSQL, mosquitto and RabbitMQ and simulates machines.
package main

import (
	"context"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/cli/usage"
)

// version is set by the linker.
var version = "dev"

func main() {
	os.Exit(cli.Execute(newRoot()))
}

func newRoot() *cobra.Command {
	a := cli.NewApp(version)
	root := &cobra.Command{
		Use:   "assay-lab",
		Short: "Run the large demos of Assay on this machine",
		Long: "Run the large demos of Assay on this machine. They start the assayd beside this program.\n" +
			"For a first look, run 'assay demo' instead.\n\n" + exitStatusHelp,
		Example: "  assay-lab cluster\n" +
			"  assay-lab mes --dir my-demo --stay 600",
		Version:       version,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          usage.Mistyped,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	usage.CheckFlags(root)
	root.AddCommand(cameraCommand(a), databaseCommand(a))
	root.AddCommand(assemblyCommand(a), clusterCommand(a), mesCommand(a))
	return root
}

const exitStatusHelp = "Exit status: 0 success, 1 an error, 2 wrong usage, 3 a check of the demo failed."

func assemblyCommand(a *cli.App) *cobra.Command {
	var seed uint64
	var textModel string
	run := func(ctx context.Context, a *cli.App, o demo.Options) error {
		return runAssembly(ctx, a, o, seed, textModel)
	}
	cmd := demoCommand(a, &demo.Options{}, run, &cobra.Command{
		Use:   "assembly",
		Short: "Teach and inspect assemblies at any angle: four screws, a seal, a surface, a bore and a Data Matrix",
		Long: "Draw pump housings at any angle, teach a recipe's tools from some, and inspect others. The demo\n" +
			"checks that each fault gets FAIL in the right region, and that serials come from the images.\n\n" +
			exitStatusHelp,
	})
	cmd.Flags().Uint64Var(&seed, "seed", 1, "selects the parts, both for teaching and for the lot")
	cmd.Flags().StringVar(&textModel, "text-model", "", "folder of PP-OCR's recogniser, to verify the printed lot too")
	return cmd
}

func clusterCommand(a *cli.App) *cobra.Command {
	var o demo.Options
	cmd := demoCommand(a, &o, runCluster, &cobra.Command{
		Use:   "cluster",
		Short: "Show how a fast node and two slow nodes share the work, and lose nothing when one is killed",
		Long: "Start PostgreSQL and three nodes, send boards from one camera, and kill the node that the camera\n" +
			"is connected to. The demo then checks that each frame is recorded exactly once. On a desktop, it\n" +
			"opens the page System > Nodes in a browser, where you can watch the load move.\n\n" + exitStatusHelp,
	})
	cmd.Flags().IntVar(&o.Boards, "boards", clusterBoards, "boards to send")
	return cmd
}

func mesCommand(a *cli.App) *cobra.Command {
	return demoCommand(a, &demo.Options{}, runMES, &cobra.Command{
		Use:   "mes",
		Short: "Show one line with Hermes, a PLC, MQTT, IPC-CFX, files, a webhook and an alarm",
		Long: "Run boards through two stations, and check what each connected system receives. MQTT needs\n" +
			"mosquitto and IPC-CFX needs RabbitMQ; each is left out if it is not installed.\n\n" + exitStatusHelp,
	})
}

// reportLongWaits returns a callback that prints what a node is waiting for. It stays silent for the first 10 s, to
// hide the routine steps of loading each model.
func reportLongWaits() func(what string) {
	start := time.Now()
	return func(what string) {
		if time.Since(start) > 10*time.Second {
			demo.ReportWaiting(what)
		}
	}
}

// demoCommand makes cmd run a demo, and gives it the flags that all demos have.
func demoCommand(a *cli.App, o *demo.Options, run demo.Func, cmd *cobra.Command) *cobra.Command {
	cmd.Args = cli.Args(0, 0, "none")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return demo.Run(cmd, a, *o, run)
	}
	o.Register(cmd.Flags())
	return cmd
}

// assayPath returns the path of the assay program, for use in the example commands that the demos print.
func assayPath() string { return usage.Sibling(cli.ProgramPath(), "assay") }
