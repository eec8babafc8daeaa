package plant

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	pb "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	engineer = "eva"
	operator = "li"
	reason   = "the simulation says so"
)

func isRefusal(err error) bool {
	refusals := []codes.Code{codes.NotFound, codes.FailedPrecondition, codes.InvalidArgument}
	return slices.Contains(refusals, status.Code(err))
}

// command sends a user's command to healthy nodes, once or twice according to op.repeat. Each call to `give` is retried
// until a node answers. The result is the last successful response, or nil if the command was refused or no node is
// healthy.
func command[Response any](c *cell, op operation, give func(context.Context, *node) (*Response, error)) *Response {
	nodes := c.plant.healthyNodes(op.node)
	if len(nodes) == 0 {
		return nil
	}
	var responses [2]*Response
	giveAt := func(i int) {
		c.await("a node without a fault answers", func() (err error) {
			ctx, cancel := context.WithTimeout(c.plant.ctx, *patience)
			defer cancel()
			if responses[i], err = give(ctx, nodes[i%len(nodes)]); err != nil {
				c.logf("    %T: %v", responses[i], err)
			}
			if isRefusal(err) {
				return nil
			}
			return err
		})
	}
	var giving sync.WaitGroup
	giving.Go(func() { giveAt(0) })
	if op.repeat == twice {
		giving.Wait()
	}
	if op.repeat != once {
		giving.Go(func() { giveAt(1) })
	}
	if giving.Wait(); c.plant.ctx.Err() != nil || c.hasFailed.Load() {
		runtime.Goexit()
	}
	if responses[1] != nil {
		return responses[1]
	}
	return responses[0]
}

// call runs a command that consists of a single RPC.
func call[Client, Request, Response any](
	c *cell,
	op operation,
	connect func(grpc.ClientConnInterface) Client,
	method func(Client, context.Context, Request, ...grpc.CallOption) (*Response, error),
	request Request,
) *Response {
	return command(c, op, func(ctx context.Context, n *node) (*Response, error) {
		return method(connect(n.conn), ctx, request)
	})
}

// decide records a disposition on the part's latest recorded run. It returns that run, or nil if no disposition was
// recorded.
func (c *cell) decide(op operation, kind assayv1.DispositionKind) *run {
	decision := &assayv1.NewDisposition{Kind: kind, Comment: reason}
	if kind == assayv1.DispositionKind_DISPOSITION_KIND_FALSE_CALL {
		decision.DefectId = 1
	}
	r := c.latestRun(op.part)
	if r == nil || c.decideResult(op, r.id, decision) == nil {
		return nil
	}
	c.noteDecision(r)
	return r
}

// latestRun returns the latest run of a part that has certainly been recorded, or nil.
func (c *cell) latestRun(part int) *run {
	for _, r := range slices.Backward(c.runs) {
		if r.serial == c.serial(part) && r.isCertain {
			return r
		}
	}
	return nil
}

// decideResult records a disposition on a result. Like the web console, it fetches the result first.
func (c *cell) decideResult(op operation, id string, d *assayv1.NewDisposition) *assayv1.RecordDispositionsResponse {
	key := c.newID()
	return command(c, op, func(ctx context.Context, n *node) (*assayv1.RecordDispositionsResponse, error) {
		results := assayv1.NewResultServiceClient(n.conn)
		seen, err := results.GetResult(ctx, &assayv1.GetResultRequest{Id: id})
		if err != nil {
			return nil, err
		}
		decision := pb.CloneOf(d) // The command may run at two nodes at once.
		decision.Id = key
		decision.Revision = seen.GetResult().GetRevision()
		request := &assayv1.RecordDispositionsRequest{Id: id, Operator: operator}
		request.Dispositions = append(request.Dispositions, decision)
		return results.RecordDispositions(ctx, request)
	})
}

func (c *cell) accept(op operation) {
	if r := c.decide(op, assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_GOOD); r != nil {
		r.isAccepted = true
	}
}

func (c *cell) reject(op operation) {
	if r := c.decide(op, assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_BAD); r != nil && !r.isRepaired {
		c.addFinding(rejected, r, r.serial)
	}
}

func (c *cell) hold(op operation) {
	if r := c.decide(op, assayv1.DispositionKind_DISPOSITION_KIND_INCONCLUSIVE); r != nil && !r.isRepaired {
		c.addFinding(held, r, r.serial)
	}
}

func (c *cell) clearCall(op operation) {
	if r := c.decide(op, assayv1.DispositionKind_DISPOSITION_KIND_FALSE_CALL); r != nil {
		unit := c.result(r).GetJudgements()[0].GetDefects()[0].GetUnit()
		r.isCleared = [2]bool{unit == "1", unit == "2"}
	}
}

func (c *cell) repair(op operation) { c.repairSerial(op, c.serial(op.part)) }

func (c *cell) repairSerial(op operation, serial string) {
	if c.sendRepair(op, serial, c.newID()) != nil {
		c.noteRepair(serial)
	}
}

// sendRepair records a repair without telling the oracle. It returns nil if the repair is refused.
func (c *cell) sendRepair(op operation, serial, id string) *assayv1.RecordRepairResponse {
	request := &assayv1.RecordRepairRequest{Serial: serial, By: operator, Id: id}
	return call(c, op, assayv1.NewPartServiceClient, assayv1.PartServiceClient.RecordRepair, request)
}

// recentRuns returns up to count of the most recent runs, and a timestamp just before the earliest of them.
func (c *cell) recentRuns(count int) ([]*run, *timestamppb.Timestamp) {
	runs := c.runs[max(0, len(c.runs)-count):]
	if len(runs) == 0 {
		return nil, timestamppb.New(c.plant.backedUp)
	}
	return runs, timestamppb.New(runs[0].taken.Add(-clockMargin))
}

func (c *cell) containAll(op operation) {
	s := c.stations[op.station]
	runs, from := c.recentRuns(roundLength / 2)
	scope := &assayv1.ContainmentScope{Line: s.line, Station: s.name, From: from}
	c.noteFreed(s)
	c.contain(op, &assayv1.CreateContainmentRequest{Scope: scope}, runs, func(r *run) bool { return r.station == s })
}

func (c *cell) containAffected(op operation) {
	judge := c.stations[op.station].recipe
	runs, from := c.recentRuns(2 * roundLength)
	request := &assayv1.StartReplayRequest{Recipe: judge.name, Filter: &assayv1.ReplayFilter{From: from}, By: engineer}
	started := call(c, operation{}, assayv1.NewReplayServiceClient, assayv1.ReplayServiceClient.StartReplay, request)
	for _, replay := range started.GetReplays() {
		c.contain(op, &assayv1.CreateContainmentRequest{ReplayIds: []string{replay.GetId()}}, runs, func(r *run) bool {
			return r.recipe == judge && judge.active.isStrict && slices.Contains(r.flaws[:], faint)
		})
	}
}

func (c *cell) contain(op operation, request *assayv1.CreateContainmentRequest, runs []*run, mustHold func(*run) bool) {
	type client = assayv1.ContainmentServiceClient
	request.By = engineer
	created := call(c, operation{}, assayv1.NewContainmentServiceClient, client.CreateContainment, request)
	if created == nil {
		return
	}
	id := created.GetId()
	c.awaitContainment(id, func(got *assayv1.Containment) bool {
		return got.GetState() != assayv1.ContainmentState_CONTAINMENT_STATE_PLANNING
	})
	apply := &assayv1.ApplyContainmentRequest{Id: id, Unjudged: true, By: engineer, Reason: reason}
	if call(c, op, assayv1.NewContainmentServiceClient, client.ApplyContainment, apply) == nil {
		return
	}
	c.containments = append(c.containments, id)
	for _, r := range runs {
		if r.toldPass && !r.isDecided && !r.isRepaired && mustHold(r) {
			c.addFinding(contained, r, r.serial).containment = id
		}
	}
}

func (c *cell) awaitContainment(id string, isDone func(*assayv1.Containment) bool) {
	type client = assayv1.ContainmentServiceClient
	c.await("a containment gets on without absent nodes", func() error {
		request := &assayv1.GetContainmentRequest{Id: id}
		got := call(c, operation{}, assayv1.NewContainmentServiceClient, client.GetContainment, request)
		if !isDone(got) {
			// A replay's detail names the image for which the replay is waiting.
			var replays []*assayv1.Replay
			for _, replay := range got.GetReplayIds() {
				answer := call(c, operation{}, assayv1.NewReplayServiceClient, assayv1.ReplayServiceClient.GetReplay,
					&assayv1.GetReplayRequest{Id: replay})
				replays = append(replays, answer.GetReplay())
			}
			return fmt.Errorf("it is %v, and its replays are %v", got, replays)
		}
		return nil
	})
}

func (c *cell) undoContainment(op operation) {
	type client = assayv1.ContainmentServiceClient
	if len(c.containments) == 0 {
		return
	}
	request := &assayv1.UndoContainmentRequest{Id: c.containments[len(c.containments)-1], By: engineer, Reason: reason}
	if call(c, op, assayv1.NewContainmentServiceClient, client.UndoContainment, request) != nil {
		c.dropFindings(func(f *finding) bool { return f.containment == request.GetId() })
	}
}

func (c *cell) changeLot(op operation) { c.order(op, c.stations[op.station].recipe) }

func (c *cell) changeRecipe(op operation) {
	next := slices.Index(c.recipes, c.stations[op.station].recipe) + 1
	c.order(op, c.recipes[next%len(c.recipes)])
}

func (c *cell) order(op operation, next *recipe) {
	s := c.stations[op.station]
	request := &assayv1.SetJobRequest{Line: s.line, Station: s.name, Recipe: next.name, Lot: c.newID(), By: "mes"}
	sent := time.Now()
	if call(c, op, assayv1.NewJobServiceClient, assayv1.JobServiceClient.SetJob, request) != nil {
		s.lot = request.GetLot()
		s.noteOrder(next, sent, c.challengeParts)
	}
}

func (c *cell) changeLimit(op operation) {
	r := c.stations[op.station].recipe
	edit := int(r.number % 1000) // A restore makes the number jump to millions, which would give an invalid threshold.
	c.release(op, r, revision{isStrict: !r.active.isStrict, view: r.active.view, edit: edit})
}

func (c *cell) renameView(op operation) {
	r := c.stations[op.station].recipe
	c.release(op, r, revision{isStrict: r.active.isStrict, view: r.active.view + 1})
}

// revise changes a recipe. Like the command line tool, it first looks up the latest release, which it passes to
// `change` as the base. That release is nil if the recipe does not exist yet.
func (c *cell) revise(
	op operation,
	r *recipe,
	change func(ctx context.Context, n *node, latest *assayv1.Release) (*assayv1.Revision, error),
) *assayv1.Revision {
	got := command(c, op, func(ctx context.Context, n *node) (*assayv1.Revision, error) {
		list, err := assayv1.NewDraftServiceClient(n.conn).ListReleases(ctx, &assayv1.ListReleasesRequest{Name: r.name})
		if status.Code(err) == codes.NotFound {
			return change(ctx, n, nil)
		} else if err != nil {
			return nil, err
		}
		return change(ctx, n, list.GetReleases()[0])
	})
	r.number = max(r.number, got.GetNumber())
	if c.plant.isSettled {
		c.awaitRecipes()
	}
	return got
}

func (c *cell) release(op operation, r *recipe, next revision) {
	apply := func(ctx context.Context, n *node, latest *assayv1.Release) (*assayv1.Revision, error) {
		stream, err := assayv1.NewRecipeServiceClient(n.conn).ApplyRecipe(ctx)
		if err != nil {
			return nil, err
		}
		request := c.recipeRequest(r, next)
		request.Base = max(r.number, latest.GetRevision())
		_ = stream.Send(request) // CloseAndRecv below reports any error
		response, err := stream.CloseAndRecv()
		return response.GetRevision(), err
	}
	if got := c.revise(op, r, apply); got != nil {
		r.byDigest[got.GetDigest()] = next
		r.previous = new(r.active)
		c.noteRelease(r, next)
	}
}

func (c *cell) rollBack(op operation) {
	r := c.stations[op.station].recipe
	back := func(ctx context.Context, n *node, latest *assayv1.Release) (*assayv1.Revision, error) {
		// Like the command line tool, do not undo a rollback. It may be this operation's own, whose response was lost.
		if latest.GetRollback() {
			return &assayv1.Revision{Number: latest.GetRevision()}, nil
		}
		drafts := assayv1.NewDraftServiceClient(n.conn)
		request := &assayv1.RestoreReleaseRequest{
			Name: r.name, To: latest.GetNumber() - 1, Base: latest.GetNumber(), By: engineer, Reason: reason,
		}
		response, err := drafts.RestoreRelease(ctx, request)
		// The engineer consents if a confirmed defect would pass, or is untried because its image's node is away.
		if strings.Contains(status.Convert(err).Message(), "to go back anyway") {
			c.logf("    the engineer consents: %v", err)
			request.Override = true
			response, err = drafts.RestoreRelease(ctx, request)
		}
		if err != nil {
			return nil, err
		}
		if len(response.GetRecipes()) == 0 {
			return nil, status.Error(codes.Aborted, "the same request has just succeeded at another node")
		}
		return response.GetRecipes()[0], nil
	}
	if c.revise(op, r, back) != nil && r.previous != nil {
		c.noteRelease(r, *r.previous)
		r.previous = nil
	}
}

// confirmTools does what the node asks for if a finder's grey levels were set with another camera. It confirms the
// recipe's tools with run r, which shows a good part.
func (c *cell) confirmTools(r *run) {
	if !c.plant.isWell() {
		return
	}
	c.await("an image is stored or given up", func() error {
		if c.result(r).GetImage().GetState() == assayv1.ImageState_IMAGE_STATE_PENDING {
			return fmt.Errorf("the image of %s is pending", r.id)
		}
		return nil
	})
	request := &assayv1.ConfirmToolsRequest{Result: r.id, By: engineer}
	call(c, operation{}, assayv1.NewBindingServiceClient, assayv1.BindingServiceClient.ConfirmTools, request)
}

func (c *cell) enterSetup(op operation) { c.setMode(op, assayv1.StationMode_STATION_MODE_SETUP) }

func (c *cell) goLive(op operation) { c.setMode(op, assayv1.StationMode_STATION_MODE_PRODUCTION) }

func (c *cell) setMode(op operation, mode assayv1.StationMode) {
	s := c.stations[op.station]
	request := &assayv1.SetStationModeRequest{Line: s.line, Station: s.name, Mode: mode, By: engineer, Reason: reason}
	if call(c, op, assayv1.NewSetupServiceClient, assayv1.SetupServiceClient.SetStationMode, request) != nil {
		s.inSetup = mode == assayv1.StationMode_STATION_MODE_SETUP
		s.wasInSetup = s.wasInSetup || s.inSetup
	}
}

func (c *cell) waive(op operation) {
	s := c.stations[op.station]
	// Each waiver needs a reason of its own, or the node would take it for a retry of the last one.
	request := &assayv1.ResumeStationRequest{Line: s.line, Station: s.name, By: engineer, Reason: reason + c.newID()}
	// A refusal does not prove that nothing happened: an earlier attempt may have succeeded and lost its reply. So
	// track all attempts.
	var mayBeWaived atomic.Bool
	command(c, op, func(ctx context.Context, n *node) (*assayv1.ResumeStationResponse, error) {
		response, err := assayv1.NewChallengeServiceClient(n.conn).ResumeStation(ctx, request)
		mayBeWaived.CompareAndSwap(false, !isRefusal(err))
		if status.Code(err) == codes.Aborted { // The station has stopped again, so every retry would be refused.
			return response, nil
		}
		return response, err
	})
	if mayBeWaived.Load() {
		s.noteResume()
	}
}

func (c *cell) challenges(s *station) []*assayv1.Challenge {
	type client = assayv1.ChallengeServiceClient
	request := &assayv1.ListChallengesRequest{Line: s.line, Station: s.name}
	return call(c, operation{}, assayv1.NewChallengeServiceClient, client.ListChallenges, request).GetChallenges()
}

func (c *cell) free(op operation) {
	s := c.stations[op.station]
	for _, challenge := range c.challenges(s) {
		for _, suspects := range challenge.GetSuspects() {
			request := &assayv1.FreeSuspectsRequest{Line: s.line, Station: s.name, By: engineer, Reason: reason}
			request.Id = suspects.GetId()
			call(c, op, assayv1.NewChallengeServiceClient, assayv1.ChallengeServiceClient.FreeSuspects, request)
			c.noteFreed(s)
		}
	}
}

// remedy does what the documentation tells an operator to do with a refused part, and repeats this until the part
// passes. It never cheats by overriding a stopped station or declaring a defective part good.
func (c *cell) remedy(op operation) {
	if !c.plant.isWell() {
		return
	}
	s := c.stations[op.station]
	serial := c.serial(op.part)
	began := time.Now()
	c.goLive(op)
	c.await("a good part passes after the remedy and a new run", func() error {
		c.remedyTime = time.Since(began) / 4
		c.endHolds(op, c.ask(op.node, s, serial).GetPart().GetStanding())
		c.repair(op)
		c.passChallenge(op)
		for station := range c.stations {
			c.free(operation{node: op.node, station: station})
		}
		passes := c.convey(op, serial, look{})
		answer := c.ask(op.node, s, serial)
		if passes && answer.GetAllowed() {
			return nil
		}
		c.logf("    the interlock says: %s", answer.GetDetail())
		// The part may be refused for a defect or failed challenge under another recipe. Only that recipe can clear the
		// problem, so switch recipes before trying again.
		c.changeRecipe(op)
		return fmt.Errorf("of %s at %s the interlock says: %s", serial, s.name, answer.GetDetail())
	})
}

// endHolds takes a part off hold by recording a disposition that it is bad. The part can then be repaired.
func (c *cell) endHolds(op operation, unresolved []*assayv1.StandingFinding) {
	for _, f := range unresolved {
		if f.GetKind() < assayv1.FindingKind_FINDING_KIND_HELD {
			continue
		}
		key := c.newID()
		command(c, op, func(ctx context.Context, n *node) (*assayv1.RecordPartDispositionsResponse, error) {
			parts := assayv1.NewPartServiceClient(n.conn)
			seen, err := parts.GetPart(ctx, &assayv1.GetPartRequest{Id: f.GetPartId()})
			if err != nil {
				return nil, err
			}
			c.dropFindings(func(f *finding) bool { return f.kind != called && f.serial == seen.GetPart().GetSerial() })
			decision := &assayv1.NewDisposition{Id: key, Revision: seen.GetPart().GetRevision()}
			decision.Kind = assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_BAD
			request := &assayv1.RecordPartDispositionsRequest{Id: f.GetPartId(), Operator: operator}
			request.Dispositions = append(request.Dispositions, decision)
			return parts.RecordPartDispositions(ctx, request)
		})
	}
}
