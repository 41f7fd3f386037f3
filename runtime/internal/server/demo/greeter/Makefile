# Builds both versions of the demo's Wasm module. They are committed: the chancery binary embeds the first, and a test swaps in the second.
WAT2WASM ?= npx --yes --package=wabt@1.0.39 wat2wasm

.PHONY: all
all: ../tour/modules/greeter.wasm ../testdata/greeter-v2.wasm

../tour/modules/greeter.wasm: VERSION = 1
../testdata/greeter-v2.wasm: VERSION = 2

../%.wasm: greeter.wat manifest.json
	sed s/VERSION/$(VERSION)/ greeter.wat > $@.wat
	sed s/VERSION/$(VERSION)/ manifest.json > $@.json
	$(WAT2WASM) $@.wat -o $@
	go run ../../../../../wasm/sdk/pack -manifest $@.json $@
	rm $@.wat $@.json

# Without its manifest, the file is unusable, but would count as up to date.
.DELETE_ON_ERROR:
