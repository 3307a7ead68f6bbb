//! Backups to a fake S3 service with the habits that Garage lacks.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use reqwest::Url;
use tests::{Client, free_port};

use crate::cluster::{node, succeeded};
use crate::keys::path_in;

const TOKEN: &str = "temporary/token+1=";
/// Together, the pauses after them take three seconds.
const THROTTLED_UPLOADS: u32 = 4;

/// A versioned bucket behind a proxy. It requires checksums and a session token, ignores `Range`,
/// and throttles the first large upload.
#[derive(Default)]
struct Bucket {
    objects: BTreeMap<String, Vec<u8>>,
    throttled: u32,
    refuses_deletions: bool,
}

impl Bucket {
    fn list(&self, prefix: &str) -> Vec<u8> {
        let mut xml = String::new();
        for (key, bytes) in &self.objects {
            if key.strip_prefix(prefix).is_some_and(|name| !name.contains('/')) {
                let (len, time) =
                    (bytes.len(), "<LastModified>2026-01-01T00:00:00Z</LastModified>");
                write!(xml, "<Contents><Key>{key}</Key><Size>{len}</Size>{time}</Contents>")
                    .expect("a string grows");
            }
        }
        format!("<ListBucketResult>{xml}</ListBucketResult>").into()
    }

    fn respond(&mut self, head: &str, body: Vec<u8>) -> (u16, Vec<u8>) {
        let error = |status, code: &str| (status, format!("<Code>{code}</Code>").into_bytes());
        let words: Vec<_> = head.split(' ').collect();
        let url = Url::parse(words[1]).expect("a proxy receives complete URLs");
        let key = url.path().trim_start_matches("/backups/");
        match words[0] {
            _ if header(head, "x-amz-security-token") != Some(TOKEN) => error(400, "ExpiredToken"),
            "GET" if url.query().is_some() => {
                let prefix = url.query_pairs().find(|(name, _)| name == "prefix");
                (200, self.list(&prefix.unwrap_or_default().1))
            }
            "GET" => self.objects.get(key).map_or(error(404, "NoSuchKey"), |it| (200, it.clone())),
            "PUT" if header(head, "content-md5").is_none() => error(400, "InvalidRequest"),
            "PUT" if body.len() > 100_000 && self.throttled < THROTTLED_UPLOADS => {
                self.throttled += 1;
                error(503, "SlowDown")
            }
            "PUT" => {
                self.objects.insert(key.to_owned(), body);
                (200, Vec::new())
            }
            "DELETE" if self.refuses_deletions => error(403, "RetentionPolicyNotMet"),
            "DELETE" => {
                self.objects.remove(key);
                (204, Vec::new())
            }
            _ => error(501, "NotImplemented"),
        }
    }
}

fn header<'a>(head: &'a str, name: &str) -> Option<&'a str> {
    head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
}

fn serve(mut stream: &TcpStream, bucket: &Mutex<Bucket>) -> Option<()> {
    let (mut reader, mut head) = (BufReader::new(stream), String::new());
    while !head.ends_with("\r\n\r\n") {
        reader.read_line(&mut head).ok().filter(|len| *len > 0)?;
    }
    let mut body = vec![0; header(&head, "content-length").unwrap_or("0").parse().ok()?];
    reader.read_exact(&mut body).ok()?;
    let (status, body) = bucket.lock().ok()?.respond(&head, body);
    let head = format!(
        "HTTP/1.1 {status} -\r\nconnection: close\r\netag: \"1\"\r\ncontent-length: {}\r\n\
         x-amz-delete-marker: {}\r\n\r\n",
        body.len(),
        status == 204
    );
    stream.write_all(&[head.into_bytes(), body].concat()).ok()
}

fn start_proxy() -> (String, Arc<Mutex<Bucket>>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("it is bound"));
    let bucket = Arc::<Mutex<Bucket>>::default();
    let shared = Arc::clone(&bucket);
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let bucket = Arc::clone(&shared);
            std::thread::spawn(move || serve(&stream, &bucket));
        }
    });
    (url, bucket)
}

#[test]
fn a_versioned_locked_and_throttling_bucket_works_through_a_proxy_with_a_session_token() {
    let (home, (proxy, bucket)) = (tempfile::tempdir().expect("a directory"), start_proxy());
    let [key, secret, token] = ["key", "secret", "token"].map(|name| path_in(home.path(), name));
    let mut start = node(home.path(), 1).without_search();
    let variables = [
        ("HTTP_PROXY", proxy.as_str()),
        ("NO_PROXY", "localhost"),
        ("SCAIDRIVE_EGRESS_ALLOW", "127.0.0.1"),
        ("SCAIDRIVE_EGRESS_PROXY_BACKUPS", "true"),
    ];
    start.environment.extend(variables.map(|(name, value)| (name.to_owned(), value.to_owned())));
    let server = start.ready();
    let ann = Client::new(&server, "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    fs::write(ann.path("a.bin"), crate::random_bytes(200_000)).expect("writable");
    ann.json(&["put", "a.bin", "Team:/a.bin"]);

    let backup = |line: &str| {
        server.try_command(&format!("backup {line} --json").split(' ').collect::<Vec<_>>())
    };
    // Nothing listens at the endpoint, so only the proxy can respond.
    let schedule = format!(
        "schedule --to s3://backups/a --s3-endpoint http://127.0.0.1:{} --s3-access-key-id id \
         --s3-secret-key-file {secret} --s3-session-token-file {token} --recovery-key-file {key}",
        free_port("127.0.0.1")
    );
    fs::write(&secret, "secret").expect("writable");
    for (text, message) in [("two words", "without spaces"), ("old", "has expired")] {
        fs::write(&token, text).expect("writable");
        let errors = backup(&schedule).errors;
        assert!(errors.contains(message), "{errors}");
    }
    fs::write(&token, format!("{TOKEN}\r\n")).expect("writable");
    succeeded(&backup(&schedule));
    succeeded(&backup("pause"));
    let status = succeeded(&backup("status --wait"));
    assert_eq!(bucket.lock().expect("never poisoned").throttled, THROTTLED_UPLOADS);
    let log = server.log();
    assert!(!log.contains("backup run failed"), "{log}");
    assert!(!format!("{status}{log}").contains(TOKEN));

    // A change of the schedule keeps the token.
    succeeded(&backup("schedule --keep 1 --keep-daily 0 --keep-weekly 0 --keep-monthly 0"));
    for (refuses_deletions, retained_backups) in [(false, 1), (true, 2)] {
        bucket.lock().expect("never poisoned").refuses_deletions = refuses_deletions;
        let run = succeeded(&backup("run --wait"));
        assert!(run["freed_bytes"] == 0 && run["retained_bytes"].as_u64() > Some(0), "{run}");
        assert_eq!(succeeded(&backup("verify --wait"))["checked_backups"], retained_backups);
    }
}
