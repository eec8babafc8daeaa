package decode

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// paddle decodes PaddleDetection's exports: rows of class, score and box. Rows of class -1, and rows below the score
// floor, are padding.
type paddle struct{ baseDecoder }

var _ Decoder = (*paddle)(nil)

// Decode implements Decoder.
func (d *paddle) Decode(outs []Output, sample int, p inspection.Placement) (Answer, error) {
	const width = 6
	out, err := d.tensor(outs, models.RoleOutput, sample)
	if err != nil {
		return Answer{}, err
	}
	n, err := d.count(outs, sample, int(out.shape[0]))
	if err != nil {
		return Answer{}, err
	}
	l, err := d.newList(p)
	if err != nil {
		return Answer{}, err
	}
	defer l.release()
	for r := range int(out.shape[0]) {
		row := out.data[r*width:]
		if r >= n || row[0] == -1 {
			l.observeRow(0)
			continue
		}
		s, ok := clampScore(row[1])
		if !ok {
			return Answer{}, out.scoreRangeError(r*width + 1)
		}
		if !l.observeRow(s) {
			continue
		}
		class, err := d.label(out, r*width, 0)
		if err != nil {
			return Answer{}, err
		}
		if err := l.add(class, s, boxFromCorners(row[2:])); err != nil {
			return Answer{}, err
		}
	}
	return l.finishRows(out), nil
}
