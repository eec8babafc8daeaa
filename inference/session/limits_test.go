package session_test

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/models"
)

func number(n, value uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(nil, n<<3), value)
}

// identity returns a graph that copies its input. It has the given IR version, and imports the given operator domain in
// addition to ai.onnx 17.
func identity(ir uint64, domain string, version uint64) []byte {
	tensor := func(n uint64, name string) []byte {
		shape := bytes.Repeat(field(shapeDimField, number(dimValueField, 3)), 4)
		return field(
			n,
			append(
				field(valueInfoNameField, []byte(name)),
				field(
					valueInfoTypeField,
					field(typeTensorField,
						append(number(tensorTypeElemTypeField, dataTypeFloat), field(tensorTypeShapeField, shape)...)),
				)...,
			),
		)
	}
	node := field(
		graphNodeField,
		bytes.Join(
			[][]byte{
				field(nodeInputField, []byte("x")), field(nodeOutputField, []byte("y")),
				field(nodeOpTypeField, []byte("Identity")),
			},
			nil,
		),
	)
	parts := [][]byte{
		number(1, ir),
		field(
			modelGraphField,
			bytes.Join(
				[][]byte{
					node, field(graphNameField, []byte("g")), tensor(graphInputField, "x"),
					tensor(graphOutputField, "y"),
				},
				nil,
			),
		),
	}
	if domain != "" {
		parts = append(parts, field(modelOpsetImportField, number(opsetVersionField, 17)))
	}
	return bytes.Join(
		append(
			parts,
			field(modelOpsetImportField,
				append(field(opsetDomainField, []byte(domain)), number(opsetVersionField, version)...)),
		),
		nil,
	)
}

// The version limits in models.CheckGraph must match the installed ONNX Runtime, which should accept a graph at each
// limit and refuse the next version. Even an accepted graph makes Open fail here, because it does not match the
// manifest.
func TestGraphVersionLimitsMatchRuntime(t *testing.T) {
	r := newRuntime(t)
	defer func() { _ = r.Close() }()
	for _, c := range []struct {
		name  string
		graph func(more uint64) []byte
	}{
		{"format", func(more uint64) []byte { return identity(13+more, "", 17) }},
		{"ai.onnx", func(more uint64) []byte { return identity(8, "", 26+more) }},
		{"ai.onnx.ml", func(more uint64) []byte { return identity(8, "ai.onnx.ml", 5+more) }},
		{"com.microsoft", func(more uint64) []byte { return identity(8, "com.microsoft", 1+more) }},
	} {
		for more, want := range []bool{true, false} {
			graph := c.graph(uint64(more))
			_, err := r.Open(
				t.Context(),
				withGraph(t, sessiontest.Shipped(t), graph),
				backend.OpenOptions{MaxLeases: 1},
			)
			if err == nil {
				t.Fatalf("%s: the manifest of another graph was taken", c.name)
			}
			if loaded := strings.Contains(err.Error(), "manifest and graph disagree"); loaded != want {
				t.Errorf("%s, %d above the limit: loaded: %v, want %v: %v", c.name, more, loaded, want, err)
			}
			if _, err := models.CheckGraph(graph); (err == nil) != want {
				t.Errorf("%s, %d above the limit: CheckGraph: %v, want one: %v", c.name, more, err, !want)
			}
		}
	}
}
