package worker

import (
	"bufio"
	"encoding/gob"
	"io"
	"maps"
	"slices"

	"github.com/assay-vision/assay/internal/teach/train"
)

// pipes is one process's end of the pipes between the parent and the child. A model's files travel beside the gob
// messages, because gob copies a message of 100 MB many times while its buffers grow.
type pipes struct {
	*gob.Encoder
	*gob.Decoder
	to io.Writer
	// from is buffered, because gob would otherwise add a buffer of its own, and read beyond its message.
	from *bufio.Reader
}

func newPipes(to io.Writer, from io.Reader) pipes {
	buffered := bufio.NewReader(from)
	return pipes{gob.NewEncoder(to), gob.NewDecoder(buffered), to, buffered}
}

// sendFiles sends the sizes of the files, and then their contents in the order of their names.
func (p pipes) sendFiles(files map[string][]byte) error {
	sizes := map[string]int{}
	for name, data := range files {
		sizes[name] = len(data)
	}
	if err := p.Encode(sizes); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if len(files[name]) == 0 {
			continue
		}
		if _, err := p.to.Write(files[name]); err != nil {
			return err
		}
	}
	return nil
}

// receiveFiles reads what sendFiles has sent. The result is nil if there are no files, and so is an empty file.
func (p pipes) receiveFiles() (map[string][]byte, error) {
	var sizes map[string]int
	if err := p.Decode(&sizes); err != nil || len(sizes) == 0 {
		return nil, err
	}
	files := map[string][]byte{}
	for _, name := range slices.Sorted(maps.Keys(sizes)) {
		if sizes[name] == 0 {
			files[name] = nil
			continue
		}
		files[name] = make([]byte, sizes[name])
		if _, err := io.ReadFull(p.from, files[name]); err != nil {
			return nil, err
		}
	}
	return files, nil
}

func (p pipes) sendRequest(r request) error {
	if r.Train == nil {
		return p.Encode(r)
	}
	task := *r.Train
	task.Backbone = nil
	if err := p.Encode(request{Config: r.Config, Train: &task}); err != nil {
		return err
	}
	return p.sendFiles(map[string][]byte{train.BackboneFile: r.Train.Backbone})
}

func (p pipes) receiveRequest() (r request, err error) {
	if err = p.Decode(&r); err != nil || r.Train == nil {
		return r, err
	}
	backbone, err := p.receiveFiles()
	r.Train.Backbone = backbone[train.BackboneFile]
	return r, err
}
