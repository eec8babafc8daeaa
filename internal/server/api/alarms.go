package api

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Alarms provides the alarms of all nodes.
type Alarms interface {
	// Active returns a copy of the active alarms, the oldest first. It must not wait.
	Active() []inspection.Alarm
	// AlarmHistory returns a page of events, the latest first.
	AlarmHistory(ctx context.Context, q inspection.AlarmQuery) ([]inspection.Alarm, error)
	// Acknowledge records who has seen alarms, and returns those of them that are active in the database.
	Acknowledge(ctx context.Context, ids []string, by string) ([]inspection.Alarm, error)
	// ForgetCamera clears the alarm of a camera that is away. ErrNotFound if it has none.
	ForgetCamera(ctx context.Context, name inspection.CameraName, by string) error
	// DefaultRules returns, for each kind, what applies where no rule does.
	DefaultRules() []inspection.AlarmRule
	// Rules returns the active revision of the rules.
	Rules() (inspection.AlarmSettings, error)
	// SetRules replaces the revision that s names, and returns the active one. The errors are those of Settings.Apply.
	SetRules(ctx context.Context, req inspection.SettingsRequest, s inspection.AlarmSettings) (int, error)
}

// AlarmService serves active alarms, their history and their rules.
type AlarmService struct {
	assayv1.UnsafeAlarmServiceServer
	Alarms Alarms
}

// Register adds the service.
func (s *AlarmService) Register(server grpc.ServiceRegistrar, _ transport.Router) {
	assayv1.RegisterAlarmServiceServer(server, s)
}

// ListAlarms implements assayv1.AlarmServiceServer.
func (s *AlarmService) ListAlarms(
	ctx context.Context,
	r *assayv1.ListAlarmsRequest,
) (*assayv1.ListAlarmsResponse, error) {
	return &assayv1.ListAlarmsResponse{Alarms: activeAlarms(ctx, s.Alarms, r.GetLine(), r.GetStation())}, nil
}

// alarmQuery confines a request to the caller's lines.
func alarmQuery(ctx context.Context, line, station string) inspection.AlarmQuery {
	return inspection.AlarmQuery{
		Line:    inspection.CleanName(line),
		Station: inspection.CleanName(station),
		Lines:   access.Caller(ctx).Lines,
	}
}

func activeAlarms(ctx context.Context, alarms Alarms, line, station string) []*assayv1.Alarm {
	q := alarmQuery(ctx, line, station)
	return proto.FromAlarms(
		slices.DeleteFunc(alarms.Active(), func(a inspection.Alarm) bool {
			return !q.Matches(a.AlarmKey)
		}),
	)
}

// ListAlarmEvents implements assayv1.AlarmServiceServer.
func (s *AlarmService) ListAlarmEvents(
	ctx context.Context,
	r *assayv1.ListAlarmEventsRequest,
) (*assayv1.ListAlarmEventsResponse, error) {
	q := alarmQuery(ctx, r.GetLine(), r.GetStation())
	size, before, err := parsePage(r)
	if err != nil {
		return nil, err
	}
	q.Before = before
	q.Limit = size
	events, err := s.Alarms.AlarmHistory(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list alarm events: %w", err)
	}

	resp := &assayv1.ListAlarmEventsResponse{Events: proto.FromAlarms(events)}
	if len(events) == size {
		resp.NextPageToken = pageToken(events[size-1].Event)
	}
	return resp, nil
}
