package usage

import (
	"encoding/json"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// DescribeCommand is the name of a hidden command that prints all of a program's help texts as JSON. The output is used
// to generate docs/reference/commands.md.
const DescribeCommand = "__describe"

// Command contains the help texts of a command and its subcommands.
type Command struct {
	Path     string    `json:"Path"`
	Usage    string    `json:"Usage"`
	Short    string    `json:"Short"`
	Long     string    `json:"Long"`
	Example  string    `json:"Example"`
	Aliases  []string  `json:"Aliases"`
	Flags    []Flag    `json:"Flags"`
	Commands []Command `json:"Commands"`
}

// Flag contains the help texts of one command-line flag.
type Flag struct {
	Name      string `json:"Name"`
	Shorthand string `json:"Shorthand"`
	Default   string `json:"Default"`
	Usage     string `json:"Usage"`
	// Value is the placeholder for the flag's value. It is empty for a boolean flag.
	Value       string `json:"Value"`
	Inheritable bool   `json:"Inheritable"` // whether subcommands inherit the flag
}

// AddDescribe adds DescribeCommand to a program.
func AddDescribe(root *cobra.Command) {
	root.AddCommand(&cobra.Command{
		Use:    DescribeCommand,
		Hidden: true,
		// Override the root command's hook, because this command needs neither a node nor a credential.
		PersistentPreRun: func(*cobra.Command, []string) {},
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
