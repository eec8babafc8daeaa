// Command bench runs Assay's benchmarks, prints the results and saves them to files. It exits with status 1 if a
// benchmark fails or shows a regression. Run it with `make bench` or `make bench BENCH=cluster`, which also build the
// nodes.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/assay-vision/assay/benchmarks"
	"github.com/assay-vision/assay/internal/node"
)

// runFunc is the type of benchmarks.Run, so that tests can substitute a fake.
type runFunc func(context.Context, benchmarks.Config) (*benchmarks.Results, error)

type options struct {
	config   benchmarks.Config
	only     string
	variants string
	compete  bool
	receive  string
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	status := execute(ctx, parseFlags(os.Args[1:]), runTuned, os.Stdout, os.Stderr)
	stop()
	os.Exit(status)
}

// runTuned runs the benchmarks with the same Go scheduler settings as a node. This keeps the comparison fair, because
// the baseline is measured in this process.
func runTuned(ctx context.Context, cfg benchmarks.Config) (*benchmarks.Results, error) {
	node.TuneScheduler(0, slog.New(slog.DiscardHandler))
	return benchmarks.Run(ctx, cfg)
}

func parseFlags(args []string) options {
	var o options
	flags := flag.NewFlagSet("bench", flag.ExitOnError)
	flags.StringVar(&o.config.Program, "assayd", "bin/assayd", "the node to measure")
	flags.StringVar(&o.config.Before, "before", "", "the assayd of an earlier commit")
	flags.StringVar(&o.config.BeforeFailpoints, "before-failpoints", "", "the same with -tags assay_failpoint")
	flags.StringVar(&o.config.BeforeCommit, "before-commit", "", "that commit, for the results")
	flags.StringVar(&o.variants, "variants", "", "further assayd that take turns in the rounds, separated by commas")
	flags.StringVar(&o.config.Python, "python", "", "Python of an environment that has mosec (default: no mosec)")
	flags.StringVar(&o.config.OpenVINO, "openvino", "", "libopenvino_c, in which the nodes then run their models")
	flags.IntVar(&o.config.Rounds, "rounds", 16, "rounds in which each server has its turn")
	flags.DurationVar(&o.config.Turn, "turn", 2*time.Second, "length of one turn")
	flags.StringVar(&o.config.Name, "name", "", "ends the names of the results' files")
	flags.StringVar(&o.config.FailpointProgram, "failpoints", "", "assayd built with -tags assay_failpoint")
	flags.StringVar(&o.config.Models, "models", "benchmarks/models", "the benchmarks' networks")
	flags.IntVar(&o.config.Pairs, "pairs", 7, "A/B pairs for each figure")
	flags.DurationVar(&o.config.Unit, "unit", 5*time.Second, "length of one run")
	flags.StringVar(&o.config.Profiles, "profiles", "", "folder for CPU profiles of the node (default: none)")
	flags.StringVar(&o.only, "only", "", "benchmarks to run, such as throughput,deadline-goodput/load-2")
	flags.StringVar(&o.config.Out, "out", "build/bench", "folder of the results")
	flags.StringVar(&o.config.Commit, "commit", "unknown", "what is measured, for the results")
	flags.StringVar(&o.receive, "receive", "", "internal: receive frames at this address and discard them")
	flags.BoolVar(&o.compete, "compete", false, "internal: use a third of a core until the standard input ends")
	_ = flags.Parse(args) // exits on an error
	return o
}

// execute runs the benchmarks, or the helper mode that the flags select. It returns the process's exit status.
func execute(ctx context.Context, o options, run runFunc, stdout, stderr io.Writer) int {
	var err error
	switch {
	case o.compete:
		err = benchmarks.Compete(os.Stdin)
	case o.receive != "":
		err = benchmarks.Receive(ctx, o.receive)
	default:
		o.config.Progress = stderr
		err = measure(ctx, o, run, stdout)
	}
	if err != nil {
		fmt.Fprintln(stderr, "bench:", err)
		return 1
	}
	return 0
}

// measure runs the benchmarks, then prints and saves the results. A regression is returned as an error, but only after
// the results are saved.
func measure(ctx context.Context, o options, run runFunc, stdout io.Writer) error {
	cfg := o.config
	if cfg.Profiles != "" {
		if err := os.MkdirAll(cfg.Profiles, 0o755); err != nil {
			return err
		}
	}
	if o.only != "" {
		cfg.Only = strings.Split(o.only, ",")
	}
	if o.variants != "" {
		cfg.Variants = strings.Split(o.variants, ",")
	}
	paths := []*string{&cfg.Program, &cfg.Before, &cfg.FailpointProgram, &cfg.BeforeFailpoints, &cfg.Models}
	for _, path := range paths {
		if *path == "" {
			continue
		}
		abs, err := filepath.Abs(*path)
		if err != nil {
			return err
		}
		*path = abs
	}
	dir, err := os.MkdirTemp("", "assay-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	cfg.Dir = dir
	if cfg.Helper, err = os.Executable(); err != nil {
		return err
	}

	results, err := run(ctx, cfg)
	if err != nil {
		return err
	}

	if err := results.Table(stdout); err != nil {
		return err
	}
	path, err := results.Write(o.config.Out)
	if err != nil {
		return err
	}
	fmt.Fprintf(stdout, "bench: kept in %s and beside it as JSON\n", path)
	return results.Err()
}
