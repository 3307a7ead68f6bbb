//! An index with version 1 of the terms answers while its documents are written again.

use std::path::Path;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use tantivy::schema::Schema;
use tantivy::tokenizer::WhitespaceTokenizer;
use tantivy::{Index, IndexWriter, doc};
use tempfile::TempDir;

use super::{TENANT, check, marked, plain};
use crate::KeywordIndex;
use crate::keyword::schema::{Fields, NAME_TOKENIZER, PartSpan, TEXT_TOKENIZER};

const TEXT: &str = "RE2024x7 quarterly Rechnungen カナ 財務 المدرسة";

fn with_checksum(bytes: &[u8]) -> Vec<u8> {
    [bytes, &crc32c::crc32c(bytes).to_le_bytes()].concat()
}

fn write_version_1(dir: &Path) {
    let mut schema = Schema::builder();
    let fields: Vec<_> =
        Fields::new().1.fields().take(8).map(|it| schema.add_field(it.1.clone())).collect();
    let [id, high, low, record, name, prefix, text, stored] = fields.try_into().unwrap();
    let index = Index::create_in_dir(dir, schema.build()).unwrap();
    for tokenizer in [NAME_TOKENIZER, TEXT_TOKENIZER] {
        index.tokenizers().register(tokenizer, WhitespaceTokenizer::default());
    }
    let spans = vec![PartSpan { page: None, start: 0, end: TEXT.len() }];
    let bytes = with_checksum(&postcard::to_stdvec(&(TEXT, spans, Vec::<usize>::new())).unwrap());
    let documents = [
        doc!(name => "annualreport", prefix => "annualreport", prefix => "report"),
        doc!(text => "re2024x7 quarter rechnungen カ ナ 財 務 المدرسة", stored => bytes),
    ];
    let mut writer: IndexWriter = index.writer(15 << 20).unwrap();
    for (number, mut document) in (0_u32..).zip(documents) {
        document.add_u64(id, number.into());
        document.add_u64(high, (TENANT >> 64) as u64);
        document.add_u64(low, TENANT as u64);
        document.add_bytes(record, &number.to_be_bytes());
        writer.add_document(document).unwrap();
    }
    let mut commit = writer.prepare_commit().unwrap();
    commit.set_payload(&BASE64_STANDARD.encode(with_checksum(&[1])));
    commit.commit().unwrap();
}

fn check_old_item(index: &KeywordIndex) {
    check(index, "repo", &[0]);
    for word in TEXT.split(' ') {
        assert_eq!(marked(index, word, 0).unwrap().0, TEXT.replace(word, &format!("[{word}]")));
    }
}

#[test]
fn old_documents_are_found_until_they_are_written_again() {
    let dir = TempDir::new().unwrap();
    write_version_1(dir.path());
    let index = KeywordIndex::open(dir.path(), None).unwrap();
    check_old_item(&index);
    index.put_name(TENANT, 1, "Abrechnung", b"").unwrap();
    index.commit(b"").unwrap();
    let inner = index.index.clone();
    drop(index);
    let mut writer: IndexWriter = inner.writer(15 << 20).unwrap();
    writer.merge(&inner.searchable_segment_ids().unwrap()).wait().unwrap();
    writer.wait_merging_threads().unwrap();

    let index = KeywordIndex::open(dir.path(), None).unwrap();
    check_old_item(&index);
    check(&index, "Rechnung", &[1]);
    index.put_text(TENANT, 0, &plain(TEXT), b"").unwrap();
    index.commit(b"").unwrap();
    check_old_item(&index);
    check(&index, "Rechnung", &[1, 0]);
}
