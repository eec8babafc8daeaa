package colourarea

import (
	"math"
	"sort"

	"github.com/assay-vision/assay/inspection"
)

// colourTable gives exactly the answers of colourRange.contains, without a division for each pixel.
//
// The differences red-green and green-blue determine a colour's hue and its chroma. Among the colours with the same
// differences, the saturation falls as the brightness rises. So the range contains those within one interval of
// brightness, which the table stores for each pair of differences.
type colourTable [1 << (2 * differenceBits)]brightnessRange

const differenceBits = 9

// brightnessRange includes `count` values of brightness, the first of which is `from`.
type brightnessRange struct {
	count uint16
	from  uint8
	// aboveGreen is the brightness minus the green channel, which the differences determine too. Go would compile the
	// maximum of the three channels to branches, which noise on a grey surface makes unpredictable.
	aboveGreen uint8
}

func tableIndex(red, green, blue int) int {
	const mask = 1<<differenceBits - 1
	return (red-green)&mask<<differenceBits | (green-blue)&mask
}

func (r colourRange) table() *colourTable {
	var byChroma [256]brightnessRange
	for chroma := range byChroma {
		at := func(i int) hsv { return hsvOf(uint8(chroma+i), uint8(i), uint8(i)) }
		from := sort.Search(256-chroma, func(i int) bool {
			return at(i)[brightness] >= r[brightness].from && at(i)[saturation] <= r[saturation].to
		})
		end := sort.Search(256-chroma, func(i int) bool {
			return at(i)[brightness] > r[brightness].to || at(i)[saturation] < r[saturation].from
		})
		byChroma[chroma] = brightnessRange{from: uint8(chroma + from), count: uint16(max(end-from, 0))}
	}
	t := new(colourTable)
	// Each pair of differences belongs to one colour that has a channel of 0.
	for a := range 256 {
		for b := range 256 {
			for _, c := range [...][3]int{{0, a, b}, {a, 0, b}, {a, b, 0}} {
				if r[hue].contains(hsvOf(uint8(c[0]), uint8(c[1]), uint8(c[2]))[hue]) {
					entry := byChroma[max(a, b)]
					entry.aboveGreen = uint8(max(a, b) - c[1])
					t[tableIndex(c[0], c[1], c[2])] = entry
				}
			}
		}
	}
	return t
}

// shadeCounts counts pixels by their brightness. Neighbours often have the same brightness, so they take turns with two
// sets of counters, and need not wait for each other.
type shadeCounts [2][math.MaxUint8 + 1]uint32

// count adds those pixels from x1 up to x2 in row y whose colour is in the range.
func (t *colourTable) count(counts *shadeCounts, frame *inspection.Pixels, y, x1, x2 int) {
	row := frame.Bytes[(y*frame.Width+x1)*frame.Channels:][:(x2-x1)*frame.Channels]
	if frame.Channels == 1 {
		for i, grey := range row {
			counts[i&1][grey] += t[0].has(int(grey))
		}
		return
	}
	isBGR := frame.BGR
	for ; len(row) >= 6; row = row[6:] {
		if isBGR {
			t.add(&counts[0], row[2], row[1], row[0])
			t.add(&counts[1], row[5], row[4], row[3])
		} else {
			t.add(&counts[0], row[0], row[1], row[2])
			t.add(&counts[1], row[3], row[4], row[5])
		}
	}
	if len(row) > 0 {
		red, green, blue := frame.RGB(x2-1, y)
		t.add(&counts[0], red, green, blue)
	}
}

// add counts one pixel if its colour is in the range.
func (t *colourTable) add(counts *[math.MaxUint8 + 1]uint32, red, green, blue uint8) {
	entry := &t[tableIndex(int(red), int(green), int(blue))]
	top := green + entry.aboveGreen
	counts[top] += entry.has(int(top))
}

// has returns 1 or 0, so that counting needs no branch, which a noisy image would make unpredictable.
func (r *brightnessRange) has(value int) (one uint32) {
	if uint(value-int(r.from)) < uint(r.count) {
		one = 1
	}
	return one
}
