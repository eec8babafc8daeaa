package decode

import (
	"math"

	"github.com/assay-vision/assay/inspection"
)

// yolov8 decodes Ultralytics' YOLOv8, v9, 11, 12 and 26 without built-in NMS. Each column holds a box in input pixels,
// class scores and optional mask coefficients or an angle. One column can yield several classes.
type yolov8 struct{ baseDecoder }

var _ Decoder = (*yolov8)(nil)

// Decode implements Decoder.
func (d *yolov8) Decode(outs []Output, sample int, p inspection.Placement) (Answer, error) {
	out, protos, err := d.withPrototypes(outs, sample)
	if err != nil {
		return Answer{}, err
	}
	anchors := int(out.shape[1])
	size := 4 + len(d.labels)
	if err := protos.checkRowWidth(out, int(out.shape[0]), size); err != nil {
		return Answer{}, err
	}
	l, err := d.newList(p)
	if err != nil {
		return Answer{}, err
	}
	defer l.release()
	at := func(k, anchor int) float32 { return out.data[k*anchors+anchor] }
	// Nearly all values lie between 0 and the floor. The bits of such floats are ordered like their values, and those
	// of a negative float are larger, so one comparison skips them.
	floor := math.Float32bits(float32(d.floor))
	for i, v := range out.data[4*anchors : size*anchors] {
		if math.Float32bits(v) < floor {
			continue
		}
		s, ok := clampScore(v)
		if !ok {
			return Answer{}, out.scoreRangeError(4*anchors + i)
		}
		if s < d.floor {
			continue
		}
		class, a := i/anchors, i%anchors
		box := boxFromCenter(at(0, a), at(1, a), at(2, a), at(3, a))
		if err := l.addRow(a, class, s, box, at(int(out.shape[0])-1, a)); err != nil {
			return Answer{}, err
		}
	}
	answer := l.finish()
	l.addMasks(answer.Candidates, protos, func(a int, dst []float32) {
		for k := range dst {
			dst[k] = at(size+k, a)
		}
	})
	return answer, nil
}
