//! Tests of both sources through the [`Source`] trait.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "these tests use real servers and their files"
)]

mod graph;
mod smb;

use std::fmt::Debug;

use api_egress::EgressPolicy;
use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use tokio::runtime::{Builder, Runtime};

use crate::{ByteStream, Entry, ErrorKind, Listing, Source, SourceError, Upload};

const MODIFIED_MS: i64 = 1_600_000_000_000;

fn loopback() -> EgressPolicy {
    EgressPolicy { allow: vec!["127.0.0.1".parse().unwrap()], ..Default::default() }
}

/// A source with blocking calls, like those of the test servers.
struct Blocking<S> {
    source: S,
    runtime: Runtime,
}

impl<S: Source> Blocking<S> {
    fn new(source: S) -> Self {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        Self { source, runtime }
    }

    fn run<T>(&self, future: impl Future<Output = T>) -> T {
        self.runtime.block_on(future)
    }

    fn test(&self) -> Result<String, SourceError> {
        self.run(self.source.test())
    }

    fn scan(&self) -> Result<Listing, SourceError> {
        self.run(self.source.scan(&|_| true))
    }

    fn paths(&self) -> Vec<String> {
        self.scan().unwrap().entries.into_iter().map(|entry| entry.path).collect()
    }

    /// Returns an entry of a new scan.
    #[track_caller]
    fn entry(&self, path: &str) -> Entry {
        let listing = self.scan().unwrap();
        let entry = listing.entries.iter().find(|entry| entry.path == path);
        entry.unwrap_or_else(|| panic!("{path} is not in {listing:#?}")).clone()
    }

    fn collect(&self, content: ByteStream) -> Result<Vec<u8>, SourceError> {
        Ok(self.run(content.try_collect::<Vec<Bytes>>())?.concat())
    }

    fn read(&self, file: &Entry) -> Result<Vec<u8>, SourceError> {
        self.collect(self.run(self.source.read(file))?)
    }

    fn write(&self, path: &str, old: Option<&Entry>, bytes: &[u8]) -> Result<Entry, SourceError> {
        self.upload(path, old, bytes.len(), stream::iter([part(bytes)]).boxed())
    }

    fn upload(
        &self,
        path: &str,
        replaces: Option<&Entry>,
        size: usize,
        content: ByteStream,
    ) -> Result<Entry, SourceError> {
        let (size, modified_ms) = (size as u64, MODIFIED_MS);
        self.run(self.source.write(Upload {
            path,
            replaces,
            original: None,
            size,
            modified_ms,
            content,
        }))
    }

    /// Replaces a file, and lets another user act while the content is on its way.
    fn replace_during(
        &self,
        file: &Entry,
        bytes: &[u8],
        action: impl FnOnce(),
    ) -> Result<Entry, SourceError>
    where
        S: Sync,
    {
        let (started, has_started) = std::sync::mpsc::sync_channel(1);
        let (send, receive) = tokio::sync::oneshot::channel();
        let content = stream::once(async move {
            started.send(()).unwrap();
            receive.await.unwrap()
        });
        std::thread::scope(|scope| {
            let upload =
                scope.spawn(|| self.upload(&file.path, Some(file), bytes.len(), content.boxed()));
            if has_started.recv().is_ok() {
                action();
                send.send(part(bytes)).unwrap();
            }
            upload.join().unwrap()
        })
    }

    fn rename(&self, entry: &Entry, to: &str) -> Result<Entry, SourceError> {
        self.run(self.source.rename(entry, to))
    }

    fn delete(&self, entry: &Entry) -> Result<(), SourceError> {
        self.run(self.source.delete(entry))
    }

    /// Checks what the trait promises for every source. The base folder must be empty.
    fn check_contract(&self, large_bytes: usize) {
        let folder = self.run(self.source.create_folder("Año #1")).unwrap();
        fails(self.run(self.source.create_folder("AÑO #1")), ErrorKind::AlreadyExists, "already");
        let path = "Año #1/100% 😀 a+b.txt";
        let mut file: Option<Entry> = None;
        for size in [10, large_bytes, 0, 20] {
            let written = self.write(path, file.as_ref(), &pattern(size)).unwrap();
            let listed = self.entry(path);
            assert_eq!((&written.id, &written.content_tag), (&listed.id, &listed.content_tag));
            assert!(self.read(&listed).unwrap() == pattern(size), "{size} bytes");
            if let Some(old) = file.replace(listed) {
                fails(self.write(path, Some(&old), b"late"), ErrorKind::Changed, "changed");
                fails(self.delete(&old), ErrorKind::Changed, "changed");
                fails(self.read(&old), ErrorKind::Changed, "changed");
            } else {
                assert_eq!(written.modified_ms, MODIFIED_MS);
            }
        }
        let file = file.unwrap();
        fails(self.write(&path.to_uppercase(), None, b"x"), ErrorKind::AlreadyExists, "already");
        fails(self.write("what?", None, b"x"), ErrorKind::InvalidName, "rename");
        fails(self.write("missing/a", None, b"x"), ErrorKind::NotFound, "");
        let broken = || Err(SourceError::new(ErrorKind::Other, "broken"));
        for (size, parts) in
            [(4, vec![part(b"abc")]), (2, vec![part(b"abc")]), (3, vec![part(b"abc"), broken()])]
        {
            let content = stream::iter(parts).boxed();
            fails(self.upload(path, Some(&file), size, content), ErrorKind::Other, "");
        }
        assert_eq!(self.read(&file).unwrap(), pattern(20));
        fails(self.delete(&folder), ErrorKind::NotEmpty, "not empty");

        let other = self.write("other", None, b"other").unwrap();
        fails(self.rename(&file, "OTHER"), ErrorKind::AlreadyExists, "already");
        let moved = self.rename(&file, "moved").unwrap();
        let moved = self.rename(&moved, "Moved").unwrap();
        assert_eq!((&moved.id, &self.entry("Moved").id), (&file.id, &file.id));
        assert_eq!(self.read(&moved).unwrap(), pattern(20));
        let folder = self.rename(&folder, "folder").unwrap();
        assert_eq!(self.paths(), ["Moved", "folder", "other"]);
        for entry in [folder, moved, other] {
            self.delete(&entry).unwrap();
            assert_eq!(self.run(self.source.stat(&entry.path)).unwrap(), None);
        }
        assert_eq!(self.paths(), [""; 0]);
    }
}

fn part(bytes: &[u8]) -> Result<Bytes, SourceError> {
    Ok(Bytes::copy_from_slice(bytes))
}

/// The period is a prime, so a part at the wrong offset differs.
fn pattern(size: usize) -> Vec<u8> {
    let mut bytes = (0..251).collect::<Vec<u8>>().repeat(size / 251 + 1);
    bytes.truncate(size);
    bytes
}

#[track_caller]
fn fails<T: Debug>(result: Result<T, SourceError>, kind: ErrorKind, text: &str) {
    let Err(error) = result else {
        panic!("expected {kind:?}, got {:.200}", format!("{result:?}"))
    };
    assert!(error.kind == kind && error.message.contains(text), "{error:?}");
}
