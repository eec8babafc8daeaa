// Command peers compares an Assay node with the inference server mosec, prints the results and saves them to files. Run
// it with `make bench BENCH=peers`, which also installs mosec.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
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

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "bench-peers:", err)
		stop()
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	cfg := benchmarks.PeersConfig{Progress: os.Stderr}
	var only string
	flag.StringVar(&cfg.Program, "assayd", "build/bench/assayd", "the node to measure")
	flag.StringVar(&cfg.CLI, "assay", "build/bench/assay", "the command line, with an assayd beside it")
	flag.StringVar(&cfg.Unrecorded, "unrecorded", "build/bench/assayd-unrecorded", "assayd with -tags assay_failpoint")
	flag.StringVar(&cfg.Before, "before", "", "the assayd of an earlier commit")
	flag.StringVar(&cfg.BeforeCommit, "before-commit", "", "that commit, for the results")
	flag.StringVar(&cfg.Source, "source", ".", "the repository's root")
	flag.StringVar(
		&cfg.Data,
		"data",
		os.Getenv("INSPECTION_DATA"),
		"folder with models/yolox_nano, teach/commutator and teach/screw",
	)
	flag.StringVar(&cfg.BackboneDir, "backbone", "build/bench/fine", "folder with the backbone of grade fine")
	flag.StringVar(&cfg.Python, "python", "", "Python of an environment that has mosec (default: no mosec)")
	flag.StringVar(&cfg.Mosec, "mosec", "", "its version, for the results")
	flag.StringVar(&only, "only", "", "workloads to measure, such as taught-raw,steel-jpeg (default: all)")
	flag.BoolVar(&cfg.Deadlines, "deadlines", false, "on the small JPEG, also measure deadlines and -unrecorded")
	flag.IntVar(&cfg.Rounds, "rounds", 16, "rounds in which each has its turn")
	flag.DurationVar(&cfg.Unit, "unit", 2*time.Second, "length of one turn")
	flag.BoolVar(&cfg.Quick, "quick", false, "take mosec's first setting and do not look for its best")
	flag.StringVar(&cfg.Out, "out", "build/bench", "folder of the results")
	flag.StringVar(&cfg.Profiles, "profiles", "", "folder for CPU profiles of the node (default: none)")
	flag.StringVar(&cfg.Commit, "commit", "unknown", "what is measured, for the results")
	flag.Parse()
	cfg.Only = names(only)
	for _, path := range []*string{&cfg.Program, &cfg.CLI, &cfg.Unrecorded, &cfg.Before, &cfg.Source} {
		if *path == "" {
			continue
		}
		abs, err := filepath.Abs(*path)
		if err != nil {
			return err
		}
		*path = abs
	}
	dir, err := os.MkdirTemp("", "assay-peers-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	cfg.Dir = dir
	// Use the same Go scheduler settings as the load generator in `make bench`.
	node.TuneScheduler(0, slog.New(slog.DiscardHandler))
	results, err := benchmarks.RunPeers(ctx, cfg)
	if results == nil {
		return err
	}
	results.Report(os.Stdout)
	path, errWrite := results.Write(cfg.Out)
	if errWrite == nil {
		fmt.Printf("\nbench-peers: kept in %s and beside it as JSON\n", path)
	}
	return errors.Join(err, errWrite, results.Err())
}

// names splits a comma-separated list into lower-case names.
func names(list string) []string {
	return strings.FieldsFunc(strings.ToLower(list), func(r rune) bool {
		return r == ','
	})
}
