//! What reading permissions costs, and that the savings hide no change.

use std::collections::BTreeMap;

use futures_util::{StreamExt, stream};
use proptest::collection::vec;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use tests_remote::{Fault, Graph};

use super::{Library, TREE, connect, scanned};
use crate::Source;

/// Scans, and reads all permissions as a run does. Returns who can read each path.
fn pass(library: &Library) -> BTreeMap<String, String> {
    let reads = stream::iter(library.scan().unwrap().entries).map(|entry| async move {
        let acl = library.source.permissions(&entry).await.unwrap();
        (entry.path, acl.entries.into_iter().filter_map(|entry| entry.principal.email).collect())
    });
    library.run(reads.buffer_unordered(32).collect::<Vec<_>>()).into_iter().collect()
}

#[test]
#[expect(clippy::print_stdout, reason = "the manual quotes these figures")]
fn a_pass_over_60_000_items_costs_under_2_percent_of_the_daily_budget() {
    let graph = Graph::start();
    graph.set_page_items(200);
    graph.grant("", &[("staff", "read")]);
    for folder in 0..600 {
        (0..99).for_each(|file| graph.write(&format!("{folder}/{file}"), b"x"));
    }
    for number in 0..50 {
        graph.grant(&number.to_string(), &[("ann", "read")]);
        graph.grant(&format!("{}/0", number + 50), &[("ann", "read")]);
    }
    let library = connect(&graph, |_| ());
    let check = |name: &str, expected: [usize; 3]| {
        let (readers, units) = (pass(&library), graph.take_units());
        println!("{name}: {units} units");
        assert!(units < Graph::DAILY_UNITS / 50, "{name}: {units} units");
        let count = |who| readers.values().filter(|reader| *reader == who).count();
        assert_eq!(["staff", "ann", ""].map(count), expected, "{name}");
    };
    check("first pass", [54_950, 5_050, 0]);
    for path in ["0", "50/0", "599"] {
        graph.grant(path, &[]);
    }
    check("three revocations", [54_850, 4_949, 201]);
    graph.unreported(|| ["1", "598"].into_iter().for_each(|path| graph.grant(path, &[])));
    library.run(library.source.expire_permissions());
    check("after six hours", [54_750, 4_849, 401]);
}

#[test]
fn without_the_facet_on_the_root_no_item_is_taken_to_inherit() {
    let (graph, _) = scanned();
    graph.inject(Fault::NoSharedFacet);
    graph.grant("", &[("staff", "read")]);
    graph.grant("a/b", &[]);
    let readers = Vec::from_iter(pass(&connect(&graph, |_| ())).into_values());
    assert_eq!(readers, ["staff", "", "", "staff", "staff"]);
}

#[test]
fn kept_permissions_equal_those_read_from_each_item() {
    let config = Config { cases: 8, failure_persistence: None, ..Config::default() };
    let mut runner =
        TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let result = runner.run(&vec((0..5, 0..TREE.len()), 12), |steps| {
        let (graph, library) = scanned();
        // A source that has not scanned asks for each item.
        let reference = connect(&graph, |_| ());
        for (number, (action, index)) in steps.into_iter().enumerate() {
            let (path, name) = (&library.paths()[index], format!("n{number}"));
            match action {
                0 => graph.grant(path, &[(&name, "read")]),
                1 => graph.grant("", &[(&name, "read")]),
                2 => graph.inherit(path),
                3 => graph.rename(path, &format!("{name}/moved")),
                _ => graph.check_out(path, false),
            }
            for entry in library.scan().unwrap().entries {
                let read = |from: &Library| from.run(from.source.permissions(&entry)).unwrap();
                assert_eq!(read(&library), read(&reference), "{}", entry.path);
            }
        }
        Ok(())
    });
    result.unwrap();
}
