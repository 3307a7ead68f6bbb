//! Appends events to a tenant's audit log, in the transaction of the change that they describe.
//! Each event hashes its predecessor, so a removed or altered event is detectable.

mod subject;
mod values;

use node_base::{TenantId, feature};
use raft_meta::query::audit_log;
use raft_schema::command::audit::{BufferedEvent, ClientInfo, Origin};
use raft_schema::table;
use raft_schema::table::audit::{Category, Chains, Event, EventActor, Events, Severity};
use raft_schema::tables::TableError;

use super::{Abort, Txn};

pub(crate) use subject::path;
pub(crate) use values::PayloadText;
use values::{Audited, Field};

pub(crate) type Payload = Vec<(&'static str, String)>;

/// An event without its time, actor and hash.
pub(crate) struct Draft {
    pub(crate) category: Category,
    pub(crate) severity: Severity,
    pub(crate) action: &'static str,
    pub(crate) resource: Option<String>,
    pub(crate) payload: Vec<(&'static str, String)>,
}

impl Draft {
    pub(crate) fn info(
        category: Category,
        action: &'static str,
        resource: impl ToString,
        payload: Vec<(&'static str, String)>,
    ) -> Self {
        let resource = Some(resource.to_string());
        Self { category, severity: Severity::Info, action, resource, payload }
    }

    pub(crate) fn warning(
        category: Category,
        action: &'static str,
        resource: impl ToString,
        payload: Vec<(&'static str, String)>,
    ) -> Self {
        let severity = Severity::Warning;
        Self { severity, ..Self::info(category, action, resource, payload) }
    }
}

/// Adds the details that events have from feature level 3, except for keys that `payload` has.
pub(crate) fn with_details(
    txn: &Txn<'_>,
    mut payload: Payload,
    details: impl IntoIterator<Item = (&'static str, String)>,
) -> Result<Payload, TableError> {
    if txn.level()? >= feature::AUDIT_DETAILS {
        for (key, text) in details {
            if payload.iter().all(|(other, _)| *other != key) {
                payload.push((key, text));
            }
        }
    }
    Ok(payload)
}

/// Adds `KEY` and `old_KEY` for each value in which two rows differ, from feature level 3. A row
/// that is created has only new values, and one that is deleted only old ones.
pub(crate) fn with_changes<T: Audited>(
    txn: &Txn<'_>,
    payload: Payload,
    old: Option<&T>,
    new: Option<&T>,
) -> Result<Payload, TableError> {
    with_changed_fields(txn, payload, old.map(T::fields), new.map(T::fields))
}

fn with_changed_fields(
    txn: &Txn<'_>,
    payload: Payload,
    old: Option<Vec<Field>>,
    new: Option<Vec<Field>>,
) -> Result<Payload, TableError> {
    let (old, new) = (old.unwrap_or_default(), new.unwrap_or_default());
    let mut details = Vec::new();
    for field in new.iter().filter(|field| !old.contains(field)) {
        match field {
            Field::Public { key, text, .. } => details.push((*key, text.clone())),
            Field::Secret { .. } if old.is_empty() => {}
            Field::Secret { changed_key, .. } => details.push((*changed_key, true.text())),
        }
    }
    for field in old.into_iter().filter(|field| !new.contains(field)) {
        if let Field::Public { old_key, text, .. } = field {
            details.push((old_key, text));
        }
    }
    with_details(txn, payload, details)
}

pub(crate) fn record(txn: &mut Txn<'_>, tenant: TenantId, draft: Draft) -> Result<(), Abort> {
    record_for(txn, tenant, draft, None)
}

/// Like [`record`], but attributes the event to `origin`, if given, instead of the caller.
pub(crate) fn record_for(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    draft: Draft,
    origin: Option<Origin>,
) -> Result<(), Abort> {
    if matches!(txn.caller, raft_schema::Caller::Node(_)) && super::deletion::is_gone(txn, tenant)?
    {
        return Ok(());
    }
    let origin = origin.or_else(|| txn.caller.actor().map(Origin::from)).unwrap_or(Origin {
        actor: EventActor::Node,
        user: None,
        service_account: None,
        client: ClientInfo::default(),
    });
    let assistant = super::tool_call::assistant_name(txn)?.map(|name| ("assistant", name));
    let import = super::import::is_active(txn).then(|| ("import", true.text()));
    let payload = draft.payload.into_iter().chain(assistant).chain(import);
    let payload = payload.map(|(name, value)| (name.to_owned(), value));
    let event = BufferedEvent {
        tenant,
        occurred_at: txn.now,
        category: draft.category,
        severity: draft.severity,
        action: draft.action.to_owned(),
        origin,
        resource: draft.resource,
        payload: payload.collect(),
    };
    append(txn, tenant, [event])
}

pub(super) fn append(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    events: impl IntoIterator<Item = BufferedEvent>,
) -> Result<(), Abort> {
    let mut chain = audit_log::head(txn.reader(), tenant)?;
    let names_subjects = txn.level()? >= feature::AUDIT_DETAILS;
    let mut last_folder = subject::LastFolder::default();
    for mut new in events {
        if names_subjects {
            subject::identify(txn.reader(), &mut new, &mut last_folder)?;
        }
        let mut event = Event {
            id: txn.new_id(),
            at: txn.now,
            category: new.category,
            severity: new.severity,
            action: new.action,
            user: new.origin.user,
            service_account: new.origin.service_account,
            resource: new.resource,
            ip: new.origin.client.ip,
            user_agent: new.origin.client.user_agent,
            payload: new.payload,
            chain: [0; 32],
            actor: new.origin.actor,
        };
        event.chain = audit_log::link(chain.head, &event);
        chain.count += 1;
        chain.head = event.chain;
        table::put::<Events>(txn.tables, &(tenant, chain.count), &event)?;
    }
    Ok(table::put::<Chains>(txn.tables, &(tenant,), &chain)?)
}

#[cfg(test)]
mod tests {
    use node_base::{IdSeed, NodeId, PermissionSet};
    use raft_meta::query::audit_log::{self, Verified};
    use raft_schema::actor::SystemService;
    use raft_schema::caller::Caller;
    use raft_schema::command::ItemCommand;
    use raft_schema::table::acl::Target;
    use raft_schema::table::audit::{Category, EventActor, Events};
    use raft_schema::table::cluster::ActiveLevels;
    use raft_schema::table::item::ItemId;
    use raft_schema::table::{self, Table};

    use super::{Draft, Txn, record};
    use crate::fixture::Fixture;
    use crate::fixture::follower::Tree;

    /// Records an event for each kind of caller. Returns whether all were stored.
    fn record_for_each_caller(fixture: &mut Fixture) -> bool {
        let tenant = fixture.tenant;
        let callers = [
            Caller::Node(NodeId(1)),
            Caller::User(fixture.caller(fixture.bob)),
            fixture.visitor(fixture.ann, Target::Share(fixture.share), PermissionSet::READ).into(),
            Caller::System(SystemService { tenant, name: "search".to_owned() }),
        ];
        callers.iter().all(|caller| {
            let mut txn = Txn {
                tables: &mut fixture.tables,
                index: fixture.index,
                now: fixture.now,
                caller,
                if_revision: None,
                device: None,
                is_tool_call: false,
                seed: IdSeed::new(fixture.now, 1),
                ids_issued: 0,
            };
            let draft = Draft::info(Category::FileAccess, "file.read", "fil", Vec::new());
            record(&mut txn, tenant, draft).is_ok()
        })
    }

    #[test]
    fn the_chain_spans_both_row_versions_and_covers_the_actor() {
        let mut fixture = Fixture::new();
        assert!(record_for_each_caller(&mut fixture));
        let mut events = table::all::<Events>(&fixture.tables, &()).unwrap();
        let count = events.len() as u64;
        let recorded = events.split_off(events.len() - 4);
        let actors: Vec<_> =
            recorded.iter().map(|(_, row)| (row.actor.clone(), row.user)).collect();
        let expected = [
            (EventActor::Node, None),
            (EventActor::User, Some(fixture.bob)),
            (EventActor::Link(9.into()), Some(fixture.ann)),
            (EventActor::System("search".to_owned()), None),
        ];
        assert_eq!(actors, expected);
        let rows =
            fixture.tables.rows().filter(|(key, _)| table::kind_of(key) == Some(Events::KIND));
        let versions: Vec<u8> = rows.map(|(_, value)| value[0]).collect();
        assert!(versions.ends_with(&[1, 1, 2, 2]), "{versions:?}");

        let tenant = fixture.tenant;
        let verify = |tables: &raft_schema::MemoryTables| {
            audit_log::verify(tables, tenant, 0, [0; 32], 100).unwrap()
        };
        assert_eq!(verify(&fixture.tables), Verified::Intact { events: count });
        for (key, mut event) in recorded {
            let mut tables = fixture.tables.clone();
            event.actor = EventActor::Link(10.into());
            table::put::<Events>(&mut tables, &key, &event).unwrap();
            assert_eq!(verify(&tables), Verified::Broken { number: key.1 });
            let drifts = raft_meta::query::fsck::recount(&tables, tenant).unwrap();
            assert_eq!(drifts[0].subject, raft_meta::query::fsck::Subject::IntactAuditEvent(key.1));
        }
    }

    #[test]
    fn events_about_items_have_no_payload_below_level_3() {
        for level in [2, 3] {
            let mut tree = Tree::new();
            table::put::<ActiveLevels>(&mut tree.fixture.tables, &(), &level).unwrap();
            let (item, to) = (ItemId::File(tree.file(None, "a", 1)), tree.place(None));
            let rename = ItemCommand::Move { item, to, name: Some("b".to_owned()) };
            for command in [rename, ItemCommand::Purge { item }] {
                tree.run(tree.fixture.ann, command).unwrap();
                let (_, event) =
                    table::all::<Events>(&tree.fixture.tables, &()).unwrap().pop().unwrap();
                assert_eq!(event.payload.is_empty(), level == 2, "{event:?}");
            }
        }
    }

    #[test]
    fn a_version_2_row_is_not_written_at_level_1() {
        assert!(!record_for_each_caller(&mut Fixture::at_first_level()));
    }
}
