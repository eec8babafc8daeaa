package node

import (
	"context"
	"sync"
	"time"
	_ "time/tzdata" // for stats.time_zone on a host without a zone database

	"github.com/assay-vision/assay/inspection/stats"
)

// saveAnswersEvery is how long answer times stay in memory. A crash loses them.
const saveAnswersEvery = 5 * time.Second

// StatsConfig configures the statistics.
type StatsConfig struct {
	TimeZone string   `koanf:"time_zone" doc:"The plant's time zone, such as Asia/Shanghai, the same on every node. Empty: the host's."`
	Shifts   []string `koanf:"shifts" doc:"When each shift begins in that zone, as HH:MM on a quarter hour. A shift lasts until the next one. Empty: one shift from midnight."`
}

func (c StatsConfig) calendar() (stats.Calendar, error) {
	return stats.NewCalendar(c.TimeZone, c.Shifts)
}

func (c StatsConfig) validate(p *problems) {
	_, err := c.calendar()
	p.require(err == nil, "stats", "%v", err)
}

// openStats makes a stopping node save its last answer times.
func (n *Node) openStats(context.Context) error {
	n.onClose(func(ctx context.Context) error {
		if err := n.store.FlushAnswerTimes(ctx); err != nil {
			n.log.Warn("the last answer times are missing from the statistics", "error", err)
		}
		return nil
	})
	return nil
}

func (n *Node) followStats(ctx context.Context, work *sync.WaitGroup) {
	work.Go(func() {
		n.every(ctx, saveAnswersEvery, "answer times are not saved", n.store.FlushAnswerTimes)
	})
	work.Go(func() {
		n.every(ctx, time.Minute, "older results are not counted in the statistics", n.store.Backfill)
	})
}
