// Package scheduletest generates arrival traces and simulates baseline scheduling policies on them. Its discrete-event
// simulator shares no code with package schedule, so that tests can compare the two.
package scheduletest
