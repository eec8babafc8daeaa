package beltteach

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const (
	maxClipFrames = 120
	// maxClipBytes limits the clip's frames, and maxMarkedBytes the marked frames. Together they fit into one file of a
	// model version.
	maxClipBytes, maxMarkedBytes = 5 << 20, 5 << 19
	clipIndex                    = "clip.json"
)

// clip is a short piece of the video from which a belt was taught. It is stored as a ZIP file, so that a person can look
// at it. The JSON names must not change.
type clip struct {
	// Size is that of the camera's frames, to which the marks refer. The stored frames are shrunk by the factor Scale.
	Size  [2]int  `json:"frame_px"`
	Scale float64 `json:"scale"`
	// Times has the time stamp of each frame.
	Times []time.Duration `json:"times_ns"`
	// Parts is the number of parts that the belt recorded in the clip when it was taught.
	Parts  int           `json:"parts"`
	Marked []markedFrame `json:"marked"`

	files map[string][]byte
}

func clipFrameName(i int) string { return fmt.Sprintf("clip/%03d.jpg", i) }

func (c *clip) encode() ([]byte, error) {
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	index, err := json.MarshalIndent(c, "", " ")
	c.files[clipIndex] = index
	for _, name := range slices.Sorted(maps.Keys(c.files)) {
		out, failure := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
		if failure == nil {
			_, failure = out.Write(c.files[name])
		}
		err = cmp.Or(err, failure)
	}
	err = cmp.Or(err, archive.Close())
	return file.Bytes(), err
}

// decodeClip is the inverse of clip.encode, but leaves out the images of the marked frames. The error wraps
// inspection.ErrInvalid.
func decodeClip(file []byte) (*clip, error) {
	damaged := fmt.Errorf("%w: the belt's clip is damaged: teach the belt again", inspection.ErrInvalid)
	archive, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil, damaged
	}
	room := int64(models.MaxGoldenFileBytes) // An imported file may be compressed, and must not fill the memory.
	read := func(name string) (data []byte, err error) {
		var f fs.File
		if f, err = archive.Open(name); err == nil {
			data, err = io.ReadAll(io.LimitReader(f, room))
			room -= int64(len(data))
			err = errors.Join(err, f.Close())
		}
		return data, err
	}
	c := &clip{files: map[string][]byte{}}
	index, err := read(clipIndex)
	if err != nil || json.Unmarshal(index, c) != nil || len(c.Times) > maxClipFrames || !(c.Scale > 0 && c.Scale <= 1) {
		return nil, damaged
	}
	for i := range c.Times {
		if c.files[clipFrameName(i)], err = read(clipFrameName(i)); err != nil {
			return nil, damaged
		}
	}
	return c, nil
}

func (c *clip) source() *jpegSource {
	return &jpegSource{times: c.Times, read: func(i int) ([]byte, error) { return c.files[clipFrameName(i)], nil }}
}

// clipWriter collects a clip from the frames that the tracker has used.
type clipWriter struct {
	*shrinker
	clip
	first int // first is the number of the clip's first frame in the video.
	bytes int
}

// newClipWriter chooses the piece of the video in which most parts pass the line.
func newClipWriter(p *proposal) (*clipWriter, error) {
	s, err := newShrinker()
	b := &p.belt
	w := &clipWriter{shrinker: s, clip: clip{
		Size:   [2]int{b.FrameSize.Width, b.FrameSize.Height},
		Scale:  float64(b.SmallSize.Width) / float64(b.Box.Dx()),
		Marked: p.marked,
		files:  map[string][]byte{},
	}}
	// The size limit may end the clip early, so only its first half counts. Its first parts need time to reach the line.
	const leadIn, counted = maxClipFrames / 10, maxClipFrames / 2
	most := 0
	countAt := func(i int) int { return p.steps[min(i, len(p.steps)-1)].count }
	for i, step := range p.steps {
		if n := countAt(i+counted) - countAt(i+leadIn); n > most {
			most = n
			w.first = step.frame
		}
	}
	return w, err
}

func (w *clipWriter) add(frame int, im inspection.Image, at time.Duration) error {
	if frame < w.first || len(w.Times) == maxClipFrames || w.bytes > maxClipBytes {
		return nil
	}
	if _, err := w.load(im); err != nil {
		return err
	}
	file, err := w.shrinker.encode(w.Scale)
	if w.bytes += len(file); w.bytes <= maxClipBytes {
		w.files[clipFrameName(len(w.Times))] = file
		w.Times = append(w.Times, at)
	}
	return err
}

// addMarked adds the previews of the marked frames, as far as they fit. The detector has its own copy of all of them.
func (w *clipWriter) addMarked(previews *frameFile) error {
	room := maxMarkedBytes
	for _, m := range w.Marked {
		file, err := previews.read(m.Frame)
		if room -= len(file); err != nil || room < 0 {
			return err
		}
		w.files[fmt.Sprintf("marked/frame_%06d.jpg", m.Frame)] = file
	}
	return nil
}
