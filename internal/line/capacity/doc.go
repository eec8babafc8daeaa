// Package capacity estimates each station's maximum rate: the parts per minute at which 99 % of frames still meet their
// deadline. It only observes frames that have been answered, and never affects a verdict. It does not depend on the
// inference engine or the cluster. See ADR 0009.
package capacity
