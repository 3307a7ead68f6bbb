//! The state of the built-in OAuth issuer: passwords, signing keys and grants.
//!
//! A grant is stored under the SHA-256 of its secret. Authorization and device codes work once.
//! Refresh tokens rotate, and reusing one revokes its whole family, since it may have been stolen.

use node_base::{CredentialId, Duration, Sha256, TenantId, UserId, feature};
use raft_meta::query::{self, directory_sign_in};
use raft_schema::command::IdentityCommand;
use raft_schema::command::audit::Origin;
use raft_schema::outcome::{CommandOutput, Expired, Refusal, ResourceKind};
use raft_schema::table::account_code::SecurityChange;
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::Belonging;
use raft_schema::table::identity::{
    DIRECTORY_PHC, Grant, GrantKind, Grants, GrantsByAge, Password, PasswordEpochs, Passwords,
    SigningKey, SigningKeys, family_key, user_code_key,
};
use raft_schema::table::people::{UserStatus, Users};
use raft_schema::table::session::{RevokedTokens, SessionKind, id_of};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::people::user;
use super::{Abort, Txn, belonging, credential, mail, session};

/// The lifetime of an unused refresh token.
pub(super) const REFRESH_KEPT: Duration = Duration::from_secs(30 * 24 * 3600);
/// In bytes.
const KID_MAX: usize = 64;
const KEY_MAX: usize = 4_096;
const GRANT_TEXT_MAX: usize = 2_048;

pub(crate) fn run(txn: &mut Txn<'_>, command: &IdentityCommand) -> Result<CommandOutput, Abort> {
    match command {
        IdentityCommand::SetPassword { tenant, user, phc } => {
            if txn.level()? >= feature::PASSWORD_EPOCHS {
                credential::revoke_app_passwords(txn, *tenant, *user)?;
            }
            set_password(txn, *tenant, *user, phc)
        }
        IdentityCommand::ChangePassword { phc } => {
            let (tenant, user) = txn.author()?;
            set_password(txn, tenant, user, phc)
        }
        IdentityCommand::ApproveDevice { user_code, session } => {
            let grant = query::identity::grant(txn.reader(), txn.now, *session)?;
            let grant = grant.filter(|grant| grant.kind == GrantKind::Session);
            decide_device(txn, user_code, grant.ok_or(Refusal::NotFound(ResourceKind::Grant))?.user)
        }
        IdentityCommand::NoteAttempt { tenant, user, succeeded } => {
            note_attempt(txn, (*tenant, *user), *succeeded, None)
        }
        IdentityCommand::AddSigningKey { kid, key } => add_key(txn, kid, key),
        IdentityCommand::RetireSigningKey { kid, withdraw: false } => retire_key(txn, kid),
        IdentityCommand::RetireSigningKey { kid, withdraw: true } => {
            table::delete::<SigningKeys>(txn.tables, &(kid.clone(),))?;
            Ok(CommandOutput::Done)
        }
        IdentityCommand::AddGrant { secret, grant } => add_grant(txn, *secret, grant),
        IdentityCommand::AnswerDevice { user_code, user } => decide_device(txn, user_code, *user),
        IdentityCommand::TakeGrant { secret, client_id, replacement } => {
            take_grant(txn, *secret, client_id, *replacement)
        }
        IdentityCommand::RevokeGrant { secret } => revoke_grant(txn, *secret),
        IdentityCommand::RecordSession { key, is_new, client, token } => {
            session::record(txn, *key, *is_new, client, *token).map(|()| CommandOutput::Done)
        }
        IdentityCommand::RevokeExchangedToken { token, expires_at } => {
            session::exchanged::revoke(txn, *token, *expires_at).map(|()| CommandOutput::Done)
        }
        IdentityCommand::SignOut { token } => {
            session::sign_out(txn, *token)?;
            Ok(CommandOutput::Done)
        }
        IdentityCommand::RevokeSession { user, session, wipe, may_lose_data } => {
            session::revoke(txn, (*user, *session), wipe.then_some(*may_lose_data))?;
            Ok(CommandOutput::Done)
        }
        IdentityCommand::NoteMissedWipe { digest } => session::note_missed_wipe(txn, *digest),
        IdentityCommand::FinishWipe { key, report } => {
            session::finish_wipe(txn, *key, report.clone()).map(|()| CommandOutput::Done)
        }
    }
}

/// Also revokes the sessions obtained with the old password.
pub(super) fn set_password(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: UserId,
    phc: &str,
) -> Result<CommandOutput, Abort> {
    user::check_phc(phc)?;
    // A new user's first password changes nothing that the user knows.
    let is_change = table::has::<Passwords>(txn.reader(), &(tenant, id))?
        || table::get::<Users>(txn.reader(), &(tenant, id))?
            .is_some_and(|row| row.last_login_at.is_some());
    let output = set_checked_password(txn, tenant, id, phc)?;
    if is_change {
        let (app_passwords, total) = credential::app_password_names(txn, (tenant, id))?;
        let change = SecurityChange::Password { app_passwords, total };
        mail::report_security_change(txn, (tenant, id), change)?;
    }
    Ok(output)
}

/// Like [`set_password`], for a hash whose form the caller has checked. It sends no mail.
pub(super) fn set_checked_password(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: UserId,
    phc: &str,
) -> Result<CommandOutput, Abort> {
    let row = table::get::<Users>(txn.reader(), &(tenant, id))?;
    let row = row.filter(|row| row.status != UserStatus::Deleted);
    let row = row.ok_or(Refusal::NotFound(ResourceKind::User))?;
    // An administrator can be given a local password, for when the directory is down.
    if row.admin_role.is_none() && directory_sign_in::applies_to(txn.reader(), (tenant, id))? {
        return Err(field::rule("user_id", directory_sign_in::MANAGED_RULE).into());
    }
    if txn.level()? >= feature::PASSWORDLESS_SERVICE_ACCOUNTS && row.is_service_account {
        let rule = "is a service account, which has no password; create an API key for it";
        return Err(field::rule("user_id", rule).into());
    }
    store_password(txn, (tenant, id), phc)
}

/// Returns the row after a right password. If a directory has checked it, it replaces a local one.
pub(super) fn accepted_password(
    txn: &mut Txn<'_>,
    key: (TenantId, UserId),
    mut row: Password,
) -> Result<Password, Abort> {
    if !row.is_in_directory() && directory_sign_in::applies_to(txn.reader(), key)? {
        store_password(txn, key, DIRECTORY_PHC)?;
        (row.phc, row.changed_at) = (DIRECTORY_PHC.to_owned(), txn.now);
    }
    Ok(Password { failures: 0, failed_at: None, ..row })
}

pub(super) fn store_password(
    txn: &mut Txn<'_>,
    (tenant, id): (TenantId, UserId),
    phc: &str,
) -> Result<CommandOutput, Abort> {
    if txn.level()? >= feature::PASSWORD_EPOCHS {
        let epoch = query::identity::password_epoch(txn.reader(), tenant, id)?;
        table::put::<PasswordEpochs>(txn.tables, &(tenant, id), &(epoch + 1))?;
    }
    let (phc, changed_at) = (phc.to_owned(), txn.now);
    let row = Password { phc, changed_at, failures: 0, failed_at: None };
    table::put::<Passwords>(txn.tables, &(tenant, id), &row)?;
    end_grants(txn, tenant, id)?;
    session::end_all(txn, (tenant, id), |kind| *kind != SessionKind::Provider)?;
    belonging::forget(txn, tenant, Belonging::Password(id))?;
    note(txn, tenant, "user.password_set", id)?;
    Ok(CommandOutput::Done)
}

/// Removes a user's password, with the sessions, tokens and app passwords that it may have given.
pub(super) fn remove_password(txn: &mut Txn<'_>, key: (TenantId, UserId)) -> Result<(), Abort> {
    delete_password(txn, key)?;
    credential::revoke_app_passwords(txn, key.0, key.1)
}

/// Removes a local password that directory sign-in has disabled, before a change that would make
/// it work again. An administrator's local password is never disabled, so it stays.
pub(super) fn remove_dormant_password(
    txn: &mut Txn<'_>,
    key: (TenantId, UserId),
) -> Result<(), Abort> {
    if directory_sign_in::applies_to(txn.reader(), key)?
        && table::get::<Passwords>(txn.reader(), &key)?.is_some_and(|row| !row.is_in_directory())
    {
        delete_password(txn, key)?;
        end_grants(txn, key.0, key.1)?;
        let draft = Draft::warning(Category::Security, "user.password_removed", key.1, Vec::new());
        audit::record(txn, key.0, draft)?;
    }
    Ok(())
}

fn delete_password(txn: &mut Txn<'_>, key: (TenantId, UserId)) -> Result<(), TableError> {
    let (tenant, user) = key;
    // Access tokens and office editors' tokens carry this counter, so raising it revokes them.
    let epoch = query::identity::password_epoch(txn.reader(), tenant, user)?;
    table::put::<PasswordEpochs>(txn.tables, &key, &(epoch + 1))?;
    table::delete::<Passwords>(txn.tables, &key)?;
    belonging::forget(txn, tenant, Belonging::Password(user))?;
    session::end_all(txn, key, |kind| *kind != SessionKind::Provider)
}

/// Ends a user's sessions at the built-in issuer, and the codes and links that would start one.
pub(crate) fn end_grants(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    user: UserId,
) -> Result<(), TableError> {
    super::account_code::revoke(txn, (tenant, user))?;
    for (secret, grant) in query::identity::grants_of(txn.reader(), tenant, user)? {
        remove_grant(txn, secret, &grant)?;
    }
    session::end_all(txn, (tenant, user), |kind| matches!(kind, SessionKind::BuiltIn { .. }))
}

/// While the account is throttled, every node refuses even the right password.
pub(super) fn note_attempt(
    txn: &mut Txn<'_>,
    (tenant, id): (TenantId, UserId),
    succeeded: bool,
    origin: Option<Origin>,
) -> Result<CommandOutput, Abort> {
    let row = directory_sign_in::usable_password(txn.reader(), (tenant, id))?;
    let mut row = row.ok_or(Refusal::NotFound(ResourceKind::User))?;
    let until = query::identity::throttled_until(row.failures, row.failed_at);
    if let Some(until) = until.filter(|until| txn.now < *until) {
        return Err(Refusal::Throttled { until }.into());
    }
    let draft = if succeeded {
        row = accepted_password(txn, (tenant, id), row)?;
        user::note_sign_in(txn, tenant, id)?;
        belonging::source::require_usable_password(txn, (tenant, id))?;
        Draft::info(Category::Authentication, "user.signed_in", id, vec![])
    } else {
        row.failures = row.failures.saturating_add(1);
        row.failed_at = Some(txn.now);
        Draft::warning(Category::Authentication, "user.sign_in_failed", id, vec![])
    };
    audit::record_for(txn, tenant, draft, origin)?;
    table::put::<Passwords>(txn.tables, &(tenant, id), &row)?;
    Ok(CommandOutput::Done)
}

fn note(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    action: &'static str,
    user: UserId,
) -> Result<(), Abort> {
    audit::record(txn, tenant, Draft::info(Category::Authentication, action, user, vec![]))
}

/// Idempotent for the same key.
fn add_key(txn: &mut Txn<'_>, kid: &str, key: &SigningKey) -> Result<CommandOutput, Abort> {
    field::line("kid", kid, KID_MAX)?;
    if key.private_der.is_empty() || key.private_der.len() > KEY_MAX {
        return Err(field::rule("key", "is not a valid private key").into());
    }
    match table::get::<SigningKeys>(txn.reader(), &(kid.to_owned(),))? {
        Some(known) if known.private_der == key.private_der => return Ok(CommandOutput::Done),
        Some(_) => return Err(Refusal::AlreadyExists.into()),
        None => {}
    }
    let row = SigningKey { created_at: txn.now, retired_at: None, ..key.clone() };
    table::put::<SigningKeys>(txn.tables, &(kid.to_owned(),), &row)?;
    Ok(CommandOutput::Done)
}

fn retire_key(txn: &mut Txn<'_>, kid: &str) -> Result<CommandOutput, Abort> {
    let key = (kid.to_owned(),);
    let row = table::get::<SigningKeys>(txn.reader(), &key)?;
    let mut row = row.ok_or(Refusal::NotFound(ResourceKind::Grant))?;
    row.retired_at = row.retired_at.or(Some(txn.now));
    table::put::<SigningKeys>(txn.tables, &key, &row)?;
    Ok(CommandOutput::Done)
}

fn put_grant(txn: &mut Txn<'_>, secret: Sha256, grant: &Grant) -> Result<(), TableError> {
    table::put::<GrantsByAge>(txn.tables, &(grant.expires_at, secret), &())?;
    table::put::<Grants>(txn.tables, &(secret,), grant)
}

/// Also removes a refresh token's family, or a device grant's user code.
fn remove_grant(txn: &mut Txn<'_>, secret: Sha256, grant: &Grant) -> Result<(), TableError> {
    let beside = match &grant.kind {
        GrantKind::Refresh { family, .. } => Some(*family),
        GrantKind::Device { user_code, .. } => Some(user_code_key(user_code)),
        _ => None,
    };
    for key in beside.into_iter().chain([secret]) {
        table::delete::<Grants>(txn.tables, &(key,))?;
    }
    table::delete::<GrantsByAge>(txn.tables, &(grant.expires_at, secret))
}

fn check_grant(txn: &Txn<'_>, grant: &Grant) -> Result<(), Refusal> {
    let mut texts = vec![("client_id", Some(&grant.client_id)), ("scope", Some(&grant.scope))];
    match &grant.kind {
        GrantKind::Code { redirect_uri, challenge, nonce } => texts.extend([
            ("redirect_uri", Some(redirect_uri)),
            ("code_challenge", challenge.as_ref()),
            ("nonce", nonce.as_ref()),
        ]),
        GrantKind::Device { user_code, .. } => {
            field::line("user_code", user_code, KID_MAX)?;
        }
        GrantKind::Session | GrantKind::Refresh { .. } => {}
        GrantKind::UserCode { .. } | GrantKind::Family | GrantKind::Spent { .. } => {
            return Err(Refusal::WrongCaller);
        }
    }
    for (name, text) in texts {
        if text.is_some_and(|text| text.len() > GRANT_TEXT_MAX) {
            return Err(field::rule(name, "is too long"));
        }
    }
    if grant.expires_at <= txn.now {
        return Err(Refusal::Expired(Expired::Grant));
    }
    Ok(())
}

fn add_grant(txn: &mut Txn<'_>, secret: Sha256, grant: &Grant) -> Result<CommandOutput, Abort> {
    check_grant(txn, grant)?;
    if table::has::<Grants>(txn.reader(), &(secret,))? {
        return Err(Refusal::AlreadyExists.into());
    }
    match &grant.kind {
        GrantKind::Device { user_code, .. } => {
            let key = user_code_key(user_code);
            let other = table::get::<Grants>(txn.reader(), &(key,))?;
            if other.is_some_and(|other| txn.now < other.expires_at) {
                return Err(Refusal::AlreadyExists.into());
            }
            let kind = GrantKind::UserCode { device: secret };
            put_grant(txn, key, &Grant { kind, ..grant.clone() })?;
        }
        GrantKind::Refresh { .. } => {
            let family = family_key(secret);
            put_grant(txn, family, &Grant { kind: GrantKind::Family, ..grant.clone() })?;
            let kind = GrantKind::Refresh { family, used: false };
            put_grant(txn, secret, &Grant { kind, ..grant.clone() })?;
            note_session(txn, grant, family)?;
            return Ok(CommandOutput::Done);
        }
        _ => {}
    }
    put_grant(txn, secret, grant)?;
    Ok(CommandOutput::Done)
}

fn decide_device(
    txn: &mut Txn<'_>,
    user_code: &str,
    user: Option<(TenantId, UserId)>,
) -> Result<CommandOutput, Abort> {
    let found = query::identity::device(txn.reader(), user_code)?;
    let (secret, mut grant) = found.ok_or(Refusal::NotFound(ResourceKind::Grant))?;
    if grant.expires_at <= txn.now {
        return Err(Refusal::Expired(Expired::Grant).into());
    }
    let GrantKind::Device { denied, .. } = &mut grant.kind else {
        return Err(Refusal::NotFound(ResourceKind::Grant).into());
    };
    if *denied || grant.user.is_some() {
        return Err(Refusal::AlreadyExists.into());
    }
    *denied = user.is_none();
    grant.user = user;
    put_grant(txn, secret, &grant)?;
    Ok(CommandOutput::Done)
}

fn take_grant(
    txn: &mut Txn<'_>,
    secret: Sha256,
    client_id: &str,
    replacement: Option<Sha256>,
) -> Result<CommandOutput, Abort> {
    let grant = table::get::<Grants>(txn.reader(), &(secret,))?;
    let grant = grant.filter(|grant| grant.client_id == client_id);
    let grant = grant.ok_or(Refusal::NotFound(ResourceKind::Grant))?;
    if grant.expires_at <= txn.now {
        return Err(Refusal::Expired(Expired::Grant).into());
    }
    match &grant.kind {
        GrantKind::Code { .. } => {}
        GrantKind::Device { denied: true, .. } => return Err(Refusal::PermissionDenied.into()),
        // The user has not decided yet, so the device keeps polling.
        GrantKind::Device { .. } if grant.user.is_none() => {
            return Err(Refusal::PreconditionFailed.into());
        }
        GrantKind::Device { .. } => {}
        GrantKind::Refresh { family, used } => {
            return refresh(txn, secret, &grant, (*family, *used), replacement);
        }
        GrantKind::Spent { family } => return revoke_reused(txn, &grant, *family),
        GrantKind::Session | GrantKind::UserCode { .. } | GrantKind::Family => {
            return Err(Refusal::NotFound(ResourceKind::Grant).into());
        }
    }
    require_user(txn, &grant)?;
    let family = replacement.map(family_key);
    remove_grant(txn, secret, &grant)?;
    put_grant(txn, secret, &Grant { kind: GrantKind::Spent { family }, ..grant.clone() })?;
    if let Some((family, replacement)) = family.zip(replacement) {
        issue(txn, &grant, family, replacement)?;
    }
    Ok(CommandOutput::Grant(grant))
}

/// Requires that the grant's user is still active.
fn require_user(txn: &Txn<'_>, grant: &Grant) -> Result<(), Abort> {
    let (tenant, user) = grant.user.ok_or(Refusal::NotFound(ResourceKind::Grant))?;
    let row = table::get::<Users>(txn.reader(), &(tenant, user))?;
    match row.map(|row| row.status) {
        Some(UserStatus::Active) => Ok(()),
        Some(_) => Err(Refusal::Suspended.into()),
        None => Err(Refusal::NotFound(ResourceKind::User).into()),
    }
}

/// Issues a family's next refresh token, with a full lifetime.
fn issue(
    txn: &mut Txn<'_>,
    grant: &Grant,
    family: Sha256,
    secret: Sha256,
) -> Result<(), TableError> {
    let expires_at = txn.now.after(REFRESH_KEPT);
    let token = |kind| Grant { kind, expires_at, ..grant.clone() };
    put_grant(txn, family, &token(GrantKind::Family))?;
    put_grant(txn, secret, &token(GrantKind::Refresh { family, used: false }))?;
    note_session(txn, grant, family)
}

/// An AI assistant's grant has an app password's id as its scope, and is listed as that password.
fn note_session(txn: &mut Txn<'_>, grant: &Grant, family: Sha256) -> Result<(), TableError> {
    match grant.user.filter(|_| grant.scope.parse::<CredentialId>().is_err()) {
        Some(user) => session::note_family(txn, user, family),
        None => Ok(()),
    }
}

/// Ends the access tokens of a family.
fn end_session(txn: &mut Txn<'_>, grant: &Grant, family: Sha256) -> Result<(), TableError> {
    grant
        .user
        .map_or(Ok(()), |(tenant, user)| session::sign_out(txn, (tenant, user, id_of(family))))
}

fn refresh(
    txn: &mut Txn<'_>,
    secret: Sha256,
    grant: &Grant,
    (family, used): (Sha256, bool),
    replacement: Option<Sha256>,
) -> Result<CommandOutput, Abort> {
    if !table::has::<Grants>(txn.reader(), &(family,))? {
        return Err(Refusal::NotFound(ResourceKind::Grant).into());
    }
    // A session that began below level 4 can be revoked before its row names the family.
    if let Some((tenant, user)) = grant.user
        && table::has::<RevokedTokens>(txn.reader(), &(tenant, user, id_of(family)))?
    {
        return Err(Refusal::NotFound(ResourceKind::Grant).into());
    }
    let replacement =
        replacement.ok_or_else(|| field::rule("replacement", "is required for a refresh token"))?;
    if used {
        // The same replacement means a retry. A different one means that the token was stolen.
        let next = table::get::<Grants>(txn.reader(), &(replacement,))?;
        return match next.map(|next| next.kind) {
            Some(GrantKind::Refresh { family: of, used: false }) if of == family => {
                let kind = GrantKind::Refresh { family, used: false };
                Ok(CommandOutput::Grant(Grant { kind, ..grant.clone() }))
            }
            _ => revoke_reused(txn, grant, Some(family)),
        };
    }
    require_user(txn, grant)?;
    let kind = GrantKind::Refresh { family, used: true };
    put_grant(txn, secret, &Grant { kind, ..grant.clone() })?;
    issue(txn, grant, family, replacement)?;
    Ok(CommandOutput::Grant(grant.clone()))
}

/// Revokes the tokens that came from a grant which has been reused.
fn revoke_reused(
    txn: &mut Txn<'_>,
    grant: &Grant,
    family: Option<Sha256>,
) -> Result<CommandOutput, Abort> {
    if let Some(family) = family {
        table::delete::<Grants>(txn.tables, &(family,))?;
        end_session(txn, grant, family)?;
    }
    if let Some((tenant, user)) = grant.user {
        let payload = vec![("client_id", grant.client_id.clone())];
        let draft = Draft::warning(Category::Security, "grant.reused", user, payload);
        audit::record(txn, tenant, draft)?;
    }
    Ok(CommandOutput::GrantRevoked)
}

fn revoke_grant(txn: &mut Txn<'_>, secret: Sha256) -> Result<CommandOutput, Abort> {
    if let Some(grant) = table::get::<Grants>(txn.reader(), &(secret,))? {
        remove_grant(txn, secret, &grant)?;
        if let GrantKind::Refresh { family, .. } = grant.kind {
            end_session(txn, &grant, family)?;
        }
    }
    Ok(CommandOutput::Done)
}

#[cfg(test)]
mod tests {
    use node_base::{Duration, Sha256, sha256};
    use raft_meta::query;
    use raft_schema::command::{Command, IdentityCommand};
    use raft_schema::outcome::{CommandOutput, Expired, Outcome, Refusal, ResourceKind};
    use raft_schema::table::identity::{Grant, GrantKind};

    use crate::fixture::Fixture;

    const MINUTE: Duration = Duration::from_secs(60);

    fn run(fixture: &mut Fixture, command: IdentityCommand) -> Outcome {
        fixture.run_node(Command::Identity(command))
    }

    fn grant(fixture: &Fixture, kind: GrantKind) -> Grant {
        let user = match kind {
            GrantKind::Device { .. } => None,
            _ => Some((fixture.tenant, fixture.ann)),
        };
        let expires_at = fixture.now.after(10 * MINUTE);
        let (client_id, scope) = ("web".to_owned(), "files:read".to_owned());
        Grant { kind, client_id, scope, expires_at, user }
    }

    fn code() -> GrantKind {
        GrantKind::Code { redirect_uri: "http://x/".to_owned(), challenge: None, nonce: None }
    }

    fn add(fixture: &mut Fixture, secret: &str, kind: GrantKind) -> Outcome {
        let grant = grant(fixture, kind);
        run(fixture, IdentityCommand::AddGrant { secret: sha256(secret.as_bytes()), grant })
    }

    fn take(fixture: &mut Fixture, secret: &str, replacement: Option<&str>) -> Outcome {
        let hash = |text: &str| -> Sha256 { sha256(text.as_bytes()) };
        let (secret, replacement) = (hash(secret), replacement.map(hash));
        let client_id = "web".to_owned();
        run(fixture, IdentityCommand::TakeGrant { secret, client_id, replacement })
    }

    const GONE: Outcome = Err(Refusal::NotFound(ResourceKind::Grant));

    #[test]
    fn reusing_a_code_revokes_its_tokens() {
        let mut fixture = Fixture::new();
        assert_eq!(add(&mut fixture, "code", code()), Ok(CommandOutput::Done));
        assert_eq!(add(&mut fixture, "code", code()), Err(Refusal::AlreadyExists));
        assert!(matches!(take(&mut fixture, "code", Some("r1")), Ok(CommandOutput::Grant(_))));
        assert!(matches!(take(&mut fixture, "r1", Some("r2")), Ok(CommandOutput::Grant(_))));
        assert_eq!(take(&mut fixture, "code", Some("x")), Ok(CommandOutput::GrantRevoked));
        assert_eq!(take(&mut fixture, "r2", Some("r3")), GONE);
    }

    #[test]
    fn a_refresh_token_used_twice_ends_its_family() {
        let mut fixture = Fixture::new();
        assert!(add(&mut fixture, "code", code()).is_ok());
        assert!(take(&mut fixture, "code", Some("r1")).is_ok());
        let first = take(&mut fixture, "r1", Some("r2"));
        assert_eq!(take(&mut fixture, "r1", Some("r2")), first, "a retry");
        fixture.pass(Duration::from_secs(29 * 24 * 3600));
        assert!(matches!(take(&mut fixture, "r2", Some("r3")), Ok(CommandOutput::Grant(_))));
        assert_eq!(take(&mut fixture, "r1", Some("x")), Ok(CommandOutput::GrantRevoked));
        assert_eq!(take(&mut fixture, "r3", Some("r4")), GONE);
    }

    #[test]
    fn a_grant_needs_its_client_an_active_user_and_time_left() {
        let mut fixture = Fixture::new();
        assert!(add(&mut fixture, "code", code()).is_ok());
        let (secret, replacement) = (sha256(b"code"), None);
        let client_id = "other".to_owned();
        let stolen = IdentityCommand::TakeGrant { secret, client_id, replacement };
        assert_eq!(run(&mut fixture, stolen), GONE);
        let (root, user) = (fixture.root, fixture.ann);
        let suspend =
            raft_schema::command::DirectoryCommand::SetSuspended { user, suspended: true };
        assert!(fixture.run(root, Command::Directory(suspend)).is_ok());
        assert_eq!(take(&mut fixture, "code", None), GONE);
        assert!(add(&mut fixture, "code", code()).is_ok());
        assert_eq!(take(&mut fixture, "code", None), Err(Refusal::Suspended));
        fixture.pass(10 * MINUTE);
        assert_eq!(take(&mut fixture, "code", None), Err(Refusal::Expired(Expired::Grant)));
        assert_eq!(add(&mut fixture, "session", GrantKind::Session), Ok(CommandOutput::Done));
        assert_eq!(take(&mut fixture, "session", None), GONE);
    }

    #[test]
    fn a_device_grant_waits_for_approval() {
        let mut fixture = Fixture::new();
        let kind = |code: &str| GrantKind::Device { user_code: code.to_owned(), denied: false };
        assert!(add(&mut fixture, "d1", kind("ABCD")).is_ok());
        assert_eq!(add(&mut fixture, "d2", kind("ABCD")), Err(Refusal::AlreadyExists));
        assert!(add(&mut fixture, "d2", kind("EFGH")).is_ok());
        assert_eq!(take(&mut fixture, "d1", Some("r")), Err(Refusal::PreconditionFailed));
        let answer =
            |code: &str, user| IdentityCommand::AnswerDevice { user_code: code.to_owned(), user };
        let ann = Some((fixture.tenant, fixture.ann));
        assert_eq!(run(&mut fixture, answer("WXYZ", ann)), GONE);
        assert_eq!(run(&mut fixture, answer("ABCD", ann)), Ok(CommandOutput::Done));
        assert_eq!(run(&mut fixture, answer("ABCD", None)), Err(Refusal::AlreadyExists));
        assert_eq!(run(&mut fixture, answer("EFGH", None)), Ok(CommandOutput::Done));
        assert_eq!(take(&mut fixture, "d2", Some("r")), Err(Refusal::PermissionDenied));
        let Ok(CommandOutput::Grant(taken)) = take(&mut fixture, "d1", Some("r")) else {
            panic!("taken")
        };
        assert_eq!(taken.user, ann);
        assert_eq!(take(&mut fixture, "d1", Some("s")), Ok(CommandOutput::GrantRevoked));
    }

    #[test]
    fn wrong_passwords_back_off() {
        let mut fixture = Fixture::new();
        let (tenant, user) = (fixture.tenant, fixture.ann);
        fixture.allow_password(user);
        let phc = |text: &str| IdentityCommand::SetPassword { tenant, user, phc: text.to_owned() };
        assert!(matches!(run(&mut fixture, phc("plain")), Err(Refusal::Invalid { .. })));
        assert_eq!(run(&mut fixture, phc("$argon2id$v=19$x")), Ok(CommandOutput::Done));
        let attempt = |succeeded| IdentityCommand::NoteAttempt { tenant, user, succeeded };
        for _ in 0..5 {
            assert_eq!(run(&mut fixture, attempt(false)), Ok(CommandOutput::Done));
        }
        let until = fixture.now.after(Duration::from_secs(1));
        let refused: Outcome = Err(Refusal::Throttled { until });
        assert_eq!(run(&mut fixture, attempt(true)), refused, "even the right password");
        fixture.pass(Duration::from_secs(1));
        assert_eq!(run(&mut fixture, attempt(false)), Ok(CommandOutput::Done));
        fixture.pass(Duration::from_secs(1));
        assert!(run(&mut fixture, attempt(true)).is_err());
        fixture.pass(Duration::from_secs(1));
        assert_eq!(run(&mut fixture, attempt(true)), Ok(CommandOutput::Done));
        let row = query::identity::password(&fixture.tables, tenant, user).expect("memory");
        assert_eq!(row.map(|row| row.failures), Some(0));
    }

    #[test]
    fn a_new_password_or_a_suspension_revokes_grants() {
        for suspends in [false, true] {
            let mut fixture = Fixture::new();
            assert!(add(&mut fixture, "code", code()).is_ok());
            assert!(take(&mut fixture, "code", Some("r1")).is_ok());
            assert!(add(&mut fixture, "late", code()).is_ok());
            assert!(add(&mut fixture, "session", GrantKind::Session).is_ok());
            let user_code = "ABCD".to_owned();
            let device = GrantKind::Device { user_code: user_code.clone(), denied: false };
            assert!(add(&mut fixture, "device", device).is_ok());
            let (root, tenant, user) = (fixture.root, fixture.tenant, fixture.ann);
            let agree = IdentityCommand::AnswerDevice { user_code, user: Some((tenant, user)) };
            assert!(run(&mut fixture, agree).is_ok());
            if suspends {
                for suspended in [true, false] {
                    let set =
                        raft_schema::command::DirectoryCommand::SetSuspended { user, suspended };
                    assert!(fixture.run(root, Command::Directory(set)).is_ok());
                }
            } else {
                fixture.allow_password(user);
                let phc = "$argon2id$v=19$y".to_owned();
                let set = IdentityCommand::SetPassword { tenant, user, phc };
                assert!(run(&mut fixture, set).is_ok());
            }
            for secret in ["r1", "late", "device"] {
                assert_eq!(take(&mut fixture, secret, Some("r2")), GONE, "{secret}");
            }
            let session = query::identity::grant(&fixture.tables, fixture.now, sha256(b"session"));
            assert_eq!(session.expect("memory"), None);
        }
    }
}
