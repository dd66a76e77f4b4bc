//! The allocator. Samples, tasks and requests make many small allocations on many threads, in bursts, and a peer runs for months.
//! The system's malloc keeps that memory; jemalloc returns it, and is faster.

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// jemalloc's options. A background thread returns memory to the system within a second after a burst. With the defaults this
/// takes ten seconds, and never happens in a thread that stops allocating. Large allocations begin at a page, which
/// saves four pages for each SSH connection.
#[allow(unsafe_code, reason = "jemalloc reads its options from a symbol")]
#[unsafe(export_name = "_rjem_malloc_conf")]
static ALLOCATOR_OPTIONS: &[u8; 92] =
    b"background_thread:true,dirty_decay_ms:1000,muzzy_decay_ms:0,narenas:4,cache_oblivious:false\0";
