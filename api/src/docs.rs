//! The API reference at `/api/docs`: the OpenAPI document rendered as one page without scripts.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Write};
use std::sync::LazyLock;

use axum::response::Response;
use http::StatusCode;
use serde_json::Value;

use crate::page::{self, Escaped};

/// `GET /api/docs`.
pub(crate) async fn page() -> Response {
    static BODY: LazyLock<String> = LazyLock::new(|| {
        let document = serde_json::to_value(crate::router::document()).expect("plain data");
        let mut body = String::new();
        write_page(&mut body, &document).expect("writing to a string cannot fail");
        body
    });
    page::page(StatusCode::OK, "ScaiDrive API", &BODY, "")
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn entries(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

fn elements(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Text in which backticks mark code.
struct Inline<'a>(&'a str);

impl Display for Inline<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.split('`').enumerate().try_for_each(|(index, part)| match index % 2 {
            0 => Escaped(part).fmt(f),
            _ => write!(f, "<code>{}</code>", Escaped(part)),
        })
    }
}

/// Renders the Markdown that descriptions use: headings, paragraphs and fenced code.
fn write_markdown(out: &mut String, markdown: &str) -> fmt::Result {
    for (index, part) in markdown.split("```").enumerate() {
        if index % 2 == 1 {
            let code = part.split_once('\n').map_or(part, |(_language, code)| code);
            write!(out, "<pre>{}</pre>", Escaped(code))?;
            continue;
        }
        for block in part.split("\n\n").map(str::trim).filter(|block| !block.is_empty()) {
            match block.strip_prefix("## ") {
                Some(heading) => write!(out, "<h2>{}</h2>", Escaped(heading))?,
                None => write!(out, "<p>{}</p>", Inline(block))?,
            }
        }
    }
    Ok(())
}

fn write_page(out: &mut String, document: &Value) -> fmt::Result {
    let mut by_tag: BTreeMap<&str, String> = BTreeMap::new();
    for (path, item) in entries(&document["paths"]) {
        for method in ["get", "post", "put", "patch", "delete"] {
            let Some(operation) = item.get(method) else { continue };
            let section = by_tag.entry(text(&operation["tags"][0])).or_default();
            write_operation(section, &method.to_uppercase(), path, operation)?;
        }
    }
    write!(out, "<main><h1>ScaiDrive API</h1><nav>")?;
    for tag in by_tag.keys().map(|tag| Escaped(tag)) {
        write!(out, "<a href=\"#tag-{tag}\">{tag}</a> · ")?;
    }
    write!(out, "<a href=\"#schemas\">schemas</a> · ")?;
    write!(out, "<a href=\"/api/v1/openapi.json\">openapi.json</a></nav>")?;
    write_markdown(out, text(&document["info"]["description"]))?;
    for (tag, section) in by_tag {
        write!(out, "<h2 id=\"tag-{0}\">Endpoints: {0}</h2>{section}", Escaped(tag))?;
    }
    write!(out, "<h2 id=\"schemas\">Schemas</h2>")?;
    for (name, schema) in entries(&document["components"]["schemas"]) {
        write!(out, "<h3 id=\"{0}\">{0}</h3>", Escaped(name))?;
        write_markdown(out, text(&schema["description"]))?;
        write_schema(out, schema)?;
    }
    write!(out, "</main>")
}

fn write_operation(out: &mut String, method: &str, path: &str, operation: &Value) -> fmt::Result {
    let (path, summary) = (Escaped(path), Inline(text(&operation["summary"])));
    write!(out, "<details><summary><b>{method}</b> <code>{path}</code> {summary}</summary>")?;
    write_markdown(out, text(&operation["description"]))?;
    write!(out, "<table>")?;
    for parameter in elements(&operation["parameters"]) {
        let label = format!("{} `{}`", text(&parameter["in"]), text(&parameter["name"]));
        let kind = type_of(&parameter["schema"]);
        write_row(out, &label, &kind, parameter["required"] == true, parameter)?;
    }
    let body = &operation["requestBody"];
    for (media_type, content) in entries(&body["content"]) {
        let (label, kind) = (format!("body `{media_type}`"), type_of(&content["schema"]));
        write_row(out, &label, &kind, body["required"] == true, body)?;
    }
    // The shared error response is a reference, and is described once in the introduction.
    let responses = entries(&operation["responses"]);
    for (status, response) in responses.filter(|(_, response)| response["$ref"].is_null()) {
        let content = entries(&response["content"]).next();
        let kind = content.map(|(_, content)| type_of(&content["schema"])).unwrap_or_default();
        write_row(out, &format!("response `{status}`"), &kind, false, response)?;
    }
    write!(out, "</table></details>")
}

/// Writes a table row. `kind` is HTML.
fn write_row(
    out: &mut String,
    label: &str,
    kind: &str,
    is_required: bool,
    described: &Value,
) -> fmt::Result {
    let required = if is_required { ", required" } else { "" };
    // An optional reference carries its description inside `oneOf`.
    let candidates = std::iter::once(described).chain(elements(&described["oneOf"]));
    let description = candidates.filter_map(|value| value["description"].as_str()).next();
    let description = Inline(description.unwrap_or_default());
    write!(out, "<tr><td>{}<td>{kind}{required}<td>{description}", Inline(label))
}

fn write_schema(out: &mut String, schema: &Value) -> fmt::Result {
    if schema["properties"].is_object() {
        write!(out, "<table>")?;
        for (name, field) in entries(&schema["properties"]) {
            let is_required = elements(&schema["required"]).any(|required| text(required) == name);
            write_row(out, &format!("`{name}`"), &type_of(field), is_required, field)?;
        }
        return write!(out, "</table>");
    }
    for (key, heading) in [("oneOf", "One of:"), ("allOf", "All fields of:")] {
        if schema[key].is_array() {
            write!(out, "<p>{heading}</p><ul>")?;
            for part in elements(&schema[key]) {
                write!(out, "<li>")?;
                write_schema(out, part)?;
            }
            return write!(out, "</ul>");
        }
    }
    write!(out, "<p>{}</p>", type_of(schema))
}

/// Returns a short HTML description of a schema's type, with links to named schemas.
fn type_of(schema: &Value) -> String {
    if let Some((_, name)) = text(&schema["$ref"]).rsplit_once('/') {
        return format!("<a href=\"#{0}\">{0}</a>", Escaped(name));
    }
    let alternatives: Vec<String> = if schema["enum"].is_array() {
        let code = |value: &Value| format!("<code>{}</code>", Escaped(text(value)));
        elements(&schema["enum"]).map(code).collect()
    } else if schema["oneOf"].is_array() {
        elements(&schema["oneOf"]).map(type_of).collect()
    } else {
        let names = elements(&schema["type"]).map(text).chain(schema["type"].as_str());
        let describe = |name: &str| match name {
            "array" => format!("array of {}", type_of(&schema["items"])),
            name => Escaped(name).to_string(),
        };
        names.map(describe).collect()
    };
    alternatives.join(" or ")
}
