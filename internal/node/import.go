package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store"
)

// Import merges SQLite data directories into the shared database, and reports to out. This node must be stopped: it
// gets the images. without names former nodes whose directories are lost.
func Import(ctx context.Context, cfg config.Config, dirs, without []string, out io.Writer) (err error) {
	if cfg.Record.URL == "" {
		return errors.New("record.url is empty: set it to the database that is to get the results")
	}
	for _, dir := range dirs {
		if err := store.CheckSource(dir); err != nil {
			return err
		}
	}
	s, err := store.Open(ctx, store.Config{
		Dir:    cfg.Node.DataDir,
		Shared: cfg.Record.Database(),
		Node:   cfg.Name(),
	},
		slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	for _, dir := range dirs {
		fmt.Fprintf(out, "Importing %s\n", dir)
		r, err := s.Import(ctx, dir)
		if err != nil {
			return fmt.Errorf("%w: fix that, then run the command again", err)
		}
		fmt.Fprintf(
			out,
			"  %d new results (%d were there), %d images, %d recipe revisions, %d job orders, %d keys, "+
				"accounts and certificates\n",
			r.Results,
			r.Known,
			r.Images,
			r.Recipes,
			r.JobOrders,
			r.Acts,
		)
		for _, w := range r.Warnings {
			fmt.Fprintf(out, "  warning: %s\n", w)
		}
	}
	for _, name := range without {
		if err := s.WaiveImport(ctx, name); err != nil {
			return err
		}
	}
	awaited, err := s.AwaitedImports(ctx)
	if len(awaited) > 0 {
		fmt.Fprintf(
			out,
			"Imported parts do not pass until these are imported too, or named by --without: %s\n",
			strings.Join(awaited, ", "),
		)
	}
	return err
}
