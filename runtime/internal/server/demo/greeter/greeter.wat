;; The demo's Wasm module fills in a template for each Greeting. It is written in WebAssembly text to keep it at 2 KB.
;; For a module of your own, start with `chancery module new`.
(module
  (memory (export "memory") 8 8)
  ;; Strings end with "$". In a template, <KEY$ is replaced by the rest of the JSON string that follows KEY in the item.
  (data (i32.const 16) "\"kind\":\"Greeting.demo.chancery.dev\"$")
  (data (i32.const 64) "{\"operations\":[$")
  (data (i32.const 96) "]}$")
  (data (i32.const 128)
    "{\"op\":\"add\",\"kind\":\"HTTPRoute.gateway.networking.k8s.io\",\"reason\":\"serves a Greeting\","
    "\"namespace\":\"<\"namespace\":\"$\",\"name\":\"greeting-<\"name\":\"$\","
    "\"origin\":{\"kind\":\"Greeting.demo.chancery.dev\",\"namespace\":\"<\"namespace\":\"$\",\"name\":\"<\"name\":\"$\"},"
    "\"value\":{\"apiVersion\":\"gateway.networking.k8s.io/v1\",\"kind\":\"HTTPRoute\","
    "\"metadata\":{\"namespace\":\"<\"namespace\":\"$\",\"name\":\"greeting-<\"name\":\"$\"},"
    "\"spec\":{\"parentRefs\":[{\"namespace\":\"chancery\",\"name\":\"public\"}],\"hostnames\":[\"<\"hostname\":\"$\"],"
    "\"rules\":[{\"matches\":[{\"path\":{\"type\":\"Exact\",\"value\":\"<\"path\":\"$\"}}]}]}}},"
    "{\"op\":\"add\",\"kind\":\"RoutePolicy.chancery.dev\",\"reason\":\"serves a Greeting\","
    "\"namespace\":\"<\"namespace\":\"$\",\"name\":\"greeting-<\"name\":\"$\","
    "\"origin\":{\"kind\":\"Greeting.demo.chancery.dev\",\"namespace\":\"<\"namespace\":\"$\",\"name\":\"<\"name\":\"$\"},"
    "\"value\":{\"apiVersion\":\"chancery.dev/v1alpha1\",\"kind\":\"RoutePolicy\","
    "\"metadata\":{\"namespace\":\"<\"namespace\":\"$\",\"name\":\"greeting-<\"name\":\"$\"},"
    "\"spec\":{\"targetRefs\":[{\"group\":\"gateway.networking.k8s.io\",\"kind\":\"HTTPRoute\",\"name\":\"greeting-<\"name\":\"$\"}],"
    "\"response\":{\"status\":200,\"body\":\"<\"text\":\"$ from greeter vVERSION\\n\"}}}}$")
  (global $request i32 (i32.const 65536))
  (global $response i32 (i32.const 131072))
  (global $out (mut i32) (i32.const 0))

  (func (export "abi_version") (result i32) (i32.const 0x10000))
  (func (export "alloc") (param i32) (result i32) (global.get $request))
  (func (export "free") (param i32 i32))
  (func (export "configure") (param i32 i32) (result i64) (i64.const 0))

  (func $next (param i32) (result i32) (i32.add (local.get 0) (i32.const 1)))
  (func $is (param $at i32) (param $byte i32) (result i32) (i32.eq (i32.load8_u (local.get $at)) (local.get $byte)))

  (func $write (param $byte i32)
    (i32.store8 (global.get $out) (local.get $byte))
    (global.set $out (call $next (global.get $out))))

  ;; find returns the address after the first $key between $at and $end, or $end if there is none.
  (func $find (param $key i32) (param $at i32) (param $end i32) (result i32)
    (local $matched i32) (local $want i32) (local $here i32)
    (loop $scan
      (local.set $here (i32.add (local.get $at) (local.get $matched)))
      (local.set $want (i32.load8_u (i32.add (local.get $key) (local.get $matched))))
      (if (i32.or (i32.eq (local.get $want) (i32.const 0x24)) (i32.ge_u (local.get $here) (local.get $end)))
        (then (return (local.get $here))))
      (if (call $is (local.get $here) (local.get $want))
        (then (local.set $matched (call $next (local.get $matched))))
        (else (local.set $matched (i32.const 0)) (local.set $at (call $next (local.get $at)))))
      (br $scan))
    unreachable)

  ;; copy writes the JSON string at $at, up to its closing quote.
  (func $copy (param $at i32) (param $end i32)
    (loop $bytes
      (if (i32.or (i32.ge_u (local.get $at) (local.get $end)) (call $is (local.get $at) (i32.const 0x22))) (then (return)))
      (if (call $is (local.get $at) (i32.const 0x5c))
        (then (call $write (i32.const 0x5c)) (local.set $at (call $next (local.get $at)))))
      (call $write (i32.load8_u (local.get $at)))
      (local.set $at (call $next (local.get $at)))
      (br $bytes)))

  ;; expand writes the template at $at for the item between $item and $end.
  (func $expand (param $at i32) (param $item i32) (param $end i32)
    (loop $bytes
      (if (call $is (local.get $at) (i32.const 0x24)) (then (return)))
      (if (call $is (local.get $at) (i32.const 0x3c))
        (then
          (call $copy (call $find (call $next (local.get $at)) (local.get $item) (local.get $end)) (local.get $end))
          (loop $key (br_if $key (i32.eqz (call $is (local.tee $at (call $next (local.get $at))) (i32.const 0x24))))))
        (else (call $write (i32.load8_u (local.get $at)))))
      (local.set $at (call $next (local.get $at)))
      (br $bytes)))

  (func (export "translate") (param $item i32) (param $size i32) (result i64)
    (local $end i32)
    (local.set $end (i32.add (local.get $item) (local.get $size)))
    (local.set $item (call $find (i32.const 16) (local.get $item) (local.get $end)))
    (if (i32.eq (local.get $item) (local.get $end)) (then (return (i64.const 0))))
    (global.set $out (global.get $response))
    (call $expand (i32.const 64) (i32.const 0) (i32.const 0))
    (loop $items
      (call $expand (i32.const 128) (local.get $item)
        (local.tee $item (call $find (i32.const 16) (local.get $item) (local.get $end))))
      (if (i32.lt_u (local.get $item) (local.get $end))
        (then (call $write (i32.const 0x2c)) (br $items))))
    (call $expand (i32.const 96) (i32.const 0) (i32.const 0))
    (i64.or
      (i64.shl (i64.extend_i32_u (global.get $response)) (i64.const 32))
      (i64.extend_i32_u (i32.sub (global.get $out) (global.get $response))))))
