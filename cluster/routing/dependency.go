package routing

import (
	"cmp"
	"slices"
	"time"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
)

const (
	// A line no longer depends on its peers once independentFrames frames in a row could have been in time at home.
	independentFrames = 100
	// A node that is fast enough for a single frame asks a further peer to load the recipe only after overloadFrames
	// frames would have been late, so that a short burst does not fill that peer's memory.
	overloadFrames = 30
	// searchTime is how long a peer may take to load a recipe and show its speed, before the next peer is asked.
	searchTime = time.Minute
)

// dependencyKey names a recipe and the production line that runs it.
type dependencyKey struct{ recipe, line string }

// dependency records that this node alone cannot judge a recipe's frames in time. It outlasts a pause of the line, a new
// revision of the recipe and the restart of a peer. Router.mu guards it.
type dependency struct {
	// job, bytes and budget describe the last frame that would have been late at home. The job has no image, and
	// `bytes` is the size of the smallest form in which the frame can travel.
	job    inspection.Job
	bytes  int
	budget time.Duration
	seenAt time.Time
	// tooSlow is true if this node would be late even without any other work.
	tooSlow bool
	// late counts the frames that would have been late at home, and inTime counts the other frames since the last one.
	late, inTime int

	fast map[string]bool // fast contains the names of the peers that have shown that they can be in time.
	// asked says when each peer of unknown speed was first asked to load the recipe, by Member.ID.
	asked map[string]time.Time
}

// noteDependency records whether a frame would be in time if this node had no peers. The real queue cannot tell that,
// because forwarding keeps it short. The caller must hold r.mu.
func (r *Router) noteDependency(o *offer, now time.Time) {
	if o.job.Deadline.IsZero() {
		return
	}
	key := dependencyKey{o.job.Recipe.Name, o.job.Frame.Key.Line}
	d := r.dependencies[key]
	wait := max(r.aloneUntil.Sub(now), 0)
	if max(wait, o.local.Wait)+o.local.Takes <= o.job.Deadline.Sub(now) {
		r.aloneUntil = now.Add(wait + o.local.Each)
		if d != nil {
			d.inTime++
		}
		if d != nil && d.inTime >= independentFrames {
			delete(r.dependencies, key)
		}
		return
	}
	if d == nil {
		if len(r.dependencies) >= maxQuotes { // Cameras can send arbitrary names of lines.
			clear(r.dependencies)
		}
		d = &dependency{fast: map[string]bool{}, asked: map[string]time.Time{}}
		r.dependencies[key] = d
	}
	d.job = inspection.Job{Recipe: o.job.Recipe, Model: o.job.Model, Frame: inspection.Frame{Key: o.job.Frame.Key}}
	d.bytes = cmp.Or(o.reduction.bytes, o.job.Frame.Image.Data.Len())
	d.budget = o.job.Deadline.Sub(cmp.Or(o.job.Received, now))
	d.seenAt = now
	d.tooSlow = o.local.Takes > d.budget
	d.late++
	d.inTime = 0
}

// Dependencies returns, by the name of each peer, those of the given recipes for which this node's lines depend on that
// peer. A line depends on every peer that can be in time if this node alone cannot.
//
// A node can measure its speed only for a recipe that it has loaded. So if this node cannot keep up and knows no peer that
// is fast enough, the result names one peer of unknown speed at a time.
func (r *Router) Dependencies(recipes []string) map[string][]string {
	members := r.members()
	byPeer := map[string][]string{}
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, d := range r.dependencies {
		if slices.Contains(recipes, key.recipe) {
			for _, peer := range r.peersFor(d, members) {
				byPeer[peer] = append(byPeer[peer], key.recipe)
			}
		}
	}
	return byPeer
}

// peersFor returns the names of the peers that must keep the recipe of d loaded. The caller must hold r.mu.
func (r *Router) peersFor(d *dependency, members []cluster.Member) (names []string) {
	var unknown []*cluster.Member
	for i := range members {
		m := &members[i]
		p := r.stateOf(m, members)
		q := p.quoteFor(workloadOf(d.job), r.local)
		isTimed := q.best.Known() && !p.hasOtherDevices(q)
		if isTimed && m.Ready.Has(d.job) {
			d.fast[m.Name] = q.withoutDecoding(q.best, p).Takes+p.link.timeFor(float64(d.bytes)) <= d.budget
		}
		_, isKnown := d.fast[m.Name]
		switch {
		case m.Draining:
		case d.fast[m.Name]:
			names = append(names, m.Name)
		case !isKnown || !isTimed:
			unknown = append(unknown, m)
		}
	}
	if len(names) > 0 || !d.tooSlow && d.late < overloadFrames {
		clear(d.asked)
		return names
	}
	return d.search(unknown)
}

// search returns the peer of unknown speed that should load the recipe now, or nil if all have been tried. It begins with
// the best-equipped peer. Its clock is that of the frames, because only frames reveal a peer's speed.
func (d *dependency) search(unknown []*cluster.Member) []string {
	slices.SortFunc(unknown, func(a, b *cluster.Member) int {
		return cmp.Or(
			cmp.Compare(len(b.Devices.List()), len(a.Devices.List())),
			cmp.Compare(b.Load.Threads, a.Load.Threads),
			cmp.Compare(a.Name, b.Name),
		)
	})
	for _, m := range unknown {
		since := cmp.Or(d.asked[m.ID], d.seenAt)
		d.asked[m.ID] = since
		if d.seenAt.Sub(since) < searchTime {
			return []string{m.Name}
		}
	}
	clear(d.asked) // Start again with the first peer, which may have been busy.
	return nil
}
