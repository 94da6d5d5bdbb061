# A million seeds on Kubernetes, in a hundred parts:
#   make simulate-image        # then push it to a registry that Kubernetes can pull from, and set its name below
#   kubectl apply -f simulate.yaml
#   kubectl wait --for=condition=complete --timeout=24h job/sequitur-seeds
#   kubectl logs -l job-name=sequitur-seeds --tail=-1 --max-log-requests=100 | simulate merge -
# A pod that finds a violation still succeeds; "simulate merge" reports the verdict.
# "simulate run" reproduces any seed on any machine.
apiVersion: batch/v1
kind: Job
metadata:
  name: sequitur-seeds
  labels: {app.kubernetes.io/name: sequitur-seeds}
spec:
  completionMode: Indexed
  completions: 100
  parallelism: 20
  backoffLimitPerIndex: 2
  template:
    metadata:
      labels: {app.kubernetes.io/name: sequitur-seeds}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: simulate
          image: sequitur-simulate
          env:
            - name: PART
              valueFrom:
                fieldRef: {fieldPath: "metadata.annotations['batch.kubernetes.io/job-completion-index']"}
            # A sweep collects garbage rarely, so its heap can grow to nine times the live data.
            - {name: GOMEMLIMIT, value: 400MiB}
          args: [sweep, --scenario=standard, --seeds=1..1000000, --part=$(PART)/100, --capsules=, --exit-code=false, --json]
          # The CPU limit sets the number of workers, and so bounds the memory. Without it, a pod starts one worker for
          # each processor of its host. Raise both limits and GOMEMLIMIT together.
          resources:
            requests: {cpu: "1", memory: 256Mi}
            limits: {cpu: "1", memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
