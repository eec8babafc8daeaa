// Package plant is the plant simulation: a randomised test of three real nodes and their PostgreSQL.
//
// A seed gives a sequence of operations (scenario_test.go). Faults strike the whole plant (faults_test.go). Between
// two faults, several production cells work side by side: they inspect parts (station_test.go), and their people give
// commands (people_test.go). Each cell's oracle checks every yes (oracle_test.go). See test/README.md.
package plant
