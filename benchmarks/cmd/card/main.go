// Command card measures an Assay node on a GPU beside mosec, prints the results and saves them to files. Run it with
// `make bench BENCH=gpu`, which builds the programs and installs mosec.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/assay-vision/assay/benchmarks"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "bench-gpu:", err)
		stop()
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	var cfg benchmarks.CardConfig
	cfg.Progress = os.Stderr
	flag.StringVar(&cfg.Program, "assayd", "", "absolute path of an assayd with -tags assay_failpoint")
	flag.StringVar(&cfg.CLI, "assay", "", "absolute path of the command line")
	flag.StringVar(&cfg.Source, "source", ".", "the root of the repository, or of a packed folder")
	flag.StringVar(&cfg.Data, "data", os.Getenv("INSPECTION_DATA"), "folder with teach/commutator")
	flag.StringVar(&cfg.BackboneDir, "backbone", "", "folder with the backbone of grade fine")
	flag.StringVar(&cfg.Python, "python", "", "Python of an environment that has mosec (default: no mosec)")
	flag.StringVar(&cfg.Mosec, "mosec", "", "its version, for the results")
	flag.StringVar(&cfg.Provider, "provider", "cuda", "the node's provider")
	flag.DurationVar(&cfg.Unit, "unit", 2*time.Second, "length of one run")
	flag.BoolVar(&cfg.Quick, "quick", false, "only show that the benchmark works, also on a software adapter")
	flag.StringVar(&cfg.Out, "out", "build/bench", "folder of the results")
	flag.StringVar(&cfg.Profiles, "profiles", "", "folder for CPU profiles of the nodes (default: none)")
	flag.StringVar(&cfg.Commit, "commit", "unknown", "what is measured, for the results")
	listFlag(&cfg.Only, "only", ",", "workloads to measure, such as resnet50,fine (default: all)")
	listFlag(&cfg.Contenders, "contenders", ",", "some of "+strings.Join(benchmarks.CardContenders(), ","))
	listFlag(&cfg.Settings, "settings", " ", "further settings of all nodes, separated by spaces")
	listFlag(&cfg.MosecSettings, "mosec-settings", ",", "settings for mosec to try, such as 'WORKERS=4 BATCH=8'")
	limit := flag.Duration("limit", 0, "stop after this time, and keep the results so far (default: no limit)")
	flag.Parse()
	if *limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, *limit)
		defer cancel()
	}
	dir, err := os.MkdirTemp("", "assay-gpu-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	cfg.Dir = dir
	results, err := benchmarks.RunCard(ctx, cfg)
	if results == nil {
		return err
	}
	err = errors.Join(err, results.Tables(os.Stdout), results.Err())
	fmt.Printf("\nbench-gpu: %s has these results with their notes in gpu.txt, and the logs in gpu.log\n", cfg.Out)
	return err
}

func listFlag(list *[]string, name, separator, usage string) {
	flag.Func(name, usage, func(text string) error {
		*list = strings.FieldsFunc(text, func(r rune) bool { return string(r) == separator })
		return nil
	})
}
