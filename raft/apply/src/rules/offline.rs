//! Validates and stores a tenant's policy on offline files.

use raft_meta::query::offline as query;
use raft_schema::command::offline::OfflineCommand;
use raft_schema::outcome::CommandOutput;
use raft_schema::table;
use raft_schema::table::audit::Category;
use raft_schema::table::offline::{OfflinePolicies, OfflinePolicy};

use super::audit::{self, Draft};
use super::{Abort, Txn, authorize};

pub(crate) fn run(txn: &mut Txn<'_>, command: &OfflineCommand) -> Result<CommandOutput, Abort> {
    let OfflineCommand::SetOfflinePolicy { policy } = command;
    authorize::require_admin(txn)?;
    policy.check()?;
    let (tenant, _) = txn.author()?;
    let old = query::policy(txn.reader(), tenant)?;
    if *policy == old {
        return Ok(CommandOutput::Done);
    }
    if *policy == OfflinePolicy::default() {
        table::delete::<OfflinePolicies>(txn.tables, &(tenant,))?;
    } else {
        table::put::<OfflinePolicies>(txn.tables, &(tenant,), policy)?;
    }
    let payload = vec![
        ("is_allowed", policy.is_allowed.to_string()),
        ("old_is_allowed", old.is_allowed.to_string()),
        ("expiry_days", policy.expiry_days.to_string()),
        ("old_expiry_days", old.expiry_days.to_string()),
    ];
    let draft = Draft::info(Category::Security, "offline_policy.set", tenant, payload);
    audit::record(txn, tenant, draft)?;
    Ok(CommandOutput::Done)
}

#[cfg(test)]
mod tests {
    use raft_meta::query::offline::policy;
    use raft_schema::command::offline::SetOfflinePolicy;
    use raft_schema::command::{Command, TypedCommand};
    use raft_schema::outcome::Refusal;
    use raft_schema::table;
    use raft_schema::table::offline::{OfflinePolicies, OfflinePolicy};

    use crate::fixture::Fixture;

    fn set(is_allowed: bool, expiry_days: u32) -> Command {
        SetOfflinePolicy { policy: OfflinePolicy { is_allowed, expiry_days } }.into_command()
    }

    #[test]
    fn only_an_administrator_sets_the_offline_policy_and_the_default_has_no_row() {
        let mut fixture = Fixture::new();
        let (tenant, ann, root) = (fixture.tenant, fixture.ann, fixture.root);
        assert_eq!(fixture.run(ann, set(false, 7)), Err(Refusal::RoleMissing));
        for (days, is_valid) in [(0, false), (1, true), (365, true), (366, false)] {
            assert_eq!(fixture.run(root, set(false, days)).is_ok(), is_valid, "{days}");
        }
        let expected = OfflinePolicy { is_allowed: false, expiry_days: 365 };
        assert_eq!(policy(&fixture.tables, tenant).unwrap(), expected);
        fixture.run(root, set(true, 30)).unwrap();
        assert!(!table::has::<OfflinePolicies>(&fixture.tables, &(tenant,)).unwrap());
        let refused = Fixture::at_first_level().run(root, set(false, 7));
        assert!(matches!(refused, Err(Refusal::LevelTooLow { needed: 6, .. })), "{refused:?}");
    }
}
