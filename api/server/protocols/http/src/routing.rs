//! Registers the REST routes, which the OpenAPI document describes.
//!
//! The server needs only a handler's path and method. The code that builds its description exists
//! only if the handler's package is compiled with its `openapi` feature, which tests enable.

pub use api_http_macros::{route, routes};
use axum::Router;
use axum::routing::{MethodFilter, MethodRouter};
use utoipa::__dev::{SchemaReferences, Tags};
use utoipa::openapi::OpenApi;

/// Adds one operation to a document, at the given path.
pub type DescribeFn = fn(&str, &mut OpenApi);

/// What `#[route]` declares about a handler.
pub struct RouteDeclaration {
    pub path: &'static str,
    pub method: MethodFilter,
    /// `None` without the `openapi` feature.
    pub describe: Option<DescribeFn>,
}

/// Handlers that have the same path, as `routes!` returns them.
pub struct PathRoutes<S> {
    pub declarations: &'static [RouteDeclaration],
    pub handlers: MethodRouter<S>,
}

/// A router that can also describe its routes.
pub struct Routes<S> {
    handlers: Vec<(String, MethodRouter<S>)>,
    operations: Vec<(String, DescribeFn)>,
}

impl<S: Clone + Send + Sync + 'static> Default for Routes<S> {
    fn default() -> Self {
        Self { handlers: Vec::new(), operations: Vec::new() }
    }
}

impl<S: Clone + Send + Sync + 'static> Routes<S> {
    #[must_use]
    pub fn routes(mut self, added: PathRoutes<S>) -> Self {
        let path = added.declarations[0].path;
        for declaration in added.declarations {
            assert_eq!(declaration.path, path, "one `routes!` takes the handlers of one path");
            self.operations.extend(declaration.describe.map(|it| (path.to_owned(), it)));
        }
        self.handlers.push((path.to_owned(), added.handlers));
        self
    }

    #[must_use]
    pub fn merge(mut self, other: Self) -> Self {
        self.operations.extend(other.operations);
        self.handlers.extend(other.handlers);
        self
    }

    /// Moves all routes below `prefix`. Unlike [`Router::nest`], this adds no layer that rewrites
    /// the URI of each request.
    #[must_use]
    pub fn below(mut self, prefix: &str) -> Self {
        for (path, _) in &mut self.operations {
            path.insert_str(0, prefix);
        }
        for (path, _) in &mut self.handlers {
            path.insert_str(0, prefix);
        }
        self
    }

    pub fn into_router(self) -> Router<S> {
        let mut router = Router::new();
        for (path, handlers) in self.handlers {
            router = router.route(&path, handlers);
        }
        router
    }

    /// Adds the operations of these routes, and their schemas, to a document.
    pub fn describe(&self, document: &mut OpenApi) {
        for (path, describe) in &self.operations {
            describe(path, document);
        }
    }
}

/// The [`DescribeFn`] for the type that `utoipa::path` generates beside a handler.
pub fn describe<P>(path: &str, document: &mut OpenApi)
where
    P: utoipa::Path + Tags<'static> + SchemaReferences,
{
    let mut operation = P::operation();
    for tag in P::tags() {
        operation.tags.get_or_insert_default().push(tag.to_owned());
    }
    document.paths.add_path_operation(path, P::methods(), operation);
    let mut schemas = Vec::new();
    P::schemas(&mut schemas);
    for (name, schema) in schemas {
        document.components.get_or_insert_default().schemas.entry(name).or_insert(schema);
    }
}
