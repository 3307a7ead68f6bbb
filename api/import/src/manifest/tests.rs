use api_types::Time;
use node_base::Timestamp;
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, any, proptest};
use proptest::test_runner::RngSeed;

use super::reader::LINE_MAX;
use super::{ContentSource, End, File, Header, Line, Location, Reader, Record, VERSION, Writer};

fn lines(bytes: &[u8]) -> Vec<(u64, Line)> {
    let mut reader = Reader::new(bytes);
    std::iter::from_fn(|| reader.read().unwrap().map(|line| (reader.number(), line))).collect()
}

#[test]
fn a_bad_line_is_explained_and_the_next_one_is_read() {
    let (long, deep) = ("x".repeat(LINE_MAX + 9), format!("{{\"a\":{}", "[".repeat(9999)));
    for (line, expected) in [
        (r#"{"type":"folder","id":"1","parent":"s","name":"a","tags":null,"new":1}"#, "Record"),
        (r#"{"type":"calendar","id":7}"#, r#"Unknown("calendar")"#),
        (r#"{"type":"file","id":"1","parent":"s"}"#, r#"`name`", item: Some("1")"#),
        (r#"{"type":"file","id":"1","par"#, "middle of a record\", item: None"),
        (r#"{"type":"folder","id":"","parent":"s","name":"a"}"#, "no NUL\", item: None"),
        (r#"{"type":"rule","item":"1","deny":["read"]}"#, "either a user or a group"),
        (r#"{"type":"rule","item":"1","user":"u","deny":["print"]}"#, "unknown variant"),
        (r#"{"type":"share","id":"1","kind":"personal"}"#, "must have an owner"),
        (&long, "longer than 16 MiB"),
        (&deep, "recursion limit"),
    ] {
        let text = format!("\u{feff}{line}\r\n\r\n{{\"type\":\"end\",\"records\":1}}");
        let read = lines(text.as_bytes());
        assert!(format!("{:?}", read[0]).contains(expected), "{expected}: {:?}", read[0]);
        assert_eq!(read[1..], [(3, Line::Record(Record::End(End { records: 1 })))]);
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(114),
        ..ProptestConfig::default()
    })]

    #[test]
    fn records_are_read_as_they_were_written(
        files in vec((any::<String>(), any::<u64>(), 0..1_i64 << 42, any::<bool>()), 0..5),
    ) {
        let time = |millis| Time(Timestamp::from_millis(millis));
        let content = ContentSource::Rclone { remote: "box:".to_owned() };
        let (source, name) = ("old".to_owned(), "Old".to_owned());
        let (created_at, id_space) = (time(0), None);
        let header = Header { version: VERSION, source, name, created_at, content, id_space };
        let mut writer = Writer::new(Vec::new(), header.clone()).unwrap();
        let mut written = vec![Record::Manifest(header)];
        for (name, size, millis, flag) in files {
            let file = Record::File(File {
                id: size.to_string(),
                parent: "s".to_owned(),
                size,
                modified_at: time(millis),
                content: match flag {
                    true => Location::Path(name.clone()),
                    false => Location::Webdav { user: "ann".to_owned(), path: name.clone() },
                },
                stamp: flag.then(|| format!("{name}\n")),
                author: None,
                is_executable: flag,
                tags: vec![name.clone()],
                versions: Vec::new(),
                name,
            });
            writer.write(&file).unwrap();
            written.push(file);
        }
        written.push(Record::End(End { records: written.len() as u64 }));
        let expected: Vec<_> = (1..).zip(written.into_iter().map(Line::Record)).collect();
        assert_eq!(lines(&writer.finish().unwrap()), expected);
    }

    #[test]
    fn arbitrary_bytes_are_no_records(bytes in vec(any::<u8>(), 0..200)) {
        assert!(lines(&bytes).iter().all(|(_, line)| matches!(line, Line::Invalid { .. })));
    }
}
