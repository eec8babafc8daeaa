package node

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store"
)

// Import copies a SQLite data directory into an empty shared database, and reports to out. This node must be stopped:
// it gets the images.
func Import(ctx context.Context, cfg config.Config, dir string, out io.Writer) error {
	if cfg.Record.URL == "" {
		return errors.New("record.url is empty: set it to the database that is to get the results")
	}
	target := store.Config{
		Dir:    cfg.Node.DataDir,
		Shared: cfg.Record.Database(),
		Node:   cfg.Name(),
	}
	report, err := store.Import(ctx, target, dir)
	if err != nil {
		return err
	}

	rows := report.Rows
	fmt.Fprintf(
		out,
		"Imported %d results, %d parts and %d revisions of the configuration from %s\n",
		rows["results"],
		rows["parts"],
		rows["config_revisions"],
		dir,
	)
	if report.RestoreEvidence != "" {
		fmt.Fprintf(out, "Later results may be missing (%s), so the parts are held: "+
			"measure them again, or see 'assay release --help'\n", report.RestoreEvidence)
	}
	return nil
}
