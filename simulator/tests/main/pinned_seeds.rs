//! Server seeds that once failed. Product changes reorder their events, so each case also has a
//! unit test beside its workload.

use super::{simulator, text};

#[test]
fn external_sharing_is_turned_off_while_a_guest_reads() {
    let output = simulator(&["replay", "895000171"]);
    assert!(output.status.success(), "{}", text(&output.stderr));
}
