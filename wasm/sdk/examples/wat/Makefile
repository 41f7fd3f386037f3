# Needs npm, or wabt's wat2wasm. The module that it makes is small, and is kept beside the source for the tests.
WAT2WASM ?= npx --yes --package=wabt@1.0.39 wat2wasm

notice.wasm: notice.wat manifest.json
	$(WAT2WASM) notice.wat -o $@
	go run github.com/chancery-gateway/chancery/wasm/sdk/pack -manifest manifest.json $@

# Without its manifest, the file is unusable, but would count as up to date.
.DELETE_ON_ERROR:
