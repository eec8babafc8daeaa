package cameras

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/capture/agent"
	"github.com/assay-vision/assay/internal/capture/localapi"
	"github.com/assay-vision/assay/internal/cli"
)

func (c *command) runCommand() *cobra.Command {
	var verbose bool
	var listen string
	cmd := &cobra.Command{
		Use:   "run",
		Short: "Stream all configured cameras, and show them in the console",
		Long: "Stream all configured cameras until interrupted. A camera that fails affects no other. The " +
			"file is read again\n" +
			"when it changes and on SIGHUP; cameras whose settings are unchanged keep streaming.\n\n" +
			"Without a file, the agent starts with no camera. Add one on a node's page, under Stations,\n" +
			"which also has the live image and the settings. Changes there are written to the file.\n\n" +
			"Exit status: 0 every frame and gap was recorded, 3 some were not, 1 an error, 2 wrong usage.",
		Example: "  assay cameras run --config /etc/assay/cameras.yaml",
		Args:    cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			options := &slog.HandlerOptions{}
			if verbose {
				options.Level = slog.LevelDebug
			}
			if c.JSON {
				return c.run(cmd.Context(), listen, slog.New(slog.NewJSONHandler(os.Stderr, options)))
			}
			return c.run(cmd.Context(), listen, slog.New(slog.NewTextHandler(os.Stderr, options)))
		},
	}
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "log every verdict")
	cmd.Flags().BoolVar(&c.managed, "managed", false,
		"for 'assayd --cameras': stop when standard input ends, and let the console add folders only beside the file")
	cmd.Flags().StringVar(&listen, "listen", "",
		"loopback address of status, triggers and metrics (default: listen in the file, or "+agent.DefaultListen+")")
	return cmd
}

func (c *command) run(ctx context.Context, listen string, log *slog.Logger) error {
	cfg, err := agent.LoadOrEmpty(c.file)
	if err != nil {
		return err
	}
	listen = cmp.Or(listen, cfg.Listen)
	if err := agent.CheckListen(listen); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if c.managed {
		go func() {
			// Wait until the parent node closes our standard input. A read error also means that the node is gone.
			_, _ = io.Copy(io.Discard, os.Stdin)
			cancel()
		}()
	}
	a := agent.New(cfg, c.client(), log)
	stopReloads := onHangup(a.Reload)
	defer stopReloads()
	registry := prometheus.NewRegistry()
	registry.MustRegister(a)
	metrics := http.NewServeMux()
	metrics.Handle("GET /metrics", promhttp.HandlerFor(prometheus.Gatherers{registry, prometheus.DefaultGatherer},
		promhttp.HandlerOpts{MaxRequestsInFlight: 2}))
	// Binding the port also prevents a second agent from starting and sending the same images.
	addr, stop, err := serve(listen, localapi.Handler(a, metrics), log)
	if err != nil {
		return fmt.Errorf("%w: see with 'assay cameras' whether an agent runs already, or set listen in %s",
			err, c.file)
	}
	defer stop()
	if cfg.MetricsListen != "" {
		_, stop, err := serve(cfg.MetricsListen, metrics, log)
		if err != nil {
			return fmt.Errorf("%w: correct metrics_listen in %s", err, c.file)
		}
		defer stop()
	}
	if c.JSON {
		_ = c.PrintJSON(map[string]string{"listen": addr.String()}) // keep running even if stdout is closed
	} else {
		fmt.Fprintln(c.Out, "The agent runs. See and add its cameras on a node's page, under Stations.")
	}
	if err := a.Run(ctx); err != nil {
		return &cli.CheckError{Reason: err.Error()}
	}
	return nil
}

// onHangup makes SIGHUP call reload instead of ending the program.
func onHangup(reload func()) (stop func()) {
	hangups := make(chan os.Signal, 1)
	// Remove the existing SIGHUP handler, which would cancel the program's main context.
	signal.Ignore(syscall.SIGHUP)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() {
		for range hangups {
			reload()
		}
	}()
	return func() {
		signal.Stop(hangups)
		close(hangups)
	}
}

func serve(addr string, handler http.Handler, log *slog.Logger) (bound net.Addr, stop func(), err error) {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, nil, err
	}
	server := &http.Server{
		Handler:      handler,
		ReadTimeout:  time.Minute,
		WriteTimeout: time.Minute,
		ErrorLog:     slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}
	var work sync.WaitGroup
	work.Go(func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			log.Error("the HTTP server has stopped; the cameras keep streaming", "addr", addr, "error", err)
		}
	})
	return listener.Addr(), func() {
		_ = server.Close()
		work.Wait()
	}, nil
}
