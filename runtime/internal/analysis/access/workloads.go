package access

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/chancery-gateway/chancery/snapshot"
)

// This file finds the workloads of the input whose Pods a Service selects.

// WorkloadKinds are the kinds that run servers, and have the template of their Pods in spec.template.
var WorkloadKinds = []snapshot.GroupKind{
	{Group: "apps", Kind: "Deployment"}, {Group: "apps", Kind: "StatefulSet"}, {Group: "apps", Kind: "DaemonSet"},
	{Group: "argoproj.io", Kind: "Rollout"},
}

// workload has the labels and ports of a template of Pods.
type workload struct {
	ref    snapshot.Ref
	labels labels.Set
	ports  []containerPort
}

// containerPort is a port that a container declares. If it has no name, and is not the container's only port, name is the number.
type containerPort struct{ container, name, number string }

func decodeWorkload(o *snapshot.Object) *workload {
	if o.GroupKind() == snapshot.KindService {
		return &workload{ref: o.Ref, labels: selectorOf(o)}
	}
	var doc struct {
		Spec struct {
			Template struct {
				Metadata struct{ Labels labels.Set }
				Spec     struct {
					// An init container can be a sidecar.
					Containers, InitContainers []struct {
						Name  string
						Ports []struct {
							Name          string
							ContainerPort int
						}
					}
				}
			}
		}
	}
	// The decoder skips a value of the wrong type, such as a variable that is not substituted, and reads the other fields.
	_ = json.Unmarshal(o.Raw, &doc)
	template := doc.Spec.Template
	w := &workload{ref: o.Ref, labels: template.Metadata.Labels}
	for _, container := range slices.Concat(template.Spec.Containers, template.Spec.InitContainers) {
		for _, p := range container.Ports {
			port := containerPort{container: container.Name, name: p.Name, number: strconv.Itoa(p.ContainerPort)}
			if len(container.Ports) > 1 {
				port.name = cmp.Or(port.name, port.number)
			}
			w.ports = append(w.ports, port)
		}
	}
	return w
}

// findPort returns the zero value if no container declares the name or number.
func (w *workload) findPort(target string) containerPort {
	for _, p := range w.ports {
		if p.name == target || p.number == target {
			return p
		}
	}
	return containerPort{}
}

// podLabel is a label in one namespace.
type podLabel struct{ namespace, key, value string }

// workloadIndex decodes the workloads of a namespace when that is first needed.
type workloadIndex struct {
	objects          *snapshot.Snapshot
	kinds            []snapshot.GroupKind
	defaultNamespace string
	undecoded        map[string][]*snapshot.Object // by namespace
	byLabel          map[podLabel][]*workload
}

func (x *workloadIndex) selectedBy(namespace string, selector labels.Set) []*workload {
	x.decode(namespace)
	var fewest []*workload
	for key, value := range selector {
		withLabel := x.byLabel[podLabel{namespace, key, value}]
		if len(withLabel) == 0 {
			return nil
		}
		if fewest == nil || len(withLabel) < len(fewest) {
			fewest = withLabel
		}
	}
	return slices.DeleteFunc(slices.Clone(fewest), func(w *workload) bool { return !isNarrower(w.labels, selector) })
}

func (x *workloadIndex) decode(namespace string) {
	if x.undecoded == nil {
		x.undecoded = map[string][]*snapshot.Object{}
		x.byLabel = map[podLabel][]*workload{}
		for _, kind := range x.kinds {
			for o := range x.objects.List(kind) {
				own := cmp.Or(o.Namespace, x.defaultNamespace)
				x.undecoded[own] = append(x.undecoded[own], o)
			}
		}
	}
	for _, o := range x.undecoded[namespace] {
		w := decodeWorkload(o)
		for key, value := range w.labels {
			label := podLabel{namespace, key, value}
			x.byLabel[label] = append(x.byLabel[label], w)
		}
	}
	delete(x.undecoded, namespace)
}
