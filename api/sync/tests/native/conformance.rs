//! The real machine passes the same checks as the simulated one.

use api_sync::native::NativeFileSystem;
use api_sync_engine::host::{FileSystem, conformance};

#[test]
fn the_file_system_conforms() {
    conformance::files(&NativeFileSystem, tempfile::tempdir().unwrap().path()).unwrap();
}

#[tokio::test]
async fn inotify_conforms() {
    let (source, root) = (NativeFileSystem.events().unwrap(), tempfile::tempdir().unwrap());
    conformance::events(&NativeFileSystem, &*source, root.path()).await.unwrap();
}
