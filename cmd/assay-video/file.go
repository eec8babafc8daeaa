//go:build gocv_specific_modules && linux

package main

/*
#include <libavformat/avformat.h>
#include <libavutil/display.h>

static int open_file(AVFormatContext **file, const char *url) {
	AVDictionary *options = NULL;
	av_dict_set(&options, "protocol_whitelist", "file", 0); // a playlist must not reach the network
	int code = avformat_open_input(file, url, NULL, &options);
	av_dict_free(&options);
	return code < 0 ? code : avformat_find_stream_info(*file, NULL);
}

// Degrees counterclockwise.
static double rotation(AVStream *s) {
#if LIBAVFORMAT_VERSION_MAJOR >= 61
	const AVPacketSideData *side = av_packet_side_data_get(s->codecpar->coded_side_data,
		s->codecpar->nb_coded_side_data, AV_PKT_DATA_DISPLAYMATRIX);
	const uint8_t *matrix = side ? side->data : NULL;
#else
	const uint8_t *matrix = av_stream_get_side_data(s, AV_PKT_DATA_DISPLAYMATRIX, NULL);
#endif
	return matrix ? av_display_rotation_get((const int32_t *)matrix) : 0;
}
*/
import "C"

import (
	"cmp"
	"fmt"
	"math"
	"time"
	"unsafe"

	"github.com/assay-vision/assay/internal/capture/video/child"
)

// file is an open video file, together with the progress of reading it.
type file struct {
	format  *C.AVFormatContext
	streams []*C.AVStream
	video   *C.AVStream
	packets int64               // number of video packets read
	latest  map[C.int]C.int64_t // the time of each stream's latest packet
	end     float64             // end time of the latest packet in any stream, in seconds
	damaged bool
}

// defaultRate is the frame rate that FFmpeg assumes for a file that states none.
const defaultRate = 25

// fileClock turns the presentation time stamps of a file's frames into times from its first frame on.
type fileClock struct {
	tick, period float64 // These are the seconds of one unit of a time stamp, and of one frame at the nominal rate.
	origin, last float64 // seconds
	lastImage    float64 // lastImage is like `last`, but leaves out lost frames, which can be reported out of order.
	hasStarted   bool
	hasImage     bool
}

// next returns the time of the next frame. A frame without a time stamp, as in a raw H.264 stream, follows the one before
// at the nominal rate.
func (c *fileClock) next(pts int64) time.Duration {
	at := c.last + c.period
	if pts != noPTS {
		at = float64(pts) * c.tick
	}
	if !c.hasStarted {
		c.origin = at
		c.hasStarted = true
	}
	c.last = at
	return time.Duration(math.Round((at - c.origin) * float64(time.Second)))
}

// nextImage is like next, but goes on at the nominal rate if the time jumps back by more than `reorder` frames, as it
// does where two recordings were joined.
func (c *fileClock) nextImage(pts int64, reorder int) time.Duration {
	at := float64(pts) * c.tick
	if c.hasImage && pts != noPTS && at < c.lastImage-float64(reorder)*c.period {
		c.origin -= c.lastImage + c.period - at
	}
	since := c.next(pts)
	c.lastImage = c.last
	c.hasImage = true
	return since
}

func readFile(r child.Request) error {
	watchLog()
	f, err := openFile(string(r.Path))
	var d *decoder
	if err == nil {
		d, err = newDecoder(r, f.video.codecpar.codec_id, f.video.codecpar)
	}
	if err != nil {
		return fmt.Errorf("the file cannot be opened (%w): copy it again, or convert it with "+
			"ffmpeg -i FILE -c:v mjpeg -q:v 2 OUT.avi", err)
	}
	if err := checkSize(int(f.video.codecpar.width), int(f.video.codecpar.height), r.MaxBytes); err != nil {
		return err
	}
	d.converter.rotations = int(math.Round(-float64(C.rotation(f.video))/90)) & 3
	d.clock = fileClock{tick: ratio(f.video.time_base), period: 1 / cmp.Or(f.rate(), defaultRate)}
	send(child.Message{Kind: child.Ready, Count: int(math.Round(f.duration() * f.rate()))})
	for packet := C.av_packet_alloc(); ; C.av_packet_unref(packet) {
		code := C.av_read_frame(f.format, packet)
		if skipped := takeLogFlags().badContainer; skipped || code < 0 {
			f.damaged = f.damaged || skipped || code != C.AVERROR_EOF
			d.drain()
		}
		if code < 0 {
			send(child.Message{Kind: child.End, Text: f.describeDamage()})
			return nil
		}
		f.advance(packet)
		if packet.stream_index == f.video.index {
			f.packets++
			d.decode(f.packets, packet)
		}
	}
}

func openFile(path string) (*file, error) {
	var format *C.AVFormatContext
	if err := avError(C.open_file(&format, C.CString("file:"+path))); err != nil {
		return nil, err
	}
	index := C.av_find_best_stream(format, C.AVMEDIA_TYPE_VIDEO, -1, -1, nil, 0)
	if err := avError(index); err != nil {
		return nil, err
	}
	// Copy the array, because FFmpeg reallocates it if another stream appears.
	streams := append([]*C.AVStream(nil), unsafe.Slice(format.streams, format.nb_streams)...)
	return &file{format: format, streams: streams, video: streams[index], latest: map[C.int]C.int64_t{}}, nil
}

func (f *file) advance(p *C.AVPacket) {
	at := max(p.pts, p.dts)
	if at == noPTS || int(p.stream_index) >= len(f.streams) {
		return
	}
	// Audio packets may lack a duration, because our FFmpeg build has no audio decoder. Use the time since the stream's
	// previous packet instead.
	duration := p.duration
	if before, ok := f.latest[p.stream_index]; ok && duration == 0 && p.stream_index != f.video.index {
		duration = at - before
	}
	f.latest[p.stream_index] = at
	f.end = max(f.end, float64(at+duration)*ratio(f.streams[p.stream_index].time_base))
}

func ratio(r C.AVRational) float64 {
	if r.den == 0 {
		return 0
	}
	return float64(r.num) / float64(r.den)
}

// rate returns the video's nominal frame rate per second, or 0 if it is unknown.
func (f *file) rate() float64 {
	return ratio(C.av_guess_frame_rate(f.format, f.video, nil))
}

// duration returns the video's length in seconds according to the file's header, or 0 if it is unknown.
func (f *file) duration() float64 {
	switch {
	// For AVI, compute the duration from the header's frame count. FFmpeg's own value is shortened for a truncated
	// file, which would hide the damage.
	case C.GoString(f.format.iformat.name) == "avi":
		return float64(f.video.nb_frames) * ratio(f.video.time_base)
	case f.format.duration <= 0, f.format.duration_estimation_method == C.AVFMT_DURATION_FROM_BITRATE:
		return 0
	}
	return float64(f.format.duration) / C.AV_TIME_BASE
}

// describeDamage returns a message if the file is truncated or damaged, and "" otherwise. Call it after reading the
// whole file.
//
// It detects truncation from the duration, because the expected frame count may be unknown. Matroska files do not store
// a count, and a triggered camera has no fixed frame rate from which to derive one.
func (f *file) describeDamage() string {
	short := f.packets != int64(f.video.nb_frames) && f.rate() > 0 && f.end+0.75/f.rate() < f.duration()
	if !short && !f.damaged {
		return ""
	}
	return fmt.Sprintf("the file is truncated or damaged: it declares %.2f s, and %d frames of %.2f s were found: "+
		"copy it again", f.duration(), f.packets, f.end)
}
