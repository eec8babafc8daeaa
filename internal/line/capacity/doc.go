// Package capacity estimates how many parts a minute each station could send with 99 % of its frames in time. It only
// observes, and no verdict depends on it. It knows neither the engine nor the cluster. See ADR 0121.
package capacity
