// Usage: outside POLICIES PATH... It prints what `chancery compile` prints.
package main

import (
	"context"
	"log"
	"os"

	"github.com/chancery-gateway/chancery/runtime/compiler"
)

func main() {
	result, err := compiler.Compile(context.Background(), compiler.Options{Policies: os.Args[1:2], Paths: os.Args[2:]})
	if err != nil {
		log.Fatal(err)
	}
	if err := result.WriteStatic(os.Stdout); err != nil {
		log.Fatal(err)
	}
	if result.HasErrors() {
		log.Fatal(result.Diagnostics)
	}
}
