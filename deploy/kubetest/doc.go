// Package kubetest tests the Helm chart and the Kubernetes manifests. It is a separate module, because Helm and the
// Kubernetes API types need more modules than the whole store. Run it with "make test-with WHAT=kubernetes".
//
// The tests of the objects need only Go:
//
//   - manifest_test.go decodes objects, and helm_test.go renders the chart
//   - kubernetes_test.go, simulate_test.go, chart_test.go, chart_tls_test.go and chart_backup_test.go check the objects
//
// procedures_linux_test.go and backup_linux_test.go follow docs/store/kubernetes.md with kvnode processes. They need root,
// and these files imitate Kubernetes for them:
//
//   - network_linux_test.go: the namespaces of a test, and the network of its pods
//   - dns_linux_test.go: a DNS server with a cache
//   - pod_linux_test.go: a pod's process, files and probes
//   - statefulset_linux_test.go: scaling, rollouts and the clients' Service
//
// workload_linux_test.go has the client and the checks that run during a procedure.
package kubetest
