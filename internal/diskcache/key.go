package diskcache

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime"
	"sync"
	"unsafe"

	"github.com/zeebo/xxh3"
	"golang.org/x/sys/cpu"
)

// Key is the XXH128 hash of everything that an entry depends on.
type Key [16]byte

// KeyOf returns the key for a list of inputs. An input is a []byte, a []float32, a [][]float32, or any other value of
// which the JSON encoding is complete. Start the list with a name for the kind of entry.
//
// Every key also covers the running program and the processor's instruction sets. So nobody has to remember to raise a
// version number after a change in the code, and an entry is never used where it would have been rounded differently.
func KeyOf(inputs ...any) Key {
	hash := xxh3.New()
	add := func(data []byte) {
		_, _ = hash.Write(binary.AppendUvarint(nil, uint64(len(data))))
		_, _ = hash.Write(data)
	}
	add(environment())
	for _, input := range inputs {
		switch v := input.(type) {
		case []byte:
			add(v)
		case []float32:
			add(Bytes(v))
		case [][]float32:
			add(fmt.Append(nil, len(v)))
			for _, row := range v {
				add(Bytes(row))
			}
		default:
			text, err := json.Marshal(v)
			if err != nil {
				text = []byte(rand.Text()) // An input that cannot be described must match no entry.
			}
			add(text)
		}
	}
	return hash.Sum128().Bytes()
}

var environment = sync.OnceValue(func() []byte {
	path := "/proc/self/exe" // This path still names the running program after an upgrade has replaced its file.
	if runtime.GOOS != "linux" {
		path, _ = os.Executable()
	}
	hash := xxh3.New()
	program, err := os.Open(path)
	if err == nil {
		defer program.Close()
		_, err = io.Copy(hash, program)
	}
	if err != nil {
		return []byte(rand.Text())
	}
	return fmt.Append(nil, hash.Sum128(), cpu.X86, cpu.ARM64)
})

// Bytes returns the memory of the values, without copying it.
func Bytes[T float32 | int8](values []T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(values))), len(values)*int(unsafe.Sizeof(T(0))))
}

// Values is the inverse of Bytes. The data must be aligned for T, as the result of Cache.Get is.
func Values[T float32 | int8](data []byte) []T {
	return unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(data))), len(data)/int(unsafe.Sizeof(T(0))))
}
