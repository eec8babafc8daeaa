// Command sametokens proves that a change only rewrote comments and renamed identifiers. It compares the tokens of
// every Go and Protocol Buffers file that differs between two Git revisions, prints each token that differs in another
// way, and then exits with status 1.
//
//	go run ./scripts/sametokens HEAD~1 HEAD [OLD=NEW ...]
//
// The message of the later commit may list the renamed identifiers too, in lines such as "Rename: Drop=Gap".
package main

import (
	"fmt"
	"go/scanner"
	"go/token"
	"log"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// actsAsCode matches the comments that the compiler or cgo interprets, such as //go:embed and #include.
var actsAsCode = regexp.MustCompile(`^//(go:|export )|#include|#cgo`)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 3 {
		log.Fatal("sametokens needs two revisions, for example: sametokens HEAD~1 HEAD Drop=Gap")
	}
	before, after := os.Args[1], os.Args[2]
	renamed := strings.Fields(git("log", "-1", "--format=%(trailers:key=Rename,valueonly)", after))
	renamed = append(renamed, os.Args[3:]...)
	var files, total, changed int
	for line := range strings.Lines(git("diff", "--name-status", "-M20%", before, after, "--", "*.go", "*.proto")) {
		// A line has the status and the path. A renamed file has its old path and its new path.
		fields := strings.Fields(line)
		status, oldPath, newPath := fields[0], fields[1], fields[len(fields)-1]
		found := []string{"the file was added or deleted"}
		if status != "A" && status != "D" {
			old := tokens(git("show", before+":"+oldPath))
			total += len(old)
			found = differences(old, tokens(git("show", after+":"+newPath)), renamed)
		}
		for _, difference := range found {
			fmt.Printf("%s: %s\n", newPath, difference)
		}
		files++
		changed += min(len(found), 1)
	}
	fmt.Printf("Compared %d tokens in %d files. The code has changed in %d of them.\n", total, files, changed)
	if changed > 0 {
		os.Exit(1)
	}
}

type sourceToken struct {
	kind token.Token
	text string
	line int
}

// differences describes the tokens that differ, except for the identifiers that `renamed` lists as OLD=NEW. If tokens
// were added or removed, it stops at the first difference, because the rest no longer line up.
func differences(before, after []sourceToken, renamed []string) (found []string) {
	for i := range min(len(before), len(after)) {
		a, b := before[i], after[i]
		if a.kind == b.kind &&
			(a.text == b.text || a.kind == token.IDENT && slices.Contains(renamed, a.text+"="+b.text)) {
			continue
		}
		found = append(found, fmt.Sprintf("line %d has %s in place of %s", b.line, b.text, a.text))
		if len(before) != len(after) {
			break
		}
	}
	return found
}

// tokens returns the tokens of a source file without its ordinary comments. Go's scanner also serves for Protocol
// Buffers, because both languages write comments and strings in the same way.
func tokens(source string) (list []sourceToken) {
	var s scanner.Scanner
	file := token.NewFileSet().AddFile("", -1, len(source))
	s.Init(file, []byte(source), nil, scanner.ScanComments)
	for {
		pos, kind, text := s.Scan()
		// A longer name can make the formatter wrap a line, which adds a separator before the closing bracket.
		if last := len(list) - 1; last >= 0 && (kind == token.RPAREN || kind == token.RBRACE) &&
			(list[last].kind == token.COMMA || list[last].kind == token.SEMICOLON) {
			list = list[:last]
		}
		if text == "" || kind == token.SEMICOLON {
			text = kind.String()
		}
		if kind != token.COMMENT || actsAsCode.MatchString(text) {
			list = append(list, sourceToken{kind, text, file.Line(pos)})
		}
		if kind == token.EOF {
			return list
		}
	}
}

func git(args ...string) string {
	command := exec.Command("git", args...)
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		log.Fatalf("git %s: %v", strings.Join(args, " "), err)
	}
	return string(out)
}
