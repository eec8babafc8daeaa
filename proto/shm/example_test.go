package shm_test

import (
	"fmt"

	"github.com/assay-vision/assay/proto/shm"
)

func ExampleSocketPath() {
	fmt.Println(shm.SocketPath("/run/assay/camera.sock"))
	// Output: /run/assay/camera.sock.shm
}
