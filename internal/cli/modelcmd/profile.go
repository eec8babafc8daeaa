package modelcmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/durationpb"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"

	"github.com/assay-vision/assay/internal/cli"
)

func profileCommand(a *cli.App) *cobra.Command {
	measure := false
	cmd := &cobra.Command{
		Use:   "profile name[@version]",
		Short: "Show a model's performance profile and execution plan on the node",
		Args:  cli.Args(1, 1, "one model"),
		RunE: func(cmd *cobra.Command, args []string) error {
			conn, err := a.Dial()
			if err != nil {
				return err
			}
			defer conn.Close()
			// Use a long timeout, because the node may have to load and profile the model.
			ctx, cancel := context.WithTimeout(cmd.Context(), activationTimeout)
			defer cancel()
			name, ver, _ := strings.Cut(args[0], "@")
			p, err := assayv1.NewModelServiceClient(conn).
				ProfileModel(ctx, &assayv1.ProfileModelRequest{
					Name:    name,
					Version: ver,
					Measure: measure,
				})
			if err != nil {
				return a.WrapError("profile model "+args[0], err)
			}
			if a.JSON {
				return a.PrintProto(p)
			}
			return printProfile(a, p)
		},
	}
	cmd.Flags().BoolVar(&measure, "measure", false, "measure again even if a profile exists")
	return cmd
}

func printProfile(a *cli.App, p *assayv1.ProfileModelResponse) error {
	err := a.PrintTable("GRAPH\tTHREADS\tCALLERS\tBATCH\tMEDIAN\tP99\tIMAGES/S\tRUNS\tCHOSEN", func(w io.Writer) {
		for _, q := range p.GetPoints() {
			fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%s\t%s\t%.1f\t%d\t%s\n", q.GetVariant(), q.GetThreads(), q.GetConcurrency(),
				q.GetBatch(), formatMillis(q.GetMedian()), formatMillis(q.GetP99()), q.GetSamplesPerSecond(),
				q.GetRuns(), selectedFor(p, q))
		}
	})
	if err != nil {
		return err
	}
	how := "measured now"
	if p.GetCached() {
		how = "kept from an earlier start or version"
	}
	fmt.Fprintf(a.Out, "\n%s@%s on %s, measured %s in %s, %s\n", p.GetModel().GetName(), p.GetModel().GetVersion(),
		p.GetDevice(), cli.FormatTime(p.GetMeasured().AsTime()), p.GetElapsed().AsDuration().Round(time.Millisecond),
		how)
	switch {
	case p.GetIdle() == nil && !p.GetComplete():
		fmt.Fprintln(a.Out, "idle: a single frame also runs on one thread; intra-op parallelism was not measured")
	case p.GetIdle() == nil:
		fmt.Fprintln(a.Out,
			"idle: a single frame also runs on one thread; intra-op parallelism gains less than 10 percent")
	}
	for _, refused := range p.GetRejectedVariants() {
		fmt.Fprintln(a.Out, "WARNING:", refused)
	}
	if !p.GetComplete() {
		fmt.Fprintln(
			a.Out,
			"incomplete: too little time or too few threads, so this profile is not cached; "+
				"measure again when the node is less busy",
		)
	}
	switch {
	case !p.GetLoaded():
		fmt.Fprintln(a.Out, "now: not loaded by this plan")
		return nil
	case p.GetReloadPending():
		fmt.Fprintln(a.Out, "now: this plan takes effect when the model is next loaded")
	}
	printRunEstimate(a, "one thread", p.GetSingleThreaded())
	printRunEstimate(a, "all threads", p.GetMultiThreaded())
	if p.GetDrifted() {
		fmt.Fprintf(a.Out, "DRIFT: its runs take %.2f times what was measured\n", p.GetDriftRatio())
	}
	return nil
}

func printRunEstimate(a *cli.App, by string, e *assayv1.RunEstimate) {
	if e.GetRuns() > 0 {
		fmt.Fprintf(a.Out, "now by %s: %d runs, mean %s, p99 %s\n",
			by, e.GetRuns(), formatMillis(e.GetMean()), formatMillis(e.GetP99()))
	}
}

// selectedFor returns a label that says what the node chose configuration q for. "throughput" means for running under
// load, and "idle" for single frames. The label may list both, or be "-" for neither.
func selectedFor(p *assayv1.ProfileModelResponse, q *assayv1.ProfilePoint) string {
	same := func(o *assayv1.ProfilePoint) bool {
		return o != nil && o.GetVariant() == q.GetVariant() && o.GetThreads() == q.GetThreads() &&
			o.GetConcurrency() == q.GetConcurrency() &&
			o.GetBatch() == q.GetBatch()
	}
	var as []string
	if same(p.GetThroughput()) {
		as = append(as, "throughput")
	}
	if same(p.GetIdle()) {
		as = append(as, "idle")
	}
	return cli.OrDash(strings.Join(as, ", "))
}

func formatMillis(d *durationpb.Duration) string {
	return fmt.Sprintf("%.2f ms", d.AsDuration().Seconds()*1e3)
}
