//! Names the links that a restriction or a move disables, and keeps them on request.

use api_client::Client;
use api_types::Patch;
use api_types::v1::access::{AccessChange, AccessPreviewRequest, EndedLink};
use api_types::v1::links::PatchLink;
use api_types::v1::permissions::InheritanceQuery;

use crate::cli::commands::Cli;
use crate::failure::Failure;

/// The links that a change is about to disable.
#[derive(Default)]
pub(super) struct EndedLinks {
    known: Vec<EndedLink>,
    count: u64,
    keeps: bool,
}

impl EndedLinks {
    /// Call it before the change. Fails only if the links are to be kept and cannot be found.
    pub(super) async fn find(
        client: &Client,
        change: AccessChange,
        query: InheritanceQuery,
        keeps: bool,
    ) -> Result<Self, Failure> {
        let request = AccessPreviewRequest { changes: vec![change], limit: Some(1), offset: None };
        match Box::pin(client.preview_access(&request, query)).await {
            Ok(found) => {
                Ok(Self { known: found.ended_links, count: found.ended_link_count, keeps })
            }
            Err(error) if keeps => Err(error.into()),
            Err(_) => Ok(Self::default()),
        }
    }

    /// Call it after the change has succeeded. A link that cannot be kept does not stop the others.
    pub(super) async fn settle(self, cli: &Cli, client: &Client) -> Result<(), Failure> {
        let mut failure = None;
        for EndedLink { link, can_keep, .. } in &self.known {
            let disabled =
                format!("disabled the {link}; to keep it: scaidrive link enable {}", link.id);
            cli.output.message(&match (*can_keep, self.keeps) {
                (true, true) => match Box::pin(client.update_link(&link.id, &enabling())).await {
                    Ok(_) => format!("kept the {link}"),
                    Err(error) => {
                        failure.get_or_insert(error);
                        disabled
                    }
                },
                (true, false) => disabled,
                (false, _) => format!("disabled the {link}; its creator can enable it again"),
            });
        }
        let others = self.count.saturating_sub(self.known.len() as u64);
        if others > 0 {
            cli.output.message(&format!("links of other users that were disabled: {others}"));
        }
        let hint = "the change was made, but the links that are named above are disabled";
        failure.map_or(Ok(()), |error| Err(Failure::from(error).hint(hint)))
    }
}

pub(super) fn enabling() -> PatchLink {
    PatchLink { disabled: Patch::Set(false), ..PatchLink::default() }
}
