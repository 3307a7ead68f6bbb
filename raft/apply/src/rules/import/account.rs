//! Sets what a user brings from another system: the password's hash, the user name and favorites.

use node_base::plant::{self, Bug};
use node_base::{Permission, Sha256, TenantId, UserId, limits};
use raft_meta::access::{self, Viewer};
use raft_meta::query;
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::command::import::{ImportOutcome, ImportStatus, stamp_of};
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::import::{Logins, UsersByLogin};
use raft_schema::table::people::Favorites;
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::{decide, named_user, password_hash};
use crate::rules::audit::{self, Draft};
use crate::rules::people::user::{add_favorite, drop_favorite, load_for_admin};
use crate::rules::{Abort, Txn, identity};

pub(super) fn set_password(
    txn: &mut Txn<'_>,
    user: UserId,
    hash: &str,
    replaces: Option<Sha256>,
) -> Result<ImportOutcome, Abort> {
    let (tenant, _) = load_for_admin(txn, user)?;
    password_hash::check(hash)?;
    let stored = query::identity::password(txn.reader(), tenant, user)?;
    let outcome = decide(stored.map(|row| stamp_of(&row.phc)), replaces, stamp_of(&hash));
    if matches!(outcome.status, ImportStatus::Created | ImportStatus::Updated) {
        identity::set_checked_password(txn, tenant, user, hash)?;
        let algorithm = hash.split('$').nth(1).filter(|name| name.starts_with("argon2"));
        let payload = vec![("algorithm", algorithm.unwrap_or("bcrypt").to_owned())];
        let draft = Draft::warning(Category::Security, "import.password_set", user, payload);
        audit::record(txn, tenant, draft)?;
    }
    Ok(outcome)
}

pub(super) fn set_login(txn: &mut Txn<'_>, user: UserId, login: Option<&str>) -> Result<(), Abort> {
    let (tenant, _) = load_for_admin(txn, user)?;
    put_login(txn, (tenant, user), login)
}

/// Sets or removes a user name, without a permission check.
pub(crate) fn put_login(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    login: Option<&str>,
) -> Result<(), Abort> {
    let (old, login) = (query::import::login(txn.reader(), (tenant, user))?, login.map(str::trim));
    if old.as_deref() == login {
        return Ok(());
    }
    forget_login(txn, (tenant, user))?;
    if let Some(login) = login {
        field::line("login", login, limits::EMAIL_MAX)?;
        if login.contains(':') {
            let rule = "cannot contain a colon, which ends the user name in WebDAV";
            return Err(field::rule("login", rule).into());
        }
        let holder = query::import::user_by_address_or_login(txn.reader(), tenant, login)?;
        let key = (tenant, field::folded(login));
        if holder.is_some_and(|(holder, _)| holder != user)
            || table::has::<UsersByLogin>(txn.reader(), &key)?
        {
            return Err(Refusal::AlreadyExists.into());
        }
        table::put::<UsersByLogin>(txn.tables, &key, &user)?;
        table::put::<Logins>(txn.tables, &(tenant, user), &login.to_owned())?;
    }
    let values = [("login", login.map(str::to_owned)), ("old_login", old)].into_iter();
    let payload = values.filter_map(|(key, value)| Some((key, value?))).collect();
    audit::record(txn, tenant, Draft::info(Category::Security, "import.login_set", user, payload))
}

pub(crate) fn forget_login(txn: &mut Txn<'_>, user: (TenantId, UserId)) -> Result<(), TableError> {
    let Some(login) = query::import::login(txn.reader(), user)? else { return Ok(()) };
    if !plant::on(Bug::KeepFormerLogin) {
        table::delete::<UsersByLogin>(txn.tables, &(user.0, field::folded(&login)))?;
    }
    table::delete::<Logins>(txn.tables, &user)
}

pub(super) fn set_favorite(
    txn: &mut Txn<'_>,
    user: UserId,
    target: Target,
    is_favorite: bool,
) -> Result<(), Abort> {
    if !txn.user()?.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    let (tenant, _) = txn.author()?;
    if table::has::<Favorites>(txn.reader(), &(tenant, user, target))? == is_favorite {
        return Ok(());
    }
    if is_favorite {
        named_user(txn, "user_id", user)?;
        let chain = Chain::of_target(txn.reader(), tenant, target)?;
        let chain = chain.ok_or(Refusal::NotFound(access::resource_kind(target)))?;
        let viewer = Viewer::of_user(txn.reader(), txn.now, tenant, user)?;
        if !viewer.mask(txn.reader(), &chain)?.contains(Permission::Read) {
            return Err(field::rule("user_id", "cannot read this item").into());
        }
        add_favorite(txn, tenant, user, target)?;
    } else {
        drop_favorite(txn, tenant, user, target)?;
    }
    let payload =
        vec![("target", access::id_text(target)), ("is_favorite", is_favorite.to_string())];
    audit::record(txn, tenant, Draft::info(Category::Admin, "import.favorite_set", user, payload))
}
