//! A save keeps the document's id, versions, link and restrictions.

use serde_json::Value;

use super::Team;

/// Each appends `+` to the text of `pay.txt`.
const PROGRAMS: [&str; 6] = [
    "sed -i 's/$/+/' pay.txt",
    "sed -i.bak 's/$/+/' pay.txt",
    "vim --clean -es '+set nobackup nowritebackup' '+s/$/+/' +wq pay.txt",
    "vim --clean -es '+set writebackup bsk= backupcopy=no' '+s/$/+/' +wq pay.txt",
    "vim --clean -es '+set backup bsk= backupcopy=no bex=.bak' '+s/$/+/' +wq pay.txt",
    "vim --clean -es '+set backup bsk= backupcopy=yes bex=.bak' '+s/$/+/' +wq pay.txt",
];

/// The same edit, with rounds between its steps.
const INTERRUPTED: [&str; 8] = [
    "sed 's/$/+/' pay.txt > .draft | mv .draft pay.txt",
    "sed 's/$/+/' pay.txt > out | mv out pay.txt",
    "sed 's/$/+/' pay.txt > sedX4k2p9 | mv sedX4k2p9 pay.txt",
    "sed 's/$/+/' pay.txt > sedX4k2p9 | mv pay.txt pay.txt.bak | mv sedX4k2p9 pay.txt",
    "mv pay.txt pay.txt~ | sed 's/$/+/' pay.txt~ > pay.txt | rm pay.txt~",
    "mv pay.txt pay.txt.bak | sed 's/$/+/' pay.txt.bak > pay.txt",
    "sed 's/$/+/' pay.txt > lu41.tmp | rm pay.txt | mv lu41.tmp pay.txt",
    "sed 's/$/+/' pay.txt > 4F2A1000 | mv pay.txt 2.tmp | mv 4F2A1000 pay.txt | rm 2.tmp",
];

/// Creates restricted documents. Returns the path, id and link of each.
fn documents(team: &Team, count: usize) -> Vec<(String, Value, String)> {
    team.play(&vec!["echo secret > pay.txt | deny pay.txt"; count]);
    let paths = (0..count).map(|at| format!("{at}/pay.txt"));
    paths.map(|path| (path.clone(), team.stat(&path)["id"].clone(), team.link(&path))).collect()
}

async fn check(team: &Team, documents: &[(String, Value, String)], saves: usize) {
    for (path, id, link) in documents {
        let file = team.stat(path);
        assert_eq!((&file["id"], &file["version"]), (id, &(saves + 1).into()), "{path}");
        assert_eq!(team.visit(link).await, Some(format!("secret{}\n", "+".repeat(saves))));
    }
    team.assert_no_secret_is_readable().await;
}

#[tokio::test]
async fn saves_keep_the_document_also_with_rounds_between_their_steps() {
    let (team, scripts) = (Team::start(), [&PROGRAMS[..], &INTERRUPTED].concat());
    let documents = documents(&team, scripts.len());
    for saves in 1..=2 {
        team.play(&scripts);
        check(&team, &documents, saves).await;
    }
}

#[tokio::test]
async fn saves_keep_the_document_in_watch_mode() {
    let team = Team::start();
    let documents = documents(&team, PROGRAMS.len());
    let _watching = team.ann.start(&["sync", "team", "Team", "--no-default-excludes"]);
    for saves in 1..=2 {
        PROGRAMS.iter().enumerate().for_each(|(at, script)| team.shell(&at.to_string(), script));
        // Each mark arrives with a later pass than the one before, so the saves' pass has ended.
        for mark in [format!("a{saves}"), format!("b{saves}")] {
            team.shell("marks", &format!("touch {mark}"));
            let stat = ["stat", &format!("Team:/marks/{mark}")];
            tests::wait("the mark is synced", || team.ann.try_run(&stat).code == Some(0));
        }
        check(&team, &documents, saves).await;
    }
}

#[tokio::test]
async fn a_link_follows_a_moved_save_and_never_serves_another_file() {
    let team = Team::start();
    // The pause gives the steps distinct times on file systems with a coarse clock.
    let scripts = [
        "| | mkdir d; sed -i 's/$/+/' pay.txt; sleep 0.02; mv pay.txt d",
        "rm pay.txt; echo other > pay-2.txt",
        "mkdir d; rm pay.txt; echo other > d/pay.txt",
        "rm pay.txt | echo other > pay.txt",
        "echo open > menu.txt | mv menu.txt pay.txt",
    ];
    let mut documents = documents(&team, scripts.len());
    team.play(&scripts);
    for (path, _, link) in documents.split_off(1) {
        assert_eq!(team.visit(&link).await, None, "{path}");
    }
    documents[0].0 = "0/d/pay.txt".to_owned();
    check(&team, &documents, 1).await;
}
