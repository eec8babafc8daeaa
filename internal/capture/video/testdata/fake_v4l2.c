// Preloaded into assay-video, this answers V4L2 calls for an ordinary file, which is the only buffer. The camera has
// 32 x 16 pixels at 30 frames/s and is unplugged after the frames below.
#include <errno.h>
#include <linux/videodev2.h>
#include <time.h>

enum { SIZE = 32 * 16 * 2 };

static const struct { unsigned sequence, used, flags; } frames[] = {
	{0, SIZE}, {1, SIZE}, {2, SIZE / 2}, {3, SIZE, V4L2_BUF_FLAG_ERROR}, {6, SIZE},
};

int ioctl(int fd, unsigned long request, void *argument) {
	static unsigned next;
	struct v4l2_pix_format *format = &((struct v4l2_format *)argument)->fmt.pix;
	struct v4l2_buffer *buffer = argument;
	struct timespec now;
	switch (request) {
	case VIDIOC_S_FMT:
		format->width = 32, format->height = 16, format->colorspace = V4L2_COLORSPACE_REC709;
		return 0;
	case VIDIOC_S_PARM:
		((struct v4l2_streamparm *)argument)->parm.capture.timeperframe = (struct v4l2_fract){1, 30};
		return 0;
	case VIDIOC_REQBUFS:
		((struct v4l2_requestbuffers *)argument)->count = 1;
		return 0;
	case VIDIOC_QUERYBUF:
		buffer->length = SIZE;
		return 0;
	case VIDIOC_QBUF:
	case VIDIOC_STREAMON:
		return 0;
	case VIDIOC_DQBUF:
		if (next == sizeof frames / sizeof *frames) break;
		clock_gettime(CLOCK_MONOTONIC, &now);
		buffer->timestamp.tv_sec = now.tv_sec - 5;
		buffer->sequence = frames[next].sequence, buffer->bytesused = frames[next].used;
		buffer->flags = frames[next++].flags | V4L2_BUF_FLAG_TIMESTAMP_MONOTONIC;
		return 0;
	}
	errno = ENODEV;
	return -1;
}
