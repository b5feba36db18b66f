//! libFuzzer's way in; `tests/fuzz/run` builds it.
#![no_main]
#![forbid(unsafe_code)]

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let _ = braid_fuzz::amqp(input);
});
