package repo_test

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// command describes a CLI command, as parsed from docs/reference/commands.md. `make test` separately checks that the
// page matches the programs.
type command struct {
	path      string
	flags     map[string]bool // flags maps each flag, including inherited flags, to whether it takes a value.
	inherited map[string]bool // the flags that subcommands inherit
	below     map[string]*command
	takesArgs bool
}

var (
	flagRow  = regexp.MustCompile("^\\| `(?:(-\\w), )?(--[\\w-]+)( .+?)?` \\|")
	codeSpan = regexp.MustCompile("`([^`]+)`")
)

// readCommands parses the command reference into a tree. The root's children are the programs, such as assay and
// assayd.
func readCommands(t *testing.T) *command {
	t.Helper()
	top := &command{inherited: map[string]bool{"--help": false, "-h": false}, below: map[string]*command{}}
	byPath := map[string]*command{"": top}
	var current, parent *command
	inheritable := false
	for line := range strings.Lines(read(t, "docs/reference/commands.md")) {
		line = strings.TrimSpace(line)
		switch flag := flagRow.FindStringSubmatch(line); {
		case strings.HasPrefix(line, "##"):
			words := strings.Fields(line)[1:]
			parent = byPath[strings.Join(words[:len(words)-1], " ")]
			current = &command{
				path:      strings.Join(words, " "),
				flags:     maps.Clone(parent.inherited),
				inherited: maps.Clone(parent.inherited),
				below:     map[string]*command{},
			}
			byPath[current.path] = current
			parent.below[words[len(words)-1]] = current
			if parent == top {
				current.flags["--version"] = false
			}
		case strings.HasPrefix(line, "Usage: "):
			current.takesArgs = line != "Usage: `"+current.path+"`"
		case strings.HasPrefix(line, "Aliases: "):
			for _, alias := range codeSpan.FindAllStringSubmatch(line, -1) {
				parent.below[alias[1]] = current
			}
		case strings.HasPrefix(line, "| flag"):
			inheritable = strings.HasPrefix(line, "| flag, also")
		case flag != nil:
			for _, name := range flag[1:3] {
				current.flags[name] = flag[3] != ""
				if inheritable {
					current.inherited[name] = flag[3] != ""
				}
			}
		}
	}
	return top
}

var (
	subcommand = regexp.MustCompile(`^[a-z][a-z-]*$`)
	isFlag     = regexp.MustCompile(`^--?[a-z]`)
)

// check returns an error if the arguments in `words` include an unknown subcommand or flag.
func (c *command) check(words []string) error {
	hasArgs := false
	for i := 0; i < len(words); i++ {
		word := strings.Trim(words[i], "[]")
		name, _, hasValue := strings.Cut(word, "=")
		takesValue, known := c.flags[name]
		switch {
		case isFlag.MatchString(word) && !known:
			return fmt.Errorf("%s has no flag %s", c.path, name)
		case isFlag.MatchString(word):
			if takesValue && !hasValue {
				i++
			}
		case !hasArgs && c.below[word] != nil:
			c = c.below[word]
		case !c.takesArgs && subcommand.MatchString(word) && word != "help":
			return fmt.Errorf("%s has no command %s, and takes no argument", c.path, word)
		default:
			hasArgs = true
		}
	}
	return nil
}

var (
	quoted    = regexp.MustCompile(`"[^"]*"|'[^']*'`)
	separator = regexp.MustCompile(`[|;&<>()]`)
	comment   = regexp.MustCompile(`(^|\s)#.*`)
	// program matches a command line that runs assay or assayd. It allows prefixes such as a prompt, sudo or
	// environment variables.
	program = regexp.MustCompile(
		`^\s*(?:(?:\$|sudo|-u \w+|nohup|time|exec|\w+=\S+|kubectl exec .* --) +)*(?:ExecStart=)?` +
			`(?:\./|/usr/)?(?:bin/)?(assayd?)( .*)?$`)
	indented = regexp.MustCompile(`(?m)^ {4,}.*$`)
)

// commandLines returns the calls of assay and assayd in a guide's shell blocks, indented blocks and code spans.
func commandLines(t *testing.T, file string) (calls [][]string) {
	t.Helper()
	var lines []string
	join := strings.NewReplacer("\\\n", " ")
	for _, b := range blocks(t, file) {
		if len(b.info) == 0 || slices.Contains([]string{"sh", "bash", "console", "ini"}, b.info[0]) {
			lines = append(lines, strings.Split(join.Replace(b.text), "\n")...)
		}
	}
	text := join.Replace(fencedBlock.ReplaceAllString(read(t, file), ""))
	lines = append(lines, indented.FindAllString(text, -1)...)
	for _, span := range codeSpan.FindAllStringSubmatch(text, -1) {
		lines = append(lines, strings.ReplaceAll(span[1], "\n", " "))
	}
	for _, line := range lines {
		line = comment.ReplaceAllString(quoted.ReplaceAllString(line, "TEXT"), "")
		for _, part := range separator.Split(line, -1) {
			if m := program.FindStringSubmatch(part); m != nil {
				calls = append(calls, strings.Fields(m[1]+m[2]))
			}
		}
	}
	return calls
}

// Every command line in the guides must use existing commands and flags. The changelog and ADRs are exempt, because
// they may mention commands that were removed or never built.
func TestCommandLinesParse(t *testing.T) {
	programs := readCommands(t)
	checked := 0
	for _, file := range guides(t) {
		if file == "CHANGELOG.md" || strings.HasPrefix(file, "docs/adr/") {
			continue
		}
		for _, words := range commandLines(t, file) {
			checked++
			if err := programs.check(words); err != nil {
				t.Errorf("%s: %s: %v", file, strings.Join(words, " "), err)
			}
		}
	}
	if checked < 100 {
		t.Errorf("checked %d command lines, want 100 or more: are they written in another way now?", checked)
	}
}

func TestWrongCommandLinesAreFound(t *testing.T) {
	programs := readCommands(t)
	for line, valid := range map[string]bool{
		"assay --addr node:7070 stream -r board --loop=2 images": true,
		"assay audit verify --json audit.jsonl":                  true,
		"assayd backup --set a=b backup.tar.zst":                 true,
		"assay straem images":                                    false,
		"assay stream --recipes board":                           false,
		"assay audit check":                                      false,
		"assay audit verify --overrides":                         false,
		"assayd --addr node:7070":                                false,
	} {
		if err := programs.check(strings.Fields(line)); (err == nil) != valid {
			t.Errorf("%s: got %v, want valid: %t", line, err, valid)
		}
	}
}
