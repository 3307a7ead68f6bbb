//! Legal holds, their items and their exports.

use node_base::{ExportId, HoldItemId, LegalHoldId, TenantId};
use raft_meta::query::compliance::export::require_active;
use raft_meta::query::compliance::{pattern, subject_name};
use raft_schema::outcome::{Noun, Refusal};
use raft_schema::table::compliance::{
    Binding, Export, ExportContents, Exports, HoldItem, HoldItems, LegalHold, LegalHolds, RuleId,
    Subject,
};
use raft_schema::{field, table};

use super::{binding, record};
use crate::rules::{Step, Stop, audit, authorize};

/// Holds and exports of a tenant, and items of a hold.
const HOLDS_MAX: usize = 1_000;
const EXPORTS_MAX: usize = 1_000;
const ITEMS_MAX: usize = 1_000;

type HoldKey = (TenantId, LegalHoldId);

fn load(step: &Step<'_>, key: HoldKey) -> Result<LegalHold, Stop> {
    let row = table::get::<LegalHolds>(step.reader(), &key)?;
    Ok(row.ok_or(Refusal::NotFound(Noun::LegalHold))?)
}

fn load_if_match(step: &Step<'_>, key: HoldKey) -> Result<LegalHold, Stop> {
    let row = load(step, key)?;
    authorize::require_row::<LegalHolds>(step, &row)?;
    Ok(row)
}

fn save(step: &mut Step<'_>, key: HoldKey, row: LegalHold) -> Result<(), Stop> {
    field::display_name("name", &row.name)?;
    field::description("description", &row.description)?;
    Ok(table::put::<LegalHolds>(step.tables, &key, &LegalHold { updated_at: step.now, ..row })?)
}

pub(super) fn create(
    step: &mut Step<'_>,
    name: &str,
    description: &str,
) -> Result<LegalHoldId, Stop> {
    let (tenant, user) = step.who()?;
    if table::some::<LegalHolds>(step.reader(), &(tenant,), HOLDS_MAX)?.len() == HOLDS_MAX {
        let rule =
            format!("a tenant can have {HOLDS_MAX} legal holds; delete a released one first");
        return Err(field::rule("name", &rule).into());
    }
    let id: LegalHoldId = step.new_id();
    let row = LegalHold {
        name: name.to_owned(),
        description: description.to_owned(),
        created_by: user,
        created_at: step.now,
        updated_at: step.now,
        released: None,
    };
    save(step, (tenant, id), row)?;
    record(step, tenant, ("legal_hold.created", false), id, vec![("name", name.to_owned())])?;
    Ok(id)
}

pub(super) fn update(
    step: &mut Step<'_>,
    key: HoldKey,
    name: Option<&str>,
    description: Option<&str>,
) -> Result<(), Stop> {
    let old = load_if_match(step, key)?;
    let name = name.unwrap_or(&old.name).to_owned();
    let description = description.unwrap_or(&old.description).to_owned();
    let row = LegalHold { name: name.clone(), description, ..old };
    let payload = audit::with_changes(step, vec![("name", name)], Some(&old), Some(&row))?;
    save(step, key, row)?;
    record(step, key.0, ("legal_hold.updated", false), key.1, payload)
}

pub(super) fn release(step: &mut Step<'_>, key: HoldKey) -> Result<(), Stop> {
    let old = load_if_match(step, key)?;
    if old.released.is_some() {
        return Ok(());
    }
    let (tenant, user) = step.who()?;
    for (_, hold, item) in table::some::<HoldItems>(step.reader(), &key, ITEMS_MAX)? {
        binding::retire(step, (tenant, RuleId::Hold(hold, item)))?;
    }
    let (name, released) = (old.name.clone(), Some((step.now, user)));
    save(step, key, LegalHold { released, ..old })?;
    record(step, tenant, ("legal_hold.released", true), key.1, vec![("name", name)])
}

pub(super) fn delete(step: &mut Step<'_>, key: HoldKey) -> Result<(), Stop> {
    let old = load_if_match(step, key)?;
    let items = table::some::<HoldItems>(step.reader(), &key, ITEMS_MAX)?;
    if old.released.is_none() && !items.is_empty() {
        return Err(field::rule("id", "the legal hold is active; release it first").into());
    }
    table::delete_children::<LegalHolds>(step.tables, &key)?;
    table::delete::<LegalHolds>(step.tables, &key)?;
    record(step, key.0, ("legal_hold.deleted", true), key.1, vec![("name", old.name)])
}

fn item_payload(id: HoldItemId, item: HoldItem) -> Vec<(&'static str, String)> {
    let mut payload = vec![("item_id", id.to_string()), ("scope_id", item.subject.id_text())];
    payload.extend(item.include.map(|patterns| ("include_pattern", patterns)));
    payload.extend(item.exclude.map(|patterns| ("exclude_pattern", patterns)));
    payload
}

pub(super) fn add_item(
    step: &mut Step<'_>,
    key: HoldKey,
    subject: Subject,
    (include, exclude): (Option<&str>, Option<&str>),
) -> Result<HoldItemId, Stop> {
    require_active(&load(step, key)?)?;
    let (tenant, user) = step.who()?;
    include.map_or(Ok(()), |patterns| pattern::check("include_pattern", patterns))?;
    exclude.map_or(Ok(()), |patterns| pattern::check("exclude_pattern", patterns))?;
    if subject_name(step.reader(), tenant, subject)?.is_none() {
        return Err(field::rule("scope_id", "does not exist in this tenant").into());
    }
    let items = table::all::<HoldItems>(step.reader(), &key)?;
    if items.len() >= ITEMS_MAX {
        let rule = format!("a legal hold can have {ITEMS_MAX} items; use a group or another hold");
        return Err(field::rule("scope_id", &rule).into());
    }
    let is_same = |item: &HoldItem| {
        (item.subject, item.include.as_deref(), item.exclude.as_deref())
            == (subject, include, exclude)
    };
    if items.iter().any(|(_, item)| is_same(item)) {
        return Err(Refusal::AlreadyExists.into());
    }
    let id: HoldItemId = step.new_id();
    let (include, exclude) = (include.map(str::to_owned), exclude.map(str::to_owned));
    let item = HoldItem { subject, include, exclude, created_by: user, created_at: step.now };
    table::put::<HoldItems>(step.tables, &(tenant, key.1, id), &item)?;
    binding::bind(step, (tenant, RuleId::Hold(key.1, id)), subject, Binding::Scope)?;
    binding::note_change(step, tenant)?;
    record(step, tenant, ("legal_hold.item_added", false), key.1, item_payload(id, item))?;
    Ok(id)
}

pub(super) fn remove_item(step: &mut Step<'_>, key: HoldKey, id: HoldItemId) -> Result<(), Stop> {
    require_active(&load(step, key)?)?;
    let (tenant, hold) = key;
    let item = table::get::<HoldItems>(step.reader(), &(tenant, hold, id))?;
    let item = item.ok_or(Refusal::NotFound(Noun::HoldItem))?;
    table::delete::<HoldItems>(step.tables, &(tenant, hold, id))?;
    binding::retire(step, (tenant, RuleId::Hold(hold, id)))?;
    record(step, tenant, ("legal_hold.item_removed", true), hold, item_payload(id, item))
}

pub(super) fn create_export(
    step: &mut Step<'_>,
    key: HoldKey,
    contents: &ExportContents,
) -> Result<ExportId, Stop> {
    let hold = load(step, key)?;
    require_active(&hold)?;
    let (tenant, user) = step.who()?;
    if table::some::<Exports>(step.reader(), &(tenant,), EXPORTS_MAX)?.len() == EXPORTS_MAX {
        let rule = format!("a tenant can have {EXPORTS_MAX} exports; delete one first");
        return Err(field::rule("hold_id", &rule).into());
    }
    let id: ExportId = step.new_id();
    let row = Export {
        hold: key.1,
        hold_name: hold.name,
        contents: contents.clone(),
        created_by: user,
        created_at: step.now,
    };
    table::put::<Exports>(step.tables, &(tenant, id), &row)?;
    let payload = vec![("hold_id", key.1.to_string()), ("files", contents.files.to_string())];
    record(step, tenant, ("ediscovery.export_created", false), id, payload)?;
    Ok(id)
}

fn load_export(step: &Step<'_>, key: (TenantId, ExportId)) -> Result<Export, Stop> {
    Ok(table::get::<Exports>(step.reader(), &key)?.ok_or(Refusal::NotFound(Noun::Export))?)
}

pub(super) fn record_download(
    step: &mut Step<'_>,
    key: (TenantId, ExportId),
    part: u32,
) -> Result<(), Stop> {
    let export = load_export(step, key)?;
    let payload = vec![("hold_id", export.hold.to_string()), ("part", part.to_string())];
    record(step, key.0, ("ediscovery.export_downloaded", true), key.1, payload)
}

pub(super) fn delete_export(step: &mut Step<'_>, key: (TenantId, ExportId)) -> Result<(), Stop> {
    let payload = vec![("hold_id", load_export(step, key)?.hold.to_string())];
    table::delete::<Exports>(step.tables, &key)?;
    record(step, key.0, ("ediscovery.export_deleted", false), key.1, payload)
}
