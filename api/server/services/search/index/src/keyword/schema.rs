//! The documents of the index. An item has one for its name and one for its text, so that a rename
//! does not index the text again.

use serde::{Deserialize, Serialize};
use tantivy::TantivyDocument;
use tantivy::schema::{
    FAST, Field, INDEXED, IndexRecordOption, STORED, Schema, TextFieldIndexing, TextOptions,
};

use super::analyzer::{Analyzer, Terms};
use super::tokenizer::trigrams;
use super::words::Split;
use crate::{IndexError, Key, Result, Tenant, files};

pub(super) const ID: &str = "id";
pub(super) const TENANT_HIGH: &str = "tenant_high";
pub(super) const TENANT_LOW: &str = "tenant_low";
pub(super) const RECORD: &str = "record";
pub(super) const TEXT_TOKENIZER: &str = "stems";
pub(super) const NAME_TOKENIZER: &str = "name_stems";

/// Changes when the same name or text gives other terms. Older documents are still found, but only
/// by the rules of their version, so the caller writes them again.
pub const TERMS_VERSION: u8 = 2;

/// The longest record that a caller can keep with a name or a text.
const RECORD_BYTES_MAX: usize = 16 << 10;
/// The longest text of one item.
const TEXT_BYTES_MAX: usize = 256 << 20;
/// Shorter texts need no checkpoints.
const CHECKPOINT_TEXT_BYTES_MIN: usize = 16 << 10;

/// A page or section of a file's text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TextPart {
    /// The page number, if the format has pages.
    pub page: Option<u32>,
    /// The text.
    pub text: String,
}

/// Which of an item's two documents is meant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Name = 0,
    Text = 1,
}

impl Kind {
    /// Returns the value of the field `id`: the key, then one bit for the kind.
    pub(super) fn id(self, key: Key) -> u32 {
        key << 1 | self as u32
    }

    pub(super) fn split(id: u32) -> (Key, Self) {
        (id >> 1, if id & 1 == 0 { Self::Name } else { Self::Text })
    }
}

#[derive(Clone, Copy)]
pub(super) struct Fields {
    pub(super) id: Field,
    tenant_high: Field,
    tenant_low: Field,
    record: Field,
    pub(super) name: Field,
    /// The words of names in version 1 of the terms. Nothing is added to it.
    pub(super) prefix: Field,
    pub(super) text: Field,
    pub(super) stored: Field,
    pub(super) trigrams: Field,
    pub(super) vocabulary: Field,
}

impl Fields {
    pub(super) fn new() -> (Self, Schema) {
        let indexed = |indexing| TextOptions::default().set_indexing_options(indexing);
        let stems = TextFieldIndexing::default()
            .set_tokenizer(TEXT_TOKENIZER)
            .set_index_option(IndexRecordOption::WithFreqsAndPositions);
        let raw = TextFieldIndexing::default().set_tokenizer("raw").set_fieldnorms(false);
        let listed = raw.clone().set_tokenizer("whitespace");
        let ordered = listed.clone().set_index_option(IndexRecordOption::WithFreqsAndPositions);
        // Segments refer to fields by number, so new fields go last.
        let mut schema = Schema::builder();
        let fields = Self {
            id: schema.add_u64_field(ID, INDEXED | FAST),
            tenant_high: schema.add_u64_field(TENANT_HIGH, FAST),
            tenant_low: schema.add_u64_field(TENANT_LOW, FAST),
            record: schema.add_bytes_field(RECORD, FAST),
            name: schema
                .add_text_field("name", indexed(stems.clone().set_tokenizer(NAME_TOKENIZER))),
            prefix: schema.add_text_field("prefix", indexed(raw)),
            text: schema.add_text_field("text", indexed(stems)),
            stored: schema.add_bytes_field("stored", STORED),
            trigrams: schema.add_text_field("trigrams", indexed(ordered)),
            vocabulary: schema.add_text_field("vocabulary", indexed(listed)),
        };
        (fields, schema.build())
    }

    /// The document has room for `bytes` of further values.
    fn document(
        &self,
        tenant: Tenant,
        id: u32,
        record: &[u8],
        bytes: usize,
    ) -> Result<TantivyDocument> {
        if record.len() > RECORD_BYTES_MAX {
            return Err(IndexError::Invalid(format!("a record exceeds {RECORD_BYTES_MAX} bytes")));
        }
        let mut document = TantivyDocument::with_capacity(256 + record.len() + bytes);
        document.add_u64(self.id, u64::from(id));
        document.add_u64(self.tenant_high, (tenant >> 64) as u64);
        document.add_u64(self.tenant_low, tenant as u64);
        // With the id in front, the column's dictionary can be read without the documents.
        document.add_bytes(self.record, &[&id.to_be_bytes(), record].concat());
        Ok(document)
    }

    pub(super) fn name_document(
        &self,
        analyzer: &mut Analyzer,
        tenant: Tenant,
        key: Key,
        name: &str,
        record: &[u8],
    ) -> Result<TantivyDocument> {
        let mut document = self.document(tenant, Kind::Name.id(key), record, 0)?;
        let Terms { stems, vocabulary, .. } = analyzer.analyze(name, Split::Capitals);
        document.add_text(self.name, stems);
        document.add_text(self.trigrams, trigrams(name));
        document.add_text(self.vocabulary, vocabulary);
        Ok(document)
    }

    pub(super) fn text_document(
        &self,
        analyzer: &mut Analyzer,
        tenant: Tenant,
        key: Key,
        parts: &[TextPart],
        record: &[u8],
    ) -> Result<TantivyDocument> {
        let length: usize = parts.iter().map(|part| part.text.len() + 1).sum();
        if length > TEXT_BYTES_MAX {
            return Err(IndexError::Invalid(format!("a text exceeds {TEXT_BYTES_MAX} bytes")));
        }
        let (mut text, mut spans) = (String::with_capacity(length), Vec::new());
        for part in parts {
            let start = text.len();
            spans.push(PartSpan { page: part.page, start, end: start + part.text.len() });
            text.push_str(&part.text);
            text.push('\n');
        }
        let Terms { stems, vocabulary, mut checkpoints } = analyzer.analyze(&text, Split::Digits);
        if length < CHECKPOINT_TEXT_BYTES_MIN {
            checkpoints.clear();
        }
        let stored = StoredText { text: &text, spans, checkpoints, split: Split::Digits, record };
        let buffer = Vec::with_capacity(length + length / 64 + record.len() + 64);
        let mut stored = postcard::to_extend(&(stored, TERMS_VERSION), buffer)?;
        stored.extend(record);
        stored.extend(crc32c::crc32c(&stored).to_le_bytes());
        let bytes = stems.len() + vocabulary.len() + stored.len();
        let mut document = self.document(tenant, Kind::Text.id(key), record, bytes)?;
        document.add_text(self.text, stems);
        document.add_text(self.vocabulary, vocabulary);
        document.add_bytes(self.stored, &stored);
        Ok(document)
    }
}

/// The bytes of a text that belong to one part.
#[derive(Serialize, Deserialize)]
pub(super) struct PartSpan {
    pub(super) page: Option<u32>,
    pub(super) start: usize,
    pub(super) end: usize,
}

/// The field `stored`: this in postcard, [`TERMS_VERSION`] unless it is 1, the record, and their
/// CRC-32C.
#[derive(Serialize, Deserialize)]
pub(super) struct StoredText<'a> {
    pub(super) text: &'a str,
    pub(super) spans: Vec<PartSpan>,
    /// The offsets of words at even intervals, so that highlights need not scan the text.
    pub(super) checkpoints: Vec<usize>,
    /// How positions are counted.
    #[serde(skip)]
    pub(super) split: Split,
    /// A copy of the caller's record, which earlier releases do not write. Reading it from its
    /// column would decrypt all records of the segment.
    #[serde(skip)]
    pub(super) record: &'a [u8],
}

impl<'a> StoredText<'a> {
    pub(super) fn decode(bytes: &'a [u8]) -> Result<Self> {
        let body = files::strip_checksum(bytes)
            .ok_or_else(|| IndexError::Corrupt("a stored text fails its checksum".into()))?;
        let (stored, version) = postcard::take_from_bytes(body)?;
        Ok(Self {
            split: if version.is_empty() { Split::Separators } else { Split::Digits },
            record: version.get(1..).unwrap_or_default(),
            ..stored
        })
    }

    pub(super) fn parts(&self) -> Vec<TextPart> {
        let part = |span: &PartSpan| TextPart {
            page: span.page,
            text: self.text[span.start..span.end].to_owned(),
        };
        self.spans.iter().map(part).collect()
    }
}
