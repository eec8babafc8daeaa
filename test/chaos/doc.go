// Package chaos injects faults into a plant of real processes: three nodes, PostgreSQL, eight cameras and an MES.
// A ledger knows which parts are defective, and checks each answer of the interlock and the final contents of the
// database. It sees the nodes only through their API. See benchmarks/README.md.
package chaos
