package usage

import (
	"slices"

	"github.com/spf13/cobra"
)

// Programs returns the top-level commands of each program, so that each can name the other. A test of each program
// compares the list with its commands.
func Programs() map[string][]string {
	return map[string][]string{
		"assay": {
			"alarms", "audit", "bench", "cameras", "certs", "challenges", "cluster", "containments", "deliveries",
			"demo", "drafts", "eval", "export", "hermes", "interlock", "job", "keys", "models", "parts", "products",
			"receive", "recipes", "release", "render", "replay", "results", "settings", "stations", "status", "stream",
			"template", "testsets", "thresholds", "users", "version",
		},
		"assayd": {
			"backup", "config", "devices", "golden", "init", "join", "learn", "record", "restore", "runtime", "teach",
		},
	}
}

// otherProgram returns the program that has a command which root lacks, or "".
func otherProgram(root *cobra.Command, command string) string {
	for program, commands := range Programs() {
		if program != root.Name() && slices.Contains(commands, command) {
			return program
		}
	}
	return ""
}

// AddAliases lets each command below cmd also be called by the other usual words for it: rm, remove and delete, or ls
// and list. A word that names a sibling keeps its meaning.
func AddAliases(cmd *cobra.Command) {
	taken := func(word string) bool {
		return slices.ContainsFunc(cmd.Commands(), func(c *cobra.Command) bool {
			return c.Name() == word || c.HasAlias(word)
		})
	}
	// "remove" comes before "delete": where both exist, rm is the one that destroys less.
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
