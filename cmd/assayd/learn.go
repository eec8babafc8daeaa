package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func learnCommand(load func() (config.Config, error)) *cobra.Command {
	var activate, acceptOutliers bool
	cmd := &cobra.Command{
		Use:   "learn NAME",
		Short: "Make the next version of a taught model from operator decisions",
		Long: "Ask the running node to make the next version of a taught model from operator decisions, and to\n" +
			"compare it with the active one on held-out decisions. It is proposed only if it is better and passes\n" +
			"no confirmed defect that is found today. Run this as the node's user, with the node's configuration.\n\n" +
			"Exit status: 0 whether or not a version is proposed, 1 an error, 2 wrong usage.",
		Example: "  assayd learn bottle\n" +
			"  assayd --config assay.yaml learn bottle --activate",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return fmt.Errorf("%w: got %d arguments: give the name of a taught model", usage.Err, len(args))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := load()
			if err != nil {
				return err
			}
			return runLearn(cmd.Context(), cmd.OutOrStdout(), cfg, args[0], activate, acceptOutliers)
		},
	}
	cmd.Flags().BoolVar(&activate, "activate", false, "activate the new version if it is proposed")
	cmd.Flags().
		BoolVar(&acceptOutliers, "accept-outliers", false, "with --activate: also if it learned outliers as good")
	return cmd
}

// workerCommand is what a node starts for training.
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

func runLearn(ctx context.Context, out io.Writer, cfg config.Config, name string, activate, acceptOutliers bool) error {
	address := cfg.Listen.GRPC
	socket := filepath.Join(cfg.Node.DataDir, "control.sock")
	if _, err := os.Stat(socket); err == nil {
		address = "unix:" + socket
	}
	conn, err := proto.Connect(address)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := assayv1.NewNodeServiceClient(conn).GetStatus(ctx, &assayv1.GetStatusRequest{}); err != nil {
		return fmt.Errorf("no node answers at %s (%s): start it, and run this as its user with its --config",
			address, status.Convert(err).Message())
	}
	client := assayv1.NewProductServiceClient(conn)
	by := cmp.Or(os.Getenv("USER"), "assayd learn")
	fmt.Fprintf(out, "Learning from the decisions on %s ...\n", name)
	resp, err := client.Learn(ctx, &assayv1.LearnRequest{Name: name, By: by})
	if err != nil {
		return errors.New(status.Convert(err).Message())
	}
	r := resp.GetReport()
	printReport(out, r)
	switch {
	case r.GetVersion() == "":
		fmt.Fprintf(out, "Version %s stays active.\n", r.GetBase())
	case !activate:
		fmt.Fprintln(out, "Activate it under Products on the node's page, or run this again with --activate.")
	case len(r.GetOutliers()) > 0 && !acceptOutliers:
		return fmt.Errorf(
			"version %s learned outliers and was not activated: check them under Products on the node's page, "+
				"then activate it there or add --accept-outliers",
			r.GetVersion(),
		)
	default:
		req := &assayv1.ActivateProposalRequest{
			Name:    name,
			Version: r.GetVersion(),
			By:      by,
		}
		if _, err := client.ActivateProposal(ctx, req); err != nil {
			return errors.New(status.Convert(err).Message())
		}
		fmt.Fprintf(out, "Version %s is active. 'assay models rollback %s' goes back.\n", r.GetVersion(), name)
	}
	return nil
}

func printReport(out io.Writer, r *assayv1.LearningReport) {
	outcome := inspection.LearningOutcome(proto.EnumName(r.GetOutcome()))
	if r.GetDisputed()+r.GetUnusable()+r.GetRetracted() > 0 {
		fmt.Fprintf(out, "Not used: %d disputed, %d without a usable image, %d retracted.\n",
			r.GetDisputed(), r.GetUnusable(), r.GetRetracted())
	}
	if outcome != inspection.OutcomeTooFew {
		printComparison(out, r)
	}
	switch outcome {
	case inspection.OutcomeTooFew:
		fmt.Fprintln(out, "Too few decisions. Decide on at least two good parts: one to learn, and one to test on.")
	case inspection.OutcomeBetter:
		fmt.Fprintf(out, "Version %s is proposed: it is better.\n", r.GetVersion())
	case inspection.OutcomeCorrected:
		fmt.Fprintf(out, "Version %s is proposed: it drops retracted decisions.\n", r.GetVersion())
	case inspection.OutcomeNotBetter:
		fmt.Fprintln(out, "Not proposed: it is not better.")
	case inspection.OutcomeLosesDefects:
		fmt.Fprintf(
			out,
			"Not proposed: these confirmed defects would pass. Was a part like them marked as good?\n  %s\n",
			strings.Join(r.GetLost(), "\n  "),
		)
	}
	if len(r.GetOutliers()) > 0 {
		fmt.Fprintf(out, "Warning: these results are unlike most training images, and frames like them would pass.\n"+
			"If one shows an empty fixture or a bad part, withdraw its decision and learn again:\n  %s\n",
			strings.Join(r.GetOutliers(), "\n  "))
	}
	if outcome.Proposed() && r.GetCandidate().GetFound() == 0 {
		fmt.Fprintln(
			out,
			"Warning: no confirmed defect was found, so nothing shows that it finds defects. Try a known bad part.",
		)
	}
}

func printComparison(out io.Writer, r *assayv1.LearningReport) {
	fmt.Fprintf(out, "Learned %d good and %d defective frames, decided by %s.\n\n",
		r.GetAdded().GetGood(), r.GetAdded().GetDefective(), cmp.Or(strings.Join(r.GetOperators(), ", "), "nobody"))
	w := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	a := r.GetActive()
	c := r.GetCandidate()
	row := func(what string, active, candidate, of int32) {
		fmt.Fprintf(w, "%s\t%d of %d\t%d of %d\n", what, active, of, candidate, of)
	}
	fmt.Fprintf(w, "\tVERSION %s\tCANDIDATE\n", r.GetBase())
	row("false calls on held-out good parts", a.GetFalseCalls(), c.GetFalseCalls(), r.GetHeldOut().GetGood())
	row("held-out defects missed", a.GetMissed(), c.GetMissed(), r.GetHeldOut().GetDefective())
	row("all confirmed defects found", a.GetFound(), c.GetFound(), r.GetConfirmed())
	row("calls on parts that had passed", a.GetPassedCalled(), c.GetPassedCalled(), r.GetPassed())
	if r.GetPassed() > 0 {
		fmt.Fprintf(w, "estimated false-call rate\t%.0f %%\t%.0f %%\n", 100*a.GetCallRate(), 100*c.GetCallRate())
	}
	fmt.Fprintln(w)
	_ = w.Flush()
}
