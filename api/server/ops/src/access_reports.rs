//! Access reports: single pages and exports, both recorded in the audit log.

use futures_util::stream::{self, BoxStream, StreamExt};
use node_base::UserId;
use raft::Consistency;
use raft_meta::Reader;
use raft_meta::access::Viewer;
use raft_meta::query::Denied;
use raft_meta::query::access_report::{
    self, ItemRow, PageRequest, ReportPage, UserRow, UserSubject,
};
use raft_meta::table::acl::Target;
use raft_meta::table::audit::Category;

use crate::audit::NewEvent;
use crate::call::{Call, Ops};
use crate::credentials::resource_id;
use crate::error::OpError;

/// The rows that one query of an export returns.
const EXPORT_PAGE_ROWS: usize = 2_000;

/// The pages of an export. A page may be empty.
pub type RowPages<Row> = BoxStream<'static, Result<Vec<Row>, OpError>>;

/// The operations of access reports. Each fails as its query in [`access_report`] does.
#[derive(Clone, Copy)]
pub struct AccessReportOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn access_reports(&self) -> AccessReportOps<'_> {
        AccessReportOps { ops: self }
    }
}

impl AccessReportOps<'_> {
    /// Returns a page of the links and users that can reach the target.
    pub async fn of_item(
        self,
        call: &Call,
        target: Target,
        search: Option<String>,
        page: PageRequest,
    ) -> Result<ReportPage<ItemRow>, OpError> {
        let found = self.ops.query(call, move |tables, viewer| {
            access_report::of_item(tables, viewer, target, search.as_deref(), &page)
        });
        let found = found.await?;
        self.record_view(call, resource_id(target));
        Ok(found)
    }

    /// Returns a user, and a page of the places that the user can reach.
    pub async fn of_user(
        self,
        call: &Call,
        user: UserId,
        page: PageRequest,
    ) -> Result<(UserSubject, ReportPage<UserRow>), OpError> {
        let found = self
            .ops
            .query(call, move |tables, viewer| access_report::of_user(tables, viewer, user, &page));
        let found = found.await?;
        if user != call.user() {
            self.record_view(call, user.to_string());
        }
        Ok(found)
    }

    /// Streams all pages of [`Self::of_item`].
    pub async fn export_item(
        self,
        call: &Call,
        target: Target,
        search: Option<String>,
    ) -> Result<RowPages<ItemRow>, OpError> {
        self.export(call, resource_id(target), move |tables, viewer, page| {
            access_report::of_item(tables, viewer, target, search.as_deref(), page)
        })
        .await
    }

    /// Streams all pages of [`Self::of_user`].
    pub async fn export_user(
        self,
        call: &Call,
        user: UserId,
    ) -> Result<RowPages<UserRow>, OpError> {
        self.export(call, user.to_string(), move |tables, viewer, page| {
            Ok(access_report::of_user(tables, viewer, user, page)?.1)
        })
        .await
    }

    /// Reads the first page at once, so that a refusal comes before any output. The stream fails if
    /// the caller loses the permission later.
    async fn export<Row, Query>(
        self,
        call: &Call,
        subject: String,
        query: Query,
    ) -> Result<RowPages<Row>, OpError>
    where
        Row: Send + 'static,
        Query: Fn(&dyn Reader, &Viewer, &PageRequest) -> Result<ReportPage<Row>, Denied>,
        Query: Clone + Send + 'static,
    {
        let ops = self.ops.clone();
        let read = move |call: Call, cursor: Option<String>| {
            let (ops, query) = (ops.clone(), query.clone());
            let page = PageRequest { cursor, limit: EXPORT_PAGE_ROWS };
            async move {
                let found = ops.query(&call, move |tables, viewer| query(tables, viewer, &page));
                found.await
            }
        };
        let first = read(call.clone(), None);
        let first = first.await?;
        let event = NewEvent::info(Category::Authorization, "access_report.exported", subject);
        self.ops.audit().record_event(call.tenant(), call.actor.clone(), event);
        // The first query has brought this replica up to date.
        let call = Call { consistency: Consistency::Stale, ..Call::new(call.actor.clone()) };
        let rest = stream::try_unfold(first.next_cursor, move |cursor: Option<String>| {
            let next = cursor.map(|cursor| read(call.clone(), Some(cursor)));
            async move {
                let Some(next) = next else { return Ok::<_, OpError>(None) };
                let page = next.await?;
                Ok(Some((page.rows, page.next_cursor)))
            }
        });
        Ok(stream::iter([Ok(first.rows)]).chain(rest).boxed())
    }

    /// Pages add up to an export, so they are recorded too, once a minute for each report.
    fn record_view(self, call: &Call, subject: String) {
        let (audit, action) = (self.ops.audit(), "access_report.viewed");
        if audit.is_first_this_minute(&(action, &call.actor, &subject)) {
            let event = NewEvent::info(Category::Authorization, action, subject);
            audit.record_event(call.tenant(), call.actor.clone(), event);
        }
    }
}
