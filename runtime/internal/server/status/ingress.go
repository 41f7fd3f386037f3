package status

import (
	"context"
	"encoding/json"
	"net"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	emissaryfrontend "github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// noAddresses is the address list of an Ingress that is not served.
const noAddresses = "[]"

// ingressOutcomes returns the outcome of each Ingress of the installation id. An Ingress without a route in the program gets no
// addresses, unless it only lacks a TLS Secret. While the addresses are "", which means unknown, statuses stay as they are.
func ingressOutcomes(o selection, id, addresses string, routed func(snapshot.Ref) bool) map[snapshot.Ref]Outcome {
	s := o.Snapshot
	if s.Len(ingress.Kind) == 0 {
		return nil
	}
	messages := fallbackErrors(o.Findings)
	addPolicyErrors(messages, o.Findings)
	// With httpsRedirect, such an Ingress has no route. external-dns would withdraw the name that its next certificate needs.
	awaitsCertificate := onlyLacksSecrets(o.Findings)
	out, classes := map[snapshot.Ref]Outcome{}, o.whole.Snapshot
	for o := range s.List(ingress.Kind) {
		if !ingress.Ours(o, id, snapshot.NewView(classes)) {
			continue
		}
		at := noAddresses
		if addresses == "" || routed(o.Ref) || awaitsCertificate[o.Ref] {
			at = addresses
		}
		out[o.Ref] = Outcome{APIVersion: o.APIVersion, UID: o.UID, Addresses: at, Fault: messages[o.Ref]}
	}
	addClassless(out, o)
	return out
}

// addClassless adds an outcome with only an Event for each Ingress that lacks a class. Its status may be another controller's.
func addClassless(outcomes map[snapshot.Ref]Outcome, o selection) {
	for i := range o.Findings {
		d := &o.Findings[i]
		if !problem.IsClasslessIngress(d.Code) {
			continue
		}
		if object := o.Snapshot.Get(ingress.Kind, d.Object.Namespace, d.Object.Name); object != nil {
			outcomes[d.Object] = Outcome{APIVersion: object.APIVersion, UID: object.UID, Foreign: true, ownWarnings: serving.Sentence(d)}
		}
	}
}

// onlyLacksSecrets reports for each object with errors whether all of them are missing TLS Secrets.
func onlyLacksSecrets(diagnostics []snapshot.Diagnostic) map[snapshot.Ref]bool {
	only := map[snapshot.Ref]bool{}
	for i := range diagnostics {
		d := &diagnostics[i]
		if d.Severity != snapshot.Error {
			continue
		}
		if soFar, seen := only[d.Object]; soFar || !seen {
			only[d.Object] = d.Code == emissaryfrontend.CodeTLSMissing
		}
	}
	return only
}

// publishedLabel selects the gateway's Service if no setting names one. Emissary's manifests have this label.
const publishedLabel = "app.kubernetes.io/component=ambassador-service"

var services = schema.GroupVersionResource{Version: "v1", Resource: "services"}

// followAddresses keeps the published addresses up to date, from the settings or from the Service, until ctx ends.
func (w *Writer) followAddresses(ctx context.Context) {
	if len(w.options.PublishAddresses) > 0 {
		w.setAddresses(encodeAddresses(w.options.PublishAddresses))
		return
	}
	namespace, list, addressesFrom := w.options.Namespace, metav1.ListOptions{LabelSelector: publishedLabel}, addressesOf
	if at := w.options.PublishService; at != "" {
		ns, name, both := strings.Cut(at, "/")
		if !both {
			ns, name = namespace, at
		}
		namespace, list, addressesFrom = ns, metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector("metadata.name", name).String()}, addressesOfNamed
	}
	client := w.client.Resource(services).Namespace(namespace)
	for ctx.Err() == nil {
		if err := w.watchAddresses(ctx, client, list, addressesFrom); err != nil && ctx.Err() == nil {
			w.options.Log.Debug("cannot watch the Service that provides Ingress addresses", "namespace", namespace, "error", err)
		}
		delay.Sleep(ctx, retryDelay)
	}
}

func (w *Writer) watchAddresses(ctx context.Context, client dynamic.ResourceInterface, o metav1.ListOptions, addressesFrom func(*unstructured.Unstructured) string) error {
	all, err := client.List(ctx, o)
	if err != nil {
		return err
	}
	byService := map[string]string{}
	update := func() {
		names := make([]string, 0, len(byService))
		for name, a := range byService {
			if a != "" {
				names = append(names, name)
			}
		}
		if len(names) > 0 {
			w.setAddresses(byService[firstName(names)])
		}
	}
	for i := range all.Items {
		byService[all.Items[i].GetName()] = addressesFrom(&all.Items[i])
	}
	update()
	o.ResourceVersion = all.GetResourceVersion()
	watch, err := client.Watch(ctx, o)
	if err != nil {
		return err
	}
	defer watch.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case e, open := <-watch.ResultChan():
			u, isObject := e.Object.(*unstructured.Unstructured)
			if !open || !isObject || e.Type == "ERROR" {
				return nil
			}
			byService[u.GetName()] = addressesFrom(u)
			if e.Type == "DELETED" {
				delete(byService, u.GetName())
			}
			update()
		}
	}
}

func firstName(names []string) string {
	first := names[0]
	for _, n := range names {
		first = min(first, n)
	}
	return first
}

// setAddresses sets the addresses for the status of Ingresses.
func (w *Writer) setAddresses(addresses string) {
	w.mu.Lock()
	changed := w.addresses != addresses
	w.addresses, w.stale = addresses, w.stale || changed
	w.mu.Unlock()
	if changed {
		w.wake()
	}
}

// addressesOf returns a Service's status.loadBalancer.ingress as JSON. It falls back to the external name, then to the external
// IPs, and returns "" if there are none.
func addressesOf(service *unstructured.Unstructured) string {
	entries, _, _ := unstructured.NestedSlice(service.Object, "status", "loadBalancer", "ingress")
	if len(entries) > 0 {
		for _, e := range entries {
			if m, ok := e.(map[string]any); ok {
				delete(m, "ipMode") // an Ingress has no such field
			}
		}
		return toJSON(entries)
	}
	if name, _, _ := unstructured.NestedString(service.Object, "spec", "externalName"); name != "" {
		return encodeAddresses([]string{name})
	}
	external, _, _ := unstructured.NestedStringSlice(service.Object, "spec", "externalIPs")
	return encodeAddresses(external)
}

// addressesOfNamed is addressesOf for a Service that a setting names. A ClusterIP or NodePort Service also falls back to its
// cluster IPs.
func addressesOfNamed(service *unstructured.Unstructured) string {
	if at := addressesOf(service); at != "" {
		return at
	}
	if t, _, _ := unstructured.NestedString(service.Object, "spec", "type"); t != "ClusterIP" && t != "NodePort" {
		return "" // the load balancer will get an address later
	}
	clusterIPs, _, _ := unstructured.NestedStringSlice(service.Object, "spec", "clusterIPs")
	return encodeAddresses(slices.DeleteFunc(clusterIPs, func(ip string) bool { return ip == "None" }))
}

// encodeAddresses returns IP addresses and host names as JSON for status.loadBalancer.ingress, or "" for none.
func encodeAddresses(addresses []string) string {
	entries := make([]any, 0, len(addresses))
	for _, a := range addresses {
		if net.ParseIP(a) != nil {
			entries = append(entries, map[string]any{"ip": a})
		} else {
			entries = append(entries, map[string]any{"hostname": a})
		}
	}
	if len(entries) == 0 {
		return ""
	}
	return toJSON(entries)
}

func toJSON(v any) string {
	out, err := json.Marshal(v)
	if err != nil {
		return ""
	}
	return string(out)
}

// composeIngress returns the merge patch for an Ingress's status.
func composeIngress(o *unstructured.Unstructured, want Outcome) (patch map[string]any, needed bool) {
	if want.Addresses == "" {
		return nil, false
	}
	balancer := map[string]any{"ingress": json.RawMessage(want.Addresses)}
	before, _ := o.Object["status"].(map[string]any)
	patch = map[string]any{"metadata": map[string]any{"resourceVersion": o.GetResourceVersion()}, "status": map[string]any{"loadBalancer": balancer}}
	if stored, _, _ := unstructured.NestedSlice(before, "loadBalancer", "ingress"); want.Addresses == noAddresses {
		return patch, len(stored) > 0
	}
	return patch, !isUpToDate(before, map[string]any{"loadBalancer": balancer})
}
