//! Background jobs, and the operations that start one when they are large.

use api_types::v1::folders::Target;
use api_types::v1::jobs::{Job, JobList, JobScope, JobsQuery};
use api_types::v1::{DeleteQuery, Item, ItemType, PageQuery};
use serde::Deserialize;

use crate::Client;
use crate::call::Call;
use crate::error::CallError;
use crate::items::collection;

/// The response to an operation that may continue in the background. Small operations are done
/// when the response arrives.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(untagged)]
pub enum Started<T> {
    /// Poll [`Client::job`] until the status is final.
    Job(Box<Job>),
    Done(T),
}

impl<T> Started<T> {
    fn map<U>(self, convert: impl FnOnce(T) -> U) -> Started<U> {
        match self {
            Self::Job(job) => Started::Job(job),
            Self::Done(done) => Started::Done(convert(done)),
        }
    }
}

fn prefer_async(call: Call) -> Call {
    call.header("prefer", "respond-async".to_owned())
}

impl Client {
    /// Like [`Client::copy_item`], but returns a job instead of waiting for a large copy.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn start_copy(
        &self,
        kind: ItemType,
        id: &str,
        target: &Target,
    ) -> Result<Started<Item>, CallError> {
        self.start(kind, Call::post(&[collection(kind), id, "copy"]).json(target)?).await
    }

    /// Like [`Client::move_item`], but returns a job instead of waiting for a large move.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn start_move(
        &self,
        kind: ItemType,
        id: &str,
        target: &Target,
    ) -> Result<Started<Item>, CallError> {
        self.start(kind, Call::post(&[collection(kind), id, "move"]).json(target)?).await
    }

    async fn start(&self, kind: ItemType, call: Call) -> Result<Started<Item>, CallError> {
        let call = prefer_async(call);
        Ok(match kind {
            ItemType::File => self.ask::<Started<_>>(call).await?.map(Item::File),
            ItemType::Folder => self.ask::<Started<_>>(call).await?.map(Item::Folder),
        })
    }

    /// Like [`Client::delete_item`], but returns a job instead of waiting for a large deletion.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn start_delete(
        &self,
        kind: ItemType,
        id: &str,
        permanent: bool,
    ) -> Result<Started<()>, CallError> {
        let call = Call::delete(&[collection(kind), id]).query(&DeleteQuery { permanent });
        let name = call.name();
        let body = self.remove_with_body(prefer_async(call)).await?;
        if body.is_empty() {
            return Ok(Started::Done(()));
        }
        let job = serde_json::from_slice(&body);
        job.map(Started::Job).map_err(|source| CallError::Unreadable { call: name, source })
    }

    /// Lists jobs, newest first.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn jobs(&self, scope: JobScope) -> Result<Vec<Job>, CallError> {
        let call = |PageQuery { limit, offset }| {
            Call::get(&["jobs"]).query(&JobsQuery { scope, status: None, limit, offset })
        };
        self.all_pages(call, |page: JobList| (page.jobs, page.total)).await
    }

    /// Returns the current state of a job.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn job(&self, id: &str) -> Result<Job, CallError> {
        self.ask(Call::get(&["jobs", id])).await
    }

    /// Asks for a job to be cancelled. A job that has ended is returned unchanged.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn cancel_job(&self, id: &str) -> Result<Job, CallError> {
        self.ask(Call::post(&["jobs", id, "cancel"])).await
    }
}
