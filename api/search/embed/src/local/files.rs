//! Where a local model's files come from: the operator's folder, or a download that is cached.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use api_egress::header::HeaderMap;
use api_egress::{EgressClient, Method, Request, Url};
use api_search_types::{DEFAULT_MODEL, EmbedError};

use super::no_model;
use crate::hosted::sha256_hex;

/// The default model's repository and revision on the hub.
const REPOSITORY: &str = "Xenova/all-MiniLM-L6-v2/resolve/751bff37182d3f1213fa05d7196b954e230abad9";
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(600);
const DOWNLOAD_BYTES_MAX: usize = 32 << 20;

/// One file of a model.
struct ModelFile {
    /// The accepted paths in a model's folder. The first is the path on the hub.
    paths: &'static [&'static str],
    /// Its hash in the default model. It guarantees that all nodes compute comparable vectors.
    sha256: &'static str,
}

const WEIGHTS: ModelFile = ModelFile {
    paths: &["onnx/model_quantized.onnx", "model_quantized.onnx", "onnx/model.onnx", "model.onnx"],
    sha256: "afdb6f1a0e45b715d0bb9b11772f032c399babd23bfc31fed1c170afc848bdb1",
};
const TOKENIZER: ModelFile = ModelFile {
    paths: &["tokenizer.json"],
    sha256: "da0e79933b9ed51798a3ae27893d3c5fa4a201126cef75586296df9b4d2c62a0",
};

/// Returns the hub's address. `HF_ENDPOINT` names a mirror, as it does for Hugging Face's clients.
pub(crate) fn hub_url() -> String {
    let mirror = std::env::var("HF_ENDPOINT").ok().filter(|url| !url.is_empty());
    mirror.unwrap_or_else(|| "https://huggingface.co".to_owned())
}

pub(super) struct ModelSource {
    pub(super) model_dir: Option<PathBuf>,
    pub(super) cache_dir: PathBuf,
    pub(super) hub: String,
}

impl ModelSource {
    /// Returns the weights and the tokenizer.
    pub(super) async fn read(&self, name: &str) -> Result<(Vec<u8>, Vec<u8>), EmbedError> {
        Ok((self.read_file(name, &WEIGHTS).await?, self.read_file(name, &TOKENIZER).await?))
    }

    async fn read_file(&self, name: &str, file: &ModelFile) -> Result<Vec<u8>, EmbedError> {
        let is_default = name == DEFAULT_MODEL;
        let (path, sha256) = (file.paths[0], file.sha256);
        let Some(root) = &self.model_dir else {
            if !is_default {
                return Err(no_model(format!(
                    "{name} needs a folder in the setting search.model_dir"
                )));
            }
            return self.read_cached(file).await;
        };
        let folders = [root.join(name)].into_iter().chain(is_default.then(|| root.clone()));
        for folder in folders {
            for candidate in file.paths {
                match tokio::fs::read(folder.join(candidate)).await {
                    Ok(bytes) if !is_default || sha256_hex(&bytes) == sha256 => return Ok(bytes),
                    Ok(_) => {
                        return Err(no_model(format!(
                            "{candidate} in search.model_dir is not {path} of {name}, whose \
                             SHA-256 is {sha256}"
                        )));
                    }
                    Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                    Err(error) => {
                        return Err(no_model(format!("cannot read {candidate}: {error}")));
                    }
                }
            }
        }
        Err(no_model(format!("the folder in search.model_dir has no {path} for {name}")))
    }

    /// A cached file that is incomplete or corrupt is downloaded again.
    async fn read_cached(&self, file: &ModelFile) -> Result<Vec<u8>, EmbedError> {
        let path = self.cache_dir.join(DEFAULT_MODEL).join(file.paths[0]);
        if let Ok(bytes) = tokio::fs::read(&path).await
            && sha256_hex(&bytes) == file.sha256
        {
            return Ok(bytes);
        }
        let bytes = self.download(file).await.map_err(|cause| {
            no_model(format!(
                "cannot download {} ({cause}); without internet access, put the model in a folder \
                 and set search.model_dir",
                file.paths[0],
            ))
        })?;
        if let Err(error) = store(&path, &bytes).await {
            tracing::warn!(%error, path = %path.display(), "cannot cache the embedding model");
        }
        Ok(bytes)
    }

    async fn download(&self, file: &ModelFile) -> Result<Vec<u8>, String> {
        let url = format!("{}/{REPOSITORY}/{}", self.hub.trim_end_matches('/'), file.paths[0]);
        tracing::info!(file = file.paths[0], "downloading the embedding model");
        let request = Request {
            method: Method::GET,
            url: Url::parse(&url).map_err(|_| "HF_ENDPOINT is not a URL")?,
            headers: HeaderMap::new(),
            body: Vec::new(),
            timeout: DOWNLOAD_TIMEOUT,
            response_bytes_max: DOWNLOAD_BYTES_MAX,
        };
        let response = EgressClient::unrestricted().send(request).await;
        let response = response.map_err(|error| error.to_string())?;
        if !response.status.is_success() {
            return Err(format!("status {}", response.status));
        }
        if sha256_hex(&response.body) != file.sha256 {
            return Err("its SHA-256 does not match".to_owned());
        }
        Ok(response.body)
    }
}

async fn store(path: &Path, bytes: &[u8]) -> io::Result<()> {
    tokio::fs::create_dir_all(path.parent().unwrap_or(path)).await?;
    tokio::fs::write(path, bytes).await
}
