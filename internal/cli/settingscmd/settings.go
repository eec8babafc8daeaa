// Package settingscmd implements "assay settings". It treats settings as opaque YAML, and leaves validation to the
// node.
package settingscmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const deleteHistoryHelp = "allow a shorter retention; a rollback cannot restore the data that this deletes"

// Command returns "assay settings".
func Command(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "settings",
		Short: "Show, export and change the settings that all nodes share",
		Long: "List the active revision of each section of the plant's settings: parts, arming, alarms,\n" +
			"delivery, stats, retention and sso. They are kept in the database, and change on all nodes without\n" +
			"a restart. `assayd config` describes their keys. It needs the role admin.\n\n" + cli.ExitStatusHelp,
		Example: "  assay settings export --dir settings\n" +
			"  assay settings apply settings/*.yaml --reason 'the new reader sends KEIN CODE'\n" +
			"  assay settings rollback parts --reason 'wrong line'",
		Args: usage.Mistyped,
		RunE: func(cmd *cobra.Command, _ []string) error {
			sections, err := get(a, cmd, &assayv1.GetSettingsRequest{})
			if err != nil {
				return err
			}
			var active []*assayv1.Revision
			for _, s := range sections {
				active = append(active, s.GetRevision())
			}
			return a.PrintRevisions(active)
		},
	}
	cmd.AddCommand(applyCommand(a), exportCommand(a), historyCommand(a), rollbackCommand(a), setCommand(a))
	return cmd
}

func get(a *cli.App, cmd *cobra.Command, req *assayv1.GetSettingsRequest) (all []*assayv1.SettingsSection, err error) {
	err = cli.Call(a, cmd, "read the settings", assayv1.NewSettingsServiceClient,
		func(ctx context.Context, client assayv1.SettingsServiceClient) error {
			resp, err := client.GetSettings(ctx, req)
			all = resp.GetSections()
			return err
		})
	return all, err
}

// sectionOf returns the settings section named on the command line. Without an argument it returns "", which means all
// sections.
func sectionOf(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}

func exportCommand(a *cli.App) *cobra.Command {
	var dir string
	var revision int32
	cmd := &cobra.Command{
		Use:   "export [SECTION]",
		Short: "Print the settings as YAML, or write a file for each section (--dir)",
		Long: "Print one section or all, with every key. The first line of each names its revision, which\n" +
			"'assay settings apply' takes as the base of a change.\n\n" + cli.ExitStatusHelp,
		Example: "  assay settings export parts > parts.yaml\n  assay settings export --dir settings",
		Args:    cli.Args(0, 1, "at most one section"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if revision != 0 && len(args) == 0 {
				return fmt.Errorf("%w: each section has its own revisions: name one with --revision", usage.Err)
			}
			sections, err := get(a, cmd, &assayv1.GetSettingsRequest{Section: sectionOf(args), Revision: revision})
			for _, s := range sections {
				if err := export(a, s, dir); err != nil {
					return err
				}
			}
			return err
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "", "write SECTION.yaml into this folder, in place of any such file")
	cmd.Flags().Int32Var(&revision, "revision", 0, "an earlier revision (default: the active one)")
	return cmd
}

func export(a *cli.App, s *assayv1.SettingsSection, dir string) error {
	r := s.GetRevision()
	text := inspection.WithBase(int(r.GetNumber()), []byte(s.GetYaml()))
	if dir != "" {
		path := filepath.Join(dir, filepath.Base(r.GetName())+".yaml")
		err := os.MkdirAll(dir, 0o750)
		if err == nil {
			err = os.WriteFile(path, text, 0o600)
		}
		if err != nil {
			return fmt.Errorf("export the settings: %w", err)
		}
		text = fmt.Appendf(nil, "%s: revision %d\n", cli.Sanitize(path), r.GetNumber())
	}
	if a.JSON {
		return a.PrintProto(s)
	}
	_, err := a.Out.Write(text)
	return err
}

func historyCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:     "history [SECTION]",
		Short:   "List who changed the settings, when and why",
		Long:    "List the revisions of one section or of all, the latest first.\n\n" + cli.ExitStatusHelp,
		Example: "  assay settings history retention",
		Args:    cli.Args(0, 1, "at most one section"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return cli.Call(a, cmd, "list the revisions", assayv1.NewSettingsServiceClient,
				func(ctx context.Context, client assayv1.SettingsServiceClient) error {
					req := &assayv1.ListSettingsRevisionsRequest{Section: sectionOf(args)}
					resp, err := client.ListSettingsRevisions(ctx, req)
					if err != nil {
						return err
					}
					return a.PrintRevisions(resp.GetRevisions())
				})
		},
	}
}

func applyCommand(a *cli.App) *cobra.Command {
	var flags cli.ChangeFlags
	req := &assayv1.ApplySettingsRequest{}
	cmd := &cobra.Command{
		Use:   "apply FILE...",
		Short: "Change sections on all nodes",
		Long: "Replace the section of the settings that each file contains. Either all files are applied or none.\n" +
			"A key that is left out gets its default, and a file with the active values has no effect.\n\n" +
			"A changed file must be based on the active revision, so start from 'assay settings export'. This\n" +
			"command then writes the new revision into the file's first line.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay settings apply settings/*.yaml --reason 'a webhook for the new MES'",
		Args:    cli.Args(1, 100, "a file for each section"),
		RunE: func(cmd *cobra.Command, paths []string) error {
			if err := flags.Validate(); err != nil {
				return err
			}
			if flags.Base != 0 && len(paths) > 1 {
				return fmt.Errorf("%w: each section has its own revisions: give --base with one file", usage.Err)
			}
			req.By = flags.By
			req.Reason = flags.Reason
			for _, path := range paths {
				text, err := os.ReadFile(path)
				if err != nil {
					return fmt.Errorf("read the settings: %w", err)
				}
				if text, err = inspection.DecodeText(text); err != nil {
					return fmt.Errorf("%s: %w", path, err)
				}
				req.Changes = append(req.Changes, &assayv1.SettingsChange{Yaml: string(text), Base: flags.BaseOf(text)})
			}
			return apply(a, cmd, paths, req)
		},
	}
	flags.Register(cmd, "that in the file's first line")
	cmd.Flags().BoolVar(&req.DeleteHistory, "delete-history", false, deleteHistoryHelp)
	return cmd
}

func apply(a *cli.App, cmd *cobra.Command, paths []string, req *assayv1.ApplySettingsRequest) error {
	return cli.Call(a, cmd, "apply the settings", assayv1.NewSettingsServiceClient,
		func(ctx context.Context, client assayv1.SettingsServiceClient) error {
			resp, err := client.ApplySettings(ctx, req)
			if err != nil {
				return err
			}
			if len(resp.GetOutcomes()) != len(paths) {
				return fmt.Errorf("the node answers for %d of %d files", len(resp.GetOutcomes()), len(paths))
			}
			for i, o := range resp.GetOutcomes() {
				cli.UpdateBaseLine(cmd, paths[i], []byte(req.GetChanges()[i].GetYaml()), o.GetRevision().GetNumber())
				if err := printOutcome(a, o); err != nil {
					return err
				}
			}
			return nil
		})
}

func printOutcome(a *cli.App, o *assayv1.SettingsOutcome) error {
	if a.JSON {
		return a.PrintProto(o)
	}
	return a.PrintChange(o.GetRevision(), o.GetChanged())
}

func rollbackCommand(a *cli.App) *cobra.Command {
	var flags cli.ChangeFlags
	req := &assayv1.RollbackSettingsRequest{}
	cmd := &cobra.Command{
		Use:   "rollback SECTION",
		Short: "Go back to the earlier values of a section",
		Long: "Add a revision with the values of an earlier one. Without --to, nothing changes if the active\n" +
			"revision came from a rollback.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay settings rollback alarms --to 3 --reason 'too many false alarms'",
		Args:    cli.Args(1, 1, "a section"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := flags.Validate(); err != nil {
				return err
			}
			req.Section = args[0]
			req.Base = flags.Base
			req.By = flags.By
			req.Reason = flags.Reason
			return cli.Call(a, cmd, "roll the settings back", assayv1.NewSettingsServiceClient,
				func(ctx context.Context, client assayv1.SettingsServiceClient) error {
					resp, err := client.RollbackSettings(ctx, req)
					if err != nil {
						return err
					}
					o := resp.GetOutcome()
					if a.JSON {
						return a.PrintProto(o)
					}
					return a.PrintRollback(o.GetRevision(), o.GetChanged())
				})
		},
	}
	flags.Register(cmd, "the active one")
	cmd.Flags().Int32Var(&req.To, "to", 0, "the revision whose values return (default: the one before the active one)")
	cmd.Flags().BoolVar(&req.DeleteHistory, "delete-history", false, deleteHistoryHelp)
	return cmd
}
