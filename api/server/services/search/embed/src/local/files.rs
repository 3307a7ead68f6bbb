//! Where a local model's files come from: the operator's folder, or a download that is cached.

use std::error::Error;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use api_egress::header::{HeaderMap, LOCATION};
use api_egress::{EgressClient, Method, RemainingBody, Request, Url};
use api_search_types::reserve::{self, DiskWork};
use api_search_types::{DEFAULT_MODEL, ENGLISH_MODEL, EmbedError};
use ring::digest::{Context, SHA256};
use tokio::io::AsyncWriteExt;

use super::no_model;

/// Files are downloaded and hashed in parts of this size.
const PART_BYTES: usize = 1 << 20;
const PART_TIMEOUT: Duration = Duration::from_secs(300);
const DOWNLOAD_BYTES_MAX: usize = 256 << 20;
const REDIRECTS_MAX: usize = 5;

/// The accepted paths of a file in a model's folder. The first is the path on the hub.
type Paths = &'static [&'static str];
type DownloadResult<T> = Result<T, Box<dyn Error + Send + Sync>>;

const ONNX: Paths =
    &["onnx/model_quantized.onnx", "model_quantized.onnx", "onnx/model.onnx", "model.onnx"];
const TOKENIZER: Paths = &["tokenizer.json"];

/// A model that can be downloaded. Its hashes guarantee that all nodes compute comparable vectors.
struct BuiltIn {
    name: &'static str,
    repository: &'static str,
    revision: &'static str,
    weights: Paths,
    weights_sha256: &'static str,
    tokenizer_sha256: &'static str,
}

static BUILT_IN: [BuiltIn; 2] = [
    BuiltIn {
        name: DEFAULT_MODEL,
        repository: "ibm-granite/granite-embedding-107m-multilingual",
        revision: "d6cffd338414d6a1c1f5decfad5fec62eebc90d5",
        weights: &["model.safetensors"],
        weights_sha256: "ae6f20cc5dc433041118c900b652d87532e1335dade78c37765f0b94d1161283",
        tokenizer_sha256: "7fc9e475f2ac473f070052d92b0c46ec2b91d9cd672935feb6fd837a65d33f78",
    },
    BuiltIn {
        name: ENGLISH_MODEL,
        repository: "Xenova/all-MiniLM-L6-v2",
        revision: "751bff37182d3f1213fa05d7196b954e230abad9",
        weights: ONNX,
        weights_sha256: "afdb6f1a0e45b715d0bb9b11772f032c399babd23bfc31fed1c170afc848bdb1",
        tokenizer_sha256: "da0e79933b9ed51798a3ae27893d3c5fa4a201126cef75586296df9b4d2c62a0",
    },
];

pub(super) struct ModelFiles {
    pub(super) weights: File,
    pub(super) tokenizer: File,
}

/// Returns the hub's address. `HF_ENDPOINT` names a mirror, as it does for Hugging Face's clients.
pub(crate) fn hub_url() -> String {
    let mirror = std::env::var("HF_ENDPOINT").ok().filter(|url| !url.is_empty());
    mirror.unwrap_or_else(|| "https://huggingface.co".to_owned())
}

pub(crate) struct ModelSource {
    pub(super) model_dir: Option<PathBuf>,
    pub(super) cache_dir: PathBuf,
    pub(super) hub: String,
}

impl ModelSource {
    /// Returns the multilingual model, unless the operator's folder has only the English one.
    pub(crate) fn default_model(&self) -> &'static str {
        let has = |model: &BuiltIn| {
            self.candidates(model.name, model.weights).iter().any(|(_, path)| path.exists())
        };
        BUILT_IN.iter().find(|model| has(model)).map_or(DEFAULT_MODEL, |model| model.name)
    }

    pub(super) async fn open(&self, name: &str) -> Result<ModelFiles, EmbedError> {
        match (&self.model_dir, BUILT_IN.iter().find(|model| model.name == name)) {
            (Some(_), model) => {
                let weights = model.map_or(ONNX, |model| model.weights);
                let hashes = model.map(|it| (it.weights_sha256, it.tokenizer_sha256)).unzip();
                Ok(ModelFiles {
                    weights: self.open_supplied(name, weights, hashes.0).await?,
                    tokenizer: self.open_supplied(name, TOKENIZER, hashes.1).await?,
                })
            }
            (None, Some(model)) => Ok(ModelFiles {
                weights: self.open_cached(model, model.weights[0], model.weights_sha256).await?,
                tokenizer: self.open_cached(model, TOKENIZER[0], model.tokenizer_sha256).await?,
            }),
            (None, None) => {
                Err(no_model(format!("{name} needs a folder in the setting search.model_dir")))
            }
        }
    }

    /// Returns the places of a file in the operator's folder. The English model needs no subfolder.
    fn candidates(&self, name: &str, paths: Paths) -> Vec<(&'static str, PathBuf)> {
        let Some(root) = &self.model_dir else { return Vec::new() };
        let top = (name == ENGLISH_MODEL).then(|| root.clone());
        let folders = [root.join(name)].into_iter().chain(top);
        folders.flat_map(|folder| paths.iter().map(move |it| (*it, folder.join(it)))).collect()
    }

    async fn open_supplied(
        &self,
        name: &str,
        paths: Paths,
        sha256: Option<&'static str>,
    ) -> Result<File, EmbedError> {
        for (candidate, path) in self.candidates(name, paths) {
            match open_verified(path, sha256).await {
                Ok(file) => return Ok(file),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => {
                    return Err(no_model(format!(
                        "cannot use {candidate} of {name} in search.model_dir: {error}"
                    )));
                }
            }
        }
        Err(no_model(format!("search.model_dir has no {} in the subfolder {name}", paths[0])))
    }

    /// A cached file that is incomplete or corrupt is downloaded again.
    async fn open_cached(
        &self,
        model: &BuiltIn,
        file: &str,
        sha256: &'static str,
    ) -> Result<File, EmbedError> {
        let path = self.cache_dir.join(model.name).join(file);
        if let Ok(file) = open_verified(path.clone(), Some(sha256)).await {
            return Ok(file);
        }
        tracing::info!(model = model.name, file, "downloading the embedding model");
        let hub = self.hub.trim_end_matches('/');
        let url = format!("{hub}/{}/resolve/{}/{file}", model.repository, model.revision);
        let cause = match Box::pin(download(&url, &path, sha256)).await {
            Ok(file) => return Ok(file),
            Err(cause) => cause,
        };
        let _ = tokio::fs::remove_file(&path).await;
        for folder in path.ancestors().skip(1).take_while(|it| it.starts_with(&self.cache_dir)) {
            // Only an empty folder is removed.
            let _ = tokio::fs::remove_dir(folder).await;
        }
        Err(no_model(format!(
            "cannot download {file} ({cause}); without internet access, put the model in a folder \
             and set search.model_dir",
        )))
    }
}

#[expect(clippy::disallowed_types, reason = "models are not used in the simulator")]
async fn download(url: &str, path: &Path, sha256: &'static str) -> DownloadResult<File> {
    let (mut part, mut remaining) = request(url).await?;
    tokio::fs::create_dir_all(path.parent().unwrap_or(path)).await?;
    // A loaded model may still read the former file, which must not be truncated.
    let _ = tokio::fs::remove_file(path).await;
    let mut file = tokio::fs::File::create(path).await?;
    for _ in 0..DOWNLOAD_BYTES_MAX / PART_BYTES {
        reserve::check(DiskWork::ModelDownload, path, part.len() as u64)?;
        file.write_all(&part).await?;
        let Some(body) = remaining else {
            file.flush().await?;
            return Ok(open_verified(path.to_owned(), Some(sha256)).await?);
        };
        (part, remaining) = body.read(PART_BYTES).await?;
    }
    Err("the file is too large".into())
}

/// Follows the hub's redirects to its storage, and returns the start of the body and the rest.
async fn request(url: &str) -> DownloadResult<(Vec<u8>, Option<RemainingBody>)> {
    let mut request = Request {
        method: Method::GET,
        url: Url::parse(url).map_err(|_| "HF_ENDPOINT is not a URL")?,
        headers: HeaderMap::new(),
        body: Vec::new(),
        timeout: PART_TIMEOUT,
        response_bytes_max: PART_BYTES,
    };
    let client = EgressClient::unrestricted();
    for _ in 0..=REDIRECTS_MAX {
        let (response, remaining) = client.send_streaming(&request).await?;
        if response.status.is_success() {
            return Ok((response.body, remaining));
        }
        let location = response.headers.get(LOCATION).filter(|_| response.status.is_redirection());
        let location = location.ok_or_else(|| format!("status {}", response.status))?;
        let target = request.url.join(location.to_str()?)?;
        if request.url.scheme() == "https" && target.scheme() != "https" {
            return Err("a redirect leaves HTTPS".into());
        }
        request.url = target;
    }
    Err("too many redirects".into())
}

#[expect(clippy::disallowed_methods, reason = "models are not used in the simulator")]
async fn open_verified(path: PathBuf, sha256: Option<&'static str>) -> io::Result<File> {
    let open = move || {
        let file = File::open(path)?;
        let Some(expected) = sha256 else { return Ok(file) };
        let (mut hash, mut part, mut offset) = (Context::new(&SHA256), vec![0; PART_BYTES], 0);
        while let length @ 1.. = file.read_at(&mut part, offset)? {
            hash.update(&part[..length]);
            offset += length as u64;
        }
        if hex::encode(hash.finish()) != expected {
            return Err(io::Error::other(format!("its SHA-256 does not match {expected}")));
        }
        Ok(file)
    };
    tokio::task::spawn_blocking(open).await?
}

pub(super) fn read_all(mut file: &File) -> Result<Vec<u8>, EmbedError> {
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes).map_err(no_model)?;
    Ok(bytes)
}
