//! The state's format version.

use api_sync::native::host;
use api_sync_engine::failure::{Cause, Failure};
use api_sync_engine::state::{State, StateError};
use redb::{Database, ReadableTable, TableDefinition};

#[test]
fn the_state_of_a_newer_client_is_refused_and_left_as_it_is() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("state");
    drop(State::open(host(), &path).expect("made"));
    let database = Database::open(&path).expect("opened");
    let write = database.begin_write().expect("begun");
    let mut meta = write.open_table(TableDefinition::<&str, &str>::new("meta")).expect("opened");
    let version: usize = meta.get("format").unwrap().unwrap().value().parse().expect("a number");
    meta.insert("format", (version + 1).to_string().as_str()).expect("set");
    drop(meta);
    write.commit().expect("committed");
    drop(database);
    for _ in 0..2 {
        let failure = Failure::from(State::open(host(), &path).err().expect("refused"));
        assert!(matches!(*failure.cause, Cause::State(StateError::Format(..))));
        let expected = format!("has format version {}", version + 1);
        assert!(failure.line().contains(&expected), "{failure:?}");
        assert!(failure.hint.is_some_and(|hint| hint.contains("upgrade")));
    }
}
