package server_test

import (
	"encoding/json"
	"maps"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
)

func TestIntegrationPythonClientPixelFormatsMatchGo(t *testing.T) {
	const script = "import json; from assay_camera._image import PIXELS; print(json.dumps(PIXELS))"
	out, err := pythontest.Command(t.Context(), t, "-c", script).Output()
	if err != nil {
		t.Fatal(err)
	}
	var got map[string][2]int
	if err := json.Unmarshal(out, &got); err != nil {
		t.Fatal(err)
	}
	want := map[string][2]int{}
	for name, format := range inspection.PixelFormatsByName() {
		want[name] = [2]int{int(format), format.BytesPerPixel()}
	}
	if !maps.Equal(got, want) {
		t.Errorf("PIXELS in _image.py is %v, want %v", got, want)
	}
}

// The client frames the pixels itself, so its bytes must equal the protobuf library's at each length of a varint. The
// caller may reuse its buffer as soon as inspect() returns, also if the frame has not been sent yet.
func TestIntegrationPythonClientSerialisesLikeProtobuf(t *testing.T) {
	const script = `
import random, assay_camera
from assay_camera._proto import inspection_pb2 as pb
from assay_camera._wire import Image

def plain(header, pixels):
    return pb.InspectRequest(frame=pb.Frame(header=header, image=pixels)).SerializeToString()

for size in (1, 110, 127, 128, 16370, 16383, 16384, 1 << 21):
    for step in (1, 2):
        buffer = bytearray(random.Random(size).randbytes(size * step))
        pixels = bytes(buffer[::step])
        image = Image(memoryview(buffer)[::step])
        for header in (pb.FrameHeader(seq=1), pb.FrameHeader(seq=1, attempt=2, serial="sent again")):
            assert image.request(header) == plain(header, pixels), (size, step)
            buffer.clear()

assay_camera.Camera._run = lambda self: None  # It never connects.
camera = assay_camera.Camera(["unused"], line="l", station="s", camera="c", recipe="r")
buffer = bytearray(b"12345678")
camera.inspect(buffer, pixels="Mono8", size=(4, 2), budget=0.001)
buffer[:] = bytes(8)
frame = camera._kept[1]
assert frame.image.request(frame.header) == plain(frame.header, b"12345678")
`
	if out, err := pythontest.Command(t.Context(), t, "-c", script).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}
