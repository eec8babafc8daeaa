// Package kubernetes tests the Helm chart against a real control plane and kube-proxy. A stand-in for the kubelet runs
// each pod's assayd in namespaces, without an image. `make test SUITE=containers` runs it as root, in namespaces of its
// own.
package kubernetes
