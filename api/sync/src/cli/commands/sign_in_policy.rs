//! `scaidrive sign-in-policy`.

use api_types::v1::sign_in::SignInPolicy;

use crate::cli::commands::Desk;
use crate::cli::device_args::SignInPolicyArguments;
use crate::failure::Failure;

pub(super) async fn run(desk: &Desk, arguments: SignInPolicyArguments) -> Result<(), Failure> {
    let client = desk.client()?;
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
    if policy != old {
        client.set_sign_in_policy(&tenant_id, policy).await?;
    }
    desk.output.show(&policy, || {
        vec![
            format!("require single sign-on  {}", policy.require_single_sign_on),
            format!("local sign-out          {}", policy.local_sign_out),
        ]
    })
}
