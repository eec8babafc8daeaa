package thresholds

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	historyMark       = "thresholds: " // begins the comment that records a change
	activationTimeout = 20 * time.Second
	pollInterval      = 100 * time.Millisecond
)

// saveBlockedError is the reason why a valid change cannot be written here. The author gets the lines to add by hand.
type saveBlockedError string

func (o saveBlockedError) Error() string { return string(o) }
func (saveBlockedError) Unwrap() error   { return inspection.ErrRefused }

// Save writes a change into the recipe's file on every running node that has the recipe, and waits until it is active
// here. It writes nothing unless all of them can. Errors wrap inspection.ErrInvalid, ErrUnknownRecipe, or ErrRefused.
// ErrRefused means that the recipe, its file or its model changed since the author saw it, or that a confirmed defect
// would pass without c.AcceptMissed.
func (s *Service) Save(ctx context.Context, c inspection.ThresholdChange) (out inspection.ThresholdsSaved, err error) {
	before, after, err := s.edit(ctx, c)
	out.File = s.deps.Catalog.File(c.Recipe)
	out.Lines = changedLines(before, after)
	if o, ok := errors.AsType[saveBlockedError](err); ok {
		out.Lines = describe(c.To) + "\n"
		out.Problems = []string{o.Error()}
		return out, nil
	}
	if err != nil {
		return out, err
	}
	if err := s.checkConfirmed(ctx, c); err != nil {
		return out, err
	}
	nodes, offline, err := s.targetNodes(ctx, c.Recipe)
	if err != nil {
		return out, err
	}
	if out.Problems, err = s.dryRun(ctx, nodes, c); err != nil || len(out.Problems) > 0 {
		return out, err
	}
	if out.Problems = offline; c.DryRun {
		return out, nil
	}
	// Nodes are written in name order, so the first node serialises concurrent changes and accepts only one.
	for _, node := range nodes {
		if err := s.applyOn(context.WithoutCancel(ctx), node, c); err != nil {
			out.Problems = append(out.Problems, fmt.Sprintf("node %s: %v", node, err))
			if len(out.Written) == 0 {
				break
			}
			continue
		}
		out.Written = append(out.Written, node)
	}
	if slices.Contains(out.Written, s.deps.Node) {
		out.Revision = s.waitUntilActive(ctx, c)
	}
	return out, nil
}

// dryRun validates a change on all nodes without writing it.
func (s *Service) dryRun(
	ctx context.Context,
	nodes []string,
	c inspection.ThresholdChange,
) (problems []string, _ error) {
	c.DryRun = true
	for _, node := range nodes {
		err := s.applyOn(ctx, node, c)
		if err == nil {
			continue
		}
		if node == s.deps.Node && !errors.As(err, new(saveBlockedError)) {
			return nil, err
		}
		problems = append(problems, fmt.Sprintf("node %s: %v", node, err))
	}
	return problems, nil
}

// targetNodes returns the nodes to write to, sorted, and a warning for each offline node.
func (s *Service) targetNodes(ctx context.Context, name string) (nodes, offline []string, _ error) {
	nodes = []string{s.deps.Node}
	if s.deps.Peers == nil {
		return nodes, nil, nil
	}
	members := s.deps.Peers.MayHaveRecipe(ctx, name)
	for node, has := range members {
		if has {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	all, err := s.deps.AllNodes(ctx)
	for _, node := range all {
		if _, running := members[node]; !running && node != s.deps.Node {
			offline = append(
				offline,
				fmt.Sprintf(
					"node %s is not in the cluster now and keeps its old thresholds: copy the file there",
					node,
				),
			)
		}
	}
	return nodes, offline, err
}

func (s *Service) applyOn(ctx context.Context, node string, c inspection.ThresholdChange) error {
	if node == s.deps.Node {
		return s.Apply(ctx, c)
	}
	return s.deps.Peers.ApplyThresholds(ctx, node, c)
}

// Apply writes a change into this node's file only. It is idempotent, because nodes may share a directory. Its errors
// are those of Save, and ErrRefused where the file cannot be written.
func (s *Service) Apply(ctx context.Context, c inspection.ThresholdChange) error {
	file := s.deps.Catalog.File(c.Recipe)
	switch {
	case s.deps.RecipesDir == "":
		return saveBlockedError(
			"recipes.scan_every is 0, so no change would be read: edit the file, and restart the node",
		)
	case file == "":
		return saveBlockedError("no file in recipes.dir defines the recipe now: see 'assay recipes'")
	}
	path := filepath.Join(s.deps.RecipesDir, file)
	s.writing.Lock()
	defer s.writing.Unlock()
	if text, err := os.ReadFile(path); err == nil && hasChange(string(text), c) {
		return nil
	}
	before, after, err := s.edit(ctx, c)
	if err != nil {
		return err
	}
	staged, err := recipe.Stage(path, []byte(after))
	if err != nil {
		return unwritable(file, err)
	}
	defer staged.Discard()
	// Text editors take no lock, so compare as late as possible to narrow the race.
	if text, err := os.ReadFile(path); err != nil || string(text) != before {
		return fmt.Errorf(
			"%w: %s was edited and is not active yet: reload, and see 'assay recipes' if this lasts",
			inspection.ErrRefused,
			file,
		)
	}
	if c.DryRun {
		return nil
	}
	if err := staged.Commit(); err != nil {
		return unwritable(file, err)
	}
	s.deps.Log.InfoContext(ctx, "thresholds were changed", "recipe", c.Recipe, "file", file, "change", auditLine(c))
	return nil
}

// unwritable wraps a write error without its paths, which clients must not see.
func unwritable(file string, err error) error {
	text := err.Error()
	return saveBlockedError(
		fmt.Sprintf(
			"%s cannot be written (%s): edit it at its source, or let the node's user write to it and its directory",
			file,
			strings.TrimSpace(text[strings.LastIndexByte(text, ':')+1:]),
		),
	)
}

// edit returns the text of the active revision, and that text with the change.
func (s *Service) edit(ctx context.Context, c inspection.ThresholdChange) (before, after string, _ error) {
	if oneLine(c.By) == "" || oneLine(c.Reason) == "" || c.Digest == "" {
		return "", "", fmt.Errorf(
			"%w: by, reason or digest is empty: say who changes which revision, and why",
			inspection.ErrInvalid,
		)
	}
	active, before, err := s.deps.Catalog.Recipe(ctx, c.Recipe, 0)
	switch {
	case err != nil:
		return "", "", err
	case active.Recipe.Digest != c.Digest:
		return "", "", fmt.Errorf(
			"%w: revision %d is active, which is not the one that you saw: reload, and in a cluster see 'assay cluster'",
			inspection.ErrRefused,
			active.Recipe.Revision,
		)
	case c.ModelDigest != "" && active.Model.Digest != c.ModelDigest:
		return "", "", fmt.Errorf("%w: the scores that you saw are not those of %s@%s, which judges now: reload",
			inspection.ErrRefused, active.Model.Name, active.Model.Version)
	}
	comment := fmt.Sprintf("%s%s (was %s)", historyMark, auditLine(c), describe(thresholdsOf(active.Recipe, c.Class)))
	edited, err := recipe.SetThresholds([]byte(before), c.Class, c.To, comment)
	if errors.Is(err, recipe.ErrLayout) {
		err = saveBlockedError(fmt.Sprintf("%v: give class %s these thresholds by hand", err, c.Class))
	}
	return before, string(edited), err
}

func (s *Service) waitUntilActive(ctx context.Context, c inspection.ThresholdChange) (revision int) {
	ctx, cancel := context.WithTimeout(ctx, activationTimeout)
	defer cancel()
	for {
		if r, _, err := s.deps.Catalog.Resolve(c.Recipe); err == nil && thresholdsOf(r, c.Class) == c.To {
			return r.Revision
		}
		if !syncutil.Sleep(ctx, pollInterval) {
			return 0
		}
	}
}

// auditLine formats a change's time, author, values and reason.
func auditLine(c inspection.ThresholdChange) string {
	to := describe(c.To)
	if c.AcceptMissed {
		to += ", accepting missed defects"
	}
	return oneLine(fmt.Sprintf("%s %s set %s to %s: %s", c.At.UTC().Format(time.RFC3339), c.By, c.Class, to, c.Reason))
}

func hasChange(text string, c inspection.ThresholdChange) bool {
	changes := history(text)
	return len(changes) > 0 && strings.HasPrefix(changes[0], auditLine(c)+" (was ")
}

func describe(t inspection.Thresholds) string {
	if t.RejectAt == inspection.NeverReject {
		return fmt.Sprintf("{review_at: %g}", t.ReviewAt)
	}
	return fmt.Sprintf("{review_at: %g, reject_at: %g}", t.ReviewAt, t.RejectAt)
}

// oneLine collapses white space and unprintable characters, which could end a YAML comment.
func oneLine(s string) string {
	return strings.Join(
		strings.FieldsFunc(strings.ToValidUTF8(s, " "), func(r rune) bool {
			return r == ' ' || !unicode.IsPrint(r)
		}),
		" ",
	)
}

// history returns the changes that a recipe's text records, the newest first.
func history(text string) (changes []string) {
	for line := range strings.Lines(text) {
		if change, ok := strings.CutPrefix(line, "# "+historyMark); ok {
			changes = append(changes, oneLine(change))
		}
	}
	slices.Reverse(changes)
	return changes
}

// changedLines returns the lines from the first to the last changed one, and the new trailing history comment.
func changedLines(before, after string) string {
	split := func(text string) []string {
		return strings.Split(strings.TrimSuffix(strings.ReplaceAll(text, "\r\n", "\n"), "\n"), "\n")
	}
	old := split(before)
	lines := split(after)
	lines, comment := lines[:len(lines)-1], lines[len(lines)-1]
	for len(old) > 0 && len(lines) > 0 && old[0] == lines[0] {
		old, lines = old[1:], lines[1:]
	}
	for len(old) > 0 && len(lines) > 0 && old[len(old)-1] == lines[len(lines)-1] {
		old = old[:len(old)-1]
		lines = lines[:len(lines)-1]
	}
	if len(lines) < len(old) {
		lines = append(lines, "# remove reject_at")
	}
	return strings.Join(append(lines, comment), "\n") + "\n"
}
