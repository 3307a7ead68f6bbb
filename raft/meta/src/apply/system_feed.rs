//! Registration and cursors of the system feed's consumers, and the ranking of tenants by their
//! latest change.

use node_base::TenantId;

use super::{Step, Stop};
use crate::command::{FeedStart, SystemFeedCommand};
use crate::outcome::{Answer, Expired, Invalid, Noun, Refusal};
use crate::query::system_feed::latest;
use crate::table;
use crate::table::change::TenantFeeds;
use crate::table::system_feed::{
    ConsumerCursors, FeedConsumer, FeedConsumers, FeedPosition, LatestRank, Rank, RankedTenants,
    TenantRanks,
};
use crate::tables::TableError;

/// Registered consumers in one cluster.
const CONSUMERS_MAX: usize = 1_000;
/// A consumer's name, in bytes.
const NAME_MAX: usize = 128;

pub(super) fn run(step: &mut Step<'_>, command: &SystemFeedCommand) -> Result<Answer, Stop> {
    match command {
        SystemFeedCommand::Register { consumer, start } => register(step, consumer, *start),
        SystemFeedCommand::Acknowledge { consumer, tenant, position } => {
            acknowledge(step, consumer, *tenant, *position)
        }
        SystemFeedCommand::Remove { consumer } => remove(step, consumer),
    }?;
    Ok(Answer::Done)
}

/// Gives a tenant that has a new change the highest rank. Consecutive changes of one tenant write
/// nothing, and neither does a cluster that never had a consumer.
pub(super) fn note_change(step: &mut Step<'_>, tenant: TenantId) -> Result<(), TableError> {
    let latest = table::get::<LatestRank>(step.reader(), &())?;
    let Some(latest) = latest.filter(|rank| rank.tenant != Some(tenant)) else { return Ok(()) };
    if let Some(old) = table::get::<TenantRanks>(step.reader(), &(tenant,))? {
        table::delete::<RankedTenants>(step.tables, &(old,))?;
    }
    let number = latest.number + 1;
    table::put::<RankedTenants>(step.tables, &(number,), &tenant)?;
    table::put::<TenantRanks>(step.tables, &(tenant,), &number)?;
    table::put::<LatestRank>(step.tables, &(), &Rank { number, tenant: Some(tenant) })
}

fn consumer_key(name: &str) -> Result<(String,), Refusal> {
    let is_valid =
        (1..=NAME_MAX).contains(&name.len()) && name.bytes().all(|b| b.is_ascii_graphic());
    if !is_valid {
        let rule = format!("must be 1 to {NAME_MAX} printable ASCII characters without spaces");
        return Err(Refusal::invalid("consumer", Invalid::Rule(rule)));
    }
    Ok((name.to_owned(),))
}

fn register(step: &mut Step<'_>, name: &str, start: FeedStart) -> Result<(), Stop> {
    let key = consumer_key(name)?;
    if table::has::<FeedConsumers>(step.reader(), &key)? {
        return Ok(());
    }
    if table::some::<FeedConsumers>(step.reader(), &(), CONSUMERS_MAX)?.len() >= CONSUMERS_MAX {
        let reason = Invalid::TooMany { max: CONSUMERS_MAX as u64 };
        return Err(Refusal::invalid("consumer", reason).into());
    }
    table::put::<FeedConsumers>(step.tables, &key, &FeedConsumer { registered_at: step.now })?;
    if !table::has::<LatestRank>(step.reader(), &())? {
        table::put::<LatestRank>(step.tables, &(), &Rank::default())?;
    }
    for ((tenant,), feed) in table::all::<TenantFeeds>(step.reader(), &())? {
        let sequence = match start {
            FeedStart::Beginning => 0,
            FeedStart::Latest => feed.last,
        };
        let position = FeedPosition { incarnation: feed.incarnation, sequence };
        table::put::<ConsumerCursors>(step.tables, &(name.to_owned(), tenant), &position)?;
    }
    Ok(())
}

fn acknowledge(
    step: &mut Step<'_>,
    name: &str,
    tenant: TenantId,
    position: FeedPosition,
) -> Result<(), Stop> {
    if !table::has::<FeedConsumers>(step.reader(), &consumer_key(name)?)? {
        return Err(Refusal::NotFound(Noun::FeedConsumer).into());
    }
    let latest = latest(step.reader(), tenant)?;
    if position.incarnation != latest.incarnation {
        return Err(Refusal::Expired(Expired::Cursor { history_replaced: true }).into());
    }
    if position.sequence > latest.sequence {
        let range = Invalid::OutOfRange { min: 0, max: latest.sequence };
        return Err(Refusal::invalid("position", range).into());
    }
    let key = (name.to_owned(), tenant);
    let stored = table::get::<ConsumerCursors>(step.reader(), &key)?.unwrap_or_default();
    if stored.incarnation != position.incarnation || stored.sequence < position.sequence {
        table::put::<ConsumerCursors>(step.tables, &key, &position)?;
    }
    Ok(())
}

fn remove(step: &mut Step<'_>, name: &str) -> Result<(), Stop> {
    let key = consumer_key(name)?;
    for (cursor, _) in table::all::<ConsumerCursors>(step.reader(), &key)? {
        table::delete::<ConsumerCursors>(step.tables, &cursor)?;
    }
    Ok(table::delete::<FeedConsumers>(step.tables, &key)?)
}
