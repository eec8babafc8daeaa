package tiling

import (
	"image"
	"math/bits"
)

// packed are pixels of the frame, 64 to a word: masks are compared with all masks around them, and one by one that
// takes minutes.
type packed struct {
	at     image.Rectangle // rows in px, columns in words
	pixels []uint64        // that belong
	around []uint64        // that belong or touch one that does, corners included
}

// pack takes a window's pixels. None lies left of the frame or above it.
func pack(w window) packed {
	if w.at.Empty() {
		return packed{}
	}
	p := packed{at: image.Rect(max(w.at.Min.X-1, 0)>>6, w.at.Min.Y-1, w.at.Max.X>>6+1, w.at.Max.Y+1)}
	wide, high := p.at.Dx(), p.at.Dy()
	p.pixels = make([]uint64, wide*high)
	p.around = make([]uint64, wide*high)
	for i, set := range w.bits {
		if set {
			x := w.at.Min.X + i%w.at.Dx()
			y := i/w.at.Dx() + 1
			p.pixels[y*wide+x>>6-p.at.Min.X] |= 1 << (x & 63)
		}
	}
	rows := make([]uint64, wide+2) // three rows in one, and nothing at both ends
	for y := range high {
		for x := range wide {
			rows[x+1] = p.pixels[y*wide+x]
			if y > 0 {
				rows[x+1] |= p.pixels[(y-1)*wide+x]
			}
			if y < high-1 {
				rows[x+1] |= p.pixels[(y+1)*wide+x]
			}
		}
		for x := range wide {
			v := rows[x+1]
			p.around[y*wide+x] = v | v<<1 | v>>1 | rows[x]>>63 | rows[x+2]<<63
		}
	}
	return p
}

// touching counts the pixels in a part of the frame, and those of them that lie on another's or beside them.
func (p packed) touching(other packed, in image.Rectangle) (pixels, touching int) {
	if in.Empty() {
		return 0, 0
	}
	words := image.Rect(in.Min.X>>6, in.Min.Y, (in.Max.X-1)>>6+1, in.Max.Y).Intersect(p.at)
	for x := words.Min.X; x < words.Max.X; x++ {
		inside := ^uint64(0) << max(in.Min.X-x<<6, 0) & (^uint64(0) >> max((x+1)<<6-in.Max.X, 0))
		for y := words.Min.Y; y < words.Max.Y; y++ {
			v := p.pixels[(y-p.at.Min.Y)*p.at.Dx()+x-p.at.Min.X] & inside
			pixels += bits.OnesCount64(v)
			if v != 0 && image.Pt(x, y).In(other.at) {
				touching += bits.OnesCount64(v & other.around[(y-other.at.Min.Y)*other.at.Dx()+x-other.at.Min.X])
			}
		}
	}
	return pixels, touching
}
