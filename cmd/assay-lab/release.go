package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/cli/demo"
)

const (
	releaseRecipe = "demo-board"
	releaseRule   = "release: {max_escapes: 0, max_false_calls: 5%, approver: other}\n"
	// railRegion takes the strip's width in px. The dust lies within the first 72.
	railRegion = "regions: [{name: rail, kind: exclude, box: [0, 0, %d, 640]}]\n"
)

// The boards of the demo, by their numbers in releaseSeries. They were picked for where their flaws lie.
var (
	firstLot = boardLot{
		name:      "LOT-1",
		good:      []int{0, 3, 6, 9, 12, 15, 18, 21},
		dusty:     []int{5, 11, 14, 35, 98},
		defective: slices.Concat([]int{1, 10, 28, 34}, copperSpots),
	}
	secondLot = boardLot{
		name:      "LOT-2",
		good:      []int{24, 27, 30, 33, 36, 39},
		dusty:     []int{119, 128},
		defective: slices.Concat([]int{82}, nearTheRail),
	}
	copperSpots = []int{40, 76}      // the model gives dust the same class
	nearTheRail = []int{16, 70, 202} // defects 100 to 162 px from the left edge
)

// runRelease follows one recipe through a refused draft, a release, an escape and its containment.
func runRelease(ctx context.Context, a *cli.App, o demo.Options) error {
	fmt.Fprintf(a.Out, "Drawing circuit boards into %s ...\n", o.Dir)
	if err := writeReleaseFiles(o.Dir); err != nil {
		return err
	}
	program, err := childnode.Program()
	if err != nil {
		return err
	}
	node, err := childnode.Start(ctx, program, o.Dir, reportLongWaits(), "inference.measure=0s")
	if err != nil {
		return err
	}
	defer node.Stop()
	a.UseLocalNode(node.GRPC)

	p := &releasePlant{app: a, dir: o.Dir, assay: filepath.Join(filepath.Dir(program), "assay")}
	for i, step := range []struct {
		title string
		run   func(context.Context)
	}{
		{"A line runs", p.runLine},
		{"A looser draft is refused", p.refuseLooserDraft},
		{"A better draft is released", p.releaseBetterDraft},
		{"An escape is reported, and the recipe is corrected", p.correctEscape},
		{"Containment stops the other affected boards", p.contain},
		{"The audit log shows each step", p.showAudit},
	} {
		fmt.Fprintf(a.Out, "\n== %d. %s ==\n", i+1, step.title)
		step.run(ctx)
		if p.err != nil {
			return p.err
		}
	}
	p.say("Every check of this demo has passed. The commands are explained in docs/how-to/release.md.")
	if o.Stay != 0 {
		p.say("The held boards wait for an operator at http://%s/", node.HTTP)
		demo.Wait(ctx, o.Stay)
	}
	return nil
}

func (p *releasePlant) runLine(ctx context.Context) {
	p.createKeys(ctx,
		[][2]string{{"camera", "camera"}, {"wang", "reviewer"}, {"anna", "engineer"}, {"bert", "engineer"}})
	p.say("Wang is the operator. Anna and Bert are engineers. The recipe has this rule:\n  %s", releaseRule)
	p.stream(ctx, firstLot)
	p.wantRefused(ctx, firstLot, slices.Concat(firstLot.defective, firstLot.dusty))
	p.say("Wang confirms %d defects. The other %d calls are false: dust from the conveyor's left rail.\n"+
		"The recipe's test set grows from these decisions.", len(firstLot.defective), len(firstLot.dusty))
	p.reviewCalls(ctx, firstLot)
	p.show(ctx, "anna", succeeds, "testsets")
}

func (p *releasePlant) refuseLooserDraft(ctx context.Context) {
	p.say("The dust is called as spurious copper. So Anna tries to ignore that class.")
	draft := p.saveDraft(ctx, "dust is no copper", `(?m)^  copper: .*\n`, "  copper: {ignore: true}\n")
	report := p.show(ctx, "anna", anyStatus, "replay", draft)
	p.wantText(report, serials(copperSpots)...)
	refusal := p.show(ctx, "bert", fails, "recipes", "release", draft, "--reason", "fewer false calls")
	p.wantText(refusal, serials(copperSpots)...)
}

func (p *releasePlant) releaseBetterDraft(ctx context.Context) {
	p.say("Anna excludes the strip along the rail instead.")
	draft := p.saveDraft(ctx, "dust from the left rail", `(?m)^release:`, fmt.Sprintf(railRegion, 180)+"release:")
	p.show(ctx, "anna", succeeds, "replay", draft)
	p.say("The report passes. But Anna may not release her own draft.")
	p.wantText(p.show(ctx, "anna", fails, "recipes", "release", draft, "--reason", "no escape"), "approver")
	p.show(ctx, "bert", succeeds, "recipes", "release", draft, "--reason", "no escape, no false call")
	p.stream(ctx, secondLot)
	p.wantRefused(ctx, secondLot, secondLot.defective[:1])
	p.say("Dust no longer stops a board.")
}

func (p *releasePlant) correctEscape(ctx context.Context) {
	escaped := boardSerial(nearTheRail[0])
	p.say("The electrical test finds an open circuit on %s, which had passed. Wang reports the escape.\n"+
		"The strip is too wide, and no defect of the test set lay in it. Anna narrows it.", escaped)
	p.reportEscape(ctx, nearTheRail[0])
	draft := p.saveDraft(ctx, "escape "+escaped, `(?m)^regions: .*\n`, fmt.Sprintf(railRegion, 90))
	p.wantText(p.show(ctx, "anna", succeeds, "replay", draft), escaped)
	p.show(ctx, "bert", succeeds, "recipes", "release", draft, "--reason", "finds the escape")
}

func (p *releasePlant) contain(ctx context.Context) {
	others := nearTheRail[1:]
	p.say("Which other boards of the lot are affected? A dry run inspects their kept images again.")
	plan := p.show(ctx, "anna", succeeds, "replay", releaseRecipe, "--contain", "--lot", secondLot.name)
	p.wantText(plan, serials(others)...)
	p.wantRefused(ctx, secondLot, secondLot.defective[:2]) // it holds nothing

	id := p.find(plan, `containments apply (\S+)`)
	p.show(ctx, "anna", succeeds, "containments", "apply", id, "--reason", "escape "+boardSerial(nearTheRail[0]))
	for _, serial := range serials(others) {
		p.show(ctx, "wang", fails, "interlock", serial, "--line", releaseLine, "--station", releaseStation)
	}
	p.wantRefused(ctx, secondLot, secondLot.defective)
	p.say("The interlock refuses all %d defective boards of the lot, and passes the %d good ones.",
		len(secondLot.defective), len(secondLot.good)+len(secondLot.dusty))
}

func (p *releasePlant) showAudit(ctx context.Context) {
	p.show(ctx, "bert", succeeds, "audit", "--limit", "15") // without the node's start and the keys
	p.wantAudited(ctx,
		"anna draft.save", "anna replay.start", "bert draft.refuse",
		"anna draft.save", "anna replay.start", "anna draft.refuse", "bert recipe.change",
		"anna draft.save", "anna replay.start", "bert recipe.change",
		"anna containment.plan", "anna containment.apply",
	)
	p.show(ctx, "bert", succeeds, "audit", "verify")
}
