//! PATCH operations (RFC 7644, section 3.5.2), with the variations that Entra ID and Okta send.

use std::collections::BTreeSet;

use api_http::error::ApiError;
use serde_json::{Map, Value, json};

use super::error::invalid;
use super::filter::{Filter, Operand, Target};
use super::schema::{self, Attribute, Kind, Schema};

/// The most changes in one request.
const OPERATIONS_MAX: usize = 1_000;
/// The most entries in a list other than a group's members.
const ENTRIES_MAX: usize = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Add,
    Replace,
    Remove,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Operation {
    pub(super) action: Action,
    pub(super) target: Target,
    /// Converted to the target's type. `None` is an empty value.
    pub(super) value: Option<Value>,
}

/// Parses a request into operations on one attribute each. Attributes that the schema lacks are
/// skipped, so that a provider's extra mappings cannot block a deactivation.
pub(super) fn parse(schema: Schema, body: &Value) -> Result<Vec<Operation>, ApiError> {
    let inputs = schema::member(body, "Operations").and_then(Value::as_array);
    let inputs = inputs.ok_or_else(|| invalid("invalidSyntax", "Operations must be an array."))?;
    let mut operations = Vec::new();
    for input in inputs {
        let name = schema::member(input, "op").and_then(Value::as_str).unwrap_or_default();
        let action = match name.to_ascii_lowercase().as_str() {
            "add" => Action::Add,
            "replace" => Action::Replace,
            "remove" => Action::Remove,
            _ => return Err(invalid("invalidSyntax", "op must be add, replace or remove.")),
        };
        let path = schema::member(input, "path").filter(|path| !path.is_null() && *path != "");
        match (path, schema::member(input, "value"), action) {
            (None, _, Action::Remove) => return Err(invalid("noTarget", "remove needs a path.")),
            (_, None, Action::Add | Action::Replace) => {
                return Err(invalid("invalidValue", "add and replace need a value."));
            }
            (Some(Value::String(path)), value, _) => {
                let Some(target) = target(schema, path)? else { continue };
                if is_read_only(&target) {
                    return Err(invalid("mutability", format!("{path} is read-only.")));
                }
                expand(&mut operations, action, target, value.unwrap_or(&Value::Null))?;
            }
            (Some(_), ..) => return Err(invalid("invalidPath", "path must be a string.")),
            (None, Some(Value::Object(values)), _) => {
                for (path, value) in values {
                    // Okta includes the id when it renames a group.
                    if let Some(target) = target(schema, path)?.filter(|t| !is_read_only(t)) {
                        expand(&mut operations, action, target, value)?;
                    }
                }
            }
            (None, ..) => {
                return Err(invalid("invalidValue", "Without a path, value must be an object."));
            }
        }
    }
    Ok(operations)
}

fn target(schema: Schema, path: &str) -> Result<Option<Target>, ApiError> {
    let target = Target::parse(schema, path);
    target.map_err(|error| invalid("invalidPath", format!("The path is invalid: {error}.")))
}

fn is_read_only(target: &Target) -> bool {
    target.path.iter().chain(&target.sub).any(|attribute| attribute.is_read_only)
}

/// Splits a change to a complex attribute into changes to the sub-attributes that it names.
fn expand(
    operations: &mut Vec<Operation>,
    mut action: Action,
    target: Target,
    input: &Value,
) -> Result<(), ApiError> {
    let Some(attribute) = target.sub.or(target.path.last().copied()) else { return Ok(()) };
    if let (Kind::Complex(_), Value::Object(values)) = (attribute.kind, input)
        && !attribute.is_list
        && action != Action::Remove
    {
        for (name, input) in values {
            let Some(sub) = attribute.children().find(name) else { continue };
            let path = [target.path.clone(), vec![sub]].concat();
            expand(operations, action, Target { path, filter: None, sub: None }, input)?;
        }
        return Ok(());
    }
    let is_whole_list = attribute.is_list && target.filter.is_none();
    let value = match (action, is_whole_list) {
        (_, true) => attribute.convert(input)?,
        (Action::Remove, false) => None,
        _ if attribute.is_list => attribute.convert_one(input)?,
        _ => attribute.convert(input)?,
    };
    match (action, &value) {
        // Adding no entries, or removing none, changes nothing.
        (Action::Add, None) if attribute.is_list => return Ok(()),
        (Action::Remove, None) if is_whole_list && !input.is_null() => return Ok(()),
        (_, None) => action = Action::Remove,
        _ => {}
    }
    if action == Action::Remove && attribute.is_key {
        return Err(invalid("mutability", format!("{} cannot be removed.", attribute.name)));
    }
    if operations.len() >= OPERATIONS_MAX {
        let message = format!("A request may have at most {OPERATIONS_MAX} operations.");
        return Err(invalid("tooMany", message));
    }
    operations.push(Operation { action, target, value });
    Ok(())
}

impl Operation {
    /// Changes a resource. [`Schema::convert`] then removes what has become empty.
    pub(super) fn apply(&self, resource: &mut Value) -> Result<(), ApiError> {
        let Some(attribute) = self.target.path.last() else { return Ok(()) };
        let path = self.target.path.iter();
        let slot = path.fold(resource, |parent, attribute| &mut parent[attribute.name]);
        if !attribute.is_list {
            *slot = self.value.clone().unwrap_or_default();
            return Ok(());
        }
        let mut entries = if let Value::Array(entries) = slot.take() { entries } else { vec![] };
        let was_primary = entries.iter().position(is_primary);
        if self.target.filter.is_some() || self.target.sub.is_some() {
            self.change_entries(&mut entries)?;
        } else {
            self.change_list(&mut entries);
        }
        if entries.iter().filter(|entry| is_primary(entry)).count() > 1
            && let Some(entry) = was_primary.and_then(|old| entries.get_mut(old))
        {
            entry["primary"] = false.into();
        }
        check_length(attribute, entries.len())?;
        *slot = entries.into();
        Ok(())
    }

    /// Returns the entries that an operation on a whole list names.
    pub(super) fn entries(&self) -> &[Value] {
        self.value.as_ref().and_then(Value::as_array).map_or(&[], Vec::as_slice)
    }

    fn change_list(&self, entries: &mut Vec<Value>) {
        match self.action {
            Action::Replace => *entries = self.entries().to_vec(),
            Action::Add => {
                let mut known: BTreeSet<String> = entries.iter().map(Value::to_string).collect();
                let new = self.entries().iter().filter(|entry| known.insert(entry.to_string()));
                entries.extend(new.cloned());
            }
            // Entra ID names the entries to remove in the value instead of in a filter.
            Action::Remove if self.value.is_some() => {
                let named = self.entries().iter().filter_map(|entry| entry["value"].as_str());
                let named: BTreeSet<&str> = named.collect();
                entries.retain(|entry| entry["value"].as_str().is_none_or(|v| !named.contains(v)));
            }
            Action::Remove => entries.clear(),
        }
    }

    fn change_entries(&self, entries: &mut Vec<Value>) -> Result<(), ApiError> {
        let filter = self.target.filter.as_ref();
        let is_selected = |entry: &Value| filter.is_none_or(|filter| filter.matches(entry));
        if self.action == Action::Remove && self.target.sub.is_none() {
            entries.retain(|entry| !is_selected(entry));
            return Ok(());
        }
        // Entra ID sets `emails[type eq "work"].value` whether or not there is such an entry.
        if self.action != Action::Remove && !entries.iter().any(is_selected) {
            let entry = Some(filter.map_or_else(|| json!({}), entry_for)).filter(is_selected);
            let missing = || invalid("noTarget", "No entry matches the path's filter.");
            entries.push(entry.ok_or_else(missing)?);
        }
        for entry in entries.iter_mut().filter(|entry| is_selected(entry)) {
            match (self.target.sub, &self.value) {
                (Some(sub), value) => entry[sub.name] = value.clone().unwrap_or_default(),
                (None, Some(Value::Object(values))) => {
                    values.iter().for_each(|(name, value)| entry[name] = value.clone());
                }
                (None, _) => {}
            }
        }
        Ok(())
    }
}

fn is_primary(entry: &Value) -> bool {
    entry["primary"] == true
}

fn check_length(list: &Attribute, length: usize) -> Result<(), ApiError> {
    if length > ENTRIES_MAX && list.name != "members" {
        let message = format!("{} may have at most {ENTRIES_MAX} entries.", list.name);
        return Err(invalid("invalidValue", message));
    }
    Ok(())
}

/// Returns an entry with the values that a filter requires.
fn entry_for(filter: &Filter) -> Value {
    let values = filter.equalities().into_iter().filter_map(|(name, operand)| match operand {
        Operand::Text(text) => Some((name.to_owned(), json!(text))),
        Operand::Boolean(flag) => Some((name.to_owned(), json!(flag))),
        Operand::Time(_) => None,
    });
    Value::Object(values.collect::<Map<_, _>>())
}
