package destination

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// alarmsSuffix names a destination's second cursor. Alarms must not wait behind a backlog of parts or an open lot.
const alarmsSuffix = "/alarms"

const (
	defaultRetryPause = time.Second
	maxBackoffFactor  = 300 // longest pause, in units of Subscription.Pause
)

// Destination is a Webhook, MQTT, CFX, Files or Unavailable.
type Destination interface {
	// validate checks the settings. It does no I/O: a receiver that is down must not keep a node from starting.
	validate() error
	subscription() Subscription
}

// Subscription is what all destinations have in common.
type Subscription struct {
	Name   string         // identifies the saved cursor; unique among all destinations
	Filter trace.RunQuery // only Line and Station apply to alarms
	Alarms bool           // also send alarms, with a cursor of their own
	Pause  time.Duration  // before the second try, and the unit of all later pauses; 0 means 1 s
	// Version must change whenever anything else of the destination does. See Outbox.Configure.
	Version string
}

func (s Subscription) subscription() Subscription { return s }

// CursorNames returns the name of the cursor of the parts, and that of the alarms if there is one.
func (s Subscription) CursorNames() []string {
	if s.Alarms {
		return []string{s.Name, s.Name + alarmsSuffix}
	}
	return []string{s.Name}
}

// RetryPause returns Pause, or its default.
func (s Subscription) RetryPause() time.Duration {
	return cmp.Or(s.Pause, defaultRetryPause)
}

// Backoff returns the pause after the given number of failures: capped exponential backoff with jitter.
func (s Subscription) Backoff(failures int) time.Duration {
	d := s.RetryPause() * time.Duration(min(1<<min(failures-1, 16), maxBackoffFactor))
	return d/2 + rand.N(d/2+1)
}

// Validate returns an error that wraps ErrInvalid unless an Outbox would take the destinations. It does no I/O.
func Validate(destinations []Destination) error {
	used := map[string]bool{}
	for _, d := range destinations {
		if err := d.validate(); err != nil {
			return err
		}
		if d.subscription().Name == "" {
			return fmt.Errorf(
				"%w: a consumer has no name: set one, it identifies the saved cursor",
				inspection.ErrInvalid,
			)
		}
		for _, name := range d.subscription().CursorNames() {
			if used[name] {
				return fmt.Errorf(
					"%w: two consumers are called %q: give each its own name",
					inspection.ErrInvalid,
					name,
				)
			}
			used[name] = true
			if err := inspection.ValidName("name", name); err != nil {
				return err
			}
		}
	}
	return nil
}

// Unavailable stands for a destination that this node cannot serve, as when it lacks a secret file. Its events wait,
// and another node may deliver them. While none does, it counts as failing.
type Unavailable struct {
	Subscription
	Reason error // for the status, with the remedy
}

func (Unavailable) validate() error { return nil }
