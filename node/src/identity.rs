//! External identity providers: their client secrets, and `scaidrived identity check`.

use std::path::PathBuf;

use clap::Args;
use node_assembly::{ClientSecret, FindingStatus, Settings, Unverified, check_provider};
use node_os::RealWorld;
use serde_json::json;

use crate::input::{path_parser, read_text};
use crate::outcome::{Exit, Failure};
use crate::output::{json_name, print_json, print_line, print_lines, table};
use crate::runtime::block_on;

#[derive(Debug, Args)]
pub(crate) struct CheckArgs {
    /// Also check the token in this file, and the claims that a new user needs
    #[arg(long, value_name = "FILE", value_parser = path_parser())]
    token_file: Option<PathBuf>,
}

/// Returns the settings with the contents of each `client_secret_file`.
pub(crate) fn with_client_secrets(mut settings: Settings) -> Result<Settings, Failure> {
    for issuer in &mut settings.identity.issuers {
        let Some(path) = &issuer.client_secret_file else { continue };
        let secret = read_text(path).and_then(|text| match text.trim() {
            "" => Err("the file is empty".to_owned()),
            secret => Ok(secret.to_owned()),
        });
        let secret = secret.map_err(|why| {
            let path = path.display();
            let message = format!("invalid setting: cannot read client_secret_file {path}: {why}");
            Failure::new(Exit::Usage, message)
        })?;
        issuer.client_secret = Some(ClientSecret(secret));
    }
    Ok(settings)
}

pub(crate) fn check(settings: Settings, args: &CheckArgs, as_json: bool) -> Result<(), Failure> {
    let settings = with_client_secrets(settings)?;
    let (identity, issuers) = (&settings.identity, &settings.identity.issuers);
    identity.check().map_err(|e| Failure::because("invalid setting", &e).exit(Exit::Usage))?;
    if issuers.is_empty() {
        return Err(Failure::new(Exit::Usage, "no identity provider is configured")
            .hint("pass the settings file that has [[identity.issuers]] with --config"));
    }
    let token = args.token_file.as_deref().map(|path| {
        let failed = |why| format!("cannot read {}: {why}", path.display());
        read_text(path).map_err(|why| Failure::new(Exit::Usage, failed(why)))
    });
    let token = token.transpose()?;
    let token = token.as_deref().map(|text| text.trim().trim_start_matches("Bearer "));
    // A token that names none of the providers is reported under the first.
    let named = token.and_then(|text| Unverified::parse(text).ok()).map(|token| token.issuer);
    let owner = issuers.iter().position(|one| Some(&one.issuer) == named.as_ref()).unwrap_or(0);

    let runtime = node_os::runtime("scaidrived")
        .map_err(|error| Failure::because("cannot start the runtime", &error))?;
    let world = RealWorld::client(runtime.handle());
    let url = settings.public_url.clone().unwrap_or_else(|| format!("http://{}", settings.listen));
    let (mut reports, mut has_failed) = (Vec::new(), false);
    for (index, issuer) in issuers.iter().enumerate() {
        let token = token.filter(|_| index == owner);
        let findings = block_on(&runtime, Box::pin(check_provider(&world, issuer, &url, token)));
        has_failed |= findings.iter().any(|finding| finding.status == FindingStatus::Failed);
        if !as_json {
            let rows = findings.iter().map(|finding| {
                vec![json_name(&finding.status), finding.check.to_owned(), finding.message.clone()]
            });
            print_line(&issuer.issuer)?;
            print_lines(&table(&["STATUS", "CHECK", "DETAIL"], &rows.collect::<Vec<_>>()))?;
        }
        reports.push(json!({ "issuer": issuer.issuer, "findings": findings }));
    }
    if as_json {
        print_json(&json!({ "ok": !has_failed, "issuers": reports }))?;
    }
    if has_failed {
        return Err(Failure::new(Exit::Failed, "the identity provider check failed"));
    }
    Ok(())
}
