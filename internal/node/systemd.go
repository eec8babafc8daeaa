package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// notifySystemd reports that the node serves, and feeds the watchdog for as long as probe returns, until ctx ends.
// Outside systemd it sends nothing.
func notifySystemd(ctx context.Context, log *slog.Logger, probe func()) {
	notify := func(state string) {
		if _, err := daemon.SdNotify(false, state); err != nil {
			log.Warn("systemd cannot be notified", "state", state, "error", err)
		}
	}
	timeout, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		log.Warn("systemd's watchdog is not fed", "error", err)
	}
	notify(daemon.SdNotifyReady)
	defer notify(daemon.SdNotifyStopping)
	for tick := time.Tick(timeout / 4); ; { // nil without a watchdog
		select {
		case <-tick:
			probe()
			notify(daemon.SdNotifyWatchdog)
		case <-ctx.Done():
			return
		}
	}
}

// probeLocks blocks if the engine is deadlocked. It touches neither disk nor database: a restart would not mend those.
func (n *Node) probeLocks() { n.engine.Models() }
