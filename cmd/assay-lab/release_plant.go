package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/cli"
	wire "github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	releaseLine    = "L1"
	releaseStation = "aoi"
)

// outcome is how a command of the demo must end.
type outcome int

const (
	succeeds outcome = iota
	fails
	anyStatus
)

// releasePlant runs the real assay as the people of the demo. After the first error, its methods do nothing.
type releasePlant struct {
	app        *cli.App
	dir, assay string
	err        error
}

func (p *releasePlant) say(format string, args ...any) {
	if p.err == nil {
		fmt.Fprintf(p.app.Out, "\n%s\n", strings.TrimSpace(fmt.Sprintf(format, args...)))
	}
}

// check ends the demo if one of its claims does not hold.
func (p *releasePlant) check(holds bool, format string, args ...any) {
	if p.err == nil && !holds {
		p.err = &cli.CheckError{Reason: fmt.Sprintf(format, args...)}
	}
}

func (p *releasePlant) wantText(output string, texts ...string) {
	for _, text := range texts {
		p.check(strings.Contains(output, text), "the output above does not name %s", text)
	}
}

// find returns the first group of a pattern in a command's output.
func (p *releasePlant) find(output, pattern string) string {
	match := regexp.MustCompile(pattern).FindStringSubmatch(output)
	if match == nil {
		p.check(false, "the output above has nothing like %s", pattern)
		return ""
	}
	return match[1]
}

// show prints a command and runs it with a person's key. It prints and returns the output.
func (p *releasePlant) show(ctx context.Context, who string, want outcome, args ...string) string {
	words := slices.Clone(args)
	for i, word := range words {
		if strings.Contains(word, " ") {
			words[i] = strconv.Quote(word)
		}
	}
	p.say("%s$ assay %s", who, strings.Join(words, " "))
	return p.run(ctx, p.app.Out, who, want, args...)
}

// run is show without the command line, and with the output to w. An empty who is the node's admin.
func (p *releasePlant) run(ctx context.Context, w io.Writer, who string, want outcome, args ...string) string {
	if p.err != nil {
		return ""
	}
	cmd := exec.CommandContext(ctx, p.assay, args...)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "ASSAYD_NODE__DATA_DIR=data", "ASSAY_CREDENTIAL=")
	if who != "" {
		cmd.Env = append(cmd.Env, "ASSAY_CREDENTIAL="+who+".assay")
	}
	var output bytes.Buffer
	cmd.Stdout = io.MultiWriter(&output, w)
	cmd.Stderr = cmd.Stdout
	err := cmd.Run()
	if exit := new(exec.ExitError); err != nil && (ctx.Err() != nil || !errors.As(err, &exit)) {
		p.err = fmt.Errorf("assay %s: %w", args[0], err)
	}
	command := strings.Join(args, " ")
	if err != nil && w == io.Discard {
		fmt.Fprint(p.app.Out, output.String())
	}
	p.check(want != succeeds || err == nil, "'assay %s' failed", command)
	p.check(want != fails || err != nil, "'assay %s' was not refused", command)
	return output.String()
}

// createKeys takes pairs of a name and a role.
func (p *releasePlant) createKeys(ctx context.Context, holders [][2]string) {
	for _, h := range holders {
		p.run(ctx, io.Discard, "", succeeds, "keys", "create", h[0], "--role", h[1], "--out", h[0]+".assay")
	}
}

func (p *releasePlant) stream(ctx context.Context, lot boardLot) {
	p.show(ctx, "camera", succeeds, "stream", lot.name, "--lot", lot.name, "--quiet", "--recipe", releaseRecipe,
		"--view", "top", "--reference", "demo-p00", "--line", releaseLine, "--station", releaseStation)
}

// saveDraft lets Anna replace a pattern in the active revision, and returns the id of her draft.
func (p *releasePlant) saveDraft(ctx context.Context, reason, pattern, replacement string) string {
	const file = "work/" + releaseRecipe + ".yaml"
	p.run(ctx, io.Discard, "anna", succeeds, "recipes", "export", releaseRecipe, "--dir", "work")
	path := filepath.Join(p.dir, file)
	text, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, regexp.MustCompile(pattern).ReplaceAllLiteral(text, []byte(replacement)), 0o600)
	}
	if p.err == nil {
		p.err = err
	}
	edit, _, _ := strings.Cut(replacement, "\n")
	p.say("Her edit of %s:\n  %s", file, strings.TrimSpace(edit))
	saved := p.show(ctx, "anna", succeeds, "recipes", "apply", file, "--draft", "--reason", reason)
	return p.find(saved, `\b([0-9a-f]{12})\b`)
}

// call uses the API with a person's key, for what the page or the MES does in a plant.
func (p *releasePlant) call(who string, use func(*grpc.ClientConn) error) {
	if p.err != nil {
		return
	}
	p.err = func() error {
		credential, err := wire.ReadCredential(filepath.Join(p.dir, who+".assay"))
		if err != nil {
			return err
		}
		if p.app.Options, err = credential.DialOptions(); err != nil {
			return err
		}
		conn, err := p.app.Dial()
		if err != nil {
			return err
		}
		defer conn.Close()
		return use(conn)
	}()
}

// wantRefused asks the interlock about each board of a lot. Only the given ones may be refused, and those must be.
func (p *releasePlant) wantRefused(ctx context.Context, lot boardLot, want []int) {
	var refused []int
	p.call("wang", func(conn *grpc.ClientConn) error {
		for _, board := range lot.boards() {
			resp, err := assayv1.NewPartServiceClient(conn).CheckInterlock(ctx, &assayv1.CheckInterlockRequest{
				Serial:  boardSerial(board),
				Line:    releaseLine,
				Station: releaseStation,
			})
			if err != nil {
				return p.app.WrapError("ask the interlock", err)
			}
			if !resp.GetAllowed() {
				refused = append(refused, board)
			}
		}
		return nil
	})
	want = slices.Sorted(slices.Values(want))
	p.check(slices.Equal(refused, want), "the interlock refuses %v, and should refuse %v",
		serials(refused), serials(want))
}

// decide records Wang's dispositions on a board's result.
func (p *releasePlant) decide(ctx context.Context, board int, of func(*assayv1.Result) []*assayv1.NewDisposition) {
	p.call("wang", func(conn *grpc.ClientConn) error {
		results := assayv1.NewResultServiceClient(conn)
		filter := &assayv1.ResultFilter{Serial: boardSerial(board)}
		list, err := results.ListResults(ctx, &assayv1.ListResultsRequest{Filter: filter})
		for _, r := range list.GetResults() {
			_, err = results.RecordDispositions(ctx,
				&assayv1.RecordDispositionsRequest{Id: r.GetId(), Dispositions: of(r)})
		}
		if err != nil {
			return p.app.WrapError("decide on "+boardSerial(board), err)
		}
		return nil
	})
}

// reviewCalls decides each called defect of a lot by the truth.
func (p *releasePlant) reviewCalls(ctx context.Context, lot boardLot) {
	for _, board := range slices.Concat(lot.defective, lot.dusty) {
		kind := assayv1.DispositionKind_DISPOSITION_KIND_FALSE_CALL
		if slices.Contains(lot.defective, board) {
			kind = assayv1.DispositionKind_DISPOSITION_KIND_REAL
		}
		p.decide(ctx, board, func(r *assayv1.Result) (all []*assayv1.NewDisposition) {
			for _, d := range cli.ModelJudgement(r).GetDefects() {
				if d.GetCalled() {
					id := fmt.Sprint(r.GetId(), "-", d.GetId())
					all = append(all, &assayv1.NewDisposition{Id: id, Kind: kind, DefectId: d.GetId()})
				}
			}
			return all
		})
	}
}

// reportEscape marks the defect that was drawn on a board.
func (p *releasePlant) reportEscape(ctx context.Context, board int) {
	series, err := releaseSeries()
	if err != nil {
		p.err = err
		return
	}
	drawn, err := series.Board(board)
	if err != nil {
		p.err = err
		return
	}
	box := drawn.Defects[0].Box
	p.decide(ctx, board, func(*assayv1.Result) []*assayv1.NewDisposition {
		return []*assayv1.NewDisposition{{
			Id:      "escape",
			Kind:    assayv1.DispositionKind_DISPOSITION_KIND_ESCAPE,
			Class:   drawn.Defects[0].Class,
			Comment: "found at the electrical test",
			Box: &assayv1.Box{
				X1: float64(box.Min.X),
				Y1: float64(box.Min.Y),
				X2: float64(box.Max.X),
				Y2: float64(box.Max.Y),
			},
		}}
	})
}

// wantAudited checks that the audit log has these entries in this order, each as "ACTOR ACTION".
func (p *releasePlant) wantAudited(ctx context.Context, steps ...string) {
	var entries []*assayv1.AuditEntry
	p.call("bert", func(conn *grpc.ClientConn) error {
		page, err := assayv1.NewAuditServiceClient(conn).
			ListAuditEntries(ctx, &assayv1.ListAuditEntriesRequest{PageSize: 1000})
		entries = page.GetEntries()
		return err
	})
	for _, e := range slices.Backward(entries) {
		if len(steps) > 0 && steps[0] == e.GetActor()+" "+e.GetAction() {
			steps = steps[1:]
		}
		p.check(!e.GetOverride(), "entry %d of the audit log is an override", e.GetSeq())
	}
	p.check(len(steps) == 0, "the audit log lacks the first of these steps: %q", steps)
}
