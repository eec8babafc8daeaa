package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (a *app) deliveriesCommand() *cobra.Command {
	var replay, from string
	cmd := &cobra.Command{
		Use:   "deliveries",
		Short: "Show webhooks, brokers and folders, or resend parts (--replay)",
		Long: "Show each webhook, broker and folder with its backlog and rejected parts. --replay NAME --from\n" +
			"TIME resends the parts that had a frame at or after that time; NAME/alarms resends alarms.\n\n" + exitStatusHelp,
		Example: "  assay deliveries\n  assay deliveries --replay mes --from 2026-11-22T08:00:00Z",
		Args:    cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if (replay == "") != (from == "") {
				return fmt.Errorf("%w: --replay and --from require each other: give both", errUsage)
			}
			conn, err := a.Dial()
			if err != nil {
				return err
			}
			defer conn.Close()
			client := assayv1.NewPartServiceClient(conn)
			ctx, cancel := cli.CallContext(cmd.Context())
			defer cancel()
			if replay != "" {
				at, err := parseTime("from", from)
				if err != nil {
					return err
				}
				if _, err := client.Replay(ctx, &assayv1.ReplayRequest{Name: replay, From: at}); err != nil {
					return a.Explain("send again", err)
				}
				fmt.Fprintf(a.Out, "Parts since %s are sent to %s again.\n", from, replay)
				return nil
			}
			resp, err := client.ListDeliveries(ctx, &assayv1.ListDeliveriesRequest{})
			if err != nil {
				return a.Explain("list deliveries", err)
			}
			return a.listDeliveries(resp)
		},
	}
	cmd.Flags().StringVar(&replay, "replay", "", "send parts to this consumer again")
	cmd.Flags().StringVar(&from, "from", "", "start time of the replay, RFC 3339 such as 2026-11-22T08:00:00Z")
	return cmd
}

func (a *app) listDeliveries(resp *assayv1.ListDeliveriesResponse) error {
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
			"No consumer is configured: name one in delivery.webhooks, mqtt, cfx or files of the node's configuration.",
		)
		return nil
	}
	var cells [][]string
	for _, d := range resp.GetDeliveries() {
		state := "ok"
		if d.GetFailingSince() != nil {
			state = fmt.Sprintf("failing since %s: %s", timeOf(d.GetFailingSince()), d.GetLastError())
		}
		cells = append(
			cells,
			[]string{d.GetName(), fmt.Sprint(d.GetBehind()), fmt.Sprint(d.GetRefused()), d.GetUrl(), state},
		)
	}
	if err := a.PrintGrid(
		[]cli.Column{
			{Name: "CONSUMER"},
			{Name: "BEHIND"},
			{Name: "REFUSED"},
			{Name: "URL"},
			{Name: "STATE", Width: cli.LastColumn},
		},
		cells,
	); err != nil {
		return err
	}
	for _, d := range resp.GetDeliveries() {
		for _, r := range d.GetLatestRefused() {
			fmt.Fprintf(
				a.Out,
				"%s refused part %s, revision %d, at %s: %s\n",
				d.GetName(),
				r.GetId(),
				r.GetRevision(),
				timeOf(r.GetAt()),
				cli.Plain(r.GetError()),
			)
		}
	}
	return nil
}

// maxEvent bounds what a receiver reads of one message.
const maxEvent = 4 << 20

func (a *app) receiveCommand() *cobra.Command {
	var file, listen string
	cmd := &cobra.Command{
		Use:   "receive --secret-file FILE",
		Short: "Run a test receiver for webhooks",
		Long: "Run a test receiver for delivery.webhooks until Ctrl-C. It verifies each message's signature with\n" +
			"the secret file, and prints one line per message.",
		Example: "  (umask 077; openssl rand -base64 32 > mes.secret)\n" +
			"  assay receive --secret-file mes.secret &\n" +
			"  assayd --set 'delivery.webhooks=[{name: mes, url: \"http://127.0.0.1:7073/\", secret_file: mes.secret}]'",
		Args: cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" {
				return fmt.Errorf("%w: --secret-file is required: give the webhook's secret_file", errUsage)
			}
			text, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			secrets, err := proto.ParseSecrets(text)
			if err != nil {
				return fmt.Errorf("%s: %w", file, err)
			}
			var lc net.ListenConfig
			lis, err := lc.Listen(cmd.Context(), "tcp", listen)
			if err != nil {
				return fmt.Errorf("--listen: %w", err)
			}
			return receive(cmd.Context(), lis, secrets, a.received, a.receivedAlarm)
		},
	}
	cmd.Flags().StringVar(&file, "secret-file", "", "file with the webhook's secrets, one per line")
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:7073", "host:port to listen on")
	return cmd
}

// received prints a message.
func (a *app) received(id string, p *assayv1.Part) error {
	if a.JSON {
		return a.PrintProto(p)
	}
	_, err := fmt.Fprintf(
		a.Out,
		"%s  %s %s  %s/%s run %d: %s\n",
		id,
		cli.Dash(cli.Plain(p.GetSerial())),
		verdictName(p.GetVerdict()),
		p.GetLine(),
		p.GetStation(),
		p.GetRun(),
		viewsOf(p),
	)
	return err
}

// receivedAlarm prints an alarm event.
func (a *app) receivedAlarm(m *assayv1.Alarm) error {
	if a.JSON {
		return a.PrintProto(m)
	}
	_, err := fmt.Fprintf(
		a.Out,
		"%s  alarm %s %s  %s/%s: %s\n",
		m.GetId(),
		m.GetKind(),
		m.GetState(),
		cli.Dash(m.GetLine()),
		cli.Dash(m.GetStation()),
		cli.Plain(m.GetMessage()),
	)
	return err
}

// receive serves signed webhooks until ctx ends. If take or alarm fails, the node resends the message.
func receive(
	ctx context.Context,
	lis net.Listener,
	secrets [][]byte,
	take func(id string, p *assayv1.Part) error,
	alarm func(*assayv1.Alarm) error,
) error {
	srv := &http.Server{
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       time.Minute,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxEvent))
			if err == nil {
				err = proto.VerifyWebhook(secrets, r.Header, time.Now(), body)
			}
			if err != nil {
				fmt.Fprintln(os.Stderr, "assay: rejected a message:", err)
				// the node retries, so the secret can still be corrected
				http.Error(w, err.Error(), http.StatusUnauthorized)
				return
			}
			read := protojson.UnmarshalOptions{DiscardUnknown: true}
			p := &assayv1.Part{}
			m := &assayv1.Alarm{}
			handle := func() error { return take(r.Header.Get(proto.WebhookID), p) }
			if r.Header.Get("Assay-Event") == "alarm" {
				handle = func() error { return alarm(m) }
				err = read.Unmarshal(body, m)
			} else {
				err = read.Unmarshal(body, p)
			}
			if err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
			} else if err := handle(); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
		}),
	}
	stop := context.AfterFunc(ctx, func() { _ = srv.Close() })
	defer stop()
	if err := srv.Serve(lis); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
