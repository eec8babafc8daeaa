package usage

import (
	"encoding/json"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// DescribeCommand is the hidden command that prints a program's root Command as JSON, for docs/reference/commands.md.
const DescribeCommand = "__describe"

// Command is the help of a command, and of those below it.
type Command struct {
	Path, Usage, Short, Long, Example string
	Aliases                           []string
	Flags                             []Flag
	Commands                          []Command
}

// Flag is the help of a flag.
type Flag struct {
	Name, Shorthand, Default, Usage string
	Value                           string // what follows the flag; empty for a switch
	Inheritable                     bool   // the commands below have it too
}

// AddDescribe adds DescribeCommand to a program.
func AddDescribe(root *cobra.Command) {
	root.AddCommand(&cobra.Command{
		Use:              DescribeCommand,
		Hidden:           true,
		PersistentPreRun: func(*cobra.Command, []string) {}, // it needs no node and no credential
		RunE: func(cmd *cobra.Command, _ []string) error {
			return json.NewEncoder(cmd.OutOrStdout()).Encode(describe(root))
		},
	})
}

func describe(cmd *cobra.Command) Command {
	c := Command{
		Path:    cmd.CommandPath(),
		Usage:   cmd.UseLine(),
		Short:   cmd.Short,
		Long:    cmd.Long,
		Example: cmd.Example,
		Aliases: cmd.Aliases,
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		value, text := pflag.UnquoteUsage(f)
		c.Flags = append(c.Flags, Flag{
			Name:        f.Name,
			Shorthand:   f.Shorthand,
			Default:     f.DefValue,
			Usage:       text,
			Value:       value,
			Inheritable: cmd.PersistentFlags().Lookup(f.Name) != nil,
		})
	})
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			c.Commands = append(c.Commands, describe(sub))
		}
	}
	return c
}
