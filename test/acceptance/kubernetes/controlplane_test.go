//go:build acceptance && linux

package kubernetes_test

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/testutil"
)

const (
	apiServer = "https://127.0.0.1:6443"
	// machine is the only Kubernetes node that runs pods. Pods scheduled on other nodes never start.
	machine = "pc-1"
	// gateway is the machine's address in the pods' network.
	gateway = "10.244.0.1"
)

// network is a shell script that sets up the test's network. The network namespace "plant" represents the factory
// outside Kubernetes. It can reach the load balancers in 192.168.8.0/24, but not the pods.
const network = `
mount -t tmpfs run /run
ip link set lo up
ip link add name pods type bridge
ip address add ` + gateway + `/24 dev pods
ip link set pods address 02:00:00:00:00:01 up
echo 1 >/proc/sys/net/ipv4/ip_forward
ip netns add plant
ip link add name plant type veth peer name eth0 netns plant
ip address add 192.168.7.1/24 dev plant
ip link set plant up
ip -n plant address add 192.168.7.2/24 dev eth0
ip -n plant link set eth0 up
ip -n plant route add 192.168.8.0/24 via 192.168.7.1`

const kubeconfig = `{apiVersion: v1, kind: Config, current-context: c,
  clusters: [{name: c, cluster: {server: "` + apiServer + `", insecure-skip-tls-verify: true}}],
  users: [{name: c, user: {token: admin}}],
  contexts: [{name: c, context: {cluster: c, user: c}}]}`

// unverified is an HTTP client that does not verify TLS certificates. It is used to call the API server and to probe
// pods.
var unverified = &http.Client{
	Timeout:   testutil.Timeout,
	Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
}

// kube is one test's handle on the Kubernetes cluster, with the test's own namespace.
type kube struct {
	*kubelet
	t         *testing.T
	namespace string
	helm      string // helm is the Helm executable to run.
}

// process is a child process whose output goes to a log file.
type process struct {
	*exec.Cmd
	log  string
	done chan struct{}
}

func (p *process) exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

func (p *process) output() string {
	text, _ := os.ReadFile(p.log)
	return string(text)
}

// start starts cmd in the background. If it is still running when the test ends, it is killed.
func (k *kube) start(cmd *exec.Cmd) *process {
	log, err := os.CreateTemp(k.dir, "log")
	testutil.NoError(k.t, err)
	defer log.Close()
	cmd.Stdout = log
	cmd.Stderr = log
	testutil.NoError(k.t, cmd.Start())
	p := &process{cmd, log.Name(), make(chan struct{})}
	go func() {
		defer close(p.done)
		_ = cmd.Wait()
	}()
	k.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-p.done
	})
	return p
}

// serve starts a server, and shows the end of its log if the test fails.
func (k *kube) serve(name string, cmd *exec.Cmd) *process {
	p := k.start(cmd)
	k.t.Cleanup(func() {
		if log := p.output(); k.t.Failed() {
			k.t.Logf("the log of %s ends:\n%s", name, log[max(0, len(log)-2000):])
		}
	})
	return p
}

func (k *kube) shell(script string) string {
	k.t.Helper()
	return testutil.MustRun(k.t, exec.Command("bash", "-ec", script))
}

// startKubernetes starts etcd, the control plane and kube-proxy, with three machines and some volumes.
func startKubernetes(t *testing.T) *kube {
	if os.Getpid() != 1 {
		t.Fatal("this test would change the machine's network and mounts: run `make test SUITE=containers`")
	}
	k := &kube{t: t, kubelet: newKubelet(t)}
	t.Chdir(k.dir)
	k.shell(network + "\nopenssl ecparam -genkey -name prime256v1 -noout -out accounts.key")
	testutil.WriteFile(t, "tokens", "admin,admin,admin,system:masters\n")
	t.Setenv("KUBECONFIG", testutil.WriteFile(t, filepath.Join(k.dir, "kubeconfig"), kubeconfig))
	t.Setenv("HOME", k.dir) // Keep the caches of helm and kubectl out of the real home directory.
	serve := func(command string) {
		args := strings.Fields(command)
		k.serve(args[0], exec.Command(args[0], args[1:]...))
	}
	serve("etcd --data-dir etcd")
	serve(`kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certs --token-auth-file tokens
		--advertise-address ` + gateway + ` --service-cluster-ip-range 10.96.0.0/24 --service-account-issuer test
		--service-account-key-file accounts.key --service-account-signing-key-file accounts.key
		--disable-admission-plugins TaintNodesByCondition`)
	testutil.Eventually(t, "the API server is ready", func() error {
		_, err := k.call(http.MethodGet, "/readyz", "")
		return err
	})
	k.apply(infrastructure())
	const component = " --kubeconfig kubeconfig --leader-elect=false --secure-port 0"
	serve("kube-scheduler" + component)
	serve("kube-controller-manager" + component + " --controllers " +
		"statefulset,endpointslice,disruption,serviceaccount,garbagecollector,persistentvolume-binder")
	// The flags set to 0 stop kube-proxy from changing kernel settings.
	serve(`kube-proxy --kubeconfig kubeconfig --proxy-mode nftables --hostname-override ` + machine + `
		--cluster-cidr 10.244.0.0/24 --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0
		--conntrack-tcp-timeout-close-wait 0 --oom-score-adj 0`)
	return k
}

func infrastructure() string {
	objects := `--- {apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: nvidia}, handler: nvidia}
--- {apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: test/none, allowVolumeExpansion: true,
  metadata: {name: disk, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}
`
	for name, gpus := range map[string]int{machine: 0, "gpu-1": 8, "gpu-2": 8} {
		taints := "[]"
		if gpus > 0 {
			taints = "[{key: nvidia.com/gpu, effect: NoSchedule}]"
		}
		objects += fmt.Sprintf(`--- {apiVersion: v1, kind: Node, spec: {taints: %s},
  metadata: {name: %s, labels: {kubernetes.io/hostname: %[2]s}},
  status: {addresses: [{type: InternalIP, address: %s}],
    allocatable: {cpu: "64", memory: 1Ti, pods: "99", nvidia.com/gpu: "%d"}}}
`, taints, name, gateway, gpus)
	}
	for i := range 24 {
		objects += fmt.Sprintf(`--- {apiVersion: v1, kind: PersistentVolume, metadata: {name: disk-%d},
  spec: {storageClassName: disk, capacity: {storage: 100Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /none}}}
`, i)
	}
	return strings.ReplaceAll(objects, "--- ", "---\n")
}

// test runs a subtest in a new namespace, which admits only pods of the Pod Security Standard "restricted".
func (k *kube) test(namespace, helm string, f func(*kube)) {
	k.t.Run(namespace, func(t *testing.T) {
		sub := &kube{k.kubelet, t, namespace, helm}
		k.pods = map[string]*container{}
		sub.apply(`{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "` + namespace + `",
			"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`)
		f(sub)
	})
}

// call calls the API server. Any status but 2xx is an error.
func (k *kube) call(method, path, body string) ([]byte, error) {
	request, err := http.NewRequestWithContext(k.t.Context(), method, apiServer+path, strings.NewReader(body))
	testutil.NoError(k.t, err)
	request.Header.Set("Authorization", "Bearer admin")
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := unverified.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s %s: %s", method, path, answer)
	}
	return answer, err
}

// path returns the API path of a core resource in the test's namespace. An example resource is "pods/line3-0".
func (k *kube) path(resource string) string {
	return "/api/v1/namespaces/" + k.namespace + "/" + resource
}

func get[T any](k *kube, path string) (object T) {
	k.t.Helper()
	answer, err := k.call(http.MethodGet, path, "")
	testutil.NoError(k.t, err)
	testutil.NoError(k.t, json.Unmarshal(answer, &object))
	return object
}

func list[T any](k *kube, path string) []T {
	k.t.Helper()
	return get[struct{ Items []T }](k, path).Items
}

func (k *kube) kubectl(args ...string) string {
	k.t.Helper()
	return testutil.MustRun(k.t, exec.Command("kubectl", append([]string{"-n", k.namespace}, args...)...))
}

func (k *kube) apply(objects string) {
	k.t.Helper()
	k.kubectl("apply", "-f", testutil.TempFile(k.t, "objects.yaml", objects))
}

// until waits for check to return nil, and drives the fake kubelet meanwhile. Pods change state only during this call.
func (k *kube) until(what string, check func() error) {
	k.t.Helper()
	testutil.Eventually(k.t, what, func() error {
		if time.Since(k.synced) > syncInterval {
			k.sync()
		}
		return check()
	})
}

// tryHelm runs helm with the test's namespace, and returns its output.
func (k *kube) tryHelm(args ...string) (output string, ok bool) {
	k.t.Helper()
	p := k.start(exec.Command(k.helm, append(args, "-n", k.namespace)...))
	k.until("helm ends", func() error {
		if !p.exited() {
			return fmt.Errorf("%s: %s\n%+v", p, p.output(), k.pods)
		}
		return nil
	})
	return p.output(), p.ProcessState.Success()
}

func (k *kube) mustHelm(args ...string) string {
	k.t.Helper()
	output, ok := k.tryHelm(args...)
	if !ok {
		k.t.Fatalf("helm %s: %s", args, output)
	}
	return output
}

// install installs or upgrades the Helm release "line3". The argument `values` is the content of its values file.
func (k *kube) install(values string, flags ...string) string {
	k.t.Helper()
	file := testutil.TempFile(k.t, "values.yaml", values)
	return k.mustHelm(append([]string{"upgrade", "--install", "line3", chart, "-f", file}, flags...)...)
}
