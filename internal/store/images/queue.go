package images

// queue holds the images that wait to be written, in two priorities.
type queue struct {
	high, low []Pending
	bytes     int64
	shed      []Pending // without their bytes: no space for them
}

// add queues an image, shedding low-priority ones if needed.
func (q *queue) add(p Pending, limit int64) {
	size := int64(p.Data.Len())
	space := func() bool { return q.bytes == 0 || q.bytes+size <= limit }
	for p.highPriority() && !space() && len(q.low) > 0 {
		q.drop(q.low[0])
		q.low = q.low[1:]
	}
	if !space() {
		p.Data = nil
		q.shed = append(q.shed, p)
		return
	}
	p.Data = p.Data.Ref()
	q.bytes += size
	if p.highPriority() {
		q.high = append(q.high, p)
	} else {
		q.low = append(q.low, p)
	}
}

func (q *queue) drop(p Pending) {
	q.bytes -= int64(p.Data.Len())
	p.Data.Release()
	p.Data = nil
	q.shed = append(q.shed, p)
}

// take returns the next image and those shed since the last call. The caller subtracts the image from bytes after
// writing it.
func (q *queue) take() (p Pending, ok bool, shed []Pending) {
	shed = q.shed
	q.shed = nil
	for _, from := range []*[]Pending{&q.high, &q.low} {
		if len(*from) > 0 {
			p = (*from)[0]
			*from = (*from)[1:]
			return p, true, shed
		}
	}
	return Pending{}, false, shed
}
