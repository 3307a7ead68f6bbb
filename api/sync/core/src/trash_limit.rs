//! Decides how many bytes a local trash gives up. Only copies of what the server received count.

/// The most that the trashes on one disk keep of such copies.
pub const TRASH_BYTES_MAX: u64 = 10_000_000_000;

/// Returns the bytes above the limit. The trash also never holds more than it leaves free.
/// `free` is `None` if the disk does not report it.
pub fn trash_excess(trash: u64, free: Option<u64>) -> u64 {
    let half = free.map_or(u64::MAX, |free| trash.midpoint(free));
    trash.saturating_sub(TRASH_BYTES_MAX.min(half))
}

/// Returns the bytes to give up for a download that lacks `shortfall` bytes: none if it would not
/// fit anyway. A tenth of the trash goes with them, so that the next small files fit at once.
pub fn trash_yield(trash: u64, shortfall: u64) -> u64 {
    if shortfall > trash { 0 } else { shortfall.saturating_add(trash / 10).min(trash) }
}

#[cfg(test)]
mod tests {
    use super::{TRASH_BYTES_MAX, trash_excess, trash_yield};

    #[test]
    fn the_trash_stays_below_its_limit_and_below_the_free_space() {
        for (trash, free, expected) in [
            (100, Some(100), 0),
            (100, Some(60), 20),
            (100, Some(0), 50),
            (100, None, 0),
            (TRASH_BYTES_MAX, Some(u64::MAX), 0),
            (TRASH_BYTES_MAX + 7, Some(u64::MAX), 7),
            (TRASH_BYTES_MAX + 7, None, 7),
        ] {
            assert_eq!(trash_excess(trash, free), expected, "{trash} with {free:?} free");
        }
    }

    #[test]
    fn the_trash_yields_only_to_a_download_that_then_fits() {
        for (shortfall, expected) in [(1, 11), (95, 100), (100, 100), (101, 0), (u64::MAX, 0)] {
            assert_eq!(trash_yield(100, shortfall), expected, "{shortfall}");
        }
    }
}
