#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| rscaler_server::fuzz::run("queries", data));
