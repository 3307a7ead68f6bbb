//! One-time codes and links for signing in or setting a password. Sends and guesses are limited
//! cluster-wide, and each code works once. A link is mailed, or *passed on* by its issuer.

mod delivery;
mod import;
#[cfg(test)]
mod tests;

use node_base::{Duration, Sha256, UserId, feature, sha256};
use raft_meta::query;
use raft_meta::query::account_code::{self as codes, GuestAccess, LinkKey};
use raft_schema::caller::{Caller, Scope};
use raft_schema::command::Command;
use raft_schema::command::account::{ACCOUNTS_MAX, AccountCommand, CodeOutcome, NewLink};
use raft_schema::command::audit::{ClientInfo, Origin};
use raft_schema::field;
use raft_schema::outcome::{CommandOutput, Expired, Refusal};
use raft_schema::table::account_code::{
    AccountCodeState, AccountCodes, AccountKey, AccountMail, CodeKind, LINK_LIFETIME, OneTimeCode,
};
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::{Belonging, Sponsors};
use raft_schema::table::identity::Passwords;
use raft_schema::table::mail::{Mail, MailContent};
use raft_schema::table::people::{Tenants, User, Users};
use raft_schema::table::{self, guest};
use raft_schema::tables::TableError;

use super::audit::{self, Draft};
use super::belonging;
use super::credential::{self, delegation};
use super::people::user;
use super::{Abort, Txn, identity, mail};

pub(crate) use delivery::settle_welcome;

/// The wrong guesses that end a code.
const GUESSES_MAX: u8 = 5;
/// Messages to one account. With eight digits, a day of guessing succeeds once in a million.
const HOURLY_MAX: usize = 5;
const DAILY_MAX: usize = 20;
const HOUR: Duration = Duration::from_secs(3_600);
const DAY: Duration = Duration::from_secs(24 * 3_600);
/// The links of one account that are valid at a time. A new one ends the oldest.
const LINKS_MAX: usize = 5;

pub(crate) fn run(txn: &mut Txn<'_>, command: &AccountCommand) -> Result<CommandOutput, Abort> {
    match command {
        AccountCommand::SendCode { accounts, seed, language, client } => {
            for key in accounts.iter().take(ACCOUNTS_MAX) {
                send_code(txn, *key, *seed, language.as_deref(), client)?;
            }
        }
        AccountCommand::RedeemCode { accounts, digest, next, wants_password, client } => {
            let outcome = match take_code(txn, accounts, *digest, client)? {
                Some(key) => accept_code(txn, key, (*next, *wants_password), client)?,
                None => CodeOutcome::Wrong,
            };
            return Ok(CommandOutput::AccountCode(outcome));
        }
        AccountCommand::RedeemLink { account, digest, phc, factor, client } => {
            redeem_link(txn, (*account, *digest), phc, *factor, client)?;
        }
        AccountCommand::CreateLink { user, link } => create_link(txn, *user, *link)?,
        AccountCommand::CreateGuestLink { guest, digest } => guest_link(txn, *guest, *digest)?,
        AccountCommand::ImportUsers { tenant, rows } => {
            return import::run(txn, *tenant, rows).map(CommandOutput::ImportedUsers);
        }
    }
    Ok(CommandOutput::Done)
}

/// Changes an account's row and drops what has expired. An empty row is not stored.
fn update(
    txn: &mut Txn<'_>,
    key: AccountKey,
    change: impl FnOnce(&mut AccountCodeState),
) -> Result<(), TableError> {
    let old = codes::state(txn.reader(), key)?;
    let mut new = old.clone();
    new.codes.retain(|code| txn.now < code.expires_at);
    new.mailed_at.retain(|at| txn.now.since(*at) < DAY);
    change(&mut new);
    let has_link = |state: &AccountCodeState| state.codes.iter().any(|it| it.kind.is_passed_on());
    if has_link(&old) && !has_link(&new) {
        belonging::forget(txn, key.0, Belonging::SetupLink(key.1))?;
    }
    if new == old {
        Ok(())
    } else if new == AccountCodeState::default() {
        table::delete::<AccountCodes>(txn.tables, &key)
    } else {
        table::put::<AccountCodes>(txn.tables, &key, &new)
    }
}

pub(crate) fn revoke(txn: &mut Txn<'_>, key: AccountKey) -> Result<(), TableError> {
    update(txn, key, |state| state.codes.clear())
}

/// Makes another user responsible for the links that `from` has passed on.
pub(crate) fn replace_issuer(
    txn: &mut Txn<'_>,
    key: AccountKey,
    from: UserId,
    to: UserId,
) -> Result<(), TableError> {
    update(txn, key, |state| {
        // A member's link is valid only for what that member has shared.
        state.codes.retain(|code| code.kind != CodeKind::FromInviter(from));
        for code in &mut state.codes {
            if code.kind == CodeKind::FromAdministrator(Some(from)) {
                code.kind = CodeKind::FromAdministrator(Some(to));
            }
        }
    })
}

pub(crate) fn revoke_passed_on(txn: &mut Txn<'_>, key: AccountKey) -> Result<(), TableError> {
    update(txn, key, |state| state.codes.retain(|code| !code.kind.is_passed_on()))
}

/// Ends the codes of an account whose address changes. Codes go to the new address only if the
/// caller may sign in as the user: a provisioning key must not get in by "forgot password".
pub(crate) fn note_new_address(txn: &mut Txn<'_>, key: AccountKey) -> Result<(), Abort> {
    if txn.level()? < feature::ACCOUNT_CODES {
        return Ok(());
    }
    let gets_codes = table::has::<Passwords>(txn.reader(), &key)?
        || table::has::<AccountCodes>(txn.reader(), &key)?
        || guest::is_guest(txn.reader(), key.0, key.1)?;
    let is_untrusted = gets_codes && !may_sign_in_as(txn, key.1)?;
    Ok(update(txn, key, |state| {
        state.codes.clear();
        state.is_address_untrusted = is_untrusted;
    })?)
}

/// Refuses a grant to a guest whose password was set through another inviter's link. That inviter
/// may have used the link instead of passing it on.
pub(crate) fn check_grant(txn: &Txn<'_>, guest: AccountKey) -> Result<(), Abort> {
    let Caller::User(caller) = txn.caller else { return Ok(()) };
    let link_issuer = codes::state(txn.reader(), guest)?.password_set_by;
    if link_issuer.is_none_or(|link_issuer| caller.user == link_issuer || caller.user == guest.1)
        // Removing the password has ended all that it gave.
        || !table::has::<Passwords>(txn.reader(), &guest)?
    {
        return Ok(());
    }
    let rule = "belongs to a guest who signed in with a link from another user, so the address is \
                not verified; the guest must first use a welcome link from an administrator";
    Err(field::rule("email", rule).into())
}

/// Returns whether the caller is an administrator whose credential could reset the password.
fn may_sign_in_as(txn: &Txn<'_>, user: UserId) -> Result<bool, Abort> {
    if txn.user().is_err() || !txn.viewer()?.administers() {
        return Ok(false);
    }
    let link = NewLink::Mail { secret: 0 };
    match delegation::check(txn, &Command::Account(AccountCommand::CreateLink { user, link })) {
        Ok(()) => Ok(true),
        Err(Abort::Refused(_)) => Ok(false),
        Err(failure) => Err(failure),
    }
}

fn add_code(
    txn: &mut Txn<'_>,
    (key, row): (AccountKey, &User),
    digest: Sha256,
    kind: CodeKind,
) -> Result<(), Abort> {
    // One record per account lists its links' issuers (sponsors). An inactive one pauses them all.
    let link = Belonging::SetupLink(key.1);
    if kind.is_passed_on() && raft_meta::query::source::is_paused(txn.reader(), key.0, link)? {
        revoke_passed_on(txn, key)?;
    }
    let account = codes::fingerprint(txn.reader(), key, row)?;
    let expires_at = txn.now.after(kind.lifetime());
    update(txn, key, |state| {
        let is_link = |code: &OneTimeCode| code.kind.lifetime() == LINK_LIFETIME;
        state.codes.push(OneTimeCode { digest, kind, account, expires_at, failures: 0 });
        if state.codes.iter().filter(|code| is_link(code)).count() > LINKS_MAX
            && let Some(oldest) = state.codes.iter().position(is_link)
        {
            state.codes.remove(oldest);
        }
    })?;
    if kind.is_passed_on() { belonging::sponsor(txn, key.0, link) } else { Ok(()) }
}

/// Queues a message. Returns false if the account or its tenant has had too many.
fn send(
    txn: &mut Txn<'_>,
    (key, row): (AccountKey, &User),
    content: MailContent,
) -> Result<bool, TableError> {
    let (sent, now) = (codes::state(txn.reader(), key)?.mailed_at, txn.now);
    let within = |span| sent.iter().filter(|at| now.since(**at) < span).count();
    let sender = txn.user().ok().map(|caller| caller.user);
    let is_queued = within(HOUR) < HOURLY_MAX
        && within(DAY) < DAILY_MAX
        && mail::enqueue(txn, key.0, sender, Mail { to: row.email.clone(), content })?;
    if is_queued {
        update(txn, key, |state| state.mailed_at.push(now))?;
    }
    Ok(is_queued)
}

fn organization(txn: &Txn<'_>, key: AccountKey) -> Result<String, TableError> {
    let tenant = table::get::<Tenants>(txn.reader(), &(key.0,))?;
    Ok(tenant.map(|tenant| tenant.display_name).unwrap_or_default())
}

/// Records an event of a request that is not authenticated yet.
fn record(
    txn: &mut Txn<'_>,
    key: AccountKey,
    (client, is_proved): (&ClientInfo, bool),
    draft: Draft,
) -> Result<(), Abort> {
    audit::record_for(txn, key.0, draft, Some(Origin::of_sign_in(key.1, is_proved, client.clone())))
}

fn send_code(
    txn: &mut Txn<'_>,
    key: AccountKey,
    seed: u128,
    language: Option<&str>,
    client: &ClientInfo,
) -> Result<(), Abort> {
    let Some(row) = codes::code_recipient(txn.reader(), key)? else { return Ok(()) };
    let random = sha256(format!("{seed} {}", key.1).as_bytes()).0;
    let number =
        random.iter().fold(0, |number, byte| (number * 256 + u64::from(*byte)) % 100_000_000);
    let code = format!("{number:08}");
    let digest = codes::code_digest(&code);
    let (organization, is_guest) = (organization(txn, key)?, row.is_guest());
    let mut content = MailContent::Account(AccountMail::Code { code, organization, is_guest });
    let own = query::people::language(txn.reader(), key.0, key.1)?;
    if let Some(language) = language.filter(|_| own.chosen.is_none() && own.browser.is_none()) {
        content =
            MailContent::Translated { language: language.to_owned(), content: Box::new(content) };
    }
    if !send(txn, (key, &row), content)? {
        return Ok(());
    }
    add_code(txn, (key, &row), digest, CodeKind::Digits)?;
    let draft = Draft::info(Category::Authentication, "user.code_sent", key.1, Vec::new());
    record(txn, key, (client, false), draft)
}

/// Returns the account of a code, whose typed codes all end. A wrong guess counts against every
/// code that it could have matched, so several valid codes give a guesser no advantage.
fn take_code(
    txn: &mut Txn<'_>,
    accounts: &[AccountKey],
    digest: Sha256,
    client: &ClientInfo,
) -> Result<Option<AccountKey>, Abort> {
    let is_typed = |code: &OneTimeCode| code.kind == CodeKind::Digits;
    let mut missed = Vec::new();
    for &key in accounts.iter().take(ACCOUNTS_MAX) {
        let Some(row) = codes::code_recipient(txn.reader(), key)? else { continue };
        let mut live = codes::live_codes(txn.reader(), txn.now, key, &row)?;
        live.retain(is_typed);
        if live.iter().any(|code| code.digest == digest) {
            update(txn, key, |state| state.codes.retain(|code| !is_typed(code)))?;
            return Ok(Some(key));
        }
        missed.extend((!live.is_empty()).then_some(key));
    }
    for key in missed {
        update(txn, key, |state| {
            for code in state.codes.iter_mut().filter(|code| is_typed(code)) {
                code.failures = code.failures.saturating_add(1);
            }
            state.codes.retain(|code| code.failures < GUESSES_MAX);
        })?;
        let payload = vec![("method", "mailed_code".to_owned())];
        let draft = Draft::warning(Category::Authentication, "user.sign_in_failed", key.1, payload);
        record(txn, key, (client, false), draft)?;
    }
    Ok(None)
}

fn accept_code(
    txn: &mut Txn<'_>,
    key: AccountKey,
    (next, wants_password): (Sha256, bool),
    client: &ClientInfo,
) -> Result<CodeOutcome, Abort> {
    let row = table::get::<Users>(txn.reader(), &key)?;
    let row = row.ok_or(TableError::Invariant("the user of a valid code is missing"))?;
    let mut is_unproven =
        row.is_guest() && codes::state(txn.reader(), key)?.password_set_by.is_some();
    let mut status = query::second_factor::status(txn.reader(), key)?;
    if is_unproven && status.factor.is_none() {
        // The holder of the address takes the account from anyone who used the inviter's link.
        identity::remove_password(txn, key)?;
        identity::end_grants(txn, key.0, key.1)?;
        update(txn, key, |state| state.password_set_by = None)?;
        let draft = Draft::warning(Category::Security, "user.password_removed", key.1, Vec::new());
        record(txn, key, (client, true), draft)?;
        (is_unproven, status.has_password) = (false, false);
    }
    // Managing a second factor takes a password, so a guest who needs one chooses a password too.
    let chooses = if status.has_password { wants_password } else { status.needs_code() };
    if !row.is_guest() || is_unproven || chooses {
        add_code(txn, (key, &row), next, CodeKind::Verified)?;
        return Ok(CodeOutcome::MayChoosePassword(key));
    }
    if status.needs_code() {
        return Ok(CodeOutcome::NeedsSecondFactor(key));
    }
    sign_in(txn, key, "mailed_code", client)?;
    Ok(CodeOutcome::SignedIn(key))
}

fn sign_in(
    txn: &mut Txn<'_>,
    key: AccountKey,
    method: &str,
    client: &ClientInfo,
) -> Result<(), Abort> {
    user::note_sign_in(txn, key.0, key.1)?;
    let payload = vec![("method", method.to_owned())];
    let draft = Draft::info(Category::Authentication, "user.signed_in", key.1, payload);
    record(txn, key, (client, true), draft)
}

fn redeem_link(
    txn: &mut Txn<'_>,
    (key, digest): (AccountKey, Sha256),
    phc: &str,
    factor: Option<u64>,
    client: &ClientInfo,
) -> Result<(), Abort> {
    let link = codes::open_link(txn.reader(), txn.now, key, digest)?;
    let link = link.filter(|link| link.factor.factor.as_ref().map(|row| row.revision) == factor);
    let link = link.ok_or(Refusal::Expired(Expired::Grant))?;
    let (method, sponsor, link_issuer) = match link.kind {
        CodeKind::Digits | CodeKind::Verified => ("mailed_code", None, None),
        CodeKind::Welcome | CodeKind::Undelivered => ("mailed_link", None, None),
        CodeKind::FromAdministrator(user) => ("passed_on_link", user, None),
        CodeKind::FromInviter(user) => ("passed_on_link", Some(user), Some(user)),
    };
    // A thief may have changed the password. Only a guest's first password replaces none.
    let is_reset =
        txn.level()? >= feature::THOROUGH_RESETS && table::has::<Passwords>(txn.reader(), &key)?;
    if is_reset
        || link.kind != CodeKind::Verified
        || codes::state(txn.reader(), key)?.password_set_by.is_some()
    {
        credential::revoke_app_passwords(txn, key.0, key.1)?;
    }
    let mut sponsors =
        raft_meta::query::belonging::sponsors(txn.reader(), key.0, Belonging::SetupLink(key.1))?;
    identity::set_password(txn, key.0, key.1, phc)?;
    update(txn, key, |state| (state.is_welcomed, state.password_set_by) = (false, link_issuer))?;
    if let Some(sponsor) = sponsor
        && txn.level()? >= feature::PAUSED_BELONGINGS
    {
        // The link's issuer may know the password, so their off-boarding lists this account.
        sponsors.extend((!sponsors.contains(&sponsor)).then_some(sponsor));
        belonging::add_sponsors(txn, key.0, Belonging::Account(key.1), &sponsors)?;
    } else if let Some(sponsor) = sponsor {
        table::put::<Sponsors>(txn.tables, &(key.0, Belonging::Password(key.1)), &vec![sponsor])?;
    }
    let payload = vec![("method", method.to_owned())];
    let draft = Draft::info(Category::Security, "user.password_chosen", key.1, payload);
    record(txn, key, (client, true), draft)?;
    if link.factor.is_required && factor.is_none() {
        return Ok(());
    }
    sign_in(txn, key, method, client)
}

fn create_link(txn: &mut Txn<'_>, id: UserId, link: NewLink) -> Result<(), Abort> {
    let (tenant, _) = user::load_for_admin(txn, id)?;
    if txn.user().is_ok_and(|caller| caller.user == id) {
        let rule = "you cannot do this to your own account; ask another administrator";
        return Err(field::rule("user_id", rule).into());
    }
    revoke(txn, (tenant, id))?;
    if issue_link(txn, (tenant, id), link)? {
        return Ok(());
    }
    let rule = if query::mail::is_configured(txn.reader())? {
        "cannot be mail: this user or the tenant has had too many messages; try again in an hour, \
         or create a link to pass on"
    } else {
        "cannot be mail: this server sends none; create a link to pass on"
    };
    Err(field::rule("delivery", rule).into())
}

/// Gives an account an administrator's link. Returns false if its message cannot be queued.
fn issue_link(txn: &mut Txn<'_>, key: AccountKey, link: NewLink) -> Result<bool, Abort> {
    let row = codes::built_in_account(txn.reader(), key)??;
    let has_password = table::has::<Passwords>(txn.reader(), &key)?;
    let (digest, kind, draft) = match link {
        NewLink::Mail { secret } => {
            let content = AccountMail::Welcome {
                key: LinkKey { account: key, secret }.text(),
                organization: organization(txn, key)?,
                has_password,
                expires_at: txn.now.after(LINK_LIFETIME),
            };
            if !send(txn, (key, &row), MailContent::Account(content))? {
                return Ok(false);
            }
            let action = match txn.level()? {
                ..feature::WELCOME_RESULTS => "user.welcome_sent",
                _ => "user.welcome_queued",
            };
            let draft = Draft::info(Category::Admin, action, key.1, Vec::new());
            (codes::link_digest(secret), CodeKind::Welcome, draft)
        }
        NewLink::PassOn { digest } => {
            let administrator = txn.user().ok().map(|caller| caller.user);
            (digest, CodeKind::FromAdministrator(administrator), link_event(key))
        }
    };
    add_code(txn, (key, &row), digest, kind)?;
    if kind == CodeKind::Welcome {
        update(txn, key, |state| {
            (state.is_welcomed, state.is_address_untrusted) = (!has_password, false);
        })?;
    }
    audit::record(txn, key.0, draft)?;
    Ok(true)
}

fn link_event(key: AccountKey) -> Draft {
    Draft::warning(Category::Security, "user.sign_in_link_created", key.1, Vec::new())
}

fn guest_link(txn: &mut Txn<'_>, guest: UserId, digest: Sha256) -> Result<(), Abort> {
    if !txn.user()?.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    let (tenant, inviter) = txn.author()?;
    let access = codes::guest_access(txn.reader(), &txn.viewer()?, guest);
    if access.map_err(super::job::restore::stop)?.0 != GuestAccess::Link {
        return Err(Refusal::PermissionDenied.into());
    }
    let kind = match may_sign_in_as(txn, guest)? {
        true => CodeKind::FromAdministrator(Some(inviter)),
        false => CodeKind::FromInviter(inviter),
    };
    let key = (tenant, guest);
    let row = codes::built_in_account(txn.reader(), key)??;
    add_code(txn, (key, &row), digest, kind)?;
    audit::record(txn, tenant, link_event(key))
}
