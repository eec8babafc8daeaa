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

	"github.com/assay-vision/assay/cmd/assay/cli"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (a *app) deliveriesCommand() *cobra.Command {
	var replay, from string
	cmd := &cobra.Command{
		Use:   "deliveries",
		Short: "Show who is told of parts, and how far behind each is; or send again (--replay)",
		Long: "Show who is told of parts (delivery.webhooks in the node's configuration), how far behind each is, and what it refused.\n" +
			"With --replay NAME --from TIME parts that had a frame at that time or later are sent to it again.\n\n" + asksOnly,
		Example: "  assay deliveries\n  assay deliveries --replay mes --from 2026-11-22T08:00:00Z",
		Args:    cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if (replay == "") != (from == "") {
				return fmt.Errorf("%w: --replay and --from belong together: who, and from when on", errUsage)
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
	cmd.Flags().StringVar(&replay, "replay", "", "send parts to this webhook again")
	cmd.Flags().StringVar(&from, "from", "", "those that had a frame at this time or later, RFC 3339 such as 2026-11-22T08:00:00Z")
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
		fmt.Fprintln(a.Out, "Nobody is told of parts: name a receiver in delivery.webhooks of the node's configuration.")
		return nil
	}
	var cells [][]string
	for _, d := range resp.GetDeliveries() {
		state := "takes parts"
		if d.GetFailingSince() != nil {
			state = fmt.Sprintf("takes nothing since %s: %s", timeOf(d.GetFailingSince()), d.GetLastError())
		}
		cells = append(cells, []string{d.GetName(), fmt.Sprint(d.GetBehind()), fmt.Sprint(d.GetRefused()), d.GetUrl(), state})
	}
	if err := a.PrintGrid([]cli.Column{{Name: "WEBHOOK"}, {Name: "BEHIND"}, {Name: "REFUSED"}, {Name: "URL"}, {Name: "STATE", Width: cli.LastColumn}}, cells); err != nil {
		return err
	}
	for _, d := range resp.GetDeliveries() {
		for _, r := range d.GetLatestRefused() {
			fmt.Fprintf(a.Out, "%s refused part %s, revision %d, at %s: %s\n", d.GetName(), r.GetId(), r.GetRevision(), timeOf(r.GetAt()), cli.Plain(r.GetError()))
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
		Short: "Receive what a node tells of parts, and print a line for each message",
		Long: "Receive what a node tells of parts, check the signature, and print a line for each message: a receiver to try\n" +
			"delivery.webhooks with. It takes what is signed with a secret of the file, and ends with Ctrl-C.",
		Example: "  (umask 077; openssl rand -base64 32 > mes.secret)\n" +
			"  assay receive --secret-file mes.secret &\n" +
			"  assayd --set 'delivery.webhooks=[{name: mes, url: \"http://127.0.0.1:7073/\", secret_file: mes.secret}]'",
		Args: cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" {
				return fmt.Errorf("%w: --secret-file names the file that the node's configuration names too: give it", errUsage)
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
			return receive(cmd.Context(), lis, secrets, a.received)
		},
	}
	cmd.Flags().StringVar(&file, "secret-file", "", "the webhook's secrets, one a line")
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:7073", "host:port to listen on")
	return cmd
}

// received prints a message.
func (a *app) received(id string, p *assayv1.Part) error {
	if a.JSON {
		return a.PrintProto(p)
	}
	_, err := fmt.Fprintf(a.Out, "%s  %s %s  %s/%s run %d: %s\n", id, cli.Dash(cli.Plain(p.GetSerial())), verdictName(p.GetVerdict()), p.GetLine(), p.GetStation(), p.GetRun(), viewsOf(p))
	return err
}

// receive takes signed messages until ctx ends. One that take fails on is sent again by the node.
func receive(ctx context.Context, lis net.Listener, secrets [][]byte, take func(id string, p *assayv1.Part) error) error {
	srv := &http.Server{ReadHeaderTimeout: 10 * time.Second, ReadTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxEvent))
		if err == nil {
			err = proto.VerifyWebhook(secrets, r.Header, time.Now(), body)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "assay: a message is not believed:", err)
			http.Error(w, err.Error(), http.StatusUnauthorized) // the secret may be set right: the node tries again
			return
		}
		p := &assayv1.Part{}
		if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(body, p); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if err := take(r.Header.Get(proto.WebhookID), p); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})}
	stop := context.AfterFunc(ctx, func() { _ = srv.Close() })
	defer stop()
	if err := srv.Serve(lis); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
