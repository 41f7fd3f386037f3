# Needs npm. The module that it makes is small, and is kept beside the source for the tests.
respect-dns-ttl.wasm: assembly/index.ts package.json manifest.json
	npm install --no-save --silent
	npm run --silent build
	go run github.com/chancery-gateway/chancery/wasm/sdk/pack -manifest manifest.json $@

# Without its manifest, the file is unusable, but would count as up to date.
.DELETE_ON_ERROR:
