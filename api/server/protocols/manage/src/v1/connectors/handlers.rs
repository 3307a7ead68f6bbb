//! The routes that every kind of connector has.

/// Defines the handlers of one kind of connector, and `routes`, which registers them.
///
/// The parent of the calling module provides the four JSON types, `KIND`, and the conversions
/// `present`, `new_row` and `change`. This is a macro because OpenAPI needs concrete handlers.
macro_rules! connector_handlers {
    (
        slug: $slug:literal,
        name: $name:literal,
        article: $article:literal,
        connector: $connector:ident,
        list: $list:ident,
        create: $create:ident,
        patch: $patch:ident,
    ) => {
        use api_http::response::{CreatedAs, Done, Tagged};
        use api_http::error::ApiError;
        use api_http::extract::{Query, bounds, part};
        use api_http::limits::Cost;
        use api_http::routing::{Routes, route, routes};
        use api_identity::caller::{Authenticated, AuthenticatedJson};
        use api_ops::Call;
        use api_ops::meta::table::connector::{Connector, RunMode};
        use api_types::v1::PageQuery;
        use api_types::v1::connectors::{
            ConnectorRun, ConnectorRunDetails, ConnectorRunList, ConnectorTest, DecideDeletions,
            IdentityMappingQuery, IdentityMappings, KeptBackList, ReleaseKeptBack,
            ReviewedRunQuery, SetIdentityMappings,
        };
        use axum::Json;
        use axum::body::Body;
        use axum::extract::{Path, State};
        use axum::response::Response;
        use http::HeaderMap;
        use node_base::{ConnectorId, limits};

        use super::{KIND, change, new_row, present};
        use super::{$connector, $create, $list, $patch};
        use $crate::state::ApiState;
        use $crate::v1::connectors::{self, Started, connector_id, kept_back, mappings, run_details};

        pub(super) fn routes() -> Routes<ApiState> {
            Routes::default()
                .routes(Cost::LIST.of_api(routes!(list_connectors)))
                .routes(routes!(create_connector))
                .routes(routes!(get_connector, update_connector, delete_connector))
                .routes(routes!(test_connector))
                .routes(routes!(sync_connector))
                .routes(routes!(dry_run_connector))
                .routes(routes!(decide_connector_deletions))
                .routes(Cost::LIST.of_api(routes!(list_kept_back_items)))
                .routes(routes!(release_kept_back_items))
                .routes(routes!(pause_connector))
                .routes(routes!(resume_connector))
                .routes(Cost::LIST.of_api(routes!(list_connector_runs)))
                .routes(Cost::LIST.of_api(routes!(get_connector_run)))
                .routes(Cost::LIST.of_api(routes!(get_identity_mappings)))
                .routes(routes!(set_identity_mappings))
        }

        async fn show(
            state: &ApiState,
            call: &Call,
            id: ConnectorId,
        ) -> Result<Tagged<Json<$connector>>, ApiError> {
            let view = state.connectors.get(call, KIND, id).await?;
            Ok(Tagged(view.mark, Json(present(*view))))
        }

        #[route(get, path = concat!("/", $slug, "-connectors"),
            operation_id = concat!("list_", $slug, "_connectors"),
            summary = concat!("List ", $name, " connectors"),
            tag = "connectors",
            params(PageQuery),
            responses((status = 200, description = "A page.", body = $list)))]
        async fn list_connectors(
            State(state): State<ApiState>,
            Authenticated(call): Authenticated,
            Query(paging): Query<PageQuery>,
        ) -> Result<Json<$list>, ApiError> {
            let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
            let (views, total) = part(state.connectors.list(&call, KIND).await?, page);
            Ok(Json($list { connectors: views.into_iter().map(present).collect(), total }))
        }

        #[route(post, path = concat!("/", $slug, "-connectors"),
            operation_id = concat!("create_", $slug, "_connector"),
            summary = concat!("Create ", $article, " ", $name, " connector"),
            description = "The source is not contacted. The first run starts after \
                `sync_interval_minutes`, or on request.",
            tag = "connectors",
            request_body = $create,
            responses((status = 201, description = "The new connector.", body = $connector)))]
        async fn create_connector(
            State(state): State<ApiState>,
            AuthenticatedJson(call, new): AuthenticatedJson<$create>,
        ) -> Result<CreatedAs<Tagged<Json<$connector>>>, ApiError> {
            let (row, secret) = new_row(new)?;
            let id = Box::pin(state.connectors.create(&call, row, secret)).await?;
            Ok(CreatedAs(show(&state, &call, id).await?))
        }

        #[route(get, path = concat!("/", $slug, "-connectors/{id}"),
            operation_id = concat!("get_", $slug, "_connector"),
            summary = concat!("Get ", $article, " ", $name, " connector"),
            tag = "connectors",
            responses((status = 200, description = "The connector.", body = $connector)))]
        async fn get_connector(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            Authenticated(call): Authenticated,
        ) -> Result<Tagged<Json<$connector>>, ApiError> {
            show(&state, &call, connector_id(&id)?).await
        }

        #[route(patch, path = concat!("/", $slug, "-connectors/{id}"),
            operation_id = concat!("update_", $slug, "_connector"),
            summary = concat!("Update ", $article, " ", $name, " connector"),
            description = "A change of the source or the rules cancels the run in progress. After \
                a change of either\nfolder, the next run merges both sides and deletes \
                nothing.",
            tag = "connectors",
            request_body = $patch,
            responses((status = 200, description = "The connector.", body = $connector)))]
        async fn update_connector(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            AuthenticatedJson(call, patch): AuthenticatedJson<$patch>,
        ) -> Result<Tagged<Json<$connector>>, ApiError> {
            let id = connector_id(&id)?;
            let edit = move |row: &mut Connector| change(row, patch.clone());
            Box::pin(connectors::update(&state, &call, (KIND, id), edit)).await?;
            show(&state, &call, id).await
        }

        #[route(delete, path = concat!("/", $slug, "-connectors/{id}"),
            operation_id = concat!("delete_", $slug, "_connector"),
            summary = concat!("Delete ", $article, " ", $name, " connector"),
            description = "Files stay on both sides. Imported permissions stay as they are, and \
                no longer follow the source.",
            tag = "connectors",
            responses((status = 204, description = "The connector was deleted.")))]
        async fn delete_connector(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            Authenticated(call): Authenticated,
        ) -> Result<Done, ApiError> {
            connectors::delete(&state, &call, (KIND, connector_id(&id)?)).await
        }

        #[route(post, path = concat!("/", $slug, "-connectors/{id}/test"),
            operation_id = concat!("test_", $slug, "_connector"),
            summary = concat!("Test ", $article, " ", $name, " connector"),
            description = "Signs in from the responding node and opens the base folder.",
            tag = "connectors",
            responses((status = 200, description = "Success or failure.", body = ConnectorTest)))]
        async fn test_connector(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            Authenticated(call): Authenticated,
        ) -> Result<Json<ConnectorTest>, ApiError> {
            Box::pin(connectors::test(&state, &call, (KIND, connector_id(&id)?))).await
        }

        #[route(post, path = concat!("/", $slug, "-connectors/{id}/sync"),
            operation_id = concat!("sync_", $slug, "_connector"),
            summary = concat!("Start a run of ", $article, " ", $name, " connector"),
            description = "Responds with 409 while a run is in progress.",
            tag = "connectors",
            responses((status = 202, description = "The run has started.", body = ConnectorRun)))]
        async fn sync_connector(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            Authenticated(call): Authenticated,
        ) -> Result<Started, ApiError> {
            Box::pin(connectors::start(&state, &call, (KIND, connector_id(&id)?), RunMode::Manual))
                .await
        }

        #[route(post, path = concat!("/", $slug, "-connectors/{id}/dry-run"),
            operation_id = concat!("dry_run_", $slug, "_connector"),
            summary = concat!("Start a dry run of ", $article, " ", $name, " connector"),
            description = "It reports what a run would do, and changes neither side.",
            tag = "connectors",
            responses((status = 202, description = "The run has started.", body = ConnectorRun)))]
        async fn dry_run_connector(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            Authenticated(call): Authenticated,
        ) -> Result<Started, ApiError> {
            Box::pin(connectors::start(&state, &call, (KIND, connector_id(&id)?), RunMode::DryRun))
                .await
        }

        #[route(post, path = concat!("/", $slug, "-connectors/{id}/deletions"),
            operation_id = concat!("decide_", $slug, "_connector_deletions"),
            summary = concat!("Decide on the deletions of ", $article, " ", $name, " connector"),
            description = "Starts a run that carries out or undoes the deletions that were held \
                back.\nA confirmation deletes nothing if other files than the reviewed ones are \
                missing by now.",
            tag = "connectors",
            params(ReviewedRunQuery),
            request_body = DecideDeletions,
            responses((status = 202, description = "The run has started.", body = ConnectorRun)))]
        async fn decide_connector_deletions(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            query: Result<Query<ReviewedRunQuery>, ApiError>,
            AuthenticatedJson(call, decision): AuthenticatedJson<DecideDeletions>,
        ) -> Result<Started, ApiError> {
            let (key, Query(query)) = ((KIND, connector_id(&id)?), query?);
            Box::pin(connectors::decide(&state, &call, key, decision, query.run_id)).await
        }

        #[route(get, path = concat!("/", $slug, "-connectors/{id}/kept-back"),
            operation_id = concat!("list_", $slug, "_kept_back_items"),
            summary = concat!("List what ", $article, " ", $name, " connector keeps back"),
            description = "The last complete run did not copy these items to the source, because \
                they could have gained\nreaders there.",
            tag = "connectors",
            params(PageQuery),
            responses((status = 200, description = "A page.", body = KeptBackList)))]
        async fn list_kept_back_items(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            Authenticated(call): Authenticated,
            Query(paging): Query<PageQuery>,
        ) -> Result<Json<KeptBackList>, ApiError> {
            kept_back::list(&state, &call, (KIND, connector_id(&id)?), paging).await
        }

        #[route(post, path = concat!("/", $slug, "-connectors/{id}/kept-back/release"),
            operation_id = concat!("release_", $slug, "_kept_back_items"),
            summary = concat!("Release items that ", $article, " ", $name, " connector keeps back"),
            description = "The next run publishes them with their folder's permissions, unless \
                they move to another folder\nfirst. If one of them cannot be released, none is.",
            tag = "connectors",
            request_body = ReleaseKeptBack,
            responses((status = 204, description = "The items are released.")))]
        async fn release_kept_back_items(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            AuthenticatedJson(call, request): AuthenticatedJson<ReleaseKeptBack>,
        ) -> Result<Done, ApiError> {
            kept_back::release(&state, &call, (KIND, connector_id(&id)?), request).await
        }

        #[route(post, path = concat!("/", $slug, "-connectors/{id}/pause"),
            operation_id = concat!("pause_", $slug, "_connector"),
            summary = concat!("Pause ", $article, " ", $name, " connector"),
            description = "Cancels the run in progress. Until it is resumed, it runs only on \
                request.",
            tag = "connectors",
            responses((status = 200, description = "The connector.", body = $connector)))]
        async fn pause_connector(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            Authenticated(call): Authenticated,
        ) -> Result<Tagged<Json<$connector>>, ApiError> {
            let id = connector_id(&id)?;
            connectors::set_paused(&state, &call, (KIND, id), true).await?;
            show(&state, &call, id).await
        }

        #[route(post, path = concat!("/", $slug, "-connectors/{id}/resume"),
            operation_id = concat!("resume_", $slug, "_connector"),
            summary = concat!("Resume ", $article, " ", $name, " connector"),
            tag = "connectors",
            responses((status = 200, description = "The connector.", body = $connector)))]
        async fn resume_connector(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            Authenticated(call): Authenticated,
        ) -> Result<Tagged<Json<$connector>>, ApiError> {
            let id = connector_id(&id)?;
            connectors::set_paused(&state, &call, (KIND, id), false).await?;
            show(&state, &call, id).await
        }

        #[route(get, path = concat!("/", $slug, "-connectors/{id}/runs"),
            operation_id = concat!("list_", $slug, "_connector_runs"),
            summary = concat!("List the runs of ", $article, " ", $name, " connector"),
            description = "The last 100 are kept.",
            tag = "connectors",
            params(PageQuery),
            responses((status = 200, description = "A page of runs.", body = ConnectorRunList)))]
        async fn list_connector_runs(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            Authenticated(call): Authenticated,
            Query(paging): Query<PageQuery>,
        ) -> Result<Json<ConnectorRunList>, ApiError> {
            connectors::runs(&state, &call, (KIND, connector_id(&id)?), paging).await
        }

        #[route(get, path = concat!("/", $slug, "-connectors/{id}/runs/{run_id}"),
            operation_id = concat!("get_", $slug, "_connector_run"),
            summary = concat!("Get a run of ", $article, " ", $name, " connector"),
            description = "Once the run has ended, this lists held deletions, skipped paths and \
                unmapped principals. A dry\nrun also lists what it would delete, move \
                and copy.",
            tag = "connectors",
            params(("id" = String, Path),
                ("run_id" = String, Path, description = "The run's id.")),
            responses((status = 200, description = "The run.", body = ConnectorRunDetails)))]
        async fn get_connector_run(
            State(state): State<ApiState>,
            Path((id, run_id)): Path<(String, String)>,
            Authenticated(call): Authenticated,
        ) -> Result<Json<ConnectorRunDetails>, ApiError> {
            run_details::get(&state, &call, (KIND, connector_id(&id)?), &run_id).await
        }

        #[route(get, path = concat!("/", $slug, "-connectors/{id}/identity-mappings"),
            operation_id = concat!("get_", $slug, "_identity_mappings"),
            summary = concat!("Get the identity mappings of ", $article, " ", $name, " connector"),
            tag = "connectors",
            params(IdentityMappingQuery),
            responses((status = 200, description = "The table.",
                content((IdentityMappings = "application/json"), (String = "text/csv")))))]
        async fn get_identity_mappings(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            Authenticated(call): Authenticated,
            Query(query): Query<IdentityMappingQuery>,
        ) -> Result<Response, ApiError> {
            mappings::get(&state, &call, (KIND, connector_id(&id)?), query.format).await
        }

        #[route(put, path = concat!("/", $slug, "-connectors/{id}/identity-mappings"),
            operation_id = concat!("set_", $slug, "_identity_mappings"),
            summary = concat!(
                "Replace the identity mappings of ", $article, " ", $name, " connector"),
            description = "The body may also be `text/csv` or an `.xlsx` workbook, with a header \
                row that has\n`source` and `target`. The next run applies the table.",
            tag = "connectors",
            request_body = SetIdentityMappings,
            responses((status = 200, description = "The table.", body = IdentityMappings)))]
        async fn set_identity_mappings(
            State(state): State<ApiState>,
            Path(id): Path<String>,
            Authenticated(call): Authenticated,
            headers: HeaderMap,
            body: Body,
        ) -> Result<Response, ApiError> {
            Box::pin(mappings::set(&state, &call, (KIND, connector_id(&id)?), &headers, body)).await
        }
    };
}

pub(super) use connector_handlers;
