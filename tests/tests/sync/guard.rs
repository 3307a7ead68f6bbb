//! The deletion guard stops accidents, but not the work of development tools.

use crate::team::with_team;

/// On the branch `wide`, `lib` has more files than the guard allows to vanish. On `narrow`, it has
/// one other file.
const REPOSITORY: &str = "git init -q --template= -b narrow code; cd code
    git config user.name Ann; git config user.email ann@example.com
    mkdir lib; echo all > lib/all; git add -A; git commit -qm narrow
    git switch -qc wide; rm lib/all; for n in $(seq 22); do echo $n > lib/$n; done
    git add -A; git commit -qm wide; git repack -qad";

fn check_not_held(setup: &str, change: &str) {
    with_team(setup, |ann, _| {
        ann.shell(change);
        let expected = ann.device.local_tree();
        ann.sync(&[]);
        ann.assert_tree(&expected);
    });
}

#[test]
fn a_branch_switch_is_not_held() {
    check_not_held(REPOSITORY, "git -C code switch -q narrow");
}

#[test]
fn a_package_reinstall_is_not_held() {
    check_not_held(
        "mkdir -p app/node_modules/old; cd app; echo {} > package.json
        for n in $(seq 22); do echo $n > node_modules/old/$n.js; done",
        "cd app; rm -rf node_modules; mkdir -p node_modules/new
        for n in a b c; do echo $n > node_modules/new/$n.js; done",
    );
}

#[test]
fn deleting_the_files_of_a_work_tree_is_held() {
    with_team(REPOSITORY, |ann, _| {
        let before = ann.device.remote_tree();
        ann.shell("rm -rf code/*");
        assert_eq!(ann.device.sync_once(&[]).code, Some(1));
        assert_eq!(ann.device.status()["held_deletions"][0], "code/lib");
        assert_eq!(ann.device.remote_tree(), before);
    });
}
