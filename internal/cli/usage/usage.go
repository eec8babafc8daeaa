// Package usage gives all of Assay's programs the same handling of usage errors, command aliases and help.
package usage

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

// Err is wrapped by every error about wrong arguments or flags. Such an error makes the program exit with status 2.
var Err = errors.New("usage")

// CheckFlags installs a handler that turns flag parsing errors into usage errors (see Err). It applies to root and all
// subcommands.
func CheckFlags(root *cobra.Command) {
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		// Report a mistyped subcommand first, because the flag may be valid for the intended command.
		if wrong := Mistyped(cmd, cmd.Flags().Args()); wrong != nil {
			return wrong
		}
		return fmt.Errorf("%w: %w", Err, err)
	})
}

// Mistyped returns an error that wraps Err if the first argument looks like a misspelt or unknown subcommand of cmd.
// Otherwise it returns nil.
func Mistyped(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || !cmd.HasAvailableSubCommands() {
		return nil
	}
	if args[0] == "learn" && !cmd.HasParent() {
		return fmt.Errorf("%w: the command learn is gone: run 'assay teach --name PRODUCT --decisions'", Err)
	}
	if other := otherProgram(cmd, args[0]); other != "" && !cmd.HasParent() {
		return fmt.Errorf("%w: %q is a command of %s: run '%[3]s %[2]s'", Err, args[0], other)
	}
	cmd.SuggestionsMinimumDistance = 2 // Despite its name, this field is the maximum edit distance of a suggestion.
	if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
		return fmt.Errorf("%w: unknown command %q: did you mean %q?", Err, args[0], near[0])
	}
	if cmd.HasParent() {
		return nil
	}
	return fmt.Errorf("%w: unknown command %q", Err, args[0])
}

// Explain formats a usage error of cmd, with a pointer to its --help.
func Explain(cmd *cobra.Command, err error) string {
	return fmt.Sprintf("%s: %v\nSee '%s --help'.", cmd.Root().Name(), err, cmd.CommandPath())
}

// Introduction begins each program's help. It says what Assay is, and directs the user to the web console.
const Introduction = "Assay is a service for visual inspection, which judges each part on a production line " +
	"from camera images.\n\n" +
	"Start 'assayd', and open http://127.0.0.1:7071/ in a browser. Most jobs can be done " +
	"on that page.\n" +
	"If the node requires a login, as it does when installed from a package, open https://HOST:7071/.\n\n"

// Group adds the commands to root. The help lists them together under the given title.
func Group(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, c := range commands {
		c.GroupID = title
		root.AddCommand(c)
	}
}
