//! A module of phase attach. The routes of an object with the annotation `example.com/maintenance` answer 503 with its text.

use serde_json::{json, Value};

fn respond(request: &Value) -> Option<Value> {
    let items = request["items"].as_array()?;
    let target = items.iter().find(|item| item["kind"] == "ir/Target").expect("the request has no target");
    let object = items.iter().find(|item| item["kind"] == target["value"]["kind"])?;
    let text = object["value"]["metadata"]["annotations"]["example.com/maintenance"].as_str()?;

    let mut patch = Vec::new();
    for (i, placed) in target["value"]["routes"].as_array()?.iter().enumerate() {
        if placed["route"]["forward"].is_object() {
            patch.push(json!({"op": "remove", "path": format!("/routes/{i}/route/forward")}));
            patch.push(json!({"op": "add", "path": format!("/routes/{i}/route/direct"), "value": {"status": 503, "body": text}}));
        }
    }
    (!patch.is_empty()).then(|| {
        json!({"operations": [{
            "op": "patch", "kind": "ir/Target", "namespace": target["namespace"], "name": target["name"],
            "reason": "the route is under maintenance", "patch": patch,
        }]})
    })
}

// The rest implements docs/reference/wasm-abi.md and is the same for every module.

#[used]
#[link_section = "chancery.manifest"]
static MANIFEST: [u8; include_bytes!("../manifest.json").len()] = *include_bytes!("../manifest.json");

#[link(wasm_import_module = "chancery")]
extern "C" {
    fn fail(address: *const u8, length: usize);
}

#[no_mangle]
extern "C" fn abi_version() -> u32 {
    1 << 16
}

#[no_mangle]
extern "C" fn alloc(size: usize) -> *mut u8 {
    Box::into_raw(vec![0u8; size].into_boxed_slice()).cast()
}

#[no_mangle]
unsafe extern "C" fn free(address: *mut u8, size: usize) {
    drop(Box::from_raw(std::ptr::slice_from_raw_parts_mut(address, size)));
}

#[no_mangle]
extern "C" fn configure(_: *const u8, _: usize) -> u64 {
    // Without the hook, a panic is a trap with neither message nor location.
    std::panic::set_hook(Box::new(|info| {
        let message = info.to_string().replace('\n', " ");
        unsafe { fail(message.as_ptr(), message.len()) }
    }));
    0
}

#[no_mangle]
unsafe extern "C" fn translate(address: *const u8, size: usize) -> u64 {
    let request = serde_json::from_slice(std::slice::from_raw_parts(address, size)).expect("the request is not JSON");
    let Some(response) = respond(&request) else { return 0 };
    let bytes = Box::leak(response.to_string().into_bytes().into_boxed_slice());
    (bytes.as_ptr() as u64) << 32 | bytes.len() as u64
}
