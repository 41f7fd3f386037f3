package status

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// watchMetadata calls changed with all objects of a resource, by name, at first and after each change, until ctx ends.
func (w *Writer) watchMetadata(ctx context.Context, resource schema.GroupVersionResource, namespace string, changed func(map[string]*metav1.PartialObjectMetadata)) {
	client := w.metadata.Resource(resource).Namespace(namespace)
	listAndWatch := func() error {
		list, err := client.List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		objects := map[string]*metav1.PartialObjectMetadata{}
		for i := range list.Items {
			objects[list.Items[i].Name] = &list.Items[i]
		}
		changed(objects)
		events, err := client.Watch(ctx, metav1.ListOptions{ResourceVersion: list.ResourceVersion})
		if err != nil {
			return err
		}
		defer events.Stop()
		for e := range events.ResultChan() {
			o, ok := e.Object.(*metav1.PartialObjectMetadata)
			if !ok {
				break
			}
			if objects[o.Name] = o; e.Type == watch.Deleted {
				delete(objects, o.Name)
			}
			changed(objects)
		}
		return nil
	}
	for ctx.Err() == nil {
		if err := listAndWatch(); err != nil && ctx.Err() == nil {
			w.options.Log.Debug("watch failed; retrying", "resource", resource.Resource, "error", err)
		}
		delay.Sleep(ctx, retryDelay)
	}
}
