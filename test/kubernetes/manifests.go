// Package kubernetes reads the manifests of packaging/kubernetes. Its tests check that they fit
// kvnode, and run their pods in network namespaces. They need no Kubernetes.
package kubernetes

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const manifestFile = "../../packaging/kubernetes/kvnode.yaml"

// These types have the fields of the manifest that the tests use.
type (
	metadata struct {
		Name   string
		Labels map[string]string
	}
	labelSelector struct{ MatchLabels map[string]string }

	service struct {
		Metadata metadata
		Spec     struct {
			ClusterIP                string
			PublishNotReadyAddresses bool
			Selector                 map[string]string
			Ports                    []struct {
				Name       string
				Port       int
				TargetPort string
			}
		}
	}
	disruptionBudget struct {
		Spec struct {
			MaxUnavailable int
			Selector       labelSelector
		}
	}
	statefulSet struct {
		Metadata metadata
		Spec     struct {
			ServiceName         string
			Replicas            int
			PodManagementPolicy string
			UpdateStrategy      struct{ Type string }
			Strategy            struct{ Type string } // of a Deployment
			Selector            labelSelector
			Template            struct {
				Metadata metadata
				Spec     podSpec
			}
			VolumeClaimTemplates []struct{ Metadata metadata }
		}
	}
	podSpec struct {
		SecurityContext               struct{ RunAsUser, RunAsGroup, FSGroup int }
		TerminationGracePeriodSeconds int
		TopologySpreadConstraints     []struct{ LabelSelector labelSelector }
		Containers                    []container
		Volumes                       []struct {
			Name   string
			Secret struct {
				SecretName  string
				DefaultMode os.FileMode
			}
		}
	}
	container struct {
		Command, Args []string
		Env           []struct {
			Name, Value string
			ValueFrom   struct{ FieldRef struct{ FieldPath string } }
		}
		Ports []struct {
			Name          string
			ContainerPort int
		}
		StartupProbe, ReadinessProbe, LivenessProbe probe
		Lifecycle                                   struct {
			PreStop struct{ Exec struct{ Command []string } }
		}
		VolumeMounts []struct{ Name, MountPath string }
	}
	probe struct {
		HTTPGet struct{ Path, Port string }
	}
)

// Manifests are the objects of manifestText.
type Manifests struct {
	nodes, clients service
	budget         disruptionBudget
	Set, backup    statefulSet
}

// manifestText returns the manifests of the nodes and the backup as one stream of YAML documents.
func manifestText(t *testing.T) string {
	nodes, err := os.ReadFile(manifestFile)
	must(t, "read", err)
	backup, err := os.ReadFile("../../packaging/kubernetes/backup.yaml")
	must(t, "read", err)
	return string(nodes) + "---\n" + string(backup)
}

// ReadManifests reads the manifests. It fails the test if an object is missing or unknown.
func ReadManifests(t *testing.T) (m Manifests) {
	t.Helper()
	objects := map[string]any{
		"Service kvnode-nodes": &m.nodes, "Service kvnode": &m.clients,
		"PodDisruptionBudget kvnode": &m.budget, "StatefulSet kvnode": &m.Set, "Deployment kvnode-backup": &m.backup,
	}
	for documents := yaml.NewDecoder(strings.NewReader(manifestText(t))); ; {
		var document map[string]any
		err := documents.Decode(&document)
		if errors.Is(err, io.EOF) {
			break
		}
		must(t, "decode", err)
		// With JSON, the fields above need no tags.
		content, err := json.Marshal(document)
		must(t, "encode", err)
		var object struct {
			Kind     string
			Metadata metadata
		}
		must(t, "decode", json.Unmarshal(content, &object))
		name := object.Kind + " " + object.Metadata.Name
		if objects[name] == nil {
			t.Fatalf("%s is there twice, or unknown to this test", name)
		}
		must(t, name, json.Unmarshal(content, objects[name]))
		delete(objects, name)
	}
	for name := range objects {
		t.Fatalf("%s is missing", name)
	}
	return m
}

// Environment returns the environment of the container in a pod. fields are the values of the
// downward API. Kubernetes replaces $(NAME) by the value of an earlier variable.
func (c container) Environment(fields map[string]string) (env []string) {
	values := map[string]string{}
	for _, v := range c.Env {
		value := fields[v.ValueFrom.FieldRef.FieldPath]
		if v.ValueFrom.FieldRef.FieldPath == "" {
			value = regexp.MustCompile(`\$\((\w+)\)`).ReplaceAllStringFunc(v.Value, func(reference string) string {
				if earlier, ok := values[strings.Trim(reference, "$()")]; ok {
					return earlier
				}
				return reference
			})
		}
		values[v.Name] = value
		env = append(env, v.Name+"="+value)
	}
	return env
}

// FieldsOf returns what the downward API says about a pod.
func FieldsOf(pod string) map[string]string {
	return map[string]string{
		"metadata.name": pod, "metadata.namespace": "default",
		"metadata.labels['topology.kubernetes.io/zone']": "zone-" + pod,
	}
}

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}
