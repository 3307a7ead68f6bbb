//! Requests that address an item of the drive.

use axum::response::IntoResponse;
use serde_json::{Value, json};

use super::drive::{ROOT, TIME};
use super::http::{Call, Failure, NAME_TAKEN, NOT_FOUND, Outcome, reply, status};
use super::service::Service;
use super::split;
use super::transfer::Destination;

pub(super) const CONFLICT_BEHAVIOR: &str = "@microsoft.graph.conflictBehavior";

/// Splits `root` or `items/{id}`, then an optional `:/{path}:`, then an optional `/{action}`.
fn parse_address(address: &str) -> Option<(&str, &str, &str)> {
    let address =
        address.strip_prefix("items/").or(address.starts_with("root").then_some(address))?;
    let (id, rest) = address.split_at(address.find([':', '/']).unwrap_or(address.len()));
    let (path, action) = match rest.strip_prefix(":/") {
        Some(rest) => rest.split_once(':').unwrap_or((rest, "")),
        None => ("", rest),
    };
    Some((if id == "root" { ROOT } else { id }, path, action.trim_start_matches('/')))
}

fn check_name(name: &str) -> Result<(), Failure> {
    let is_forbidden = name.is_empty()
        || name.contains(|c| r#""*:<>?/\|"#.contains(c))
        || name.trim() != name
        || name.starts_with("~$")
        || name.contains("_vti_");
    if is_forbidden { Err(Failure::Violation(400, "the name is not allowed")) } else { Ok(()) }
}

impl Service {
    pub(super) fn item(&mut self, call: &Call, address: &str) -> Outcome {
        // Delta links are opaque, and need not repeat the first request's path.
        if call.method == "GET" && address == "delta" {
            return self.delta(call);
        }
        let unknown = Failure::Violation(400, "there is no such request");
        let Some((start, path, action)) = parse_address(address) else { return Err(unknown) };
        let action: Vec<&str> = action.split('/').collect();
        match (call.method.as_str(), action.as_slice()) {
            ("PUT", ["content"]) if call.body.len() > 250_000_000 => {
                return Err(Failure::Violation(413, "a single request takes up to 250 MB"));
            }
            ("PUT", ["content"]) => {
                let replaces = call.parameter(CONFLICT_BEHAVIOR).is_none_or(|b| b == "replace");
                let destination = self.destination(call, start, path, replaces)?;
                return self.commit(&destination, call.body.to_vec());
            }
            ("POST", ["createUploadSession"]) => {
                let item = &call.json()["item"];
                let replaces = item[CONFLICT_BEHAVIOR] == "replace";
                let mut destination = self.destination(call, start, path, replaces)?;
                let modified = item["fileSystemInfo"]["lastModifiedDateTime"].as_str();
                destination.modified = modified.map(str::to_owned);
                return self.create_session(destination, call.json()["deferCommit"] == true);
            }
            _ => {}
        }
        let id = self.drive.find(start, path).ok_or(NOT_FOUND)?;
        let version_count = self.drive.items[&id].versions.len();
        match (call.method.as_str(), action.as_slice()) {
            ("GET", [""]) => Ok(reply(200, self.drive.resource(&id))),
            ("GET", ["delta"]) if id == ROOT => self.delta(call),
            ("GET", ["children"]) => {
                let children = self.drive.children(&id).map(|id| self.drive.resource(id));
                Ok(self.page(call, &children.collect::<Vec<_>>()))
            }
            ("GET", ["permissions"]) => Ok(self.page(call, &self.permissions(&id))),
            ("GET", ["versions"]) => Ok(self.page(call, &self.versions(&id))),
            ("GET", ["content"]) => self.content(call, &id, version_count),
            ("GET", ["versions", version, "content"]) => {
                let number = version.strip_suffix(".0").and_then(|text| text.parse().ok());
                if number == Some(version_count) {
                    return Err(Failure::Violation(400, "the current version has no such URL"));
                }
                self.content(call, &id, number.ok_or(NOT_FOUND)?)
            }
            ("POST", ["versions", version, "restoreVersion"]) => self.restore(&id, version),
            ("POST", ["children"]) => self.create_folder(&id, &call.json()),
            ("PATCH", [""]) => self.rename(call, &id),
            ("DELETE", [""]) => {
                self.check_changeable(call, &id)?;
                self.drive.delete(&id);
                Ok(status(204).into_response())
            }
            _ => Err(unknown),
        }
    }

    /// Graph accepts a change without `If-Match`, but such a change can overwrite a user's edit.
    fn check_changeable(&self, call: &Call, id: &str) -> Result<(), Failure> {
        match call.header("if-match") {
            None => Err(Failure::Violation(428, "a change needs If-Match")),
            Some(tag) if tag != self.drive.etag(id) => Err(Failure::Error(412, "resourceModified")),
            _ if self.drive.items[id].is_checked_out => Err(Failure::Error(423, "resourceLocked")),
            _ => Ok(()),
        }
    }

    fn destination(
        &self,
        call: &Call,
        start: &str,
        path: &str,
        replaces: bool,
    ) -> Result<Destination, Failure> {
        let (parent, name) = match self.drive.find(start, path) {
            Some(id) if !replaces || self.drive.is_folder(&id) => return Err(NAME_TAKEN),
            Some(id) => {
                self.check_changeable(call, &id)?;
                let item = &self.drive.items[&id];
                (item.parent.clone(), item.name.as_str())
            }
            None => (self.drive.find(start, split(path).0), split(path).1),
        };
        let parent = parent.filter(|id| self.drive.is_folder(id)).ok_or(NOT_FOUND)?;
        check_name(name)?;
        Ok(Destination { parent, name: name.to_owned(), replaces, modified: None })
    }

    fn create_folder(&mut self, parent: &str, body: &Value) -> Outcome {
        let name = body["name"].as_str().unwrap_or_default();
        check_name(name)?;
        if !body["folder"].is_object() || !self.drive.is_folder(parent) {
            return Err(Failure::Violation(400, "only a folder in a folder can be created"));
        }
        if self.drive.find(parent, name).is_some() {
            return Err(NAME_TAKEN);
        }
        let id = self.drive.child(parent, name);
        Ok(reply(201, self.drive.resource(&id)))
    }

    fn rename(&mut self, call: &Call, id: &str) -> Outcome {
        self.check_changeable(call, id)?;
        let (body, item) = (call.json(), &self.drive.items[id]);
        let name = body["name"].as_str().unwrap_or(&item.name).to_owned();
        let parent = body["parentReference"]["id"].as_str().or(item.parent.as_deref());
        let parent = parent.filter(|id| self.drive.is_folder(id)).ok_or(NOT_FOUND)?.to_owned();
        check_name(&name)?;
        if self.drive.lineage(&parent).any(|above| above == id) {
            return Err(Failure::Error(400, "invalidRequest"));
        }
        if self.drive.find(&parent, &name).is_some_and(|other| other != id) {
            return Err(NAME_TAKEN);
        }
        self.drive.place(id, &parent, &name);
        Ok(reply(200, self.drive.resource(id)))
    }

    /// Adds a version with the content of an earlier one.
    fn restore(&mut self, id: &str, version: &str) -> Outcome {
        let item = &self.drive.items[id];
        let number = version.strip_suffix(".0").and_then(|text| text.parse::<usize>().ok());
        let content = number.and_then(|number| item.versions.get(number.checked_sub(1)?));
        let (content, parent) = content.cloned().zip(item.parent.clone()).ok_or(NOT_FOUND)?;
        let name = item.name.clone();
        self.drive.save(&parent, &name, content, None);
        Ok(status(204).into_response())
    }

    /// SharePoint does not say which permissions are inherited.
    fn permissions(&self, id: &str) -> Vec<Value> {
        let own = |id: &str| self.drive.items[id].permissions.clone();
        self.drive.lineage(id).find_map(own).unwrap_or_default()
    }

    /// Newest first, with the current version.
    fn versions(&self, id: &str) -> Vec<Value> {
        let version = |(index, content): (usize, &Vec<u8>)| {
            let id = format!("{}.0", index + 1);
            json!({ "id": id, "size": content.len(), "lastModifiedDateTime": TIME })
        };
        self.drive.items[id].versions.iter().enumerate().rev().map(version).collect()
    }
}
