//! The `attributes` and `excludedAttributes` parameters (RFC 7644, section 3.9).

use serde_json::Value;

use super::schema::{Attribute, AttributePath, Schema};

/// Which attributes a response contains.
#[derive(Debug, Clone)]
pub(super) struct Projection {
    schema: Schema,
    /// `None` selects all.
    included: Option<Vec<AttributePath>>,
    excluded: Vec<AttributePath>,
}

impl Projection {
    /// Takes comma-separated lists, and ignores unknown names.
    pub(super) fn new(schema: Schema, included: &str, excluded: &str) -> Self {
        let paths = |names: &str| {
            let mut paths: Vec<AttributePath> = Vec::new();
            for path in names.split(',').filter_map(|name| schema.resolve(name.trim())) {
                if !paths.contains(&path) {
                    paths.push(path);
                }
            }
            paths
        };
        let included = (!included.trim().is_empty()).then(|| paths(included));
        Self { schema, included, excluded: paths(excluded) }
    }

    /// Returns whether the request named attributes to include or exclude.
    pub(super) fn is_explicit(&self) -> bool {
        self.included.is_some() || !self.excluded.is_empty()
    }

    /// Returns whether any part of a top-level attribute is selected.
    pub(super) fn includes(&self, name: &str) -> bool {
        let starts = |path: &AttributePath| path[0].name == name;
        self.included.as_ref().is_none_or(|paths| paths.iter().any(starts))
            && !self.excluded.iter().any(|path| path.len() == 1 && starts(path))
    }

    /// Removes what is not selected, and adds `schemas`. The id is always returned.
    pub(super) fn apply(&self, mut resource: Value) -> Value {
        let id = resource["id"].clone();
        if let Some(included) = &self.included {
            select(&mut resource, &included.iter().map(Vec::as_slice).collect::<Vec<_>>(), true);
        }
        select(&mut resource, &self.excluded.iter().map(Vec::as_slice).collect::<Vec<_>>(), false);
        let extensions =
            self.schema.attributes.iter().filter(|attribute| {
                attribute.is_extension() && resource.get(attribute.name).is_some()
            });
        let urns = std::iter::once(self.schema.urn).chain(extensions.map(|ext| ext.name));
        let urns: Value = urns.collect();
        (resource["schemas"], resource["id"]) = (urns, id);
        resource
    }
}

/// Keeps only the values at `paths`, or only the others.
fn select(value: &mut Value, paths: &[&[&Attribute]], keep: bool) {
    match value {
        Value::Array(entries) => entries.iter_mut().for_each(|entry| select(entry, paths, keep)),
        Value::Object(members) => members.retain(|name, member| {
            let below: Vec<&[&Attribute]> = paths
                .iter()
                .filter_map(|path| path.split_first().filter(|(first, _)| first.name == name))
                .map(|(_, rest)| rest)
                .collect();
            if below.is_empty() {
                return !keep;
            }
            if below.iter().any(|rest| rest.is_empty()) {
                return keep;
            }
            select(member, &below, keep);
            member.as_object().is_none_or(|members| !members.is_empty())
        }),
        _ => {}
    }
}
