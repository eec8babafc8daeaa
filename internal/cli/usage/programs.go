package usage

import (
	"slices"

	"github.com/spf13/cobra"
)

// Programs returns the top-level commands of assay and assayd, so that each program can point users to the other. Tests
// check that the lists are up to date.
func Programs() map[string][]string {
	return map[string][]string{
		"assay": {
			"alarms", "audit", "bench", "cameras", "certs", "challenges", "cluster", "collection", "containments",
			"deliveries", "demo", "drafts", "eval", "export", "free", "hermes", "interlock", "job", "keys", "models",
			"parts", "products", "receive", "recipes", "render", "replay", "results", "settings", "stations",
			"status", "stream", "takeover", "teach", "template", "thresholds", "users", "version",
		},
		"assayd": {
			"backup", "config", "devices", "golden", "init", "join", "record", "restore", "runtime",
		},
	}
}

// otherProgram returns the name of another Assay program that has the given command, or "" if there is none. The
// argument root is the current program.
func otherProgram(root *cobra.Command, command string) string {
	for program, commands := range Programs() {
		if program != root.Name() && slices.Contains(commands, command) {
			return program
		}
	}
	return ""
}

// AddAliases makes rm, remove and delete synonyms in all subcommands of cmd, and likewise ls and list. It skips an
// alias that a sibling command already uses.
func AddAliases(cmd *cobra.Command) {
	taken := func(word string) bool {
		return slices.ContainsFunc(cmd.Commands(), func(c *cobra.Command) bool {
			return c.Name() == word || c.HasAlias(word)
		})
	}
	// List "remove" before "delete", so that if both subcommands exist, the alias "rm" goes to the less destructive
	// "remove".
	for _, words := range [][]string{{"rm", "remove", "delete"}, {"ls", "list"}} {
		for _, name := range words {
			i := slices.IndexFunc(cmd.Commands(), func(c *cobra.Command) bool { return c.Name() == name })
			if i >= 0 {
				sub := cmd.Commands()[i]
				sub.Aliases = append(sub.Aliases, slices.DeleteFunc(slices.Clone(words), taken)...)
			}
		}
	}
	for _, sub := range cmd.Commands() {
		AddAliases(sub)
	}
}
