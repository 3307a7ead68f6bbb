//! The files that gave no text or only a part, with the reasons on disk.

use std::collections::BTreeMap;

use api_ops::meta::query::catalog::{PageCache, PagedMap};
use api_search::Cause;
use api_search_index::Key;
use roaring::RoaringBitmap;

const PART_BYTES: usize = 64;
/// Fills up the last part of a reason. UTF-8 has no such byte.
const PADDING: u8 = 0xFF;

pub(crate) struct Failures {
    keys: BTreeMap<Cause, RoaringBitmap>,
    /// Each reason in numbered parts.
    parts: PagedMap<(Key, u16), [u8; PART_BYTES]>,
}

impl Failures {
    pub(crate) fn new(cache: &PageCache) -> Self {
        Self { keys: BTreeMap::new(), parts: PagedMap::new(cache) }
    }

    pub(crate) fn keys(&self) -> &BTreeMap<Cause, RoaringBitmap> {
        &self.keys
    }

    pub(crate) fn reason(&self, key: Key) -> Option<String> {
        let bytes = self.parts.range((key, 0), (key, u16::MAX)).flat_map(|(_, part)| part);
        let reason = String::from_utf8(bytes.filter(|byte| *byte != PADDING).collect());
        reason.ok().filter(|_| self.keys.values().any(|keys| keys.contains(key)))
    }

    /// Replaces a key's reason. `None` means that it has not failed.
    pub(crate) fn set(&mut self, key: Key, gap: Option<(Cause, String)>) {
        if self.keys.values_mut().any(|keys| keys.remove(key)) {
            let mut number = 0;
            while self.parts.remove((key, number)).is_some() {
                number += 1;
            }
        }
        let Some((cause, reason)) = gap else { return };
        self.keys.entry(cause).or_default().insert(key);
        for (number, bytes) in (0..u16::MAX).zip(reason.as_bytes().chunks(PART_BYTES)) {
            let mut part = [PADDING; PART_BYTES];
            part[..bytes.len()].copy_from_slice(bytes);
            self.parts.insert((key, number), part);
        }
    }
}
