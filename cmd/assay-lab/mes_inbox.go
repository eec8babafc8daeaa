package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/internal/cli/demo"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// inbox collects the messages that the node has delivered to one external system, such as a webhook or an MQTT broker.
type inbox struct {
	name string
	poll func(context.Context) error // poll fetches new messages. It may be nil if messages arrive without polling.

	mu     sync.Mutex
	passed map[string]bool // whether each part passed, keyed by STATION/SERIAL
	// versions has the version of each entry of passed, so that an older message can be ignored.
	versions map[string]partVersion
	repaired string   // the serial of the repaired part
	alarms   []string // alarms lists the alarm events received, each as "ID state", without duplicates.
}

// partVersion orders the messages about a part, which can arrive twice or out of order. It is zero if the protocol has
// no such numbers.
type partVersion struct {
	run      int
	revision uint64
}

func (v partVersion) before(other partVersion) bool {
	return cmp.Or(cmp.Compare(v.run, other.run), cmp.Compare(v.revision, other.revision)) < 0
}

func (l *mesLine) newInbox(name string) *inbox {
	in := &inbox{
		name:     name,
		passed:   map[string]bool{},
		versions: map[string]partVersion{},
	}
	l.inboxes = append(l.inboxes, in)
	return in
}

// addPart stores whether a part passed, unless the inbox already has a later version of that part.
func (in *inbox) addPart(station, serial string, version partVersion, passed bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if part := station + "/" + serial; !version.before(in.versions[part]) {
		in.versions[part] = version
		in.passed[part] = passed
	}
}

func (in *inbox) addRepair(serial string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.repaired = serial
}

func (in *inbox) addAlarm(id, state string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if event := id + " " + state; !slices.Contains(in.alarms, event) {
		in.alarms = append(in.alarms, event)
	}
}

// await waits until the inbox contains the same results, alarms and repair as `want`.
func (in *inbox) await(ctx context.Context, want *inbox) error {
	for {
		var err error
		if in.poll != nil {
			err = in.poll(ctx)
		}
		in.mu.Lock()
		passed := maps.Clone(in.passed)
		alarms := slices.Clone(in.alarms)
		repaired := in.repaired
		in.mu.Unlock()
		if maps.Equal(passed, want.passed) && slices.Equal(alarms, want.alarms) && repaired == want.repaired {
			return nil
		}
		if err == nil {
			select {
			case <-time.After(20 * time.Millisecond):
				continue
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		return fmt.Errorf("%s has received %v, %q and the repair of %q, not %v, %q and that of %q: %w",
			in.name, passed, alarms, repaired, want.passed, want.alarms, want.repaired, err)
	}
}

// checkInboxes checks that every external system received the expected result for each board, and the same alarm events
// that the node recorded.
func (l *mesLine) checkInboxes(ctx context.Context) error {
	// Allow a long time, because a webhook's retries may be five minutes apart.
	ctx, cancel := context.WithTimeout(ctx, 2*demo.FrameTimeout)
	defer cancel()
	history, err := assayv1.NewAlarmServiceClient(l.conn).ListAlarmEvents(ctx, &assayv1.ListAlarmEventsRequest{})
	if err != nil {
		return l.WrapError("list alarm events", err)
	}
	events := history.GetEvents()
	if len(events) != 2 {
		return fmt.Errorf("the node has recorded %d alarm events, not 2: %v", len(events), events)
	}
	fmt.Fprintf(l.Out, "\nThe alarm was %s:\n  %s\n", events[0].GetKind(), events[0].GetMessage())
	want := &inbox{
		passed:   map[string]bool{},
		versions: map[string]partVersion{},
		repaired: mesRepaired,
	}
	want.addAlarm(events[0].GetId(), "raised")
	want.addAlarm(events[0].GetId(), "cleared")
	failed := 0
	for _, b := range mesBoards {
		for _, station := range []string{hermesStation, plcStation} {
			// An open finding stops its board at every station, so the earlier station reports that board again.
			passed := b.failsAt == "" || b.serial == mesRepaired
			if want.addPart(station, b.serial, partVersion{}, passed); !passed {
				failed++
			}
			if !passed && b.failsAt == station {
				break
			}
		}
	}
	fmt.Fprintln(l.Out, "\nThe webhook receiver is up now. Read back from each system:")
	for _, in := range l.inboxes {
		if err := in.await(ctx, want); err != nil {
			return err
		}
		fmt.Fprintf(l.Out, "  %-20s%d passed, %d failed, 1 repair, alarm raised and cleared\n",
			in.name, len(want.passed)-failed, failed)
	}
	return nil
}
