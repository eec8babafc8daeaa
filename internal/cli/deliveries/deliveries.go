package deliveries

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Command returns "assay deliveries".
func Command(a *cli.App) *cobra.Command {
	var consumer, from string
	cmd := &cobra.Command{
		Use:   "deliveries",
		Short: "Show webhooks, brokers and folders, or resend parts (--redeliver)",
		Long: "Show each webhook, broker and folder with its backlog and the messages that it refused.\n" +
			"--redeliver NAME --from TIME resends the parts that had a frame at or after that time; NAME/alarms\n" +
			"resends alarms.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay deliveries\n" +
			"  assay deliveries --redeliver mes --from 2026-11-22T08:00:00Z",
		Args: cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if (consumer == "") != (from == "") {
				return fmt.Errorf("%w: --redeliver and --from require each other: give both", usage.Err)
			}
			conn, err := a.Dial()
			if err != nil {
				return err
			}
			defer conn.Close()
			client := assayv1.NewDeliveryServiceClient(conn)
			ctx, cancel := cli.CallContext(cmd.Context())
			defer cancel()
			if consumer != "" {
				at, err := cli.ParseTime("from", from)
				if err != nil {
					return err
				}
				if _, err := client.Redeliver(ctx, &assayv1.RedeliverRequest{Name: consumer, From: at}); err != nil {
					return a.WrapError("send again", err)
				}
				fmt.Fprintf(a.Out, "Parts since %s are queued for %s again.\n", from, consumer)
				return nil
			}
			resp, err := client.ListDeliveries(ctx, &assayv1.ListDeliveriesRequest{})
			if err != nil {
				return a.WrapError("list deliveries", err)
			}
			return printDeliveries(a, resp)
		},
	}
	cmd.Flags().StringVar(&consumer, "redeliver", "", "send parts to this consumer again")
	cmd.Flags().StringVar(&from, "from", "", "start time of the redelivery, RFC 3339 such as 2026-11-22T08:00:00Z")
	return cmd
}

func printDeliveries(a *cli.App, resp *assayv1.ListDeliveriesResponse) error {
	if a.JSON {
		for _, d := range resp.GetDeliveries() {
			if err := a.PrintProto(d); err != nil {
				return err
			}
		}
		return nil
	}
	if len(resp.GetDeliveries()) == 0 {
		fmt.Fprintln(
			a.Out,
			"No consumer is configured: name one in delivery.webhooks, mqtt, cfx or files: see 'assay settings --help'.",
		)
		return nil
	}
	var cells [][]string
	for _, d := range resp.GetDeliveries() {
		state := "ok"
		switch {
		case d.GetAwaitsTakeover():
			state = "waits for the takeover"
		case d.GetFailingSince() != nil:
			state = fmt.Sprintf("failing since %s: %s", cli.FormatTimestamp(d.GetFailingSince()), d.GetLastError())
		}
		cells = append(cells,
			[]string{d.GetName(), fmt.Sprint(d.GetBacklog()), fmt.Sprint(d.GetRefused()), d.GetUrl(), state})
	}
	err := a.PrintGrid(
		[]cli.Column{
			{Name: "CONSUMER"},
			{Name: "BEHIND"},
			{Name: "REFUSED"},
			{Name: "URL"},
			{Name: "STATE", Width: cli.LastColumnWidth},
		},
		cells,
	)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(resp.GetDeliveries(), (*assayv1.Delivery).GetAwaitsTakeover) {
		fmt.Fprintln(a.Out, "This node was restored from a backup, and sends nothing yet. "+
			"Once the old node has stopped, run 'assay takeover'.")
	}
	for _, d := range resp.GetDeliveries() {
		for _, r := range d.GetLatestRefused() {
			part := r.GetId()
			if r.GetSerial() != "" {
				part = fmt.Sprintf("%s (%s)", cli.Sanitize(r.GetSerial()), part)
			}
			fmt.Fprintf(a.Out, "%s refused part %s, revision %d, at %s: %s\n",
				d.GetName(), part, r.GetRevision(), cli.FormatTimestamp(r.GetAt()), cli.Sanitize(r.GetError()))
			if r.GetAnswer() != "" {
				fmt.Fprintf(a.Out, "  Its answer began: %s\n", cli.Sanitize(r.GetAnswer()))
			}
		}
	}
	return nil
}
