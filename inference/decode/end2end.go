package decode

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// end2end decodes Ultralytics' NMS-free exports: YOLOv10, YOLO26, and RT-DETR from 8.4.48 on. Each row holds a box, a
// score, a class and optional mask coefficients or an angle. Rows below the score floor are padding.
type end2end struct {
	baseDecoder
	boxes boxReader
}

func newEnd2End(b baseDecoder, m models.Manifest) (*end2end, error) {
	boxes, err := newBoxReader(m)
	if err != nil {
		return nil, err
	}
	return &end2end{baseDecoder: b, boxes: boxes}, nil
}

var _ Decoder = (*end2end)(nil)

// Decode implements Decoder.
func (d *end2end) Decode(outs []Output, sample int, p inspection.Placement) (Answer, error) {
	const size = 6
	out, protos, err := d.withPrototypes(outs, sample)
	if err != nil {
		return Answer{}, err
	}
	width := int(out.shape[1])
	if err := protos.checkRowWidth(out, width, size); err != nil {
		return Answer{}, err
	}
	l, err := d.newList(p)
	if err != nil {
		return Answer{}, err
	}
	defer l.release()
	for r := range int(out.shape[0]) {
		row := out.data[r*width : (r+1)*width]
		s, ok := clampScore(row[4])
		if !ok {
			return Answer{}, out.scoreRangeError(r*width + 4)
		}
		if !l.observeRow(s) {
			continue
		}
		class, err := d.label(out, r*width+5, 0)
		if err != nil {
			return Answer{}, err
		}
		if err := l.addRow(r, class, s, d.boxes.box(row), row[width-1]); err != nil {
			return Answer{}, err
		}
	}
	answer := l.finishRows(out)
	l.addMasks(answer.Candidates, protos, func(r int, dst []float32) { copy(dst, out.data[r*width+size:(r+1)*width]) })
	return answer, nil
}
