package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxAcknowledged bounds the alarms of one call, which are written in one transaction.
const maxAcknowledged = 200

// AcknowledgeAlarms implements assayv1.AlarmServiceServer.
func (s *AlarmService) AcknowledgeAlarms(
	ctx context.Context,
	r *assayv1.AcknowledgeAlarmsRequest,
) (*assayv1.AcknowledgeAlarmsResponse, error) {
	by := authorName(ctx, inspection.CleanName(r.GetBy()))
	if err := validateAuthor(by, ""); err != nil {
		return nil, err
	}
	if n := len(r.GetIds()); n == 0 || n > maxAcknowledged {
		return nil, fmt.Errorf("%w: there are %d ids: give 1 to %d", inspection.ErrInvalid, n, maxAcknowledged)
	}
	ids, err := s.acknowledgeable(access.Caller(ctx), r.GetIds())
	if err != nil {
		return nil, err
	}
	active, err := s.Alarms.Acknowledge(ctx, ids, by)
	return &assayv1.AcknowledgeAlarmsResponse{Alarms: proto.FromAlarms(active)}, err
}

// acknowledgeable leaves out the ids of other lines, as if they were unknown.
func (s *AlarmService) acknowledgeable(who access.Principal, ids []string) ([]string, error) {
	var own []string
	for _, a := range s.Alarms.Active() {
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
		return ids, nil // another node may have shown an alarm that this one has not read yet
	}
	return own, nil
}

// ForgetCamera implements assayv1.AlarmServiceServer.
func (s *AlarmService) ForgetCamera(
	ctx context.Context,
	r *assayv1.ForgetCameraRequest,
) (*assayv1.ForgetCameraResponse, error) {
	name := inspection.CameraName{
		Line:    inspection.CleanName(r.GetLine()),
		Station: inspection.CleanName(r.GetStation()),
		Camera:  inspection.CleanName(r.GetCamera()),
	}
	by := authorName(ctx, r.GetBy())
	err := cmp.Or(
		validateAuthor(by, r.GetReason()),
		inspection.ValidName("line", name.Line),
		inspection.ValidName("station", name.Station),
		inspection.ValidName("camera", name.Camera),
	)
	if err != nil {
		return nil, err
	}
	if _, err := allowedLines(ctx, []string{name.Line}); err != nil {
		return nil, err
	}
	return &assayv1.ForgetCameraResponse{}, s.Alarms.ForgetCamera(ctx, name, by)
}

// GetAlarmRules implements assayv1.AlarmServiceServer.
func (s *AlarmService) GetAlarmRules(
	ctx context.Context,
	_ *assayv1.GetAlarmRulesRequest,
) (*assayv1.GetAlarmRulesResponse, error) {
	now, err := s.Alarms.Rules()
	if err != nil {
		return nil, err
	}
	who := access.Caller(ctx)
	rules := slices.DeleteFunc(now.Rules, func(r inspection.AlarmRule) bool {
		return r.Line != "" && !who.CanAccessLine(inspection.CleanName(r.Line))
	})
	return &assayv1.GetAlarmRulesResponse{
		Rules:      proto.FromAlarmRules(rules),
		ClearAfter: durationpb.New(now.ClearAfter),
		Revision:   int32(now.Revision),
		Defaults:   proto.FromAlarmRules(s.Alarms.DefaultRules()),
	}, nil
}

// SetAlarmRules implements assayv1.AlarmServiceServer.
func (s *AlarmService) SetAlarmRules(
	ctx context.Context,
	r *assayv1.SetAlarmRulesRequest,
) (*assayv1.SetAlarmRulesResponse, error) {
	req := inspection.SettingsRequest{Author: authorName(ctx, r.GetBy()), Reason: r.GetReason()}
	if err := validateAuthor(req.Author, req.Reason); err != nil {
		return nil, err
	}
	revision, err := s.Alarms.SetRules(ctx, req, inspection.AlarmSettings{
		Rules:      proto.ToAlarmRules(r.GetRules()),
		ClearAfter: r.GetClearAfter().AsDuration(),
		Revision:   int(r.GetBase()),
	})
	return &assayv1.SetAlarmRulesResponse{Revision: int32(revision)}, err
}
