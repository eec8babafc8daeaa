// Command peers measures a node beside the servers that a user could pick instead, prints the table and writes the
// results. `make bench-peers` installs them and runs it.
package main

import (
	"context"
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
	var list bool
	var only, out, commit string
	flag.BoolVar(
		&list,
		"list",
		false,
		"print the folder of each peer's environment and the package that belongs there, and end",
	)
	flag.StringVar(&cfg.Program, "assayd", "build/bench/assayd", "the node to measure")
	flag.StringVar(
		&cfg.Unrecorded,
		"unrecorded",
		"build/bench/assayd-unrecorded",
		"the node built with -tags assay_failpoint",
	)
	flag.StringVar(
		&cfg.Before,
		"before",
		"",
		"another assayd to compare with, such as the release before (default: none)",
	)
	flag.StringVar(&cfg.Servers, "servers", "benchmarks/peers", "folder of the peers' programs")
	flag.StringVar(&cfg.Installed, "installed", ".tools/peers", "folder of the peers' environments")
	flag.StringVar(&only, "only", "", "peers to measure, such as mosec,LitServe (default: all)")
	flag.IntVar(&cfg.Rounds, "rounds", 5, "rounds in which each has its turn")
	flag.DurationVar(&cfg.Unit, "unit", 2*time.Second, "length of one run")
	flag.BoolVar(&cfg.Quick, "quick", false, "take each peer's first setting and do not look for its best")
	flag.StringVar(&out, "out", "build/bench", "folder of the results")
	flag.StringVar(&commit, "commit", "unknown", "what is measured, for the results")
	flag.Parse()
	if list {
		fmt.Println(strings.Join(benchmarks.PeerPackages(cfg.Installed), "\n"))
		return nil
	}
	if only != "" {
		cfg.Only = strings.Split(only, ",")
	}
	for _, path := range []*string{&cfg.Program, &cfg.Unrecorded, &cfg.Before, &cfg.Servers, &cfg.Installed} {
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
	node.TuneScheduler(0, slog.New(slog.DiscardHandler)) // as the client of `make bench`
	results, err := benchmarks.RunPeers(ctx, cfg)
	if err != nil {
		return err
	}
	results.Commit = commit
	results.Table(os.Stdout)
	for _, note := range results.Notes() {
		fmt.Println("-", note)
	}
	path, err := results.Write(out)
	if err == nil {
		fmt.Printf("bench-peers: kept in %s and beside it as JSON\n", path)
	}
	return err
}
