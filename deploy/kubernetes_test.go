// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/server"
	"github.com/connectd/connectd/internal/testkit"
)

// manifest is what the tests read of a Kubernetes object.
type manifest struct {
	Kind      string
	Metadata  struct{ Name string }
	Resources []string
	Spec      struct {
		ServiceName string
		// Selector is that of a Service.
		Selector map[string]any
		Ports    []struct {
			Port       int
			TargetPort string
		}
		Template struct {
			Metadata struct{ Labels map[string]string }
			Spec     podSpec
		}
		VolumeClaimTemplates []struct{ Metadata struct{ Name string } }
	}
}

type podSpec struct {
	TerminationGracePeriodSeconds int
	Containers                    []container
	Volumes                       []struct{ Name string }
}

type container struct {
	Args                                        []string
	Env                                         []struct{ Name, Value string }
	Ports                                       []struct{ ContainerPort int }
	VolumeMounts                                []struct{ Name, MountPath string }
	StartupProbe, LivenessProbe, ReadinessProbe struct {
		HTTPGet struct{ Path, Port string }
	}
}

// manifests reads the objects of a file by kind and name.
func manifests(t *testing.T, file string) map[string]manifest {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("kubernetes", file))
	testkit.Must(t, err)
	all := map[string]manifest{}
	for d := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var object map[string]any
		if err := d.Decode(&object); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		// Kubernetes reads YAML by way of JSON, too.
		text, err := json.Marshal(object)
		testkit.Must(t, err)
		var m manifest
		testkit.Must(t, json.Unmarshal(text, &m))
		all[m.Kind+" "+m.Metadata.Name] = m
	}
}

// The manifests run commands and settings that exist, and agree on ports, names and paths.
func TestKubernetesManifests(t *testing.T) {
	for _, name := range manifests(t, "kustomization.yaml")["Kustomization "].Resources {
		if len(manifests(t, name)) == 0 {
			t.Errorf("%s has no objects", name)
		}
	}
	services := manifests(t, "services.yaml")
	set := manifests(t, "statefulset.yaml")["StatefulSet connectd"].Spec
	pod := set.Template.Spec
	c := pod.Containers[0]
	flag := checkCommand(t, c.Args)
	settings := workerSettings(t, c)
	_, port, _ := strings.Cut(strings.TrimPrefix(settings.List("listeners")[0], "http://0.0.0.0"), ":")
	if port != "8083" || c.Ports[0].ContainerPort != 8083 {
		t.Errorf("the worker listens on port %s, the container has port %d", port, c.Ports[0].ContainerPort)
	}
	for _, name := range []string{"connectd", set.ServiceName} {
		s, found := services["Service "+name]
		if !found || s.Spec.Ports[0].Port != 8083 || s.Spec.Ports[0].TargetPort != "rest" || s.Spec.Selector["app.kubernetes.io/name"] != set.Template.Metadata.Labels["app.kubernetes.io/name"] {
			t.Errorf("service %s: %+v", name, s.Spec)
		}
	}
	if host := settings.String("rest.advertised.host.name"); host != "$(POD_NAME)."+set.ServiceName+".$(POD_NAMESPACE).svc" {
		t.Errorf("the workers advertise %s, which is not the name of a pod of %s", host, set.ServiceName)
	}
	if grace := time.Duration(pod.TerminationGracePeriodSeconds) * time.Second; grace <= server.StopTimeout {
		t.Errorf("a worker is killed after %s, but needs up to %s to stop", grace, server.StopTimeout)
	}
	volumes := []string{set.VolumeClaimTemplates[0].Metadata.Name}
	for _, v := range pod.Volumes {
		volumes = append(volumes, v.Name)
	}
	paths := map[string]bool{}
	for _, m := range c.VolumeMounts {
		paths[m.MountPath] = slices.Contains(volumes, m.Name)
	}
	if data, settings := flag("data-dir"), filepath.Dir(flag("config")); !paths[data] || !paths[settings] {
		t.Errorf("%s and %s have to be mounted, but the volumes are %v", data, settings, paths)
	}
	// These do not need Kafka: without it, the worker is not ready, but it must not be killed.
	if c.StartupProbe.HTTPGet.Path != "/" || c.LivenessProbe.HTTPGet.Path != "/" || c.ReadinessProbe.HTTPGet.Path != "/health" {
		t.Errorf("probes: %+v", c)
	}
}

// workerSettings loads the settings of a worker as the container does. The examples in comments have to be valid as well.
func workerSettings(t *testing.T, c container) config.Settings {
	t.Helper()
	text, err := os.ReadFile("kubernetes/connectd.properties")
	testkit.Must(t, err)
	path := filepath.Join(t.TempDir(), "connectd.properties")
	testkit.Must(t, os.WriteFile(path, regexp.MustCompile(`(?m)^#(\w)`).ReplaceAll(text, []byte("$1")), 0o600))
	var env []string
	for _, v := range c.Env {
		env = append(env, v.Name+"="+v.Value)
	}
	s, _, err := config.Load(config.Sources{File: path, Env: env, Strict: true})
	testkit.Must(t, err)
	jaas := s.Raw()["sasl.jaas.config"]
	if !slices.ContainsFunc(c.VolumeMounts, func(m struct{ Name, MountPath string }) bool {
		return strings.HasPrefix(jaas, "${directory:"+m.MountPath+":")
	}) {
		t.Errorf("%s is not in a mounted volume", jaas)
	}
	return s
}
