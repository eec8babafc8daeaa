package session

import (
	"bytes"
	"fmt"
	"syscall"
	"unsafe"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Buffers is the memory of one batch. It is allocated outside the Go heap, because the libraries keep pointers to it
// between runs.
type Buffers struct {
	Size   int      // Size is the number of samples.
	Inputs []Tensor // Inputs has the order of Signature.Inputs. The constants have been filled in.

	memory [][]byte
}

// allocInputs allocates the inputs. If the graph declares a batch axis for a constant, the constant's values are
// repeated for each sample.
func (b *Buffers) allocInputs(s Signature) (err error) {
	b.Inputs = s.Inputs(b.Size)
	for i := range s.Manifest.Inputs {
		in := &b.Inputs[i]
		n := Elements(in.Shape)
		if in.Type != models.Uint8 {
			n *= 4
		}
		if in.Data, err = b.Alloc(n); err != nil {
			return err
		}
	}
	for i, k := range s.Manifest.Constants {
		in := &b.Inputs[len(s.Manifest.Inputs)+i]
		values, err := encodeConstant(k)
		if err != nil {
			return err
		}
		values = bytes.Repeat(values, Elements(in.Shape[:len(in.Shape)-1]))
		if in.Data, err = b.Alloc(len(values)); err != nil {
			return err
		}
		copy(in.Data, values)
	}
	return nil
}

// Alloc returns n zero bytes, which are freed together with the batch. It uses mmap, so that tensors which are never
// written take no physical memory.
func (b *Buffers) Alloc(n int) ([]byte, error) {
	p, err := syscall.Mmap(-1, 0, n, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	if err != nil {
		return nil, fmt.Errorf("%w: no memory for a tensor of %d bytes", inspection.ErrOverloaded, n)
	}
	b.memory = append(b.memory, p)
	return p, nil
}

func (b *Buffers) bytes() (n int64) {
	for _, p := range b.memory {
		n += int64(len(p))
	}
	return n
}

func (b *Buffers) free() {
	for _, p := range b.memory {
		_ = syscall.Munmap(p)
	}
	b.memory = nil
	b.Inputs = nil
}

// Floats returns the same memory as float32 values.
func Floats(b []byte) []float32 {
	return unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(b))), len(b)/4)
}
