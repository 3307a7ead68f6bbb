//! The form on which a user chooses among accounts with the same address and password.

use api_http::language::tr;
use api_http::page::hidden;
use api_ops::OpError;
use api_ops::meta::query::{brand, directory};
use maud::{Markup, html};

use crate::issuer::password::KnownPassword;
use crate::issuer::second_factor::SecondFactors;

/// Returns a button for each account, named after its tenant.
pub(super) async fn fields(
    factors: SecondFactors<'_>,
    email: &str,
    accounts: &[KnownPassword],
) -> Result<Markup, OpError> {
    let mut choices = Vec::new();
    for known in accounts {
        let id = known.user.0;
        let read = factors.ops.read_linearizable(move |tables| directory::tenant(tables, id));
        if let Some(tenant) = read.await? {
            choices.push((tenant, factors.seal_choice(known).await?));
        }
    }
    let is_shared = |name: &str| choices.iter().filter(|it| it.0.display_name == name).count() > 1;
    Ok(html! {
        (hidden("email", email))
        p { (tr("You have an account in several organizations. Choose one.")) }
        .actions {
            @for (tenant, ticket) in &choices {
                button name="account" value=(ticket) {
                    @if !brand::is_named(tenant) {
                        (tr("Main organization"))
                    } @else if tenant.display_name.is_empty() || is_shared(&tenant.display_name) {
                        (tenant.name)
                    } @else {
                        (tenant.display_name)
                    }
                }
            }
        }
    })
}
