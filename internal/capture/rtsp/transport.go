package rtsp

import (
	"fmt"
	"strings"

	"github.com/bluenviron/gortsplib/v5/pkg/base"
	"github.com/bluenviron/gortsplib/v5/pkg/headers"
)

// repairTransport fixes a camera's successful response to the RTSP SETUP request before gortsplib parses it. Some
// cameras send the video as requested, but leave out the Transport header or its TCP channel numbers (RFC 2326, section
// 12.39), so the response gets the transport of the request.
//
// It returns nil if the camera has confirmed the requested transport. Otherwise it returns the error to report in case
// no video arrives, which quotes the camera's answer.
func repairTransport(request *base.Request, response *base.Response) error {
	var requested, stated headers.Transport
	if requested.Unmarshal(request.Header["Transport"]) != nil {
		return nil
	}
	answer := "without a Transport header"
	if header := response.Header["Transport"]; len(header) > 0 {
		answer = fmt.Sprintf("with the transport %.120q", strings.Join(header, ", "))
	}
	isReadable := stated.Unmarshal(response.Header["Transport"]) == nil

	if requested.Protocol == headers.TransportProtocolUDP {
		if isReadable && stated.Protocol == headers.TransportProtocolUDP && stated.ServerPorts != nil {
			return nil
		}
		return fmt.Errorf("the camera answered the request for video over UDP %s: set transport: tcp", answer)
	}
	hasChannels := isReadable && stated.InterleavedIDs != nil
	if hasChannels && stated.Protocol == headers.TransportProtocolTCP {
		return nil
	}
	// A camera that names UDP and no channels has really chosen UDP, so there is nothing to repair.
	if hasChannels || !isReadable || stated.Protocol == headers.TransportProtocolTCP {
		if hasChannels {
			requested.InterleavedIDs = stated.InterleavedIDs
		}
		response.Header["Transport"] = requested.Marshal()
	}
	return fmt.Errorf("the camera answered the request for video over TCP %s: set transport: udp", answer)
}
