//! Parses a preset. A wrong value costs only its own setting, so that one file can serve several
//! releases.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use api_language::{Language, Message, message};
use bytesize::ByteSize;
use toml::{Spanned, Value};
use url::Url;

use crate::account::{LIMIT_MIN, address};
use crate::preset::Preset;

const PROBLEMS_MAX: usize = 5;
const TEXT_BYTES_MAX: usize = 2_048;

/// The error says what is wrong with the value.
type Parsed<T> = Result<T, &'static str>;

pub(super) fn parse(bytes: &[u8], path: &str, home: Option<&Path>) -> Preset {
    // A byte order mark selects UTF-16. Invalid bytes are harmless in a comment.
    let text = encoding_rs::UTF_8.decode(bytes).0.replace("\r\n", "\n").replace('\r', "\n");
    let line_at = |offset| text.bytes().take(offset).filter(|byte| *byte == b'\n').count() + 1;
    let mut preset = Preset::default();
    let mut entries = match toml::from_str::<BTreeMap<Spanned<String>, Value>>(&text) {
        Ok(entries) => Vec::from_iter(entries),
        Err(error) => {
            let (line, error) = (line_at(error.span().unwrap_or_default().start), error.message());
            preset.problems.push(message!(
                "the preset file {path} is ignored, because line {line} is not valid TOML: \
                 {error}",
                path,
                line,
                error
            ));
            return preset;
        }
    };
    entries.sort_by_key(|(key, _)| key.span().start);
    let has_server = entries.iter().any(|(key, _)| key.get_ref() == "server");
    for (key, value) in entries {
        let result = match key.get_ref().as_str() {
            "certificate" if !has_server => Err("a certificate needs the setting server"),
            name => set(&mut preset, name, &value, home),
        };
        if let Err(reason) = result
            && preset.problems.len() < PROBLEMS_MAX
        {
            let line = line_at(key.span().start);
            let problem = message!(
                "line {line} of the preset file {path} is ignored: {reason}",
                line,
                path,
                reason = Message::from(reason)
            );
            preset.problems.push(problem);
        }
    }
    preset
}

fn set(preset: &mut Preset, name: &str, value: &Value, home: Option<&Path>) -> Parsed<()> {
    let switch = || value.as_bool().ok_or("write true or false, without quotes");
    match name {
        "server" => preset.server = Some(server(value)?),
        "certificate" => preset.certificate = Some(certificate(value)?),
        "download_url" => preset.download_url = Some(download_url(value)?),
        "language" => preset.language = Some(language(value)?),
        "start_at_login" => preset.start_at_login = Some(switch()?),
        "notifications" => preset.notifications = Some(switch()?),
        "upload_limit" => preset.upload_bytes_per_second = Some(limit(value)?),
        "download_limit" => preset.download_bytes_per_second = Some(limit(value)?),
        "folder" => preset.folder = Some(folder(value, home)?),
        "add_new_shares" => preset.add_new_shares = Some(switch()?),
        "ask_above" => preset.ask_above_bytes = Some(size(value)?),
        _ => return Err("this version has no such setting"),
    }
    Ok(())
}

/// Control characters come from a Windows path in double quotes, such as `"D:\temp"`.
fn text(value: &Value) -> Option<&str> {
    let is_damaged = |c: char| c.is_control() || c == char::REPLACEMENT_CHARACTER;
    let text = value.as_str().filter(|text| !text.contains(is_damaged));
    text.filter(|text| text.len() <= TEXT_BYTES_MAX).map(str::trim)
}

/// In `https://drive.example.com@example.net`, the host is not what it seems to be.
fn web_url(text: &str) -> Option<Url> {
    let url = Url::parse(text).ok()?;
    let has_user = !url.username().is_empty() || url.password().is_some();
    (matches!(url.scheme(), "http" | "https") && !has_user).then_some(url)
}

fn server(value: &Value) -> Parsed<String> {
    let is_valid = |text: &&str| address::parse(text).is_ok_and(|it| web_url(&it.base).is_some());
    text(value).filter(is_valid).map(str::to_owned).ok_or("this is not a server address")
}

fn download_url(value: &Value) -> Parsed<String> {
    text(value).and_then(web_url).map(String::from).ok_or("write a URL that starts with https://")
}

fn certificate(value: &Value) -> Parsed<String> {
    let lines = value.as_str().unwrap_or_default().lines();
    let pem: String = lines.flat_map(|line| [line.trim(), "\n"]).collect();
    if pem.contains("PRIVATE KEY") {
        return Err("it contains a private key, which every user can read here");
    }
    let is_valid = api_client::has_certificate(pem.as_bytes());
    is_valid.then_some(pem).ok_or("paste the certificate's PEM text between triple quotes")
}

fn language(value: &Value) -> Parsed<Language> {
    let language = text(value).and_then(|tag| Language::from_tag(&tag.replace('_', "-")));
    language.ok_or("the languages are en, de, es, fr and nl")
}

/// Only zero may lack a unit: in `500`, the administrator hardly means bytes.
fn size(value: &Value) -> Parsed<u64> {
    if value.as_integer() == Some(0) || value.as_str() == Some("0") {
        return Ok(0);
    }
    let text = text(value).filter(|text| text.ends_with(char::is_alphabetic));
    let size = text.and_then(|text| text.parse::<ByteSize>().ok());
    size.map(|size| size.0).ok_or("write a size with a unit, such as '2 MB'")
}

fn limit(value: &Value) -> Parsed<u64> {
    match size(value)? {
        1..LIMIT_MIN => Err("the limit is too low; write 0 for no limit"),
        bytes => Ok(bytes),
    }
}

fn folder(value: &Value, home: Option<&Path>) -> Parsed<PathBuf> {
    let path = text(value).and_then(|text| match text.split_once(['/', '\\']) {
        Some(("~", below)) => {
            let names = below.split(['/', '\\']).filter(|name| !name.is_empty());
            Some(names.fold(home?.to_owned(), |path, name| path.join(name)))
        }
        _ => Some(PathBuf::from(text)),
    });
    path.filter(|path| path.is_absolute() && Some(path.as_path()) != home)
        .ok_or("write a full path in single quotes, such as '~/ScaiDrive'")
}
