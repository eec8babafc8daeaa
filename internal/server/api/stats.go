package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
)

// Statistics keeps the sums behind GET /v1/stats; see package store.
type Statistics interface {
	// ReadStatistics answers a query, or returns ErrInvalid.
	ReadStatistics(ctx context.Context, q stats.Query) (stats.Sums, error)
	// WallClock returns the time by the clock that dates the results.
	WallClock() time.Time
}

// StatsService serves production statistics. It has no gRPC form.
type StatsService struct {
	Statistics Statistics // nil: the node keeps none
	Calendar   func() stats.Calendar
	Errors     *apierror.Reporter
}

// Register adds the REST route.
func (s *StatsService) Register(_ grpc.ServiceRegistrar, mux transport.Router) {
	mux.HandleFunc("GET /v1/stats", s.handleStats)
}

func (s *StatsService) handleStats(w http.ResponseWriter, r *http.Request) {
	report, err := s.buildReport(r.Context(), r.URL.RawQuery)
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	transport.WriteJSON(w, http.StatusOK, report)
}

func (s *StatsService) buildReport(ctx context.Context, rawQuery string) (stats.Report, error) {
	if s.Statistics == nil {
		return stats.Report{}, fmt.Errorf("%w: this node keeps no statistics", inspection.ErrNotFound)
	}
	now := s.Statistics.WallClock()
	calendar := s.Calendar()
	q, err := parseStatsQuery(rawQuery, calendar, now)
	if err != nil {
		return stats.Report{}, err
	}
	if q.Line != "" { // another line is refused, because a report of zeros would mislead
		q.Lines = []string{q.Line}
	}
	if q.Lines, err = allowedLines(ctx, q.Lines); err != nil {
		return stats.Report{}, err
	}
	sums, err := s.Statistics.ReadStatistics(ctx, q)
	if err != nil {
		return stats.Report{}, err
	}
	return calendar.Report(q, sums, now), nil
}

// parseStatsQuery reads the query string of GET /v1/stats. The error is ErrInvalid.
func parseStatsQuery(raw string, calendar stats.Calendar, now time.Time) (q stats.Query, err error) {
	var period string
	var at, from, to *timestamppb.Timestamp
	localTimeField := func(field **timestamppb.Timestamp) func(string) error {
		return func(v string) error {
			if t, ok := calendar.ParseLocal(v); ok {
				*field = timestamppb.New(t)
				return nil
			}
			return timeField(field)(v)
		}
	}
	fields := map[string]func(string) error{
		"by":     textField((*string)(&q.By)),
		"period": textField(&period),
		"at":     timeField(&at),
		"from":   localTimeField(&from),
		"to":     localTimeField(&to),
	}
	for name, field := range map[string]*string{
		"line":    &q.Line,
		"station": &q.Station,
		"recipe":  &q.Recipe,
		"lot":     &q.Lot,
	} {
		fields[name] = func(v string) error {
			*field = inspection.CleanName(v)
			return nil
		}
	}
	switch err = readQuery(raw, fields); {
	case err != nil:
	case from == nil && to == nil:
		q.From, q.To, err = calendar.Period(cmp.Or(period, "shift"), cmp.Or(at, timestamppb.New(now)).AsTime())
	case from == nil || period != "" || at != nil:
		err = fmt.Errorf(
			"%w: the time range is ambiguous: give either period and at, or from with or without to",
			inspection.ErrInvalid,
		)
	default:
		q.From = from.AsTime()
		q.To = cmp.Or(to, timestamppb.New(now)).AsTime()
	}
	return q, cmp.Or(err, q.Validate())
}
