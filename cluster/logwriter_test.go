package cluster

import (
	"bytes"
	"log/slog"
	"testing"
)

func TestLogWriterRateLimitsRepeats(t *testing.T) {
	var log bytes.Buffer
	l := &logWriter{
		log: slog.New(
			slog.NewTextHandler(&log, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
				if a.Key == slog.TimeKey {
					return slog.Attr{}
				}
				return a
			}}),
		),
	}
	write := func(s string) {
		if n, err := l.Write([]byte(s)); n != len(s) || err != nil {
			t.Errorf("got %d, %v", n, err)
		}
	}
	write("[ERR] memberlist: failed to receive: no installed keys could decrypt the message from=10.0.0.1:1\n")
	write("[ERR] memberlist: failed to receive: no installed keys could decrypt the message from=10.0.0.1:2\n")
	write("[WARN] memberlist: Refuting a suspect message (from: a)\n")
	write("[DEBUG] memberlist: Stream connection\n")
	write("odd")
	l.cancel()
	write("[ERR] memberlist: Failed to send gossip to a: use of closed network connection\n")
	want := "level=WARN msg=gossip message=\"failed to receive: no installed keys could decrypt the message " +
		"from=10.0.0.1:1\"\n" +
		"level=INFO msg=gossip message=\"Refuting a suspect message (from: a)\"\n"
	if got := log.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
