package containment

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

var (
	cover      = inspection.ModelRef{Name: "cover", Version: "2", Digest: strings.Repeat("c2", 32)}
	olderCover = inspection.ModelRef{Name: "cover", Version: "1", Digest: strings.Repeat("c1", 32)}
	screws     = inspection.ModelRef{Name: "screws", Version: "1", Digest: strings.Repeat("51", 32)}
	blindGPU   = inspection.Disagreement{Device: "cuda:1", Model: cover, Reason: "no defect", At: time.Unix(1e9, 0)}
)

// judgedOn marks a frame as judged by a node. The accelerators are the arguments of inspection.JoinDevices.
func judgedOn(node string, models inspection.ModelRef, accelerators ...[]string) func(*inspection.Entry) {
	return func(e *inspection.Entry) {
		e.Judgement.Node = node
		e.Judgement.Model = models
		e.Judgement.Device = inspection.JoinDevices(models.Members(), accelerators)
	}
}

var onBlindGPU = judgedOn("a", cover, []string{"cuda:1"})

// onlyContainment fails the test unless the database has exactly one containment.
func (p *plant) onlyContainment() Containment {
	p.t.Helper()
	all, err := p.store.Containments(p.t.Context(), nil, 0, 10)
	if p.must(err); len(all) != 1 {
		p.t.Fatalf("got %+v, want one containment", all)
	}
	return all[0]
}

func (p *plant) warns(code inspection.ProblemCode) bool {
	hasCode := func(w inspection.Problem) bool { return w.Code == code }
	return slices.ContainsFunc(p.statusWarnings(p.t.Context()), hasCode)
}

func aDisagreementHoldsWhatItsDevicePassed(t *testing.T, p *plant) {
	both := inspection.JoinModels(screws, cover)
	blind := []string{"cuda:1"}
	held := []string{"ALONE", "BOTH-MODELS", "ONE-OF-TWO", "TWO-DEVICES"}
	p.measure("ALONE", defects(), nil, onBlindGPU)
	p.measure("BOTH-MODELS", defects(), nil, judgedOn("a", both, blind, blind))
	p.measure("ONE-OF-TWO", defects(), nil, judgedOn("a", both, nil, blind))
	p.measure("TWO-DEVICES", defects(), nil, judgedOn("a", cover, []string{"cuda:0", "cuda:1"}))
	free := []string{"CPU", "OTHER-DEVICE", "OTHER-VERSION", "OTHER-MODEL", "CROSSED"}
	p.measure("CPU", defects(), nil, judgedOn("a", cover, nil))
	p.measure("OTHER-DEVICE", defects(), nil, judgedOn("a", cover, []string{"cuda:10"}))
	p.measure("OTHER-VERSION", defects(), nil, judgedOn("a", olderCover, blind))
	p.measure("OTHER-MODEL", defects(), nil, judgedOn("a", both, blind, nil))
	p.measure("CROSSED", defects(), nil, judgedOn("a", both, blind, []string{"cuda:10"}))
	p.measure("FAILED", defects(0), nil, onBlindGPU)
	p.measure("OTHER-NAME", defects(), nil, judgedOn("b", cover, blind))
	if p.store.DB().Shared {
		free = append(free, "OTHER-NAME")
	} else {
		held = append(held, "OTHER-NAME") // The standalone node had another name before its restart.
	}

	p.ReportDisagreement("a", blindGPU)
	p.must(p.containDisagreements(t.Context()))
	p.wantRefused("S1", held...) // The search has not begun.
	p.wantVerdicts(pass, free...)
	id := p.onlyContainment().ID
	p.settle(id)

	p.measure("IN-FLIGHT", defects(), nil, onBlindGPU)
	p.wantRefused("S1", "IN-FLIGHT")
	held = append(held, "IN-FLIGHT")
	p.settle(id)
	p.wantListed(id, Unjudged, held...)
	p.wantVerdicts(review, held...)
	p.wantVerdicts(pass, free...)

	p.undo(id)
	p.peer.ReportDisagreement("a", blindGPU) // The node has restarted, and has loaded the model again.
	p.peer.ReportDisagreement("b", blindGPU) // It has got another name, as it does when it joins a cluster.
	p.must(p.peer.containDisagreements(t.Context()))
	if c := p.settle(p.onlyContainment().ID); c.State != Undone {
		t.Errorf("got %+v, want the containment to stay undone", c)
	}
	p.wantVerdicts(pass, held...)
}

func aDisagreementWarnsUntilPartsAreDecided(t *testing.T, p *plant) {
	frame := p.measure("A", defects(), nil, onBlindGPU)
	p.ReportDisagreement("a", blindGPU)
	p.must(p.containDisagreements(t.Context()))
	c := p.settle(p.onlyContainment().ID)
	if scope := fromContainment(c).GetScope(); scope.GetDevice() != "cuda:1" || scope.GetModel() != "cover@2" {
		t.Errorf("got the scope %v, want cuda:1 and cover@2", scope)
	}
	entries, err := p.store.AuditEntries(t.Context(), inspection.AuditQuery{Action: "containment.apply", Limit: 10})
	if p.must(err); len(entries) != 1 || !strings.Contains(entries[0].Detail, "cuda:1") {
		t.Errorf("got the audit entries %+v, want one that names the device", entries)
	}
	if !p.warns("DEVICE_PARTS_HELD") || p.warns("DEVICE_PARTS_NOT_HELD") {
		t.Errorf("got %v, want a warning about the held parts", p.statusWarnings(t.Context()))
	}
	p.decide(frame, good)
	p.wantVerdicts(pass, "A")
	if p.warns("DEVICE_PARTS_HELD") {
		t.Error("the warning stays, although every part is decided")
	}
}

func TestIntegrationDisagreementIsContainedOnceTheDatabaseReturns(t *testing.T) {
	db := pgtest.Database(t)
	link := pgtest.NewLink(t, db)
	own := storetest.OpenShared(t, link.Database, "a")
	other := storetest.OpenShared(t, db, "b")
	p := newPlant(t, own, other)
	coordinator := newPlant(t, other, other)
	forwarded := coordinator.measure("FORWARDED", defects(), nil, onBlindGPU)

	link.Cut(true)
	p.ReportDisagreement("a", blindGPU)
	if _, _, err := p.round(t.Context()); err == nil || !p.warns("DEVICE_PARTS_NOT_HELD") {
		t.Errorf("got %v and %v, want an error and a warning", err, p.statusWarnings(t.Context()))
	}
	ctx, stop := context.WithCancel(t.Context())
	var work sync.WaitGroup
	defer work.Wait()
	defer stop()
	work.Go(func() { p.Run(ctx) })
	link.Cut(false)
	storetest.WaitUntil(t, "the hold", func() bool { return coordinator.result(forwarded).Effective.Verdict == review })
}
