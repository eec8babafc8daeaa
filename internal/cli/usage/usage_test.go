package usage

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func program() *cobra.Command {
	run := func(*cobra.Command, []string) error { return nil }
	root := &cobra.Command{
		Use:           "line",
		RunE:          run,
		Args:          Mistyped,
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	parts := &cobra.Command{
		Use:  "parts [SERIAL]",
		RunE: run,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return Mistyped(cmd, args)
			}
			return nil
		},
	}
	count := &cobra.Command{Use: "count", RunE: run}
	count.Flags().String("from", "", "")
	parts.AddCommand(count)
	root.AddCommand(parts)
	CheckFlags(root)
	return root
}

func TestMistypedCommandIsReportedBeforeUnknownFlags(t *testing.T) {
	for _, c := range []struct{ typed, want string }{
		{"prts", `line: usage: unknown command "prts": did you mean "parts"?` + "\nSee 'line --help'."},
		{"prts --from x", `line: usage: unknown command "prts": did you mean "parts"?` + "\nSee 'line --help'."},
		{"frobnicate --from x", `line: usage: unknown command "frobnicate"` + "\nSee 'line --help'."},
		{
			"parts cuont --from x",
			`line: usage: unknown command "cuont": did you mean "count"?` + "\nSee 'line parts --help'.",
		},
		{"parts cuont x", `line: usage: unknown command "cuont": did you mean "count"?` + "\nSee 'line parts --help'."},
		{"parts SN1 --from x", "line: usage: unknown flag: --from\nSee 'line parts --help'."},
		{"parts count --form x", "line: usage: unknown flag: --form\nSee 'line parts count --help'."},
	} {
		root := program()
		root.SetArgs(strings.Fields(c.typed))
		cmd, err := root.ExecuteContextC(t.Context())
		if !errors.Is(err, Err) {
			t.Errorf("%s: %v, want a usage error", c.typed, err)
			continue
		}
		if got := Explain(cmd, err); got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", c.typed, got, c.want)
		}
	}
}
