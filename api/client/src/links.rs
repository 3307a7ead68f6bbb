//! External links, as their owners manage them.

use api_types::v1::content_rules::{ConfirmUncheckedFiles, UncheckedFileList};
use api_types::v1::links::{
    CreateLink, Link, LinkAccessList, LinkList, LinkQuestion, LinksQuery, PatchLink,
};
use api_types::v1::{PageQuery, ResourceType};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;
use crate::permissions::segment;

impl Client {
    /// Creates a link.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn create_link(&self, link: &CreateLink) -> Result<Link, CallError> {
        self.ask(Call::post(&["external", "links"]).json(link)?).await
    }

    /// Lists all links that match, newest first. The filter's `limit` and `offset` are ignored.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn links(&self, filter: &LinksQuery) -> Result<Vec<Link>, CallError> {
        let call = |PageQuery { limit, offset }| {
            Call::get(&["external", "links"]).query(&LinksQuery { limit, offset, ..filter.clone() })
        };
        self.all_pages(call, |page: LinkList| (page.links, page.total)).await
    }

    /// Changes a link's settings.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn update_link(&self, id: &str, patch: &PatchLink) -> Result<Link, CallError> {
        self.ask(Call::patch(&["external", "links", id]).json(patch)?).await
    }

    /// Sets what a drop zone asks its visitors, or removes the question.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn set_link_question(
        &self,
        id: &str,
        question: Option<String>,
    ) -> Result<LinkQuestion, CallError> {
        let body = LinkQuestion::new(question);
        self.ask(Call::put(&["external", "links", id, "question"]).json(&body)?).await
    }

    /// Revokes a link permanently.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn revoke_link(&self, id: &str) -> Result<(), CallError> {
        self.remove(Call::delete(&["external", "links", id])).await
    }

    /// Lists the unconfirmed files at or below a resource that content rules could not check.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn unchecked_files(
        &self,
        kind: ResourceType,
        id: &str,
    ) -> Result<UncheckedFileList, CallError> {
        self.ask(Call::get(&["sharing", segment(kind), id, "unchecked-files"])).await
    }

    /// Lets outsiders get files at or below a resource that content rules could not check.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn confirm_unchecked_files(
        &self,
        kind: ResourceType,
        id: &str,
        files: &ConfirmUncheckedFiles,
    ) -> Result<(), CallError> {
        let call = Call::post(&["sharing", segment(kind), id, "unchecked-files"]).json(files)?;
        self.send(call).await.map(drop)
    }

    /// Returns a page of a link's access log, newest first.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn link_log(&self, id: &str, page: PageQuery) -> Result<LinkAccessList, CallError> {
        self.ask(Call::get(&["external", "links", id, "sessions"]).query(&page)).await
    }
}
