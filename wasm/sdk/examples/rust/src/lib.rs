//! A module of phase lower with a look-up. The host of a Maintenance responds with 503 and the text of a Notice:
//!
//! ```yaml
//! {apiVersion: example.com/v1, kind: Maintenance, metadata: {name: shop}, spec: {host: shop.example.com, notice: noon}}
//! ---
//! {apiVersion: example.com/v1, kind: Notice, metadata: {name: noon}, spec: {text: Back at noon.}}
//! ```

use serde_json::{json, Value};

fn respond(request: &Value) -> Value {
    let item = request["items"].get(0).expect("the request has no object");
    let spec = &item["value"]["spec"];
    let (Some(host), Some(notice)) = (spec["host"].as_str(), spec["notice"].as_str()) else {
        return json!({"diagnostics": [{"severity": "error", "item": origin(item), "path": "spec", "message": "host or notice is missing"}]});
    };
    let name = format!("maintenance-{}", item["name"].as_str().unwrap_or_default());
    let mut route = add(item, "gateway.networking.k8s.io", "v1", "HTTPRoute", &name, json!({
        "parentRefs": [{"namespace": "chancery", "name": "public"}], "hostnames": [host], "rules": [{}],
    }));
    route["value"]["metadata"]["annotations"] = json!({"chancery.dev/route-policies": name});

    // Chancery calls the module again when this Notice appears, changes or disappears.
    let Some(found) = find("Notice.example.com", namespace(item), notice) else {
        // The route is added anyway, so that its requests do not reach another route.
        return json!({"operations": [route], "diagnostics": [{
            "severity": "error", "unresolved": true, "item": origin(item), "path": "spec.notice", "message": format!("Notice {notice} does not exist"),
        }]});
    };
    let response = json!({"response": {"status": 503, "body": found["value"]["spec"]["text"]}});
    json!({"operations": [route, add(item, "chancery.dev", "v1alpha1", "RoutePolicy", &name, response)]})
}

// The rest implements wasm/abi/README.md and is the same for every module.

fn namespace(item: &Value) -> &str {
    item["namespace"].as_str().unwrap_or("default")
}

fn origin(item: &Value) -> Value {
    json!({"kind": item["kind"], "namespace": item["namespace"].as_str().unwrap_or_default(), "name": item["name"]})
}

fn add(source: &Value, group: &str, version: &str, kind: &str, name: &str, spec: Value) -> Value {
    let namespace = namespace(source);
    json!({
        "op": "add", "kind": format!("{kind}.{group}"), "namespace": namespace, "name": name, "origin": origin(source), "reason": "generated from a custom object",
        "value": {"apiVersion": format!("{group}/{version}"), "kind": kind, "metadata": {"namespace": namespace, "name": name}, "spec": spec},
    })
}

fn find(kind: &str, namespace: &str, name: &str) -> Option<Value> {
    let query = json!({"kind": kind, "namespace": namespace, "name": name}).to_string();
    let mut buffer = vec![0u8; 4096];
    loop {
        let size = unsafe { lookup(query.as_ptr(), query.len(), buffer.as_mut_ptr(), buffer.len()) };
        if size <= buffer.len() {
            let items: Vec<Value> = serde_json::from_slice(&buffer[..size]).expect("the answer is not a JSON list");
            return items.into_iter().find(|item| item["name"] == name); // An empty name lists the namespace.
        }
        buffer.resize(size, 0);
    }
}

#[used]
#[unsafe(link_section = "chancery.manifest")]
static MANIFEST: [u8; include_bytes!("../manifest.json").len()] = *include_bytes!("../manifest.json");

#[link(wasm_import_module = "chancery")]
unsafe extern "C" {
    fn fail(address: *const u8, length: usize);
    fn lookup(query: *const u8, length: usize, buffer: *mut u8, capacity: usize) -> usize;
}

#[unsafe(no_mangle)]
extern "C" fn abi_version() -> u32 {
    1 << 16 | 1
}

#[unsafe(no_mangle)]
extern "C" fn alloc(size: usize) -> *mut u8 {
    Box::into_raw(vec![0u8; size].into_boxed_slice()).cast()
}

#[unsafe(no_mangle)]
unsafe extern "C" fn free(address: *mut u8, size: usize) {
    drop(unsafe { Box::from_raw(std::ptr::slice_from_raw_parts_mut(address, size)) });
}

#[unsafe(no_mangle)]
extern "C" fn configure(_: *const u8, _: usize) -> u64 {
    // Without the hook, a panic is a trap with neither message nor location.
    std::panic::set_hook(Box::new(|info| {
        let message = info.to_string().replace('\n', " ");
        unsafe { fail(message.as_ptr(), message.len()) }
    }));
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn translate(address: *const u8, size: usize) -> u64 {
    let request = serde_json::from_slice(unsafe { std::slice::from_raw_parts(address, size) }).expect("the request is not JSON");
    let bytes = Box::leak(respond(&request).to_string().into_bytes().into_boxed_slice());
    (bytes.as_ptr() as u64) << 32 | bytes.len() as u64
}
