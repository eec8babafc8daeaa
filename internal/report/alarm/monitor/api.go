package monitor

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/cameras"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// RuleStore reads and writes the alarm rules, which are part of the settings that all nodes share.
type RuleStore interface {
	// Rules returns the active revision of the rules.
	Rules() (alarm.Settings, error)
	// SetRules replaces the alarm rules with s, and returns the active revision number. s.Revision must be the revision
	// that the caller edited. See api.Settings for the errors.
	SetRules(ctx context.Context, req inspection.SettingsRequest, s alarm.Settings) (int, error)
}

// Feature returns the API for alarms and their rules, and the background evaluation. A change made through the API is
// visible on this node as soon as the call returns.
func (m *Monitor) Feature(st *store.Store, rules RuleStore, known *cameras.Registry) api.Feature {
	mount := func(host *api.Host) {
		h := handlers{monitor: m, store: SQLStore{st}, rules: rules, cameras: known}
		assayv1.RegisterAlarmServiceServer(host.GRPC, h)
		host.Node.Alarms = func(ctx context.Context) []*assayv1.Alarm { return h.active(ctx, "", "") }
	}
	return api.Feature{
		Mount:    mount,
		Run:      m.Run,
		Warnings: func(context.Context) []inspection.Problem { return m.Warnings() },
	}
}

type handlers struct {
	assayv1.UnsafeAlarmServiceServer
	monitor *Monitor
	store   SQLStore
	rules   RuleStore
	cameras *cameras.Registry
}

func (s handlers) ListAlarms(
	ctx context.Context,
	r *assayv1.ListAlarmsRequest,
) (*assayv1.ListAlarmsResponse, error) {
	return &assayv1.ListAlarmsResponse{Alarms: s.active(ctx, r.GetLine(), r.GetStation())}, nil
}

// alarmQuery builds a query for a station's alarms, restricted to the production lines that the caller may access.
func alarmQuery(ctx context.Context, line, station string) Query {
	return Query{
		Line:    inspection.CleanName(line),
		Station: inspection.CleanName(station),
		Lines:   access.Caller(ctx).Lines,
	}
}

func (s handlers) active(ctx context.Context, line, station string) []*assayv1.Alarm {
	q := alarmQuery(ctx, line, station)
	return fromAlarms(
		slices.DeleteFunc(s.monitor.Active(), func(a alarm.Alarm) bool {
			return !q.Matches(a.Key)
		}),
	)
}

func (s handlers) ListAlarmEvents(
	ctx context.Context,
	r *assayv1.ListAlarmEventsRequest,
) (*assayv1.ListAlarmEventsResponse, error) {
	q := alarmQuery(ctx, r.GetLine(), r.GetStation())
	size, before, err := api.ParsePage(r)
	if err != nil {
		return nil, err
	}
	q.Before = before
	q.Limit = size
	events, err := s.store.AlarmHistory(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list alarm events: %w", err)
	}

	resp := &assayv1.ListAlarmEventsResponse{Events: fromAlarms(events)}
	if len(events) == size {
		resp.NextPageToken = api.PageToken(events[size-1].Event)
	}
	return resp, nil
}

// maxAcknowledged limits the number of alarms that one call can acknowledge, because they are written in one
// transaction.
const maxAcknowledged = 200

func (s handlers) AcknowledgeAlarms(
	ctx context.Context,
	r *assayv1.AcknowledgeAlarmsRequest,
) (*assayv1.AcknowledgeAlarmsResponse, error) {
	by := api.AuthorName(ctx, inspection.CleanName(r.GetBy()))
	if err := api.ValidateAuthor(by, ""); err != nil {
		return nil, err
	}
	if n := len(r.GetIds()); n == 0 || n > maxAcknowledged {
		return nil, fmt.Errorf("%w: there are %d ids: give 1 to %d", inspection.ErrInvalid, n, maxAcknowledged)
	}
	ids, err := s.acknowledgeable(access.Caller(ctx), r.GetIds())
	if err != nil {
		return nil, err
	}
	active, err := s.store.AcknowledgeAlarms(ctx, ids, by)
	if err == nil {
		s.monitor.Refresh(ctx)
	}
	return &assayv1.AcknowledgeAlarmsResponse{Alarms: fromAlarms(active)}, err
}

// acknowledgeable returns the IDs that the caller may acknowledge. Alarms on lines that the caller cannot access are
// omitted, as if they did not exist.
func (s handlers) acknowledgeable(who access.Principal, ids []string) ([]string, error) {
	var own []string
	for _, a := range s.monitor.Active() {
		switch {
		case !slices.Contains(ids, a.ID):
		case a.Station == "" && len(who.Lines) > 0:
			return nil, fmt.Errorf("%w: alarm %s concerns all lines: use a credential made without --line",
				inspection.ErrForbidden, a.Label())
		case !who.CanAccessLine(a.Line):
		case a.Event == 0:
			return nil, fmt.Errorf("%w: alarm %s is not in the database yet: try again when the database takes writes",
				inspection.ErrRefused, a.Label())
		default:
			own = append(own, a.ID)
		}
	}
	if len(who.Lines) == 0 {
		// The caller may access every line, so return ids unfiltered. This includes IDs that are not in
		// s.monitor.Active, because another node may have just raised those alarms.
		return ids, nil
	}
	return own, nil
}

func (s handlers) ForgetCamera(
	ctx context.Context,
	r *assayv1.ForgetCameraRequest,
) (*assayv1.ForgetCameraResponse, error) {
	name := inspection.CameraName{
		Line:    inspection.CleanName(r.GetLine()),
		Station: inspection.CleanName(r.GetStation()),
		Camera:  inspection.CleanName(r.GetCamera()),
	}
	by := api.AuthorName(ctx, r.GetBy())
	err := cmp.Or(
		api.ValidateAuthor(by, r.GetReason()),
		inspection.ValidName("line", name.Line),
		inspection.ValidName("station", name.Station),
		inspection.ValidName("camera", name.Camera),
	)
	if err != nil {
		return nil, err
	}
	if _, err := api.AllowedLines(ctx, []string{name.Line}); err != nil {
		return nil, err
	}
	if err := s.store.ForgetCamera(ctx, name, by); err != nil {
		return nil, err
	}
	s.cameras.Forget(name)
	s.monitor.Refresh(ctx)
	return &assayv1.ForgetCameraResponse{}, nil
}

func (s handlers) GetAlarmRules(
	ctx context.Context,
	_ *assayv1.GetAlarmRulesRequest,
) (*assayv1.GetAlarmRulesResponse, error) {
	now, err := s.rules.Rules()
	if err != nil {
		return nil, err
	}
	who := access.Caller(ctx)
	rules := slices.DeleteFunc(now.Rules, func(r alarm.Rule) bool {
		return r.Line != "" && !who.CanAccessLine(inspection.CleanName(r.Line))
	})
	return &assayv1.GetAlarmRulesResponse{
		Rules:      fromAlarmRules(rules),
		ClearAfter: durationpb.New(now.ClearAfter),
		Revision:   int32(now.Revision),
		Defaults:   fromAlarmRules(alarm.Defaults()),
	}, nil
}

// maxExaminedRuns limits the runs that SuggestAlarms reads.
const maxExaminedRuns = 100_000

func (s handlers) SuggestAlarms(
	ctx context.Context,
	r *assayv1.SuggestAlarmsRequest,
) (*assayv1.SuggestAlarmsResponse, error) {
	q := trace.RunQuery{
		Line:    r.GetLine(),
		Station: r.GetStation(),
		From:    proto.ToTime(r.GetFrom()),
		To:      proto.ToTime(r.GetTo()),
		Limit:   maxExaminedRuns,
	}
	q.CleanNames()
	if q.Line == "" {
		return nil, fmt.Errorf("%w: line is empty: name one", inspection.ErrInvalid)
	}
	_, forbidden := api.AllowedLines(ctx, []string{q.Line})
	now, err := s.rules.Rules()
	err = cmp.Or(forbidden, err, proto.ValidTime("from", r.GetFrom()), proto.ValidTime("to", r.GetTo()))
	if err != nil {
		return nil, err
	}
	rules, err := s.store.suggestRules(ctx, q, alarm.Rules(now.Rules).WithDefaults())
	return &assayv1.SuggestAlarmsResponse{Rules: fromAlarmRules(rules)}, err
}

func (s handlers) SetAlarmRules(
	ctx context.Context,
	r *assayv1.SetAlarmRulesRequest,
) (*assayv1.SetAlarmRulesResponse, error) {
	req := inspection.SettingsRequest{Author: api.AuthorName(ctx, r.GetBy()), Reason: r.GetReason()}
	if err := api.ValidateAuthor(req.Author, req.Reason); err != nil {
		return nil, err
	}
	revision, err := s.rules.SetRules(ctx, req, alarm.Settings{
		Rules:      toAlarmRules(r.GetRules()),
		ClearAfter: r.GetClearAfter().AsDuration(),
		Revision:   int(r.GetBase()),
	})
	return &assayv1.SetAlarmRulesResponse{Revision: int32(revision)}, err
}

func fromAlarms(alarms []alarm.Alarm) []*assayv1.Alarm {
	return proto.MapSlice(alarms, fromAlarm)
}

func fromAlarm(a alarm.Alarm) *assayv1.Alarm {
	return &assayv1.Alarm{
		Id:        a.ID,
		Kind:      string(a.Kind),
		State:     proto.EnumByName[assayv1.AlarmState](a.State()),
		Line:      a.Line,
		Station:   a.Station,
		Node:      a.Node,
		Subject:   a.Subject,
		Message:   a.Message,
		RaisedAt:  proto.FromTime(a.RaisedAt),
		ClearedAt: proto.FromTime(a.ClearedAt),
		Event:     a.Event,

		AcknowledgedBy: a.AcknowledgedBy,
		AcknowledgedAt: proto.FromTime(a.AcknowledgedAt),
	}
}

func fromAlarmRules(rules []alarm.Rule) []*assayv1.AlarmRule {
	return proto.MapSlice(rules, func(r alarm.Rule) *assayv1.AlarmRule {
		return &assayv1.AlarmRule{
			Kind:     string(r.Kind),
			Line:     r.Line,
			Station:  r.Station,
			Disabled: r.Disabled,
			Count:    int32(r.Count),
			Of:       int32(r.Of),
			RadiusPx: r.Radius,
			Duration: proto.FromDuration(r.For),
			Days:     r.Days,
			Percent:  &r.Percent,
		}
	})
}

// toAlarmRules is the inverse of fromAlarmRules.
func toAlarmRules(rules []*assayv1.AlarmRule) []alarm.Rule {
	return proto.MapSlice(rules, func(r *assayv1.AlarmRule) alarm.Rule {
		return alarm.Rule{
			Kind:     alarm.Kind(r.GetKind()),
			Line:     r.GetLine(),
			Station:  r.GetStation(),
			Disabled: r.GetDisabled(),
			Count:    int(r.GetCount()),
			Of:       int(r.GetOf()),
			Radius:   r.GetRadiusPx(),
			For:      proto.ToDuration(r.GetDuration()),
			Days:     r.GetDays(),
			Percent:  r.GetPercent(),
		}
	})
}

// JSON encodes an alarm in the same format as GET /v1/alarms.
func JSON(a alarm.Alarm) ([]byte, error) {
	return protojson.MarshalOptions{EmitUnpopulated: true}.Marshal(fromAlarm(a))
}
