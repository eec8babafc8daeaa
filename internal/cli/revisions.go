package cli

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ProductReasonHelp describes the flag --reason of a command that changes a product.
const ProductReasonHelp = "why the change is made (required once a station has run the product)"

// ChangeFlags are the flags of commands that create a new revision of a configuration, such as a recipe.
type ChangeFlags struct {
	// OfProduct leaves it to the node to demand a reason, because a product that no station has run needs none.
	OfProduct  bool
	By, Reason string
	Base       int32 // the revision that the change is based on, or 0 if not given
}

// Register adds --by, --reason and --base. baseDefault describes the default of --base in the help text.
func (f *ChangeFlags) Register(cmd *cobra.Command, baseDefault string) {
	flags := cmd.Flags()
	flags.StringVar(&f.By, "by", CurrentUser(), "your name (ignored if you use a credential)")
	help := "why the change is made (required)"
	if f.OfProduct {
		help = ProductReasonHelp
	}
	flags.StringVar(&f.Reason, "reason", "", help)
	flags.Int32Var(&f.Base, "base", 0, "the revision that the change is based on (default: "+baseDefault+")")
}

// Validate returns a usage error if the reason is missing or the base is negative.
func (f *ChangeFlags) Validate() error {
	switch {
	case strings.TrimSpace(f.Reason) == "" && !f.OfProduct:
		return fmt.Errorf("%w: --reason is missing: say why the change is made", usage.Err)
	case f.Base < 0:
		return fmt.Errorf("%w: --base is %d: revisions count from 1", usage.Err, f.Base)
	}
	return nil
}

// BaseOf returns the revision on which an edited file is based. It uses --base if given, and otherwise the comment in
// the file's first line. It returns 0 if there is neither.
func (f *ChangeFlags) BaseOf(text []byte) int32 {
	if f.Base != 0 {
		return f.Base
	}
	base, _ := inspection.SplitBase(text)
	return int32(base)
}

// UpdateBaseLine rewrites a file's first line, "# based on revision N", after the file was applied as `revision`. The
// file can then be edited and applied again. `applied` is the content that was sent to the node. A failure only prints
// a warning, because the node has already accepted the change.
func UpdateBaseLine(cmd *cobra.Command, path string, applied []byte, revision int32) {
	if base, _ := inspection.SplitBase(applied); base == int(revision) {
		return
	}
	now, err := os.ReadFile(path)
	if err == nil && !bytes.Equal(inspection.PlainText(now), inspection.PlainText(applied)) {
		err = errors.New("it has changed meanwhile")
	}
	if err == nil { // write in place, to keep owner, mode and links
		err = os.WriteFile(path, inspection.WithBase(int(revision), applied), 0o600)
	}
	if err != nil {
		cmd.PrintErrf("The first line of %s is not updated (%v): apply its next edit with --base %d.\n",
			path, err, revision)
	}
}

// PrintChange prints which revision is active after a change. Pass false for `changed` if the request left the
// configuration as it was.
func (a *App) PrintChange(r *assayv1.Revision, changed bool) error {
	format := "%s: revision %d is active\n"
	if !changed {
		format = "%s: unchanged, revision %d stays active\n"
	}
	_, err := fmt.Fprintf(a.Out, format, Sanitize(r.GetName()), r.GetNumber())
	return errors.Join(err, a.PrintWarning(r.GetWarning()))
}

// PrintWarning prints a warning from the node, unless the warning is empty.
func (a *App) PrintWarning(warning string) (err error) {
	if warning != "" {
		_, err = fmt.Fprintf(a.Out, "Warning: %s\n", Sanitize(warning))
	}
	return err
}

// PrintRollback is like PrintChange, but for a rollback. If someone has already rolled back, it prints who did.
func (a *App) PrintRollback(r *assayv1.Revision, changed bool) error {
	err := a.PrintChange(r, changed)
	if err == nil && !changed && r.GetRollback() {
		_, err = fmt.Fprintf(a.Out, "%s has rolled it back already (%s). For another revision, give --to.\n",
			Sanitize(r.GetAuthor()), OneLine(r.GetReason()))
	}
	return err
}

// PrintRevisions prints revisions of the settings as a table or as lines of JSON.
func (a *App) PrintRevisions(all []*assayv1.Revision) error {
	if a.JSON {
		for _, r := range all {
			if err := a.PrintProto(r); err != nil {
				return err
			}
		}
		return nil
	}
	if len(all) == 0 {
		_, err := fmt.Fprintln(a.Out, "There is no revision yet.")
		return err
	}
	var rows [][]string
	for _, r := range all {
		rows = append(rows, []string{
			r.GetName(),
			fmt.Sprint(r.GetNumber()),
			FormatTimestamp(r.GetTime()),
			fmt.Sprintf("%.12s", r.GetDigest()),
			r.GetAuthor(),
			OneLine(r.GetReason()),
		})
	}
	return a.PrintGrid([]Column{
		{Name: "SECTION", Width: 32},
		{Name: "REVISION"},
		{Name: "TIME"},
		{Name: "DIGEST", DropPriority: 1},
		{Name: "AUTHOR", Width: 32},
		{Name: "REASON"},
	}, rows)
}

// KeptThresholds is the reminder that is printed when a model version is activated without a recipe change.
const KeptThresholds = "The recipes keep their thresholds. Check that they suit this version: assay thresholds RECIPE"
