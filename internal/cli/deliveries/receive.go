package deliveries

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
	"github.com/assay-vision/assay/internal/cli/parts"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxMessageBytes is the size limit for the body of a webhook request.
const maxMessageBytes = 4 << 20

// ReceiveCommand returns "assay receive".
func ReceiveCommand(a *cli.App) *cobra.Command {
	var file, listen string
	cmd := &cobra.Command{
		Use:   "receive --secret-file FILE",
		Short: "Run a test receiver for webhooks",
		Long: "Run a test receiver for delivery.webhooks until Ctrl-C. It verifies each message's signature with\n" +
			"the secret file, and prints one line per message.",
		Example: "  (umask 077; openssl rand -base64 32 > mes.secret)\n" +
			"  assay receive --secret-file mes.secret &\n" +
			"  assayd --set 'delivery.webhooks=[{name: mes, url: " +
			"\"http://127.0.0.1:7073/\", secret_file: mes.secret}]'",
		Args: cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" {
				return fmt.Errorf("%w: --secret-file is required: give the webhook's secret_file", usage.Err)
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
			onPart := func(id string, p *assayv1.Part) error {
				return printPart(a, id, p)
			}
			onAlarm := func(m *assayv1.Alarm) error { return printAlarm(a, m) }
			return Receive(cmd.Context(), lis, secrets, onPart, onAlarm)
		},
	}
	cmd.Flags().StringVar(&file, "secret-file", "", "file with the webhook's secrets, one per line")
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:7073", "host:port to listen on")
	return cmd
}

// printPart prints the part from a webhook message.
func printPart(a *cli.App, id string, p *assayv1.Part) error {
	if a.JSON {
		return a.PrintProto(p)
	}
	_, err := fmt.Fprintf(a.Out, "%s  %s %s  %s/%s run %d: %s\n", id, cli.OrDash(cli.Sanitize(p.GetSerial())),
		cli.ShownVerdict(p.GetVerdict(), p.GetRefusal()), p.GetLine(), p.GetStation(), p.GetRun(),
		parts.DescribeViews(p))
	return err
}

// printAlarm prints an alarm event.
func printAlarm(a *cli.App, m *assayv1.Alarm) error {
	if a.JSON {
		return a.PrintProto(m)
	}
	_, err := fmt.Fprintf(a.Out, "%s  alarm %s %s  %s/%s: %s\n", m.GetId(), m.GetKind(), m.GetState(),
		cli.OrDash(m.GetLine()), cli.OrDash(m.GetStation()), cli.Sanitize(m.GetMessage()))
	return err
}

// Receive serves signed webhooks until ctx ends. If onPart or onAlarm fails, the node resends the message.
func Receive(
	ctx context.Context,
	lis net.Listener,
	secrets [][]byte,
	onPart func(id string, p *assayv1.Part) error,
	onAlarm func(*assayv1.Alarm) error,
) error {
	srv := &http.Server{
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       time.Minute,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxMessageBytes))
			if err == nil {
				err = proto.VerifyWebhook(secrets, r.Header, time.Now(), body)
			}
			if err != nil {
				fmt.Fprintln(os.Stderr, "assay: rejected a message:", err)
				// The node retries after a 401, so the user can still correct the secret.
				http.Error(w, err.Error(), http.StatusUnauthorized)
				return
			}
			read := protojson.UnmarshalOptions{DiscardUnknown: true}
			p := &assayv1.Part{}
			m := &assayv1.Alarm{}
			handle := func() error { return onPart(r.Header.Get(proto.WebhookID), p) }
			if r.Header.Get("Assay-Event") == "alarm" {
				handle = func() error { return onAlarm(m) }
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
