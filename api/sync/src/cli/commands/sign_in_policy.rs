//! `scaidrive sign-in-policy`.

use api_types::v1::sign_in::{SignInPolicy, UnlinkedAccounts};

use crate::cli::commands::Cli;
use crate::cli::device_args::SignInPolicyArguments;
use crate::failure::{Exit, Failure};

pub(super) async fn run(cli: &Cli, arguments: SignInPolicyArguments) -> Result<(), Failure> {
    let client = cli.client()?;
    let tenant_id = match arguments.tenant {
        Some(id) => id,
        None => client.me().await?.tenant_id,
    };
    let old = client.sign_in_policy(&tenant_id).await?;
    let policy = SignInPolicy {
        require_single_sign_on: arguments
            .require_single_sign_on
            .unwrap_or(old.require_single_sign_on),
        local_sign_out: arguments.local_sign_out.unwrap_or(old.local_sign_out),
    };
    if policy.require_single_sign_on {
        let is_confirmed = arguments.yes || old.require_single_sign_on;
        confirm_lockout(cli, &client.unlinked_accounts(&tenant_id).await?, is_confirmed)?;
    }
    if policy != old {
        client.set_sign_in_policy(&tenant_id, policy).await?;
    }
    cli.output.show(&policy, || {
        vec![
            format!("require single sign-on  {}", policy.require_single_sign_on),
            format!("local sign-out          {}", policy.local_sign_out),
        ]
    })
}

/// Names the accounts that cannot sign in under the policy, and asks on a terminal.
fn confirm_lockout(
    cli: &Cli,
    unlinked: &UnlinkedAccounts,
    is_confirmed: bool,
) -> Result<(), Failure> {
    let (output, total) = (cli.output, unlinked.total);
    if total == 0 {
        return Ok(());
    }
    let more = if total > unlinked.emails.len() as u64 { ", ..." } else { "" };
    output.message(&format!(
        "warning: requiring single sign-on locks out unlinked accounts ({total}): {}{more}",
        unlinked.emails.join(", ")
    ));
    output.message("Link them under Users in the console, or with 'scaidrived user link'.");
    if is_confirmed || output.confirm() {
        return Ok(());
    }
    Err(Failure::new(Exit::Failed, "cancelled; nothing was changed"))
}
