// Decodes the manifests of standard input strictly into Kubernetes' own types, and prints them as one JSON list. chart.py runs it.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"sigs.k8s.io/yaml"
)

func die(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// One of our manifests; nil: its type isn't Kubernetes' own.
func typeOf(version, kind string) any {
	switch version + " " + kind {
	case "apps/v1 StatefulSet":
		return &appsv1.StatefulSet{}
	case "apps/v1 Deployment":
		return &appsv1.Deployment{}
	case "rbac.authorization.k8s.io/v1 Role":
		return &rbacv1.Role{}
	case "rbac.authorization.k8s.io/v1 RoleBinding":
		return &rbacv1.RoleBinding{}
	case "v1 Service":
		return &corev1.Service{}
	case "v1 ServiceAccount":
		return &corev1.ServiceAccount{}
	case "policy/v1 PodDisruptionBudget":
		return &policyv1.PodDisruptionBudget{}
	case "monitoring.coreos.com/v1 ServiceMonitor":
		return nil
	}
	die(fmt.Errorf("there is no %s in %s", kind, version))
	return nil
}

func main() {
	text, err := io.ReadAll(os.Stdin)
	die(err)
	found := []any{}
	for _, doc := range strings.Split("\n"+string(text), "\n---\n") {
		var plain map[string]any
		die(yaml.UnmarshalStrict([]byte(doc), &plain))
		if len(plain) == 0 {
			continue
		}
		version, _ := plain["apiVersion"].(string)
		kind, _ := plain["kind"].(string)
		if into := typeOf(version, kind); into != nil {
			if err := yaml.UnmarshalStrict([]byte(doc), into); err != nil {
				die(fmt.Errorf("%s: %w\n%s", kind, err, doc))
			}
		}
		found = append(found, plain)
	}
	die(json.NewEncoder(os.Stdout).Encode(found))
}
