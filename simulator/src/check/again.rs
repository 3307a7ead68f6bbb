//! P1, where more was destroyed than it bears: what is lost is there again once somebody who still
//! has it sends it again, for every file that it is in.

use node_base::Duration;
use raft_meta::Reader;
use raft_meta::query::chunk;

use super::Violation;
use super::facts::{Facts, Stored};
use super::kept::{Contents, brought};
use crate::client::Client;
use crate::client::content::Content;
use crate::client::upload::{Goal, Manner};
use crate::history::{Answer, Ask, History, Operation, Told, Way};
use crate::workload::ground::Kind;

const PROMISE: &str = "P1 Durability";
const PROMISED_IN: &str = "ARCHITECTURE.md, P1";
/// Lost versions that are brought again.
const BROUGHT_MAX: usize = 2;
/// Nodes find out what is lost, and agree on it, within this long.
const KNOWN_WITHIN: Duration = Duration::from_secs(300);
const PAUSE: Duration = Duration::from_secs(10);

/// A version that could not be read, and what it was made with.
struct Lost<'a> {
    op: &'a Operation,
    stored: &'a Stored,
    content: &'a Content,
}

/// Answers, besides, how many versions were brought again.
pub(super) async fn check(
    client: &Client,
    history: &History,
    facts: &Facts,
    contents: &Contents,
) -> (Vec<Violation>, u64) {
    let has_room = |op: &Operation| {
        let mut sites = history.sites.iter();
        sites.any(|site| site.share == op.share && site.kind != Kind::Tight)
    };
    let lost = history.operations.iter().filter(|op| has_room(op)).filter_map(|op| {
        let (version, _) = brought(op)?;
        contents.get(&version)?.as_ref().err()?;
        Some(Lost { op, stored: facts.versions.get(&version)?, content: op.ask.content()? })
    });
    let (mut violations, mut brought) = (Vec::new(), 0);
    for lost in lost.take(BROUGHT_MAX) {
        match Box::pin(lost.bring(client)).await {
            Ok(sent) => brought += u64::from(sent),
            Err(violation) => violations.push(violation),
        }
    }
    (violations, brought)
}

impl Lost<'_> {
    /// Sends it once all know that it is lost, until the lost version can be read; whether that was
    /// needed.
    async fn bring(&self, client: &Client) -> Result<bool, Violation> {
        let Stored { file, number, .. } = *self.stored;
        let (end, hash) = (client.cluster.now() + KNOWN_WITHIN, self.content.hash());
        let mut sent = None;
        loop {
            let ask = Ask::Read { file, number: Some(number) };
            let read = Box::pin(client.ask(self.op.share, ask)).await;
            if matches!(&read, Answer::Done(Told::Content { hash: read, .. }) if *read == hash) {
                return Ok(sent.is_some());
            }
            if client.cluster.now() > end {
                let what = format!("sent again ({sent:?}), its version still answers {read:?}");
                return Err(Violation::by(self.op, PROMISE, PROMISED_IN, &what));
            }
            if Box::pin(self.is_known_to_be_lost(client)).await {
                sent = Box::pin(self.send(client)).await;
            } else {
                client.cluster.sleep(PAUSE).await;
            }
        }
    }

    /// Whether nodes have agreed that something of it is lost.
    async fn is_known_to_be_lost(&self, client: &Client) -> bool {
        let (tenant, chunks) = (client.person.tenant, self.stored.stuff.chunks.clone());
        let look = move |tables: &dyn Reader| {
            for hash in chunks {
                let is_there = chunk::present(tables, tenant, hash)?.is_some();
                if is_there && chunk::sound(tables, tenant, hash)?.is_none() {
                    return Ok(true);
                }
            }
            Ok(false)
        };
        let Some(node) = client.cluster.nodes().first().copied() else { return false };
        let asked =
            client.cluster.inspect(node, |ops| async move { ops.read_linearizable(look).await });
        matches!(Box::pin(asked).await, Some(Ok(true)))
    }

    /// As a file of its own, cut as it was the first time; nothing where its session is refused.
    async fn send(&self, client: &Client) -> Option<Answer> {
        let (share, content) = (self.op.share, self.content);
        let name = format!("again {}", client.cluster.now().as_nanos());
        let way = if let Ask::File { way: Way::Form, .. } = self.op.ask {
            Way::Form
        } else {
            let goal = Goal::New { parent: None, name: name.clone() };
            let filling = client.fill(share, &goal, content, Manner::Batch, usize::MAX);
            Way::Session(Box::pin(filling).await?)
        };
        let ask = Ask::File { parent: None, name, content: content.clone(), way };
        Some(Box::pin(client.ask(share, ask)).await)
    }
}
