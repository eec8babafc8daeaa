package store

import "time"

// maxCatchUp is the longest that a node waits for the other nodes' journals after it has shipped its own.
const maxCatchUp = time.Minute

// outage is the latest period in which this node's journal was seen to be behind the shared database.
type outage struct {
	first, last time.Time
	ongoing     bool
}

// observe notes whether the journal is behind now, and reports whether any node's journal may still be behind. An
// outage of the database hits all nodes, and those with more cameras need longer to catch up. They are given half as
// long as the outage lasted, but at most maxCatchUp.
func (o *outage) observe(now time.Time, behind bool) bool {
	if behind && !o.ongoing {
		o.first = now
	}
	if o.ongoing = behind; behind {
		o.last = now
	}
	return behind || now.Sub(o.last) < min(o.last.Sub(o.first)/2, maxCatchUp)
}

// mayHaveBacklog reports whether the database probably lacks records that are waiting in some node's journal. It must
// be called regularly, because it measures the length of an outage by its calls.
func (j *Journal) mayHaveBacklog() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.outage.observe(time.Now(), j.isBehind())
}
