package source

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/oci"
	"github.com/chancery-gateway/chancery/snapshot/testenv/registrytest"
)

func TestPlainFilesPushedByOras(t *testing.T) {
	r := registrytest.Start(t)
	file := func(name, content string) oci.Layer {
		return oci.Layer{MediaType: "application/vnd.oci.image.layer.v1.tar", Content: []byte(content), Annotations: map[string]string{annotationTitle: name}}
	}
	read := func(layers ...oci.Layer) error {
		image, err := new(oci.Cache).Pull(t.Context(), r.Push(layers...), oci.Access{})
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = readImage(Layout{}, image)
		return err
	}
	wasmFile := file("m.wasm", "\x00asm\x01\x00\x00\x00")
	if err := read(wasmFile); err != nil {
		t.Errorf("the Wasm module alone: %v", err)
	}
	got := fmt.Sprint(read(wasmFile, file("README.md", "# m")))
	if !strings.Contains(got, "README.md") || !strings.Contains(got, "chancery module push") {
		t.Errorf("with a README: %s", got)
	}
}
