//! The content of a restricted item keeps its restrictions, and the item's neighbours get none.

use tests::sign_in;

use super::{ANN, BOB, Team, text};

/// Creates a restricted file `pay`, a restricted folder `board` and an open file `menu`.
fn prepare(team: &Team, count: usize) {
    let script = "mkdir board; echo secret $AT > pay; echo secret a $AT > board/a
        echo open > menu | deny pay; deny board";
    team.play(&vec![script; count]);
}

#[tokio::test]
async fn moves_conflicts_and_offline_edits_keep_restrictions() {
    let team = Team::start();
    let scripts = [
        "mv pay board $OUT | mv $OUT/* .",
        "mv pay board $OUT | mv $OUT/pay wages; mv $OUT/board b; echo secret >> wages",
        "mv board/a $OUT | cp -p $OUT/a minutes",
        "mv pay $OUT | mv $OUT/pay menu",
        "mv pay menu",
        "mv menu pay | echo open >> pay",
        "rm pay; sed -i s/open/open./ menu",
        "rm pay; echo open > lunch",
        "mv menu menu.bak; mv pay menu",
        "| scaidrive put menu $AT/pay; echo secret >> pay",
        "| scaidrive rm -r $AT/board; echo secret >> board/a; echo secret > board/new",
        "| | scaidrive rm -r --permanent $AT/board; echo secret >> board/a; echo secret > board/b",
        "| | scaidrive rm --permanent $AT/pay; sed -i s/t/ts/ pay",
        "| | deny menu; scaidrive rm --permanent $AT/menu; echo secret > menu",
        "| | scaidrive rm --permanent $AT/menu; echo edit > menu",
        "rm pay | echo open > later",
    ];
    prepare(&team, scripts.len());
    let messages = team.play(&scripts);
    let readable = team.assert_no_secret_is_readable().await;
    for path in ["/0/menu", "/5/pay", "/6/menu", "/7/lunch", "/15/later"] {
        assert!(readable.iter().any(|open| open == path), "{path}: {messages}");
    }
    for expected in ["11/board is private", "12/pay is private", "14/menu is private"] {
        assert!(messages.contains(expected), "{messages}");
    }
    team.shell("0", "mkdir ~/copy; scaidrive sync ~/copy Team --once; diff -r ~/team ~/copy");
}

#[tokio::test]
async fn uploads_after_a_server_restore_keep_restrictions() {
    let mut team = Team::start();
    team.server.token("eve@example.com");
    let scripts = [
        "mv pay wages; mv board b",
        "mkdir d; echo secret > d/a; echo secret > new | deny d; deny new",
        "deny menu | echo secret > menu",
        "AT=Team: deny 3 | echo secret > menu; echo secret > new",
        "deny menu | echo secret > menu",
        "echo secret > board/new; echo secret >> pay; echo open > later",
        "sed -i.bak s/t/ts/ pay | mv pay.bak kept",
    ];
    prepare(&team, scripts.len());
    team.shell("4", "deny menu eve@example.com");
    let backups = team.home.path().join("backups").display().to_string();
    team.server.back_up(&backups);
    team.play(&scripts);

    let start = crate::cluster::node(team.home.path(), 9);
    assert_eq!(start.restore(&backups).code, Some(0));
    team.server = start.ready();
    team.ann.follow(&team.server, ANN);
    team.bob = sign_in(&team.server, BOB);
    let messages = team.sync();
    let readable = team.assert_no_secret_is_readable().await;
    assert!(readable.iter().any(|path| path == "/5/later"), "{messages}");
    assert!(messages.contains("1/d is private") && !messages.contains(" 5/"), "{messages}");
    team.shell("0", "mkdir ~/copy; scaidrive sync ~/copy Team --once; diff -r ~/team ~/copy");
}

#[tokio::test]
async fn restricted_items_are_listed_only_for_their_readers() {
    let team = Team::start();
    prepare(&team, 1);
    let ann = sign_in(&team.server, ANN);
    let [board, pay, menu] = ["0/board", "0/pay", "0/menu"].map(|path| team.stat(path));
    let [board, pay, menu] = [&board, &pay, &menu].map(|item| text(item, "id"));
    let route = format!("/sync/restrictions?share_id={}", team.share);
    for (api, query, expected) in [
        (&ann, String::new(), vec![board, pay]),
        (&ann, format!("&after={board}"), vec![pay]),
        (&ann, format!("&item_ids={pay},{menu}"), vec![pay]),
        (&team.bob, String::new(), vec![]),
        (&team.bob, format!("&item_ids={pay}"), vec![]),
    ] {
        let page = api.json(&format!("{route}{query}")).await;
        let items = page["items"].as_array().expect("a list").iter();
        assert_eq!(items.map(|item| text(item, "id")).collect::<Vec<_>>(), expected, "{query}");
    }
    for query in ["after=x".to_owned(), format!("item_ids={}", [pay; 101].join(","))] {
        assert_eq!(ann.get(&format!("{route}&{query}")).await.status(), 422);
    }
    assert_eq!(sign_in(&team.server, "eve@example.com").get(&route).await.status(), 404);
}
