package plant

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"

	"google.golang.org/grpc"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/test/testbed"
)

// The second oracle compares every route that shows a part with the interlock, and knows no rule of its own.

// reading asks one node about one part at one station.
type reading struct {
	ctx   context.Context
	conn  *grpc.ClientConn
	addr  string // addr is the node's address for the command line.
	inbox *inbox
	part  *assayv1.Part // part is the run for which the interlock has answered.
	want  string        // want is the interlock's problem code, or empty if the part may pass.
}

// readers lists the routes. Each returns an error if its answer differs from reading.want.
var readers = []struct {
	name string
	read func(reading) error
}{
	{"the part", reading.getPart},
	{"the result", reading.getResult},
	{"the list of parts", reading.listParts},
	{"the list of results", reading.listResults},
	{"the search", reading.search},
	{"the feed", reading.feed},
	{"the export", reading.export},
	{"the counts", reading.counts},
	{"the latest message", reading.message},
	{"the command line", reading.commandLine},
}

// compareReaders checks that each route gives the interlock's answer for a part. Work in the background, such as a
// containment, can change the answer between two reads, so only a difference that lasts is a failure.
func (c *cell) compareReaders(node int, s *station, serial string) {
	if !c.plant.isWell() {
		return
	}
	c.await("every reader agrees with the interlock", func() error {
		answer := c.ask(node, s, serial)
		n := c.plant.nodes[node]
		r := reading{
			ctx:   c.plant.ctx,
			conn:  n.conn,
			addr:  n.Addr(testbed.GRPCPort),
			inbox: c.plant.inbox,
			part:  answer.GetPart(),
			want:  answer.GetProblem().GetCode(),
		}
		// These two refusals are about something that is not in the record yet.
		if r.part == nil || r.want == "PART_IMAGE_PENDING" || r.want == "PART_REQUEST_PENDING" {
			return nil
		}
		for _, reader := range readers {
			if err := reader.read(r); err != nil {
				return fmt.Errorf("%s of %s at %s: %w", reader.name, serial, s.name, err)
			}
		}
		totals.comparisons.Add(1)
		return nil
	})
}

func (r reading) compare(stopped bool, problem string) error {
	if stopped != (r.want != "") || problem != r.want {
		return fmt.Errorf("stopped is %v with %q, but the interlock says %q", stopped, problem, r.want)
	}
	return nil
}

type shownPart interface {
	GetStopped() bool
	GetRefusal() *assayv1.PartRefusal
}

// compareAll checks a route's answer, which must not be empty.
func compareAll[T shownPart](r reading, err error, shown ...T) error {
	if err == nil && len(shown) == 0 {
		err = fmt.Errorf("it is missing, and the interlock says %q", r.want)
	}
	for _, s := range shown {
		err = errors.Join(err, r.compare(s.GetStopped(), s.GetRefusal().GetProblem().GetCode()))
	}
	return err
}

func (r reading) partFilter() *assayv1.PartFilter {
	return &assayv1.PartFilter{Line: r.part.GetLine(), Station: r.part.GetStation(), Serial: r.part.GetSerial()}
}

func (r reading) resultFilter() *assayv1.ResultFilter {
	return &assayv1.ResultFilter{
		Line:    r.part.GetLine(),
		Station: r.part.GetStation(),
		Serial:  r.part.GetSerial(),
		Stopped: new(r.want != ""),
	}
}

func (r reading) getPart() error {
	got, err := assayv1.NewPartServiceClient(r.conn).GetPart(r.ctx, &assayv1.GetPartRequest{Id: r.part.GetId()})
	return compareAll(r, err, got.GetPart(), r.part)
}

func (r reading) getResult() error {
	got, err := assayv1.NewResultServiceClient(r.conn).GetResult(r.ctx, &assayv1.GetResultRequest{Id: r.part.GetId()})
	return compareAll(r, err, got.GetResult())
}

func (r reading) listParts() error {
	request := &assayv1.ListPartsRequest{Filter: r.partFilter()}
	got, err := assayv1.NewPartServiceClient(r.conn).ListParts(r.ctx, request)
	return compareAll(r, err, got.GetParts()...)
}

func (r reading) listResults() error {
	request := &assayv1.ListResultsRequest{Filter: r.resultFilter()}
	got, err := assayv1.NewResultServiceClient(r.conn).ListResults(r.ctx, request)
	isOfRun := func(result *assayv1.Result) bool { return result.GetId() == r.part.GetId() }
	if err == nil && !slices.ContainsFunc(got.GetResults(), isOfRun) {
		return fmt.Errorf("the filter leaves it out, and the interlock says %q", r.want)
	}
	return compareAll(r, err, got.GetResults()...)
}

// search finds the part's newest result, which is compared if it is the first frame of the deciding run.
func (r reading) search() error {
	request := &assayv1.ListResultsRequest{Search: r.part.GetSerial()}
	got, err := assayv1.NewResultServiceClient(r.conn).ListResults(r.ctx, request)
	for _, result := range got.GetResults() {
		if result.GetId() == r.part.GetId() {
			return compareAll(r, err, result)
		}
	}
	return err
}

func (r reading) feed() error {
	request := &assayv1.ListPartChangesRequest{Filter: r.partFilter(), Cursor: "0", Details: true}
	got, err := assayv1.NewPartServiceClient(r.conn).ListPartChanges(r.ctx, request)
	return compareAll(r, err, got.GetParts()...)
}

// message checks that the newest message says whether the part is stopped. Its reason may be an earlier one.
func (r reading) message() error {
	got := r.inbox.latest(r.part.GetId())
	// These refusals concern a whole station or plant, so docs/how-to/messages.md promises no message about them.
	isUnannounced := func(p *assayv1.Part) bool {
		return slices.Contains([]string{"SETUP", "STOPPED", "RESTORED", "IN_DOUBT"}, p.GetRefusal().GetCode())
	}
	switch {
	case !r.part.GetComplete() && !r.part.GetClosed(), isUnannounced(got), isUnannounced(r.part):
		return nil
	case got == nil:
		return fmt.Errorf("none has arrived, and the interlock says %q", r.want)
	case got.GetStopped() != (r.want != ""):
		return r.compare(got.GetStopped(), got.GetRefusal().GetProblem().GetCode())
	}
	return nil
}

// commandLine checks the tables of a part whose verdict is PASS. Those of other parts show the verdict.
func (r reading) commandLine() error {
	p := r.part
	if p.GetVerdict() != assayv1.Verdict_VERDICT_PASS {
		return nil
	}
	for _, command := range [][]string{{"parts", p.GetSerial()}, {"results", "--serial", p.GetSerial()}} {
		args := append(command, "--all", "--line", p.GetLine(), "--station", p.GetStation(), "--addr", r.addr)
		table, err := exec.CommandContext(r.ctx, program("assay"), args...).CombinedOutput()
		isStopped := bytes.Contains(table, []byte(" STOPPED "))
		if err != nil || isStopped != (r.want != "") || !bytes.Contains(table, []byte(r.want)) {
			return errors.Join(
				fmt.Errorf("the interlock says %q, but assay %s printed:\n%s", r.want, args[0], table),
				err,
			)
		}
	}
	return nil
}

func (r reading) export() error {
	for _, table := range []string{"parts", "results"} {
		request := &assayv1.ExportRequest{Table: table, Format: "csv", Filter: r.resultFilter()}
		request.Filter.Stopped = nil
		rows, err := r.readCSV(request)
		isOfRun := func(row []string) bool { return row[0] == r.part.GetId() }
		i := slices.IndexFunc(rows, isOfRun)
		if i < 0 {
			return errors.Join(fmt.Errorf("the table %s lacks it", table), err)
		}
		cell := func(column string) string { return rows[i][slices.Index(rows[0], column)] }
		if err := r.compare(cell("stopped") == "true", cell("problem")); err != nil {
			return fmt.Errorf("the table %s: %w", table, err)
		}
	}
	return nil
}

func (r reading) readCSV(request *assayv1.ExportRequest) ([][]string, error) {
	stream, err := assayv1.NewExportServiceClient(r.conn).Export(r.ctx, request)
	var file bytes.Buffer
	for err == nil {
		var message *assayv1.ExportResponse
		message, err = stream.Recv()
		file.Write(message.GetChunk())
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return csv.NewReader(strings.NewReader(strings.TrimPrefix(file.String(), "\ufeff"))).ReadAll()
}

// counts checks that the statistics and the lot report count the parts that the drill-down lists, and that these
// include the part if it is stopped.
func (r reading) counts() error {
	p := r.part
	if p.GetMaster() || !p.GetComplete() && !p.GetClosed() || p.GetLot() == "" {
		return nil
	}
	production := assayv1.NewProductionServiceClient(r.conn)
	listed, listErr := production.ListLostParts(r.ctx,
		&assayv1.ListLostPartsRequest{Reason: "part_stopped", Line: p.GetLine(), Lot: p.GetLot(), PageSize: 1000})
	report, statsErr := assayv1.NewStatsServiceClient(r.conn).GetStats(r.ctx,
		&assayv1.GetStatsRequest{From: "2000-01-01T00:00", Line: p.GetLine(), Lot: p.GetLot()})
	lot, lotErr := production.GetLot(r.ctx, &assayv1.GetLotRequest{Line: p.GetLine(), Lot: p.GetLot()})
	if err := errors.Join(listErr, statsErr, lotErr); err != nil {
		return err
	}
	count := uint32(len(listed.GetFrames()))
	if report.GetTotal().GetStopped() != count || lot.GetStoppedParts() != count || count > 0 && lot.GetMayShip() {
		return fmt.Errorf("%d parts are listed, but the total is %v, and the lot %v", count, report.GetTotal(), lot)
	}
	isListed := slices.ContainsFunc(listed.GetFrames(), func(f *assayv1.Result) bool {
		return f.GetKey().GetStation() == p.GetStation() && f.GetFrame().GetSerial() == p.GetSerial()
	})
	return r.compare(isListed, r.want)
}
