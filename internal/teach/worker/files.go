package worker

import (
	"encoding/gob"
	"maps"
	"slices"

	"github.com/assay-vision/assay/internal/teach/train"
)

// chunkSize is the largest piece of a file that one message carries. A model's files do not travel inside a request or
// a reply, because gob copies a message of 100 MB many times while its buffers grow.
const chunkSize = 256 << 10

// sendFiles sends the sizes of the files, and then their contents in the order of their names.
func sendFiles(enc *gob.Encoder, files map[string][]byte) error {
	sizes := map[string]int{}
	for name, data := range files {
		sizes[name] = len(data)
	}
	if err := enc.Encode(sizes); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		for chunk := range slices.Chunk(files[name], chunkSize) {
			if err := enc.Encode(chunk); err != nil {
				return err
			}
		}
	}
	return nil
}

// receiveFiles reads what sendFiles has sent. The result is nil if there are no files.
func receiveFiles(dec *gob.Decoder) (map[string][]byte, error) {
	var sizes map[string]int
	if err := dec.Decode(&sizes); err != nil || len(sizes) == 0 {
		return nil, err
	}
	files := map[string][]byte{}
	var chunk []byte
	for _, name := range slices.Sorted(maps.Keys(sizes)) {
		data := slices.Grow([]byte(nil), sizes[name])
		for len(data) < sizes[name] {
			if err := dec.Decode(&chunk); err != nil {
				return nil, err
			}
			data = append(data, chunk...)
		}
		files[name] = data
	}
	return files, nil
}

func (r request) send(enc *gob.Encoder) error {
	if r.Train == nil {
		return enc.Encode(r)
	}
	task := *r.Train
	task.Backbone = nil
	if err := enc.Encode(request{Config: r.Config, Train: &task}); err != nil {
		return err
	}
	return sendFiles(enc, map[string][]byte{train.BackboneFile: r.Train.Backbone})
}

func receiveRequest(dec *gob.Decoder) (r request, err error) {
	if err = dec.Decode(&r); err != nil || r.Train == nil {
		return r, err
	}
	backbone, err := receiveFiles(dec)
	r.Train.Backbone = backbone[train.BackboneFile]
	return r, err
}
