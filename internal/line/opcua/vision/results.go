package vision

import (
	"cmp"
	"context"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/line/opcua"
	"github.com/assay-vision/assay/internal/line/opcua/ua"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The values of ResultStateDataType that Assay uses.
const (
	anyState        = int32(0)
	stateCompleted  = int32(1)
	stateProcessing = int32(2)
	stateFailed     = int32(4)
)

// result is the outcome of one inspection. It corresponds to ResultDataType in the Machine Vision standard.
type result struct {
	id, job, serial, recipe string
	created                 time.Time
	state                   int32
	ok                      bool
	verdict, detail         string
	// summary lists the defects and measured values. Only recent inspections have it; it is empty in results loaded
	// from the database.
	summary []any
}

func verdictName(v assayv1.Verdict) string { return strings.TrimPrefix(v.String(), "VERDICT_") }

func resultState(decided bool, verdict assayv1.Verdict) int32 {
	switch {
	case !decided:
		return stateProcessing
	case verdict == assayv1.Verdict_VERDICT_UNDETERMINED:
		return stateFailed
	}
	return stateCompleted
}

func resultOfSlot(slot *assayv1.HandshakeSlot) result {
	decided := slot.GetPhase() == assayv1.ArmPhase_ARM_PHASE_DECIDED
	f := slot.GetFindings()
	numbers, texts := opcua.ValuesOf(slot)
	return result{
		id:      cmp.Or(slot.GetPartId(), slot.GetRunId()),
		job:     slot.GetRunId(),
		serial:  slot.GetSerial(),
		recipe:  slot.GetRecipe(),
		created: slot.GetTime().AsTime(),
		state:   resultState(decided, slot.GetVerdict()),
		ok:      decided && slot.GetOk(),
		verdict: verdictName(slot.GetVerdict()),
		detail:  slot.GetDetail(),
		summary: []any{
			slot.GetDefects(),
			f.GetDefectClass(),
			f.GetDefectCode(),
			f.GetFailedTools(),
			f.GetReadSerial(),
			numbers,
			texts,
		},
	}
}

// resultOfPart converts a stored part to a result. It leaves the field `ok` false, because only a CheckInterlock call
// can tell whether the part may pass.
func resultOfPart(p *assayv1.Part) result {
	return result{
		id:      p.GetId(),
		job:     p.GetRunId(),
		serial:  p.GetSerial(),
		recipe:  p.GetRecipe(),
		created: p.GetFirstFrameAt().AsTime(),
		state:   resultState(p.GetComplete() || p.GetClosed(), p.GetVerdict()),
		verdict: verdictName(p.GetVerdict()),
	}
}

func (r result) partial() bool { return r.state == stateProcessing }

func (r result) content() []any { return append([]any{r.ok, r.verdict, r.detail}, r.summary...) }

func (r result) structure() ua.Structure {
	const hasPartID, hasExternalRecipeID, hasContent = 1 << 3, 1 << 4, 1 << 8
	var e ua.Encoder
	embed := func(ids ...ua.Structure) {
		for _, id := range ids {
			e.Bytes = append(e.Bytes, id.Body...)
		}
	}
	e.Put(uint32(hasPartID | hasExternalRecipeID | hasContent))
	embed(resultID.of(r.id))
	e.Put(r.partial(), r.state)
	embed(partID.of(r.serial), externalRecipeID.of(r.recipe), internalRecipeID.of(r.recipe))
	embed(configurationID.of(""), jobID.of(r.job))
	e.Put(r.created, r.content())
	return ua.Structure{Encoding: node(resultEncoding), Body: e.Bytes}
}

// fields returns the result as the fields of a ResultReadyEventType event.
func (r result) fields() map[ua.Name]any {
	return map[ua.Name]any{
		name("ResultId"):                resultID.of(r.id),
		name("IsPartial"):               r.partial(),
		name("ResultState"):             r.state,
		name("PartId"):                  partID.of(r.serial),
		name("ExternalRecipeId"):        externalRecipeID.of(r.recipe),
		name("InternalRecipeId"):        internalRecipeID.of(r.recipe),
		name("InternalConfigurationId"): configurationID.of(""),
		name("JobId"):                   jobID.of(r.job),
		name("CreationTime"):            r.created,
		name("ResultContent"):           r.content(),
	}
}

func (s *system) getResult(ctx context.Context, _ access.Principal, in *arguments) ([]any, error) {
	r, err := s.find(ctx, in)
	if err != nil {
		return nil, err
	}
	return []any{noHandle, r.structure(), noError}, nil
}

func (s *system) getResultComponents(ctx context.Context, _ access.Principal, in *arguments) ([]any, error) {
	r, err := s.find(ctx, in)
	if err != nil {
		return nil, err
	}
	const hasFile, simulated = false, false
	var times ua.Encoder
	// Assay does not know the processing start and end times, so send zero times.
	times.Put(uint32(0), time.Time{}, time.Time{})
	return []any{
		hasFile, noHandle, r.partial(), simulated, r.state,
		measID.of(""), partID.of(r.serial), externalRecipeID.of(r.recipe), internalRecipeID.of(r.recipe),
		productID.of(""), configurationID.of(""), configurationID.of(""), jobID.of(r.job),
		r.created,
		ua.Structure{Encoding: node(processingTimesEncoding), Body: times.Bytes},
		r.content(), noError,
	}, nil
}

// find returns the result that an OPC UA method call asks for. The call's first argument is a result ID or a job ID.
func (s *system) find(ctx context.Context, in *arguments) (result, error) {
	id := in.id(resultID)
	if in.err != nil || id == "" {
		return result{}, ua.BadInvalidArgument
	}
	part, err := s.findPart(ctx, id)
	if err != nil {
		return result{}, err
	}
	if part != nil {
		return s.current(ctx, part)
	}
	now := s.station.State()
	if now == nil {
		return result{}, ua.BadNoCommunication
	}
	if slot := findSlot(now, id); slot != nil {
		return resultOfSlot(slot), nil
	}
	return result{}, ua.BadNotFound
}

// findPart returns this station's part with the given part ID or run ID. It returns nil unless there is exactly one
// match.
func (s *system) findPart(ctx context.Context, id string) (*assayv1.Part, error) {
	got, err := s.parts.GetPart(ctx, &assayv1.GetPartRequest{Id: id})
	if part := got.GetPart(); part.GetLine() == s.station.Line && part.GetStation() == s.station.Name {
		return part, nil
	}
	if code := status.Code(err); code != codes.OK && code != codes.NotFound && code != codes.InvalidArgument {
		return nil, err
	}
	filter := &assayv1.PartFilter{Line: s.station.Line, Station: s.station.Name, RunId: id}
	list, err := s.parts.ListParts(ctx, &assayv1.ListPartsRequest{Filter: filter, PageSize: 2})
	if err != nil || len(list.GetParts()) != 1 {
		return nil, err
	}
	return list.GetParts()[0], nil
}

// current returns a stored part's result as of now, including whether the part may pass. If the PLC's request for the
// part is still in a handshake slot, that slot must be OK too, because the PLC may have withdrawn the request.
func (s *system) current(ctx context.Context, part *assayv1.Part) (result, error) {
	now := s.station.State()
	if now == nil {
		return result{}, ua.BadNoCommunication
	}
	r := resultOfPart(part)
	slot := findSlot(now, part.GetId())
	if slot != nil {
		r = resultOfSlot(slot)
	}
	switch {
	case slot != nil && !r.ok:
		return r, nil
	case part.GetVerdict() != assayv1.Verdict_VERDICT_PASS:
		return resultOfPart(part), nil
	case part.GetSerial() == "":
		if slot == nil {
			r.detail = "the interlock cannot be asked for a part without a serial"
		}
		return r, nil
	}
	question := &assayv1.CheckInterlockRequest{Line: s.station.Line, Station: s.station.Name, Serial: part.GetSerial()}
	answer, err := s.parts.CheckInterlock(ctx, question)
	if err != nil {
		return result{}, err
	}
	r.ok = answer.GetAllowed() && answer.GetPart().GetId() == part.GetId()
	r.detail = answer.GetDetail()
	if answer.GetAllowed() && !r.ok {
		r.detail = "another run of this serial decides"
	}
	return r, nil
}

// listResults lists the station's stored parts, the newest first.
func (s *system) listResults(ctx context.Context, _ access.Principal, in *arguments) ([]any, error) {
	filter := &assayv1.PartFilter{Line: s.station.Line, Station: s.station.Name}
	wanted := next[int32](in)
	in.absent(measID)
	filter.Serial = in.id(partID)
	external := in.id(externalRecipeID)
	filter.Recipe = in.id(internalRecipeID)
	in.absent(configurationID)
	in.absent(configurationID)
	in.absent(productID)
	filter.RunId = in.id(jobID)
	start, end := in.page()
	if in.err != nil {
		return nil, in.err
	}
	if external != "" {
		_, recipes, err := s.plant(ctx)
		if err != nil {
			return nil, err
		}
		recipe := resolve(recipes, external)
		if filter.Recipe != "" && filter.Recipe != recipe {
			return nil, errTwoRecipes
		}
		filter.Recipe = recipe
	}
	parts, err := s.search(ctx, filter, wanted, end+1)
	if err != nil {
		return nil, err
	}
	parts, complete := cut(parts, start, end)
	list := make([]ua.Structure, len(parts))
	for i, part := range parts {
		r, err := s.current(ctx, part)
		if err != nil {
			return nil, err
		}
		list[i] = r.structure()
	}
	return []any{complete, uint32(len(list)), noHandle, list, noError}, nil
}

// search returns the stored parts that match the filter and have the result state `wanted`. It stops fetching pages
// once it has at least `enough` parts.
func (s *system) search(
	ctx context.Context,
	filter *assayv1.PartFilter,
	wanted int32,
	enough int,
) ([]*assayv1.Part, error) {
	const maxPageSize = 1000
	request := &assayv1.ListPartsRequest{Filter: filter, PageSize: int32(min(enough, maxPageSize))}
	switch wanted {
	case anyState:
	case stateCompleted, stateProcessing:
		request.PageSize = maxPageSize
	case stateFailed:
		filter.Verdicts = []assayv1.Verdict{assayv1.Verdict_VERDICT_UNDETERMINED}
	default:
		return nil, nil
	}
	var parts []*assayv1.Part
	for {
		page, err := s.parts.ListParts(ctx, request)
		if err != nil {
			return nil, err
		}
		for _, part := range page.GetParts() {
			if wanted == anyState || resultOfPart(part).state == wanted {
				parts = append(parts, part)
			}
		}
		request.PageToken = page.GetNextPageToken()
		if request.PageToken == "" || len(parts) >= enough {
			return parts, nil
		}
	}
}
