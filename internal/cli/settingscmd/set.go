package settingscmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func setCommand(a *cli.App) *cobra.Command {
	var flags cli.ChangeFlags
	req := &assayv1.ApplySettingsRequest{}
	cmd := &cobra.Command{
		Use:   "set SECTION.KEY=VALUE...",
		Short: "Change single keys of a section on all nodes",
		Long: "Change keys of one section, and keep its other keys as they are. A value is written in YAML.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay settings set retention.image_days=30 --delete-history --reason 'a smaller disk'",
		Args:    cli.Args(1, 100, "at least one SECTION.KEY=VALUE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			section, values, err := parseAssignments(args)
			if err = cmp.Or(err, flags.Validate()); err != nil {
				return err
			}
			sections, err := get(a, cmd, &assayv1.GetSettingsRequest{Section: section})
			if err != nil {
				return err
			}
			for _, s := range sections {
				text, err := withValues(s.GetYaml(), section, values)
				if err != nil {
					return fmt.Errorf("change section %s: %w", section, err)
				}
				base := cmp.Or(flags.Base, s.GetRevision().GetNumber())
				req.Changes = append(req.Changes, &assayv1.SettingsChange{Yaml: text, Base: base})
			}
			req.By = flags.By
			req.Reason = flags.Reason
			return cli.Call(a, cmd, "change the settings", assayv1.NewSettingsServiceClient,
				func(ctx context.Context, client assayv1.SettingsServiceClient) error {
					resp, err := client.ApplySettings(ctx, req)
					for _, o := range resp.GetOutcomes() {
						err = cmp.Or(err, printOutcome(a, o))
					}
					return err
				})
		},
	}
	flags.Register(cmd, "the active one")
	cmd.Flags().BoolVar(&req.DeleteHistory, "delete-history", false, deleteHistoryHelp)
	return cmd
}

// parseAssignments reads arguments such as "retention.days=30", which must all belong to one section. It returns that
// section's name, and the new value of each key.
func parseAssignments(args []string) (section string, values map[string]yaml.Node, _ error) {
	values = map[string]yaml.Node{}
	for _, arg := range args {
		name, text, _ := strings.Cut(arg, "=")
		path := strings.Split(name, ".")
		var value yaml.Node
		err := yaml.Unmarshal([]byte(text), &value)
		if err != nil || len(value.Content) != 1 || len(path) != 2 || slices.Contains(path, "") {
			return "", nil, fmt.Errorf("%w: %q is not SECTION.KEY=VALUE with a value in YAML: "+
				"write, for example, retention.image_days=30", usage.Err, arg)
		}
		if section != "" && section != path[0] {
			return "", nil, fmt.Errorf("%w: the keys belong to the sections %s and %s: change one section at a time",
				usage.Err, section, path[0])
		}
		section = path[0]
		values[path[1]] = *value.Content[0]
	}
	return section, values, nil
}

// withValues returns the YAML of a section, in which `values` replace the values of their keys.
func withValues(text, section string, values map[string]yaml.Node) (string, error) {
	var document map[string]map[string]yaml.Node
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		return "", err
	}
	keys := map[string]yaml.Node{}
	maps.Copy(keys, document[section])
	maps.Copy(keys, values)
	changed, err := yaml.Marshal(map[string]any{section: keys})
	return string(changed), err
}
