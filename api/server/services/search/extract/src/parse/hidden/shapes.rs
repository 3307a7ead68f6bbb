//! The hidden shapes on the slides of a ppt presentation. The Office library reads all of them, and
//! LibreOffice prints the members of a hidden group.

use crate::parse::binary::Fields;

// Record types of [MS-PPT] and [MS-ODRAW].
const SLIDE: usize = 0x3ee;
const SHAPE: usize = 0xf004;
const GROUP: usize = 0xf009;
const PROPERTIES: [usize; 2] = [0xf00b, 0xf122];
const TEXT_BOX: usize = 0xf00d;

pub(super) fn has_hidden_group(stream: &[u8]) -> bool {
    has_hidden_shape(stream, &[GROUP])
}

pub(in crate::parse) fn may_hide_text(stream: &[u8]) -> bool {
    has_hidden_shape(stream, &[GROUP, TEXT_BOX])
}

/// Returns whether a hidden shape has a record of one of these kinds.
fn has_hidden_shape(stream: &[u8], kinds: &[usize]) -> bool {
    let mut pending: Vec<_> = records(stream).filter(|it| it.kind == SLIDE).collect();
    while let Some(Record { kind, data, .. }) = pending.pop() {
        if kind != SHAPE {
            pending.extend(records(data).filter(|it| it.flags & 15 == 15));
        } else if records(data).any(|it| it.hides_shape())
            && records(data).any(|it| kinds.contains(&it.kind))
        {
            return true;
        }
    }
    false
}

struct Record<'a> {
    flags: usize,
    kind: usize,
    data: &'a [u8],
}

impl Record<'_> {
    /// Looks for `fHidden`, which is the second bit of property 0x3bf.
    fn hides_shape(&self) -> bool {
        let mut properties = self.data.chunks(6).take(self.flags >> 4);
        PROPERTIES.contains(&self.kind)
            && properties.any(|it| matches!(it, [0xbf, 3, bits, ..] if bits & 2 != 0))
    }
}

fn records(data: &[u8]) -> impl Iterator<Item = Record<'_>> {
    let mut rest = Fields(data);
    std::iter::from_fn(move || {
        Some(Record { flags: rest.int(2)?, kind: rest.int(2)?, data: rest.sized(4)? })
    })
}
