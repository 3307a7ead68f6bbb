//! The `[search]` settings of a node.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SearchSettings {
    /// Whether this node keeps an index and answers queries.
    pub enabled: bool,
    /// Whether previews use LibreOffice if it is installed.
    pub libreoffice: bool,
    /// Where LibreOffice works on plain copies of documents.
    pub libreoffice_dir: Option<PathBuf>,
    /// A folder with the local embedding model, in place of a download.
    pub model_dir: Option<PathBuf>,
    pub ocr: OcrSettings,
    pub weaviate: WeaviateSettings,
}

impl Default for SearchSettings {
    fn default() -> Self {
        Self {
            enabled: true,
            libreoffice: true,
            libreoffice_dir: None,
            model_dir: None,
            ocr: OcrSettings::default(),
            weaviate: WeaviateSettings::default(),
        }
    }
}

/// An external vector store. Without a URL, the node keeps its vectors itself.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct WeaviateSettings {
    pub url: Option<String>,
    pub api_key: Option<String>,
}

/// Text recognition in scans, with Tesseract.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct OcrSettings {
    /// Whether this node runs Tesseract. It uses the results of other nodes either way.
    pub enabled: bool,
    /// A path, or a name in `PATH`.
    pub program: PathBuf,
    pub languages: Vec<String>,
    pub images: OcrImages,
    /// The most pages that are recognised in one file.
    pub pages_max: u32,
}

/// The image files that OCR reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OcrImages {
    None,
    /// Those that look like paper and are not from a camera.
    Scans,
    All,
}

impl Default for OcrSettings {
    fn default() -> Self {
        Self {
            enabled: true,
            program: "tesseract".into(),
            languages: vec!["eng".to_owned()],
            images: OcrImages::Scans,
            pages_max: 200,
        }
    }
}

impl OcrSettings {
    /// Returns why these settings cannot be used.
    pub fn problem(&self) -> Option<&'static str> {
        let is_name = |name: &String| {
            name.starts_with(|c: char| c.is_ascii_alphabetic())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-/".contains(c))
        };
        if !(1..=8).contains(&self.languages.len()) || !self.languages.iter().all(is_name) {
            Some(r#"search.ocr.languages must list 1 to 8 languages, such as ["eng", "deu"]"#)
        } else if !(1..=10_000).contains(&self.pages_max) {
            Some("search.ocr.pages_max must be between 1 and 10000")
        } else {
            None
        }
    }
}
