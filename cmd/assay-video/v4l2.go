//go:build gocv_specific_modules && linux

package main

/*
#include <errno.h>
#include <sys/ioctl.h>
#include <linux/videodev2.h>
#include <libavutil/frame.h>

static int control(int fd, unsigned long request, void *argument) {
	int code;
	do code = ioctl(fd, request, argument); while (code < 0 && errno == EINTR);
	return code < 0 ? errno : 0;
}

static unsigned encoding(struct v4l2_pix_format p) {
	return p.ycbcr_enc ? p.ycbcr_enc : V4L2_MAP_YCBCR_ENC_DEFAULT(p.colorspace);
}

static unsigned quantization(struct v4l2_pix_format p) {
	return p.quantization ? p.quantization : V4L2_MAP_QUANTIZATION_DEFAULT(0, p.colorspace, encoding(p));
}
*/
import "C"

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/video/child"
)

const (
	captureBuffers = 8
	// maxSkipped distinguishes lost frames from a reset of the driver's frame counter. A jump of maxSkipped or more
	// counts as a reset.
	maxSkipped = 1 << 16
	usbRemedy  = "use a USB port of its own and a short cable, or lower the frame rate"
)

// device is a camera that is read directly through Linux's V4L2 API. OpenCV is not used, because it hides each buffer's
// sequence number, length and error flag. Those fields are the only way to detect a lost or incomplete frame.
type device struct {
	fd        int
	format    C.struct_v4l2_pix_format
	buffers   [][]byte
	frame     *C.AVFrame // frame passes YUYV images to the converter.
	converter converter
}

func ioctl[T any](fd int, request C.ulong, argument *T) error {
	if code := C.control(C.int(fd), request, unsafe.Pointer(argument)); code != 0 {
		return unix.Errno(code)
	}
	return nil
}

func capture(r child.Request) error {
	watchLog()
	d, err := openDevice(r)
	if err != nil {
		return explain(err)
	}
	send(child.Message{Kind: child.Ready})
	var next C.__u32
	for first := true; ; first = false {
		b := newBuffer(0)
		if err := ioctl(d.fd, C.VIDIOC_DQBUF, &b); err != nil {
			return explain(err)
		}
		if skipped := b.sequence - next; !first && skipped < maxSkipped {
			for range skipped {
				send(child.Message{
					Kind:    child.Lost,
					Missing: true,
					Text:    "the driver dropped the frame: " + usbRemedy,
				})
			}
		}
		next = b.sequence + 1
		// Skip the first frame, because on many cameras it is partial or left over from their last use.
		if !first {
			m := d.message(b)
			m.Captured = captureTime(b)
			send(m)
		}
		if err := ioctl(d.fd, C.VIDIOC_QBUF, &b); err != nil {
			return explain(err)
		}
	}
}

func explain(err error) error {
	errno, _ := errors.AsType[unix.Errno](err)
	switch errno {
	case 0:
		return err
	case unix.ENOENT, unix.ENODEV, unix.ENXIO:
		return errors.New("the device is not connected: plug it in; `assay cameras` lists the devices")
	case unix.EACCES, unix.EPERM:
		return errors.New("this user may not open the device: run `sudo usermod -aG video $USER` and log in again")
	case unix.EBUSY:
		return errors.New("another program uses the device: close it; `fuser -v DEVICE` names it")
	case unix.ENOTTY, unix.EINVAL, unix.EISDIR:
		return errors.New("this is not a V4L2 capture device: take one that `assay cameras` lists")
	default:
		return fmt.Errorf("capture failed (%w): %s", err, usbRemedy)
	}
}

func newBuffer(index C.__u32) C.struct_v4l2_buffer {
	return C.struct_v4l2_buffer{
		index:  index,
		_type:  C.V4L2_BUF_TYPE_VIDEO_CAPTURE,
		memory: C.V4L2_MEMORY_MMAP,
	}
}

func openDevice(r child.Request) (*device, error) {
	fd, err := unix.Open(string(r.Path), unix.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	d := &device{fd: fd, converter: converter{request: r, rgb: true}}
	if err := d.setFormat(r); err != nil {
		return nil, err
	}
	if err := d.setRate(r.FPS); err != nil {
		return nil, err
	}
	d.describeFrame()
	return d, d.start()
}

// setFormat sets the camera's pixel format and image size. It uses defaults for anything that r leaves out, because the
// device remembers the previous program's settings.
// Drivers silently substitute the nearest format that they support, so setFormat also checks the result.
func (d *device) setFormat(r child.Request) error {
	codes := map[string][]C.__u32{
		"":      {C.V4L2_PIX_FMT_MJPEG, C.V4L2_PIX_FMT_YUYV},
		"mjpeg": {C.V4L2_PIX_FMT_MJPEG},
		"yuyv":  {C.V4L2_PIX_FMT_YUYV},
	}
	width := C.__u32(r.Width)
	height := C.__u32(r.Height)
	if width == 0 {
		width, height = 16384, 16384 // makes the driver choose its largest size
	}
	for _, code := range codes[r.Format] {
		f := C.struct_v4l2_format{_type: C.V4L2_BUF_TYPE_VIDEO_CAPTURE}
		p := (*C.struct_v4l2_pix_format)(unsafe.Pointer(&f.fmt))
		p.width = width
		p.height = height
		p.pixelformat = code
		p.field = C.V4L2_FIELD_NONE
		p.priv = C.V4L2_PIX_FMT_PRIV_MAGIC
		if err := ioctl(d.fd, C.VIDIOC_S_FMT, &f); err != nil {
			return err
		}
		if d.format = *p; p.pixelformat == code && (r.Width == 0 || p.width == width && p.height == height) {
			return nil
		}
	}
	return fmt.Errorf("the camera lacks that format or size and offers %s %d x %d: "+
		"choose an MJPG or YUYV mode of `v4l2-ctl --list-formats-ext`",
		binary.LittleEndian.AppendUint32(nil, uint32(d.format.pixelformat)), d.format.width, d.format.height)
}

func (d *device) setRate(fps float64) error {
	if fps == 0 {
		return nil
	}
	parameters := C.struct_v4l2_streamparm{_type: C.V4L2_BUF_TYPE_VIDEO_CAPTURE}
	period := &(*C.struct_v4l2_captureparm)(unsafe.Pointer(&parameters.parm)).timeperframe
	period.numerator = 1000
	period.denominator = C.__u32(math.Round(1000 * fps))
	if ioctl(d.fd, C.VIDIOC_S_PARM, &parameters) != nil || period.numerator == 0 {
		return errors.New("the camera's frame rate cannot be set: leave out fps")
	}
	if got := float64(period.denominator) / float64(period.numerator); math.Abs(got-fps) > fps/100 {
		return fmt.Errorf("the camera offers %.4g frames/s at this size, not %.4g: set fps to that", got, fps)
	}
	return nil
}

func (d *device) describeFrame() {
	f := C.av_frame_alloc()
	f.format = C.AV_PIX_FMT_YUYV422
	f.width = C.int(d.format.width)
	f.height = C.int(d.format.height)
	f.linesize[0] = max(C.int(d.format.bytesperline), 2*f.width)
	switch C.encoding(d.format) {
	case C.V4L2_YCBCR_ENC_709, C.V4L2_YCBCR_ENC_XV709:
		f.colorspace = C.AVCOL_SPC_BT709
	case C.V4L2_YCBCR_ENC_BT2020:
		f.colorspace = C.AVCOL_SPC_BT2020_NCL
	case C.V4L2_YCBCR_ENC_SMPTE240M:
		f.colorspace = C.AVCOL_SPC_SMPTE240M
	}
	if C.quantization(d.format) == C.V4L2_QUANTIZATION_FULL_RANGE {
		f.color_range = C.AVCOL_RANGE_JPEG
	}
	// Allocate a padded buffer to copy each image into. libswscale may read past the last row, which would crash if it
	// read the driver's memory directly.
	f.data[0] = (*C.uint8_t)(C.av_mallocz(C.size_t(f.linesize[0])*C.size_t(f.height) + 256))
	d.frame = f
}

func (d *device) start() error {
	request := C.struct_v4l2_requestbuffers{
		count:  captureBuffers,
		_type:  C.V4L2_BUF_TYPE_VIDEO_CAPTURE,
		memory: C.V4L2_MEMORY_MMAP,
	}
	if err := ioctl(d.fd, C.VIDIOC_REQBUFS, &request); err != nil {
		return err
	}
	for i := range request.count {
		b := newBuffer(i)
		if err := ioctl(d.fd, C.VIDIOC_QUERYBUF, &b); err != nil {
			return err
		}
		offset := int64(binary.NativeEndian.Uint32(b.m[:]))
		memory, err := unix.Mmap(d.fd, offset, int(b.length), unix.PROT_READ, unix.MAP_SHARED)
		if err != nil {
			return err
		}
		d.buffers = append(d.buffers, memory)
		if err := ioctl(d.fd, C.VIDIOC_QBUF, &b); err != nil {
			return err
		}
	}
	return ioctl(d.fd, C.VIDIOC_STREAMON, &request._type)
}

// message converts a captured buffer to a child.Image message. If the frame is incomplete, it returns a child.Lost
// message instead, because the rest of the buffer still contains an earlier image.
func (d *device) message(b C.struct_v4l2_buffer) child.Message {
	data := d.buffers[b.index][:b.bytesused]
	yuyv := d.format.pixelformat == C.V4L2_PIX_FMT_YUYV
	size := int(d.frame.linesize[0]) * int(d.frame.height)
	switch {
	case b.flags&C.V4L2_BUF_FLAG_ERROR != 0, yuyv && len(data) < size, !yuyv && !isCompleteJPEG(data):
		return child.Message{Kind: child.Lost, Text: "the frame arrived incomplete: " + usbRemedy}
	case yuyv:
		copy(unsafe.Slice((*byte)(d.frame.data[0]), size), data)
		return d.converter.convert(d.frame)
	}
	return child.Message{
		Kind:   child.Image,
		Format: inspection.FormatJPEG,
		Data:   data,
	}
}

// isCompleteJPEG reports whether data starts like a JPEG and contains an end marker. Cameras may add padding after the
// marker. Full validation is left to the node.
func isCompleteJPEG(data []byte) bool {
	return bytes.HasPrefix(data, []byte{0xFF, 0xD8}) && bytes.LastIndex(data, []byte{0xFF, 0xD9}) > 0
}

// captureTime returns when the buffer was captured, allowing for the time that it waited in the driver. It returns the
// zero time if the driver has not dated the buffer by the monotonic clock.
func captureTime(b C.struct_v4l2_buffer) time.Time {
	now := time.Now()
	stamp := time.Duration(b.timestamp.tv_sec)*time.Second + time.Duration(b.timestamp.tv_usec)*time.Microsecond
	var uptime unix.Timespec
	otherClock := b.flags&C.V4L2_BUF_FLAG_TIMESTAMP_MASK != C.V4L2_BUF_FLAG_TIMESTAMP_MONOTONIC
	if stamp == 0 || otherClock || unix.ClockGettime(unix.CLOCK_MONOTONIC, &uptime) != nil {
		return time.Time{}
	}
	// With its option clock=CLOCK_REALTIME, uvcvideo uses the wall clock, but still sets the flag.
	age := time.Duration(uptime.Nano()) - stamp
	if age < -time.Second {
		return time.Time{}
	}
	return now.Add(-age)
}
