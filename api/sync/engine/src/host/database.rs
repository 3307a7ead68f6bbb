//! Stores a database in any [`OpenFile`].

use std::{fmt, io};

use redb::{Builder, Database, DatabaseError, StorageBackend};

use crate::host::{LockMode, OpenFile, fill};

pub(super) fn open(builder: &Builder, file: Box<dyn OpenFile>) -> Result<Database, DatabaseError> {
    match file.lock(LockMode::TryExclusive) {
        Ok(()) => builder.create_with_backend(Backend(file)),
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
            Err(DatabaseError::DatabaseAlreadyOpen)
        }
        Err(error) => Err(error.into()),
    }
}

struct Backend(Box<dyn OpenFile>);

impl fmt::Debug for Backend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Backend")
    }
}

impl StorageBackend for Backend {
    fn len(&self) -> io::Result<u64> {
        self.0.size()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let is_filled = fill(&*self.0, out, offset)? == out.len();
        if is_filled { Ok(()) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.0.sync()
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.0.write_at(data, offset)
    }
}
