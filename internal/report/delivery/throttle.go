package delivery

import (
	"cmp"
	"errors"
	"net/http"
	"strconv"
	"time"
)

// maxPause is the longest that one answer of a receiver can pause a consumer.
const maxPause = 5 * time.Minute

// parseRetryAfter returns the time that an answer's Retry-After header asks for, at most maxPause. RFC 9110 allows
// seconds or a date. A date is compared with the receiver's own clock, because that may differ from the node's.
func parseRetryAfter(h http.Header) (_ time.Duration, ok bool) {
	value := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, maxPause), true
	}
	until, err := http.ParseTime(value)
	if err != nil {
		return 0, false
	}
	now, err := http.ParseTime(h.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return min(max(until.Sub(now), 0), maxPause), true
}

// throttleWait returns how long to wait if err asks for fewer requests, and otherwise 0. If the receiver names no time,
// the wait grows with `times`, which counts such answers in a row.
func (c *consumer) throttleWait(err error, times int) time.Duration {
	answer, ok := errors.AsType[*answerError](err)
	if !ok || !answer.throttles {
		return 0
	}
	return cmp.Or(answer.retryAfter, min(c.Backoff(times), maxPause))
}

// pause keeps the consumer from starting a request for the given time.
func (c *consumer) pause(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if until := time.Now().Add(d); until.After(c.pausedUntil) {
		c.pausedUntil = until
	}
}

// pauseLeft returns how long the consumer stays paused, or 0.
func (c *consumer) pauseLeft() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return max(0, time.Until(c.pausedUntil))
}
