package imaging

import (
	"encoding/binary"
	"math"
)

// Widen converts a sample that was filled for the spec `from` to one for the spec `to`. The two specs must be equal,
// or differ only in that `from` takes bytes, in either layout. Widen lets the CPU run a sample that was prepared for an
// accelerator.
func Widen(dst []byte, to Spec, src []byte, from Spec) {
	if to.Uint8 == from.Uint8 {
		copy(dst, src)
		return
	}
	pixels := to.Width * to.Height
	channels := to.Colour.Components() * len(to.Sources)
	for c := range channels {
		a, b := to.affine(c % to.Colour.Components())
		in, inStep := from.channelAt(c)
		out, outStep := to.channelAt(c)
		for i := range pixels {
			value := a*float32(src[in+i*inStep]) + b
			binary.NativeEndian.PutUint32(dst[4*(out+i*outStep):], math.Float32bits(value))
		}
	}
}

// channelAt returns the index of a channel's first value within a sample, and the distance between two of its values.
func (s Spec) channelAt(channel int) (first, step int) {
	if s.ChannelsLast {
		return channel, s.Colour.Components() * len(s.Sources)
	}
	return channel * s.Width * s.Height, 1
}
