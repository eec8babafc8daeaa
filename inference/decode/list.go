package decode

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// maxFound bounds what one sample may show above the score floor. No image of a line holds as much: the model is
// broken or its floor too low, and to keep only the best would be to drop evidence unseen.
const maxFound = 10000

// found is a candidate before suppression, its box in frame pixels and not yet clipped.
type found struct {
	class int
	score float64
	box   inspection.Box
	row   int // of the outputs, where the decoder has said it

	ofClass, best bool // what suppression keeps it for: as the best of its class in its place, and of all classes
}

// list takes what a decoder sees in one sample.
type list struct {
	base  *base
	place inspection.Placement
	found []found
	row   []float64 // scores of one row
	masks maskScratch
	least float64 // score of the weakest row, of decoders whose rows are detections
}

// checkPlacement returns an error that wraps inspection.ErrInvalid where p is no placement.
func checkPlacement(p inspection.Placement) error {
	bad := p.Width < 1 || p.Height < 1
	for _, v := range [...]float64{p.ScaleX, p.ScaleY} {
		bad = bad || !(v > 0) || math.IsInf(v, 0)
	}
	if bad || !finite(p.OffsetX) || !finite(p.OffsetY) {
		return fmt.Errorf(
			"%w: placement %+v: want a frame of 1 pixel or more and scales above 0",
			inspection.ErrInvalid,
			p,
		)
	}
	return nil
}

// list returns an empty list for a frame that lies in the input as p says.
func (b *base) list(p inspection.Placement) (*list, error) {
	if err := checkPlacement(p); err != nil {
		return nil, err
	}
	l, _ := b.lists.Get().(*list)
	if l == nil {
		l = new(list)
	}
	l.base = b
	l.place = p
	l.found = l.found[:0]
	l.least = 1
	return l, nil
}

// release gives the list back for use by another sample.
func (l *list) release() { l.base.lists.Put(l) }

// add takes one sighting, its box in pixels of the input; see addRow.
func (l *list) add(class int, score float64, box inspection.Box) error {
	return l.addRow(0, class, score, box)
}

// addRow takes one sighting from a row of the outputs, its box in pixels of the input. One that lies wholly outside the
// frame (in a letterbox's border) is left out before suppression, so that it cannot suppress what is inside.
func (l *list) addRow(row, class int, score float64, box inspection.Box) error {
	if !(box.X2 > box.X1 && box.Y2 > box.Y1) || !finite(box.X1+box.Y1+box.X2+box.Y2) {
		return fmt.Errorf(
			"%w: %s with score %.4f has a box without area or end: %v",
			inspection.ErrModelOutput,
			l.base.labels[class],
			score,
			box,
		)
	}
	box = l.place.ToFrame(box)
	if c := l.place.Clip(box); c.W() <= 0 || c.H() <= 0 {
		return nil
	}
	if len(l.found) == maxFound {
		return fmt.Errorf(
			"%w: more than %d candidates above the score floor of %v: "+
				"raise output.score_floor, or look at what the model was fed",
			inspection.ErrModelOutput,
			maxFound,
			float32(l.base.floor),
		)
	}
	l.found = append(l.found, found{class: class, score: score, box: box, row: row})
	return nil
}

// listed notes the score of a row that is a detection, and reports whether it counts.
func (l *list) listed(score float64) bool {
	l.least = min(l.least, score)
	return score >= l.base.floor
}

// answerOf is answer for a graph that lists detections in rows of an output. Their number is fixed unless it is open;
// where none is padding there may have been more to list. A single row is no list: it names the strongest thing.
func (l *list) answerOf(rows tensor) Answer {
	a := l.answer()
	if !rows.open && rows.shape[0] > 1 && l.least >= l.base.floor {
		a.Unlisted = l.least
	}
	return a
}

// answer suppresses, clips and names what was added, by falling score. Equal scores go by class, then by place in the
// outputs, so that the same outputs always give the same candidates.
func (l *list) answer() Answer {
	slices.SortStableFunc(l.found, func(a, b found) int {
		return cmp.Or(cmp.Compare(b.score, a.score), cmp.Compare(a.class, b.class))
	})
	l.found = suppress(l.found, l.base.nms.IoU, l.base.nms.ClassAgnostic)
	out := Answer{Candidates: make([]inspection.Candidate, len(l.found)), Second: make([]bool, len(l.found))}
	for i, f := range l.found {
		out.Second[i] = l.base.nms.ClassAgnostic && !f.best
		out.Candidates[i] = inspection.Candidate{
			Class: l.base.labels[f.class],
			Score: decimal(f.score),
			Box:   l.place.Clip(f.box),
		}
	}
	return out
}

// suppress is greedy non-maximum suppression of what is sorted by falling score: it keeps the first and drops what
// overlaps a kept one of its class by more than limit. A limit of 0 keeps all. Across classes nothing is dropped before
// the recipe has ruled (see OnePerPlace): it may ignore the stronger class. So agnostic keeps, beside the best of each
// class, what is the best of its place. It works within fs.
func suppress(fs []found, limit float64, agnostic bool) []found {
	if limit <= 0 {
		return fs
	}
	kept := fs[:0]
	for _, f := range fs {
		f.best = agnostic
		ofClass := true
		for _, k := range kept {
			if (k.class == f.class && k.ofClass || k.best) && k.box.Overlap(f.box) > limit {
				ofClass = ofClass && !(k.class == f.class && k.ofClass)
				f.best = f.best && !k.best
			}
		}
		if f.ofClass = ofClass; f.ofClass || f.best {
			kept = append(kept, f)
		}
	}
	return kept
}

func finite(v float64) bool { return v-v == 0 }
