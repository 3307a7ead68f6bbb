//! Runs one pass over a manifest: checks it, and calls the phases in their order.

use api_sync_engine::Failure;
use api_sync_engine::transfer::engine::Engine;
use futures_util::future::LocalBoxFuture;

use crate::findings::FindingKind;
use crate::intake::{self, Input};
use crate::pass::{Options, Pass};
use crate::session::{self, Identity, Summary, Work};
use crate::{access, extras, people, tree};

/// Imports a manifest. `on_notice` receives what the user should know before anything changes.
pub fn run<'a>(
    engine: &'a Engine,
    options: Options,
    on_notice: &'a dyn Fn(&str),
) -> LocalBoxFuture<'a, Result<Summary, Failure>> {
    Box::pin(async move {
        let (header, input) = intake::open(&options.manifest)?;
        session::run(engine, (options, header), Manifest { input: Some(input), on_notice }).await
    })
}

struct Manifest<'a> {
    /// The records after the header, until they are read.
    input: Option<Input>,
    on_notice: &'a dyn Fn(&str),
}

impl Work for Manifest<'_> {
    async fn prepare(&mut self, pass: &mut Pass) -> Result<(), Failure> {
        if !pass.is_operator {
            (self.on_notice)(
                "you are not signed in as an operator, so passwords, old user names, links, \
                 comments and the authors and dates of versions are left behind",
            );
        }
        let last = Identity::read(pass)?.map(|earlier| earlier.created_at.0);
        if let Some(time) = last.filter(|time| pass.header.created_at.0 < *time) {
            let manifest = pass.options.manifest.display();
            let text =
                format!("{manifest} is older than the manifest of {time}, which was imported");
            return Err(Failure::usage(text).hint("it would undo later changes; export a new one"));
        }
        if let Some(input) = self.input.take() {
            pass.is_complete = intake::read(pass, input)?;
        }
        Ok(())
    }

    async fn import(&self, pass: &Pass) -> Result<(), Failure> {
        let was_open = Identity::read(pass)?.is_some_and(|it| it.is_open);
        if was_open && !pass.is_complete {
            let detail = "nothing was imported: the shares are open already, and the manifest may \
                      lack the rules that protect new items";
            pass.report(FindingKind::Failed, pass.options.manifest.display().to_string(), detail);
            return Ok(());
        }
        Identity::write(pass)?;
        pass.engine.client.set_import_mode(true);
        let phases: [LocalBoxFuture<'_, Result<(), Failure>>; 8] = [
            Box::pin(people::import(pass)),
            Box::pin(access::narrow(pass)),
            Box::pin(extras::narrow(pass)),
            Box::pin(tree::import(pass)),
            Box::pin(access::import(pass)),
            Box::pin(extras::import(pass)),
            Box::pin(people::welcome(pass)),
            Box::pin(access::compare(pass)),
        ];
        for phase in phases {
            pass.commit().await?;
            phase.await?;
        }
        Ok(())
    }
}
