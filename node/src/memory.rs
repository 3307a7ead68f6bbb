//! Returns the memory of finished transfers to the operating system.
//!
//! The allocator releases pages only while it is busy, so an idle node would stay at its peak.

use node_base::{Duration, buffer};
use node_world::World;

/// Buffers that are unused for this long are freed.
const INTERVAL: Duration = Duration::from_millis(500);
/// Collections after buffers were freed. The blocking threads of a transfer end a little later.
const COLLECTIONS: u32 = 3;

/// Runs until the process ends.
pub(crate) async fn release_when_idle(world: World) {
    let mut remaining = 0;
    loop {
        world.sleep(INTERVAL).await;
        if buffer::release_unused() > 0 {
            remaining = COLLECTIONS;
        }
        if remaining > 0 {
            remaining -= 1;
            collect();
        }
    }
}

#[expect(unsafe_code, reason = "the allocator has no safe wrapper for this call")]
fn collect() {
    // SAFETY: it takes no pointer, frees only unused pages, and may run on any thread.
    unsafe { libmimalloc_sys::mi_collect(true) }
}
