//! Accounts: which one each user of the source gets, their passwords and status, and welcome mail.

use std::collections::{BTreeMap, BTreeSet};

use api_client::Call;
use api_sync_engine::Failure;
use api_types::Patch;
use api_types::v1::accounts::{SendWelcome, WelcomeDelivery};
use api_types::v1::admin::{CreateUser, PatchUser, User as Account, UserList, UserStatus};
use api_types::v1::import::{ImportPassword, ImportStatus};
use api_types::v1::offboarding::AccountMerge;
use futures_util::future::join_all;
use node_base::limits::EMAIL_MAX;
use serde::{Deserialize, Serialize};

use super::{CONCURRENCY, directory, folded, guests, label, list, report_user};
use crate::findings::FindingKind::{
    AccessLost, Changed, Conflict, Failed, LeftBehind, Note, Renamed,
};
use crate::manifest::{Record, User};
use crate::{Pass, access};

const TABLE: &str = "users";
/// RFC 2606 reserves the top-level domain, so no mail can arrive there.
const PLACEHOLDER_DOMAIN: &str = "@imported.invalid";
const PLACEHOLDER_NAME_MAX: usize = 56;
const GUEST_AS_USER: &str = "An earlier import gave this guest a full account, which is suspended. \
    Off-board and delete it. The next pass then creates the guest.";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
enum Origin {
    #[default]
    Created,
    /// A guest had the address. The source may never have verified it, so the source's password
    /// must not open what was shared with that guest.
    Guest,
    Existing,
}

/// What the last pass wrote for a user.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[allow(clippy::struct_excessive_bools, reason = "independent facts of the journal's row")]
struct Imported {
    /// `None` while the account is being created.
    id: Option<String>,
    origin: Origin,
    email: String,
    source_email: Option<String>,
    name: String,
    login: Option<String>,
    /// A digest of the source's last hash, and the server's stamp of the last one that it took.
    hash_digest: Option<String>,
    password_stamp: Option<String>,
    is_disabled: bool,
    is_suspended_by_import: bool,
    is_deleted: bool,
    is_welcomed: bool,
    #[serde(default)]
    stamp: Option<String>,
    /// The last complete manifest lacked the user.
    #[serde(default)]
    has_left: bool,
    /// Another person has the user's id now.
    #[serde(default)]
    is_replaced: bool,
    #[serde(default)]
    account_stamp: Option<String>,
    /// The import has created the account as a guest's.
    #[serde(default)]
    is_guest: bool,
}

fn hash_digest(user: &User) -> Option<String> {
    user.password_hash.as_ref().map(|hash| node_base::sha256(hash.as_bytes()).to_string())
}

/// Returns whether an earlier pass imported a different person under this user's id.
pub(super) fn is_another_person(pass: &Pass, user: &User) -> Result<bool, Failure> {
    let Some(row) = pass.journal.get::<Imported>(TABLE, &user.id)? else { return Ok(false) };
    // A hash has a random salt, so a new account never has the same one.
    if row.hash_digest.is_some() && row.hash_digest == hash_digest(user) {
        return Ok(false);
    }
    if row.stamp.is_some() {
        return Ok(row.stamp != user.stamp);
    }
    if let Some((old, new)) = row.account_stamp.as_ref().zip(user.account_stamp.as_ref()) {
        return Ok(old != new);
    }
    let (new, old) = (address(user).map(folded), row.source_email.as_deref().map(folded));
    let has_other_name = label(&[&user.name, &user.id]) != row.name;
    Ok(match new.zip(old) {
        Some((new, old)) => new != old && (row.has_left || has_other_name),
        None => row.has_left,
    })
}

/// Moves a user's row to the key `leaver`, which no manifest has.
pub(super) fn retire(pass: &Pass, user: &str, leaver: &str) -> Result<(), Failure> {
    let Some(row) = pass.journal.get::<Imported>(TABLE, user)? else { return Ok(()) };
    pass.journal.put(TABLE, leaver, &Imported { is_replaced: true, ..row })?;
    pass.journal.remove(TABLE, user)
}

/// Frees the user names of leavers for their successors.
async fn release_logins(pass: &Pass, rows: &mut BTreeMap<String, Imported>) -> Result<(), Failure> {
    if !pass.is_operator || pass.options.dry_run {
        return Ok(());
    }
    for (user, row) in rows {
        let must_release = row.is_replaced && row.login.is_some() && !row.is_deleted;
        let Some(id) = row.id.as_ref().filter(|_| must_release) else { continue };
        match pass.engine.client.import_login(id, None).await {
            Ok(()) => row.login = None,
            Err(error) => pass.fail(format!("User {user}"), error)?,
        }
        pass.journal.put(TABLE, user, row)?;
    }
    Ok(())
}

/// Returns the id of the account for a user of the manifest.
pub(crate) fn user_id(pass: &Pass, user: &str) -> Result<Option<String>, Failure> {
    let row = pass.journal.get::<Imported>(TABLE, user)?;
    Ok(row.filter(|row| !row.is_deleted).and_then(|row| row.id))
}

/// Returns the accounts that are not deleted, by id.
async fn accounts(pass: &Pass) -> Result<BTreeMap<String, Account>, Failure> {
    let all = list(pass, &["admin", "users"], |page: UserList| (page.users, page.total)).await?;
    let live = all.into_iter().filter(|account| account.status != UserStatus::Deleted);
    Ok(live.map(|account| (account.id.clone(), account)).collect())
}

fn address(user: &User) -> Option<&str> {
    let is_plain = |part: &str| {
        !part.is_empty()
            && !part.contains(|c: char| c.is_whitespace() || c.is_control() || c == '@')
    };
    let email = user.email.as_deref()?.trim();
    let (local, domain) = email.split_once('@')?;
    (is_plain(local) && is_plain(domain) && email.len() <= EMAIL_MAX).then_some(email)
}

/// Decides which address, and so which account, each user gets. All keys are folded.
struct Addresses<'a> {
    accounts: BTreeMap<String, &'a Account>,
    /// The addresses of the users who have been imported or decided.
    taken: BTreeSet<String>,
    /// How many users of the source have each address.
    uses: BTreeMap<String, usize>,
}

impl Addresses<'_> {
    fn is_free(&self, email: &str) -> bool {
        !self.taken.contains(&folded(email)) && !self.accounts.contains_key(&folded(email))
    }

    fn placeholder(&self, user: &User) -> String {
        let plain = |c: char| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' };
        let login = user.login.as_deref().unwrap_or(&user.id).to_lowercase();
        let name: String = login.chars().map(plain).take(PLACEHOLDER_NAME_MAX).collect();
        let numbered = |number| match number {
            1 => format!("{name}{PLACEHOLDER_DOMAIN}"),
            _ => format!("{name}-{number}{PLACEHOLDER_DOMAIN}"),
        };
        (1..u32::MAX).map(numbered).find(|email| self.is_free(email)).unwrap_or_default()
    }

    /// `synced` is the account that the directory sync has made from the user's entry.
    fn decide(&mut self, user: &User, synced: Option<&Account>) -> Imported {
        let mut row = Imported {
            is_guest: user.is_guest,
            source_email: address(user).map(str::to_owned),
            name: label(&[&user.name, &user.id]),
            ..Imported::default()
        };
        let key = address(user).map(folded).unwrap_or_default();
        let account = self.accounts.get(&key).copied();
        let is_shared = self.taken.contains(&key)
            || (account.is_some() && self.uses.get(&key).is_some_and(|uses| *uses > 1));
        let synced = synced.and_then(|it| Some((it, it.email.as_ref()?)));
        if let Some((account, email)) = synced.filter(|it| !self.taken.contains(&folded(it.1))) {
            (row.id, row.origin) = (Some(account.id.clone()), Origin::Existing);
            row.email.clone_from(email);
        } else if let Some(email) = address(user).filter(|_| !is_shared) {
            email.clone_into(&mut row.email);
            if let Some(account) = account {
                let is_converted = account.is_guest && !user.is_guest;
                row.origin = if is_converted { Origin::Guest } else { Origin::Existing };
                row.id = (!is_converted).then(|| account.id.clone());
            }
        } else {
            row.email = self.placeholder(user);
        }
        self.taken.insert(folded(&row.email));
        row
    }
}

/// Release 1.0 did not know guests.
fn is_guest_with_full_account(user: &User, row: &Imported) -> bool {
    user.is_guest && !row.is_guest && row.origin != Origin::Existing
}

/// Reports how a user's account differs from the one at the source.
fn describe(pass: &Pass, user: &User, row: &Imported, account: Option<&Account>) {
    let report = |kind, detail: String| report_user(pass, kind, &user.id, detail);
    let email = account.and_then(|it| it.email.as_ref()).unwrap_or(&row.email);
    if row.has_left && !row.is_deleted {
        report(Changed, format!("The user is back at the source, and has the account {email}."));
    }
    // `set_profile` sets a new address, or reports why it does not.
    let has_new_address = address(user).is_some_and(|it| Some(it) != row.source_email.as_deref());
    if email.ends_with(PLACEHOLDER_DOMAIN) && !has_new_address {
        let cause = match address(user) {
            Some(own) => format!("Another user has the address {own}."),
            None => "The source has no valid e-mail address for this user.".to_owned(),
        };
        let next = "which receives no mail. Set a real address in the admin console.";
        report(Renamed, format!("{cause} The account has the address {email}, {next}"));
    }
    match row.origin {
        Origin::Created => {}
        Origin::Guest => report(
            Changed,
            format!(
                "The guest {email} becomes this user, and keeps their shares and their own way \
                 to sign in. The source's password is not carried over."
            ),
        ),
        Origin::Existing => report(
            Changed,
            format!("The existing account {email} is used. It keeps its password and role."),
        ),
    }
    if is_guest_with_full_account(user, row) {
        report(AccessLost, GUEST_AS_USER.to_owned());
    }
    if user.is_admin && account.is_none_or(|account| !account.is_admin) {
        let detail = "The role of administrator is not carried over, because a ScaiDrive \
                      administrator can open every file. Give it in the admin console.";
        report(LeftBehind, detail.to_owned());
    }
}

/// Creates and updates the accounts. Returns the users whose account existed before the import.
pub(super) async fn import(pass: &Pass) -> Result<BTreeSet<String>, Failure> {
    let mut users = Vec::new();
    for record in pass.records()? {
        if let Record::User(user) = record? {
            users.push(user);
        }
    }
    // A guest's sponsor needs an account first.
    users.sort_by_key(|user| user.is_guest);
    let (accounts, synced) = (accounts(pass).await?, directory::find_users(pass, &users).await?);
    let (mut addresses, mut rows) = known(pass, &users, &accounts)?;
    follow_merges(pass, &accounts, &mut rows).await?;
    release_logins(pass, &mut rows).await?;
    let (mut existing, mut without_password) = (BTreeSet::new(), 0_u64);
    let kinds = users.chunk_by(|one, other| one.is_guest == other.is_guest);
    for chunk in kinds.flat_map(|users| users.chunks(CONCURRENCY)) {
        let mut work = Vec::new();
        for user in chunk {
            let synced = synced.get(&user.id).and_then(|id| accounts.get(id));
            let row = rows.remove(&user.id);
            let row = row.filter(|row| !(row.is_deleted && is_guest_with_full_account(user, row)));
            let mut row = row.unwrap_or_else(|| addresses.decide(user, synced));
            let account = row.id.as_ref().and_then(|id| accounts.get(id));
            describe(pass, user, &row, account);
            note_accounts(pass, user, &row, (account, synced))?;
            (row.stamp, row.has_left) = (user.stamp.clone(), false);
            row.account_stamp = user.account_stamp.clone().or(row.account_stamp);
            existing.extend((row.origin == Origin::Existing).then(|| user.id.clone()));
            let has_password = user.is_guest || (pass.is_operator && user.password_hash.is_some());
            let has_signed_in = account.is_some_and(|it| it.last_login_at.is_some());
            let is_active = row.origin == Origin::Created && !user.is_disabled && !row.is_welcomed;
            without_password += u64::from(is_active && !has_password && !has_signed_in);
            pass.journal.put(TABLE, &user.id, &row)?;
            work.push(carry(pass, user, row, account));
        }
        pass.commit().await?;
        for (user, result) in chunk.iter().zip(join_all(work).await) {
            result.or_else(|failure| pass.fail(format!("User {}", user.id), failure))?;
        }
    }
    if without_password > 0 && !pass.options.welcome {
        let next = "A pass with --welcome mails them a link to choose one.";
        pass.report(Note, "", format!("Users without a password: {without_password}. {next}"));
    }
    if users.iter().any(|user| user.language.is_some()) {
        pass.report(Note, "", "Users' languages are not carried over. Each browser's applies.");
    }
    for (user, mut row) in rows.into_iter().filter(|_| pass.is_complete) {
        row.has_left = true;
        pass.journal.put(TABLE, &user, &row)?;
        let account = row.id.as_ref().and_then(|id| accounts.get(id));
        if let Some(account) = account.filter(|account| account.is_active) {
            let left = leave(pass, &user, row, account).await;
            left.or_else(|failure| pass.fail(format!("User {user}"), failure))?;
        }
    }
    Ok(existing)
}

/// Notes whether a user's account is a guest's, and reports a second one from the directory.
fn note_accounts(
    pass: &Pass,
    user: &User,
    row: &Imported,
    (account, synced): (Option<&Account>, Option<&Account>),
) -> Result<(), Failure> {
    if let Some((own, other)) = account.zip(synced).filter(|(own, other)| own.id != other.id) {
        let [own, other] = [own, other].map(|it| it.email.as_deref().unwrap_or(&it.id));
        let detail = format!(
            "The directory has given this person a second account, which their own rules do not \
             bind. Run: scaidrive merge-accounts {own} --into {other}"
        );
        report_user(pass, Conflict, &user.id, detail);
    }
    if !account.map_or(row.is_guest, |it| it.is_guest) {
        return Ok(());
    }
    let is_suspended = account.is_some_and(|it| it.status == UserStatus::Suspended);
    let is_disabled = user.is_disabled && row.origin != Origin::Existing;
    guests::note(pass, &user.id, is_disabled || (is_suspended && !row.is_suspended_by_import))
}

/// Gives a user whose account was merged the one that remains.
async fn follow_merges(
    pass: &Pass,
    accounts: &BTreeMap<String, Account>,
    rows: &mut BTreeMap<String, Imported>,
) -> Result<(), Failure> {
    for (user, row) in rows {
        let is_inactive = |id: &String| accounts.get(id).is_none_or(|it| !it.is_active);
        let Some(old) = row.id.clone().filter(is_inactive) else { continue };
        let call = Call::get(&["admin", "users", &old, "merge"]);
        let new = match pass.engine.client.ask::<AccountMerge>(call).await {
            Err(error) if error.status() == Some(404) => continue,
            other => other?.successor_id,
        };
        pass.journal.replace_item_owner(&old, &new)?;
        access::replace_account(pass, &old, &new)?;
        (row.is_deleted, row.is_suspended_by_import) = (!accounts.contains_key(&new), false);
        (row.id, row.origin) = (Some(new), Origin::Existing);
        pass.journal.put(TABLE, user, row)?;
    }
    Ok(())
}

/// Returns the rows of the users who have an account, including one whose creation was interrupted.
fn known<'a>(
    pass: &Pass,
    users: &[User],
    accounts: &'a BTreeMap<String, Account>,
) -> Result<(Addresses<'a>, BTreeMap<String, Imported>), Failure> {
    let key = |account: &Account| account.email.as_deref().map(folded);
    let by_address = accounts.values().filter_map(|it| Some((key(it)?, it))).collect();
    let mut addresses =
        Addresses { accounts: by_address, taken: BTreeSet::new(), uses: BTreeMap::new() };
    for email in users.iter().filter_map(address) {
        *addresses.uses.entry(folded(email)).or_default() += 1;
    }
    let mut rows = BTreeMap::new();
    for entry in pass.journal.scan::<Imported>(TABLE, "") {
        let (user, mut row) = entry?;
        let created =
            addresses.accounts.get(&folded(&row.email)).filter(|it| it.is_guest == row.is_guest);
        row.id = row.id.or_else(|| created.map(|account| account.id.clone()));
        let Some(id) = &row.id else { continue };
        row.is_deleted = !accounts.contains_key(id);
        addresses.taken.extend(accounts.get(id).and_then(key));
        pass.journal.put(TABLE, &user, &row)?;
        rows.insert(user, row);
    }
    Ok((addresses, rows))
}

/// Brings one account up to date, and records how far that got.
async fn carry(
    pass: &Pass,
    user: &User,
    mut row: Imported,
    account: Option<&Account>,
) -> Result<(), Failure> {
    if row.is_deleted {
        let detail = "The account was deleted in ScaiDrive, and is not created again.";
        report_user(pass, LeftBehind, &user.id, detail);
        return Ok(());
    }
    let account = match account {
        Some(account) => account.clone(),
        None if pass.options.dry_run => {
            pass.count("users", 1);
            return Ok(());
        }
        None => match create(pass, user, &mut row).await? {
            Some(account) => account,
            None => return Ok(()),
        },
    };
    if pass.options.dry_run {
        return Ok(());
    }
    // The account is suspended before it gets a password.
    let is_disabled = user.is_disabled || is_guest_with_full_account(user, &row);
    let mut result = set_status(pass, &user.id, &mut row, &account, is_disabled).await;
    if result.is_ok() {
        let password = set_password(pass, user, &mut row, &account).await;
        let login = set_login(pass, user, &mut row, &account).await;
        result = password.and(login).and(set_profile(pass, user, &mut row, &account).await);
    }
    pass.journal.put(TABLE, &user.id, &row)?;
    result
}

/// Returns `None` for a guest whom the tenant does not accept.
async fn create(pass: &Pass, user: &User, row: &mut Imported) -> Result<Option<Account>, Failure> {
    let created = if row.is_guest {
        Box::pin(guests::create(pass, user, (&row.email, &row.name))).await?
    } else {
        let new = CreateUser {
            email: row.email.clone(),
            name: Some(row.name.clone()),
            display_name: Some(row.name.clone()),
            quota_bytes: None,
            admin_role: None,
        };
        pass.engine.client.ask(Call::post(&["admin", "users"]).json(&new)?).await
    };
    if created.as_ref().is_err_and(|error| matches!(error.status(), Some(400..=499))) {
        pass.journal.remove(TABLE, &user.id)?;
    }
    let account: Account = match created {
        Err(error) if row.is_guest && error.status() == Some(422) => {
            report_user(pass, LeftBehind, &user.id, format!("The guest gets no account: {error}"));
            return Ok(None);
        }
        other => other?,
    };
    row.id = Some(account.id.clone());
    pass.count(if row.is_guest { "guests" } else { "users" }, 1);
    Ok(Some(account))
}

async fn leave(pass: &Pass, user: &str, mut row: Imported, own: &Account) -> Result<(), Failure> {
    let effect = match row.origin == Origin::Existing || row.is_disabled {
        true => "stays active",
        false => "is suspended",
    };
    let detail = format!("The user has left the source. The account {effect}, and its files stay.");
    report_user(pass, Changed, user, detail);
    if row.origin == Origin::Existing || pass.options.dry_run {
        return Ok(());
    }
    set_status(pass, user, &mut row, own, true).await?;
    pass.journal.put(TABLE, user, &row)
}

/// Follows a change of the source's status. It lifts only a suspension that an import has made.
async fn set_status(
    pass: &Pass,
    user: &str,
    row: &mut Imported,
    account: &Account,
    is_disabled: bool,
) -> Result<(), Failure> {
    let call =
        |action| pass.engine.client.tell(Call::post(&["admin", "users", &account.id, action]));
    if row.origin == Origin::Existing {
        if is_disabled && account.is_active {
            let detail = "The user is disabled at the source, but the existing account is active. \
                          Suspend it in the admin console if it should not be.";
            report_user(pass, Conflict, user, detail);
        }
        return Ok(());
    }
    if is_disabled && !row.is_disabled && account.status != UserStatus::Suspended {
        row.is_suspended_by_import = true;
        pass.journal.put(TABLE, user, row)?;
        pass.commit().await?;
        call("suspend").await?;
    } else if !is_disabled && row.is_suspended_by_import {
        if account.status == UserStatus::Suspended {
            call("activate").await?;
        }
        row.is_suspended_by_import = false;
    }
    row.is_disabled = is_disabled;
    Ok(())
}

async fn set_password(
    pass: &Pass,
    user: &User,
    row: &mut Imported,
    account: &Account,
) -> Result<(), Failure> {
    let may_set = pass.is_operator && row.origin == Origin::Created;
    let Some(hash) = user.password_hash.as_ref().filter(|_| may_set) else { return Ok(()) };
    let digest = hash_digest(user);
    if digest == row.hash_digest {
        return Ok(());
    }
    if account.is_admin {
        let detail = "The source's password is not set, because the account is an administrator \
                      here, and other people may be able to set passwords at the source.";
        report_user(pass, Changed, &user.id, detail);
        return Ok(());
    }
    let request = ImportPassword::new(hash.clone(), row.password_stamp.clone());
    match pass.engine.client.import_password(&account.id, &request).await {
        Ok(result) if result.status == ImportStatus::Kept => {
            let detail = "The password that was chosen in ScaiDrive stays.";
            report_user(pass, Changed, &user.id, detail);
        }
        Ok(result) => row.password_stamp = Some(result.stamp),
        Err(error) if error.status() == Some(422) => {
            let detail = format!("The password is not carried over: {error}");
            report_user(pass, LeftBehind, &user.id, detail);
            return Ok(());
        }
        Err(error) => return Err(error.into()),
    }
    row.hash_digest = digest;
    Ok(())
}

async fn set_login(
    pass: &Pass,
    user: &User,
    row: &mut Imported,
    account: &Account,
) -> Result<(), Failure> {
    if !pass.is_operator || user.login == row.login {
        return Ok(());
    }
    match pass.engine.client.import_login(&account.id, user.login.as_deref()).await {
        Ok(()) => row.login.clone_from(&user.login),
        Err(error) if matches!(error.status(), Some(409 | 422)) => {
            let detail =
                format!("The user signs in as {}, not by the old name: {error}", row.email);
            report_user(pass, LeftBehind, &user.id, detail);
        }
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

/// Follows a change of the name or address, unless that was changed in ScaiDrive too.
async fn set_profile(
    pass: &Pass,
    user: &User,
    row: &mut Imported,
    account: &Account,
) -> Result<(), Failure> {
    if row.origin == Origin::Existing {
        return Ok(());
    }
    let patch = async |patch: PatchUser| {
        pass.engine.client.tell(Call::patch(&["admin", "users", &account.id]).json(&patch)?).await
    };
    let name = label(&[&user.name, &user.id]);
    if name != row.name && account.display_name.as_ref() == Some(&row.name) {
        patch(PatchUser { display_name: Patch::Set(name.clone()), ..PatchUser::default() }).await?;
        pass.count("users", 1);
    }
    row.name = name;
    let Some(email) = address(user).filter(|new| Some(*new) != row.source_email.as_deref()) else {
        return Ok(());
    };
    let present = account.email.as_deref().unwrap_or_default();
    // An address can reset the password, so it would hand over a role or a guest's shares too.
    let has_more_here = account.is_admin || account.is_guest || row.origin == Origin::Guest;
    if (present == row.email && !has_more_here) || present == email {
        let change = PatchUser { email: Patch::Set(email.to_owned()), ..PatchUser::default() };
        match patch(change).await {
            Err(error) if error.status() == Some(409) => {
                let detail = format!("Another account has the user's new address {email}.");
                report_user(pass, LeftBehind, &user.id, detail);
                return Ok(());
            }
            other => other?,
        }
        email.clone_into(&mut row.email);
    } else {
        let detail = format!("The address is {email} at the source. ScaiDrive's stays: {present}.");
        report_user(pass, Conflict, &user.id, detail);
    }
    row.source_email = Some(email.to_owned());
    Ok(())
}

/// With `--welcome`, mails a link for choosing a password to each new user who has none. Each gets
/// it at most once.
pub(crate) async fn welcome(pass: &Pass) -> Result<(), Failure> {
    if !pass.options.welcome || pass.options.dry_run {
        return Ok(());
    }
    let accounts = accounts(pass).await?;
    let request = SendWelcome { delivery: Some(WelcomeDelivery::Mail) };
    for entry in pass.journal.scan::<Imported>(TABLE, "") {
        let (user, row) = entry?;
        let Some(account) = row.id.as_ref().and_then(|id| accounts.get(id)) else { continue };
        let needs_link =
            row.origin != Origin::Existing && row.hash_digest.is_none() && !account.is_guest;
        if !needs_link || row.is_welcomed || !account.is_active || account.last_login_at.is_some() {
            continue;
        }
        let email = account.email.as_deref().unwrap_or_default();
        let next = format!("To print a link, run: scaidrived user welcome {email} --link");
        if email.ends_with(PLACEHOLDER_DOMAIN) {
            let detail = format!("The user has no address for a welcome mail. {next}");
            report_user(pass, LeftBehind, &user, detail);
            continue;
        }
        pass.journal.put(TABLE, &user, &Imported { is_welcomed: true, ..row.clone() })?;
        pass.commit().await?;
        let call = Call::post(&["admin", "users", &account.id, "welcome"]).json(&request)?;
        let Err(error) = pass.engine.client.tell(call.once()).await else {
            pass.count("welcomed", 1);
            continue;
        };
        pass.journal.put(TABLE, &user, &row)?;
        match error.status() {
            Some(429) => {
                let detail = format!("No more welcome mail is sent now: {error} Repeat it later.");
                pass.report(Failed, "", detail);
                return Ok(());
            }
            Some(400 | 402..=499) => {
                report_user(
                    pass,
                    Failed,
                    &user,
                    format!("No welcome mail was sent: {error} {next}"),
                );
            }
            _ => return Err(error.into()),
        }
    }
    Ok(())
}
