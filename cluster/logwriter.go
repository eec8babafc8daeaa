package cluster

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// logWriter brings what memberlist writes, such as "[WARN] memberlist: ...", into the node's log. It writes the same
// complaint every few seconds for as long as a neighbour has another key: one in linePause is for people, the others
// are for debugging.
type logWriter struct {
	log *slog.Logger

	mu         sync.Mutex
	lastLogged map[string]time.Time // by a complaint's first words
	ended      bool
}

const (
	repeatInterval = 10 * time.Minute
	prefixBytes    = 24 // bytes by which a complaint is known: names and addresses come later
)

// Write implements io.Writer.
func (l *logWriter) Write(line []byte) (int, error) {
	level := slog.LevelDebug
	text := strings.TrimSpace(string(line))
	if mark, rest, ok := strings.Cut(text, " memberlist: "); ok {
		text = rest
		switch mark {
		case "[ERR]", "[ERROR]":
			level = slog.LevelWarn
		case "[WARN]":
			level = slog.LevelInfo
		}
	}
	if level > slog.LevelDebug && !l.first(text[:min(len(text), prefixBytes)], time.Now()) {
		level = slog.LevelDebug
	}
	l.log.Log(context.Background(), level, "gossip", "says", text)
	return len(line), nil
}

// first reports whether a complaint is for people.
func (l *logWriter) first(prefix string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last, ok := l.lastLogged[prefix]; l.ended || ok && now.Sub(last) < repeatInterval {
		return false
	}
	if l.lastLogged == nil || len(l.lastLogged) > 100 {
		l.lastLogged = map[string]time.Time{}
	}
	l.lastLogged[prefix] = now
	return true
}

// end is called before memberlist's sockets are closed, about which it complains.
func (l *logWriter) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
}
