// Command validate reads Kubernetes manifests from the standard input. It decodes them into the
// types of Kubernetes, and reports fields that do not exist or have a value of the wrong type.
// It also reports spread constraints that can leave pods Pending for a machine that takes none, or
// put two of few voters on one machine.
//
// It is a module of its own, so that programs that use ClusterKit do not depend on Kubernetes.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/json"
	k8syaml "sigs.k8s.io/yaml"
)

func main() {
	if err := validate(os.Stdin); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func validate(manifests io.Reader) error {
	var errs []error
	for documents := yaml.NewYAMLReader(bufio.NewReader(manifests)); ; {
		document, err := documents.Read()
		if errors.Is(err, io.EOF) {
			return errors.Join(errs...)
		} else if err != nil {
			return err
		}
		content, err := k8syaml.YAMLToJSONStrict(document)
		if err != nil {
			return err
		}
		var object metav1.PartialObjectMetadata
		if err := json.UnmarshalCaseSensitivePreserveInts(content, &object); err != nil {
			return err
		}
		types := map[string]any{
			"v1 Service":                    new(corev1.Service),
			"policy/v1 PodDisruptionBudget": new(policyv1.PodDisruptionBudget),
			"apps/v1 StatefulSet":           new(appsv1.StatefulSet),
			"apps/v1 Deployment":            new(appsv1.Deployment),
		}
		kind := object.APIVersion + " " + object.Kind
		if types[kind] == nil {
			errs = append(errs, fmt.Errorf("%s %s: add this type to the validator", kind, object.Name))
			continue
		}
		// The strict errors are about fields that are unknown or there twice.
		strict, err := json.UnmarshalStrict(content, types[kind])
		if set, ok := types[kind].(*appsv1.StatefulSet); ok {
			strict = append(strict, checkSpread(set.Spec.Template.Spec)...)
			strict = append(strict, checkMachines(set.Spec.Template.Spec))
		}
		for _, err := range append(strict, err) {
			if err != nil {
				errs = append(errs, fmt.Errorf("%s %s: %w", kind, object.Name, err))
			}
		}
	}
}

// checkSpread returns an error for each constraint that counts machines on which the pod cannot run.
func checkSpread(pod corev1.PodSpec) (errs []error) {
	for _, c := range pod.TopologySpreadConstraints {
		if c.NodeTaintsPolicy == nil || *c.NodeTaintsPolicy != corev1.NodeInclusionPolicyHonor {
			errs = append(errs, fmt.Errorf("the spread over %s counts tainted machines: set nodeTaintsPolicy: Honor", c.TopologyKey))
		}
	}
	return errs
}

// maxVoters is the highest number of nodes that vote in Raft.
const maxVoters = 5

// checkMachines returns an error if a machine can get a second pod while there are fewer machines
// than voters. A drained machine is tainted and does not count. So without minDomains, its pod
// moves to a machine that has one already, and Kubernetes never moves it back.
func checkMachines(pod corev1.PodSpec) error {
	for _, c := range pod.TopologySpreadConstraints {
		strict := c.TopologyKey == corev1.LabelHostname && c.WhenUnsatisfiable == corev1.DoNotSchedule && c.MaxSkew == 1
		if strict && c.MinDomains != nil && *c.MinDomains >= maxVoters {
			return nil
		}
	}
	return fmt.Errorf("two voters can share a machine: spread the pods over %s with maxSkew: 1, whenUnsatisfiable: DoNotSchedule and minDomains: %d",
		corev1.LabelHostname, maxVoters)
}
