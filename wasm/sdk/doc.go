// Package sdk builds Wasm modules for Chancery with the standard Go toolchain. A Wasm module runs in the compiler when the
// configuration changes, and never on a request. `chancery module new` creates a complete project.
//
// A module is a main package that registers one function:
//
//	func main() {} // never runs: the module is a library
//
//	func init() { sdk.Register(sdk.Translator{Translate: sdk.Lower(translate)}) }
//
// # Tasks
//
//   - To translate a custom kind to routes, use [Lower]. [Object.Require] looks up another object, and [Object.AddRoute] adds an
//     HTTPRoute with its guards.
//   - To apply an annotation or a custom policy to existing routes, use [Attach].
//   - To change the compiled virtual hosts or clusters, use [Edit].
//   - To change Envoy's resources, use [Output.Patch].
//
// The output must depend only on the settings and the input, because Chancery caches it, and all replicas must agree.
//
// # Building
//
// The manifest declares the module's phases, and the kinds that it reads and writes. See [abi.Manifest].
//
//	GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -ldflags "-s -w" -o module.wasm .
//	chancery module pack module.wasm --manifest manifest.json
//
// # Testing
//
// The package also compiles for your machine, so an ordinary Go test can call the module through [Run].
// `chancery module test` runs the built file on manifests.
package sdk
