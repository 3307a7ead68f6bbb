//! Values of a fixed size in a page. Pages never outlive the process, so there are no versions.

use node_base::{FileId, FolderId, ShareId};
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;

/// A value that always takes [`Self::BYTES`]. Both methods use the start of their slice.
pub trait Fixed: Copy {
    const BYTES: usize;
    fn write(self, bytes: &mut [u8]);
    fn read(bytes: &[u8]) -> Self;
}

impl<const N: usize> Fixed for [u8; N] {
    const BYTES: usize = N;

    #[inline]
    fn write(self, bytes: &mut [u8]) {
        bytes[..N].copy_from_slice(&self);
    }

    #[inline]
    fn read(bytes: &[u8]) -> Self {
        *bytes.first_chunk().expect("the caller passes enough bytes")
    }
}

macro_rules! integers {
    ($($integer:ty),*) => {$(
        impl Fixed for $integer {
            const BYTES: usize = size_of::<Self>();

            #[inline]
            fn write(self, bytes: &mut [u8]) {
                self.to_le_bytes().write(bytes);
            }

            #[inline]
            fn read(bytes: &[u8]) -> Self {
                Self::from_le_bytes(Fixed::read(bytes))
            }
        }
    )*};
}

integers!(u8, u16, u32, u64, i64);

impl Fixed for () {
    const BYTES: usize = 0;

    fn write(self, _: &mut [u8]) {}

    fn read(_: &[u8]) -> Self {}
}

impl<A: Fixed, B: Fixed> Fixed for (A, B) {
    const BYTES: usize = A::BYTES + B::BYTES;

    #[inline]
    fn write(self, bytes: &mut [u8]) {
        self.0.write(bytes);
        self.1.write(&mut bytes[A::BYTES..]);
    }

    #[inline]
    fn read(bytes: &[u8]) -> Self {
        (A::read(bytes), B::read(&bytes[A::BYTES..]))
    }
}

impl<T: Fixed> Fixed for Option<T> {
    const BYTES: usize = 1 + T::BYTES;

    #[inline]
    fn write(self, bytes: &mut [u8]) {
        match self {
            Some(value) => (1_u8, value).write(bytes),
            None => bytes[0] = 0,
        }
    }

    #[inline]
    fn read(bytes: &[u8]) -> Self {
        (bytes[0] != 0).then(|| T::read(&bytes[1..]))
    }
}

impl Fixed for Target {
    const BYTES: usize = 17;

    #[inline]
    fn write(self, bytes: &mut [u8]) {
        let tagged = match self {
            Self::Share(id) => (0_u8, id.to_bytes()),
            Self::Item(ItemId::Folder(id)) => (1, id.to_bytes()),
            Self::Item(ItemId::File(id)) => (2, id.to_bytes()),
        };
        tagged.write(bytes);
    }

    #[inline]
    fn read(bytes: &[u8]) -> Self {
        match <(u8, [u8; 16])>::read(bytes) {
            (0, id) => Self::Share(ShareId::from_bytes(id)),
            (1, id) => Self::Item(ItemId::Folder(FolderId::from_bytes(id))),
            (_, id) => Self::Item(ItemId::File(FileId::from_bytes(id))),
        }
    }
}
