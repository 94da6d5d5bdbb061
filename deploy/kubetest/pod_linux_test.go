package kubetest

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
)

// podsDir has a volume and a log for each name of a pod, and a root directory for each link.
const podsDir = "/run/pods"

// pod runs kvnode as the pod's user, with a root directory that has only the files of the image and the volumes.
type pod struct {
	t        *testing.T
	name     string
	host     string
	link     link
	template core.PodTemplateSpec
	root     string
	env      []string

	cancel context.CancelFunc // begins the termination
	cmd    *exec.Cmd
	exited chan struct{}
	ready  atomic.Bool
}

// The names of the two images.
const (
	currentImage  = "kv-img"
	releasedImage = "kv-img:released"
)

func newPod(t *testing.T, m *manifest, template core.PodTemplateSpec, name, host string, l link) *pod {
	p := &pod{
		t:        t,
		name:     name,
		host:     host,
		link:     l,
		template: template,
		root:     filepath.Join(podsDir, l.name),
		env:      []string{"PATH=" + os.Getenv("PATH")},
		exited:   make(chan struct{}),
	}
	for _, line := range regexp.MustCompile(`(?m)^ENV (.*)`).FindAllSubmatch(readFile(t, "../../Dockerfile"), -1) {
		p.env = append(p.env, strings.Fields(string(line[1]))...)
	}
	for name, value := range m.environmentOf(t, template.Spec.Containers[0], name, host) {
		p.env = append(p.env, name+"="+value)
	}
	p.mountFiles(&m.secret)
	return p
}

func (p *pod) address() string {
	return fmt.Sprint(p.link.ip, ":", p.template.Spec.Containers[0].Ports[0].ContainerPort)
}

func (p *pod) volume() string { return filepath.Join(podsDir, p.name) }

func (p *pod) mountFiles(secret *core.Secret) {
	spec := p.template.Spec
	programs := map[string]string{currentImage: os.Getenv("KVNODE"), releasedImage: os.Getenv("RELEASED_TREE") + "/kvnode"}
	writeResolverConfig(p.t, p.root, namespace)
	writeFile(p.t, p.root+"/kvnode", nil)
	must(p.t, syscall.Mount(programs[spec.Containers[0].Image], p.root+"/kvnode", "", syscall.MS_BIND, ""))
	for _, mount := range spec.Containers[0].VolumeMounts {
		dir := p.root + mount.MountPath
		must(p.t, os.MkdirAll(dir, 0o755))
		i := slices.IndexFunc(spec.Volumes, func(v core.Volume) bool { return v.Name == mount.Name })
		if i < 0 { // the StatefulSet's claim
			p.mountVolume(dir, p.volume(), mount.ReadOnly)
		} else if claim := spec.Volumes[i].PersistentVolumeClaim; claim != nil {
			p.mountVolume(dir, claimDir(claim.ClaimName), mount.ReadOnly)
		} else if spec.Volumes[i].Secret.SecretName == secret.Name {
			p.mountSecret(dir, spec.Volumes[i].Secret, secret)
		}
	}
}

// claimDir returns the volume of a claim. That of a StatefulSet's claim has the name of its pod.
func claimDir(claim string) string { return filepath.Join(podsDir, strings.TrimPrefix(claim, "data-")) }

func (p *pod) mountVolume(dir, volume string, readOnly bool) {
	must(p.t, os.MkdirAll(volume, 0o755))
	p.giveToGroup(volume, 0o770)
	must(p.t, syscall.Mount(volume, dir, "", syscall.MS_BIND, ""))
	if readOnly {
		must(p.t, syscall.Mount("", dir, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	}
}

func (p *pod) mountSecret(dir string, source *core.SecretVolumeSource, secret *core.Secret) {
	files := secret.Data
	if len(source.Items) > 0 {
		files = map[string][]byte{}
		for _, item := range source.Items {
			files[item.Path] = secret.Data[item.Key]
		}
	}
	for name, content := range files {
		if name == "ca.key" || len(content) == 0 {
			p.t.Errorf("%s gets %d bytes of %s", p.name, len(content), name)
		}
		writeFile(p.t, filepath.Join(dir, name), content)
		p.giveToGroup(filepath.Join(dir, name), os.FileMode(*source.DefaultMode))
	}
}

func (p *pod) giveToGroup(path string, mode os.FileMode) {
	must(p.t, os.Chown(path, 0, int(*p.template.Spec.SecurityContext.FSGroup)))
	must(p.t, os.Chmod(path, mode))
}

// command returns a command that runs kvnode inside the pod.
func (p *pod) command(ctx context.Context, arguments ...string) *exec.Cmd {
	user := p.template.Spec.SecurityContext
	command := exec.CommandContext(ctx, "nsenter", "--net=/run/netns/"+p.link.name, "--root="+p.root, "--wd="+p.root,
		fmt.Sprint("--setuid=", *user.RunAsUser), fmt.Sprint("--setgid=", *user.RunAsGroup), "/kvnode")
	command.Args = append(command.Args, arguments...)
	command.Env = p.env
	return command
}

// run starts the process and its probes. No procedure should restart a container, so the test fails where Kubernetes would.
func (p *pod) run() {
	log, err := os.OpenFile(p.volume()+".log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	must(p.t, err)
	defer log.Close()
	ctx, cancel := context.WithCancel(context.Background())
	container := p.template.Spec.Containers[0]
	p.cancel = cancel
	p.cmd = p.command(ctx, container.Args...)
	p.cmd.Stdout = log
	p.cmd.Stderr = log
	p.cmd.Cancel = func() error { return p.cmd.Process.Signal(syscall.SIGTERM) }
	p.cmd.WaitDelay = time.Duration(*p.template.Spec.TerminationGracePeriodSeconds) * time.Second
	must(p.t, p.cmd.Start())
	go func() {
		defer close(p.exited)
		if err := p.cmd.Wait(); ctx.Err() == nil {
			p.t.Errorf("%s exited by itself: %v", p.name, err)
		}
	}()
	go func() {
		p.probe(ctx, container.ReadinessProbe, p.ready.Store)
		p.ready.Store(false)
	}()
	go p.probe(ctx, container.LivenessProbe, func(alive bool) {
		if !alive {
			p.t.Errorf("%s failed its liveness probe", p.name)
		}
	})
}

// probe reports the results of a probe until ctx ends. It notices that only after its period, so a terminating pod still
// receives connections for a moment.
func (p *pod) probe(ctx context.Context, probe *core.Probe, report func(ok bool)) {
	web := http.Client{Timeout: time.Duration(probe.TimeoutSeconds) * time.Second}
	var failures int32
	for ticks := time.Tick(time.Duration(probe.PeriodSeconds) * time.Second); ctx.Err() == nil; <-ticks {
		response, err := web.Get("http://" + p.address() + probe.HTTPGet.Path)
		failures++
		if err == nil {
			response.Body.Close()
			if response.StatusCode == http.StatusOK {
				failures = 0
			}
		}
		if failures == 0 || failures == probe.FailureThreshold {
			report(failures == 0)
		}
	}
}

func (p *pod) kill() {
	p.cancel()
	_ = p.cmd.Process.Kill() // it may have exited
	<-p.exited
}
