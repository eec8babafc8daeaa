//go:build gocv_specific_modules && linux

package main

// #include <libavcodec/avcodec.h>
import "C"

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"unsafe"

	"github.com/assay-vision/assay/internal/capture/video/child"
)

const (
	noPTS            = math.MinInt64 // AV_NOPTS_VALUE
	maxReorderFrames = 32            // the most frames that any decoder buffers
)

var (
	errNoReference = errors.New("the frame depends on one that is missing: " +
		"a shorter key frame interval makes such gaps shorter")
	errDamaged = errors.New("the decoder found damaged video data: check the camera or the recording")
)

// decoder decodes video packets with FFmpeg. For each packet it sends one message to the parent process: child.Image on
// success, or child.Lost on failure. Its C memory is not freed until the process exits.
type decoder struct {
	codec     *C.AVCodecContext
	frame     *C.AVFrame
	converter converter
	numbers   frameNumbers
	// live is true for a camera stream, where lost frames must be reported as early as possible.
	live bool
	// clock gives the time stamps of a file's frames. It is zero for a camera stream.
	clock fileClock
	// pending lists the packets for which no image or loss has been reported yet, in decoding order.
	pending   []pendingPacket
	fed       bool // the codec has taken a packet since the last reset
	recovered bool // the codec has produced an image since the last reset
}

type pendingPacket struct{ id, pts int64 }

// newDecoder returns a decoder for the given codec. The argument `parameters` comes from a video file's header, and is
// nil for a live stream.
func newDecoder(r child.Request, id C.enum_AVCodecID, parameters *C.AVCodecParameters) (*decoder, error) {
	codec := C.avcodec_find_decoder(id)
	if codec == nil {
		return nil, fmt.Errorf("assay-video has no decoder for %s", C.GoString(C.avcodec_get_name(id)))
	}
	d := &decoder{
		codec:     C.avcodec_alloc_context3(codec),
		frame:     C.av_frame_alloc(),
		live:      parameters == nil,
		converter: converter{request: r},
	}
	if parameters != nil {
		if err := avError(C.avcodec_parameters_to_context(d.codec, parameters)); err != nil {
			return nil, err
		}
	}
	// Decode on one thread. More threads would add latency, and a damaged frame would be reported only after the frames
	// that depend on it.
	d.codec.thread_count = 1
	d.codec.max_pixels = 1 << 28
	if d.isH264() {
		d.numbers.configure(unsafe.Slice((*byte)(d.codec.extradata), d.codec.extradata_size))
	} else {
		d.codec.err_recognition = C.AV_EF_EXPLODE | C.AV_EF_CRCCHECK
	}
	return d, avError(C.avcodec_open2(d.codec, codec, nil))
}

// isH264 reports whether the codec is H.264, which recovers from a lost frame differently. With other codecs, we skip
// to the next key frame, because their decoders would fill the gaps with grey. An H.264 stream with intra refresh has
// no key frames, so we keep feeding its decoder, which outputs nothing until it has recovered.
func (d *decoder) isH264() bool { return d.codec.codec_id == C.AV_CODEC_ID_H264 }

// decodeStream decodes the packets of an IP camera.
func decodeStream(r child.Request) error {
	watchLog()
	var id C.enum_AVCodecID = C.AV_CODEC_ID_H264
	if r.Task == child.DecodeH265 {
		id = C.AV_CODEC_ID_HEVC
	}
	d, err := newDecoder(r, id, nil)
	if err != nil {
		return err
	}
	send(child.Message{Kind: child.Ready})
	for packet := C.av_packet_alloc(); ; C.av_packet_unref(packet) {
		m := receive()
		if err := avError(C.av_new_packet(packet, C.int(len(m.Data)))); err != nil {
			return err
		}
		copy(unsafe.Slice((*byte)(packet.data), len(m.Data)), m.Data)
		packet.pts = C.int64_t(m.PTS)
		if m.Key {
			packet.flags = C.AV_PKT_FLAG_KEY
		}
		if m.Hole {
			d.drain()
		}
		d.decode(m.ID, packet)
	}
}

func (d *decoder) decode(id int64, packet *C.AVPacket) {
	if d.isH264() && d.numbers.detectGap(unsafe.Slice((*byte)(packet.data), packet.size)) {
		d.drain()
	}
	// Expect an image for this packet, unless the file's edit list marks the frame as hidden.
	if packet.flags&C.AV_PKT_FLAG_DISCARD == 0 {
		d.pending = append(d.pending, pendingPacket{id, int64(packet.pts)})
	}
	switch {
	case packet.flags&C.AV_PKT_FLAG_CORRUPT != 0 || packet.size == 0:
		d.reset(errDamaged)
	case !d.fed && !d.isH264() && packet.flags&C.AV_PKT_FLAG_KEY == 0:
		d.reset(errNoReference)
	default:
		d.feed(id, packet)
	}
	for len(d.pending) > d.maxPending() {
		oldest := d.pending[0]
		d.reportLoss(errNoReference, func(e pendingPacket) bool { return e == oldest })
	}
}

func (d *decoder) feed(id int64, packet *C.AVPacket) {
	// Pass the packet's ID in the timestamp field pts. The codec copies pts to the decoded frame, so the frame can be
	// matched to its packet.
	packet.pts = C.int64_t(id)
	packet.dts = noPTS
	takeLogFlags()
	err := avError(C.avcodec_send_packet(d.codec, packet))
	switch seen := takeLogFlags(); {
	case seen.noReference && (d.fed || !d.isH264()), err != nil && !d.fed && d.isH264():
		d.reset(errNoReference)
	case err != nil, seen.concealed:
		d.reset(errDamaged)
	default:
		d.fed = true
		d.collect()
	}
}

// maxPending returns how many frames the codec may hold back before outputting them. If more frames are outstanding,
// the oldest are considered lost.
func (d *decoder) maxPending() int {
	if d.live && d.codec.has_b_frames == 0 {
		return 0
	}
	return maxReorderFrames
}

// collect takes all finished images from the codec and sends them to the parent process.
func (d *decoder) collect() {
	for {
		switch code := C.avcodec_receive_frame(d.codec, d.frame); {
		case code == -C.EAGAIN, code == C.AVERROR_EOF:
			return
		case code < 0, d.frame.decode_error_flags != 0, d.frame.flags&C.AV_FRAME_FLAG_CORRUPT != 0:
			d.reset(errDamaged)
			return
		}
		d.emit()
	}
}

func (d *decoder) emit() {
	current := pendingPacket{int64(d.frame.pts), noPTS}
	isCurrent := func(e pendingPacket) bool { return e.id == current.id }
	if i := slices.IndexFunc(d.pending, isCurrent); i >= 0 {
		current = d.pending[i]
		d.pending = slices.Delete(d.pending, i, i+1)
	}
	// The decoder outputs frames in display order. A pending frame that precedes the current one will therefore never
	// appear, so report it as lost.
	d.reportLoss(errNoReference, func(e pendingPacket) bool {
		switch {
		case d.codec.has_b_frames == 0:
			return e.id < current.id
		case e.pts != noPTS && current.pts != noPTS:
			return e.pts < current.pts
		}
		return !d.recovered && e.id < current.id
	})
	d.recovered = true
	m := d.converter.convert(d.frame)
	m.ID = current.id
	reorder := 0
	if d.codec.has_b_frames != 0 {
		reorder = maxReorderFrames // Some containers have only the times of decoding.
	}
	m.VideoTime = d.clock.nextImage(current.pts, reorder)
	send(m)
}

// reportLoss sends a Lost message for each pending packet that matches, and removes the packet.
func (d *decoder) reportLoss(why error, match func(pendingPacket) bool) {
	d.pending = slices.DeleteFunc(d.pending, func(e pendingPacket) bool {
		if !match(e) {
			return false
		}
		send(child.Message{Kind: child.Lost, ID: e.id, Text: why.Error(), VideoTime: d.clock.next(e.pts)})
		return true
	})
}

// drain sends any intact images that the codec is still buffering to the parent process. It then resets the codec.
func (d *decoder) drain() {
	if d.recovered || !d.live {
		C.avcodec_send_packet(d.codec, nil)
		d.collect()
	}
	d.reset(errNoReference)
}

// reset clears the codec's state, so that no later frame is decoded from a damaged or outdated reference frame. All
// pending packets are reported as lost.
func (d *decoder) reset(why error) {
	C.avcodec_flush_buffers(d.codec)
	d.fed = false
	d.recovered = false
	d.reportLoss(why, func(pendingPacket) bool { return true })
}
