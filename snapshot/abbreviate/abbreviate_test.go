package abbreviate_test

import (
	"fmt"

	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

func ExampleText() {
	fmt.Println(abbreviate.Text("café", 5))
	fmt.Println(abbreviate.Text("café", 4))
	// Output:
	// café
	// caf...
}

func ExampleList() {
	fmt.Println(abbreviate.List([]string{"a", "b"}, ", ", 2))
	fmt.Println(abbreviate.List([]string{"a", "b", "c", "d"}, ", ", 2))
	// Output:
	// a, b
	// a, b and 2 more
}
