//! The ranking of search and the `search` command, with the real embedding model.

use std::fs;
use std::time::Duration;

use tempfile::TempDir;
use tests::retrieval::{self, Collection, Mode};
use tests::{Api, Client, Start};

const ADMIN: &str = "admin@example.com";
const TIMEOUT: Duration = Duration::from_secs(120);
/// The queries are spread evenly over XQuAD's 1,190.
const QUERY_STEP: usize = 12;
const MULTILINGUAL_MODEL: &str = "granite-multilingual-107m";
const ENGLISH_TARGETS: [(Mode, f64); 3] =
    [(Mode::Keyword, 0.94), (Mode::Semantic, 0.9), (Mode::Hybrid, 0.95)];

/// Returns a document for each pair of a subject and an event. A query shares words with many
/// documents, and only one has both its subject and its event.
fn generated_collection() -> Collection {
    let subjects = ["bakery", "hospital", "airport", "library", "vineyard", "stadium"];
    let events = [
        ("was flooded after a week of heavy rain", "flood in the rain"),
        ("hired three accountants in the spring", "hire an accountant"),
        ("installed solar panels on its roof last year", "install a solar panel"),
        ("celebrated its anniversary with fireworks in June", "celebrate with fireworks"),
    ];
    let mut collection = Collection { files: Vec::new(), queries: Vec::new() };
    for subject in subjects {
        for (statement, question) in events {
            let name = format!("{}.txt", collection.files.len());
            collection.files.push((name.clone(), format!("The {subject} {statement}.")));
            collection.queries.push((format!("When did the {subject} {question}?"), [name].into()));
        }
    }
    collection
}

/// `cargo xtask corpus` runs this with the default model on XQuAD in three languages, and with both
/// built-in models on all of its English questions.
#[tokio::test]
async fn relevant_documents_are_ranked_first() {
    if let Some(dir) = std::env::var_os("SCAIDRIVE_TEST_XQUAD_MODELS") {
        let collection = Collection::load(dir.as_ref(), usize::MAX);
        for model in [retrieval::ENGLISH_MODEL, MULTILINGUAL_MODEL] {
            eprintln!("{model}");
            check_ranking(&collection, Some(model), &ENGLISH_TARGETS).await;
        }
        return;
    }
    let english = std::env::var_os("SCAIDRIVE_TEST_XQUAD");
    let translated = std::env::var_os("SCAIDRIVE_TEST_XQUAD_TRANSLATED");
    let targets: &[_] = match translated {
        Some(_) => &[(Mode::Semantic, 0.88), (Mode::Hybrid, 0.88)],
        None => &ENGLISH_TARGETS,
    };
    let dir = translated.or(english);
    let model = dir.is_none().then_some(retrieval::ENGLISH_MODEL);
    let collection = dir.map_or_else(generated_collection, |dir| {
        let Collection { files, queries } = Collection::load(dir.as_ref(), usize::MAX);
        Collection { files, queries: queries.into_iter().step_by(QUERY_STEP).collect() }
    });
    check_ranking(&collection, model, targets).await;
}

/// Returns the CPU time that a process has used, or `None` on a system without `/proc`.
fn cpu_time(pid: u32) -> Option<Duration> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // User and system time are the 12th and 13th field after the name, in ticks of 10 ms.
    let fields = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
    let ticks: Option<u64> = fields.map(|field| field.parse::<u64>().ok()).sum();
    Some(Duration::from_millis(ticks? * 10))
}

/// Indexes the collection on a new node, and checks the least nDCG@10 of each kind of search.
async fn check_ranking(collection: &Collection, model: Option<&str>, targets: &[(Mode, f64)]) {
    let home = TempDir::new().expect("a temporary folder");
    let server = Start::at(home.path()).ready();
    let api = Api::new(&server.url, &retrieval::admin_token(&server, ADMIN), TIMEOUT);
    retrieval::enable_semantic(&api, model).await;
    let before = cpu_time(server.pid());
    retrieval::upload(&api, &api.make_share().await, &collection.files).await;
    assert_eq!(retrieval::wait_until_indexed(&api).await["failed"], 0);
    if let Some((before, after)) = before.zip(cpu_time(server.pid())) {
        let (files, used) = (collection.files.len(), after.saturating_sub(before));
        eprintln!("{files} files stored, indexed and embedded in {used:.1?} of CPU time");
    }
    for &(mode, least) in targets {
        let ndcg = collection.ndcg(&api, mode).await;
        eprintln!("{mode:?}: nDCG@10 {ndcg:.3}");
        assert!(ndcg >= least, "{mode:?}: {ndcg}");
    }
}

#[tokio::test]
async fn the_command_searches_by_keyword_and_by_meaning() {
    let home = TempDir::new().unwrap();
    let server = Start::at(home.path()).ready();
    let api = Api::new(&server.url, &retrieval::admin_token(&server, ADMIN), TIMEOUT);
    let (admin, user) = (Client::new(&server, ADMIN), Client::new(&server, "bob@example.com"));
    admin.run(&["share", "create", "Team"]);
    for (place, text) in [
        ("Team:/it/help.txt", "Steps to recover account credentials"),
        ("Team:/finance/q3.md", "Revenue of R&D's <lab> grew by 12 percent"),
        ("Team:/finance/draft.txt", "A draft about revenue"),
    ] {
        fs::write(admin.path("file"), text).unwrap();
        admin.run(&["put", admin.path("file").to_str().unwrap(), place]);
    }
    retrieval::wait_until_indexed(&api).await;
    let search = |arguments: &[&str]| admin.run(&[&["search"], arguments].concat()).output;
    let q3 = "Team:/finance/q3.md\t\tRevenue of R&D's <lab> grew by 12 percent\n";
    assert_eq!(search(&["revenues -draft"]), q3);
    assert_eq!(search(&["revenue", "account", "--type", "md", "--in", "Team:/finance"]), q3);
    assert_eq!(search(&["revenue", "--min-size", "30B", "--after", "2020-01-01"]), q3);
    assert_eq!(search(&["revenue", "--before", "2020-01-01"]), "");
    assert_eq!(search(&["fina"]), "Team:/finance/\t\t\n");
    assert_eq!(admin.json(&["search", "revenue", "--limit", "1"])["total"], 2);
    assert_eq!(user.json(&["search", "revenue"])["total"], 0);
    for (arguments, code) in [
        (&["search"][..], 2),
        (&["search", "a", "--after", "yesterday"], 2),
        (&["search", "a", "--limit", "0"], 2),
        (&["search", "a", "--in", "Team:/missing"], 4),
    ] {
        assert_eq!(admin.try_run(arguments).code, Some(code), "{arguments:?}");
    }

    let off = admin.try_run(&["search", "--semantic", "password"]);
    assert!(off.code != Some(0) && off.errors.contains("--enable-semantic"), "{off:?}");
    assert!(admin.run(&["search", "--hybrid", "revenue"]).errors.contains("keyword only"));
    assert_eq!(user.try_run(&["search", "--enable-semantic"]).code, Some(3));
    let provider = admin.json(&["search", "--enable-semantic"]);
    assert_eq!(admin.json(&["search", "--enable-semantic"])["id"], provider["id"]);
    retrieval::wait_until_indexed(&api).await;
    assert!(search(&["--status"]).contains("3 passages, 0 files pending"));
    for mode in ["--semantic", "--hybrid"] {
        let found = search(&[mode, "How do I reset my password?", "--limit", "1"]);
        assert_eq!(found, "Team:/it/help.txt\t\tSteps to recover account credentials\n");
    }
    assert_eq!(provider["model"], MULTILINGUAL_MODEL);
    for query in ["Wie stark ist der Umsatz des Labors gewachsen?", "实验室的收入增长了多少？"]
    {
        assert_eq!(search(&["--semantic", query, "--limit", "1"]), q3);
    }
}
