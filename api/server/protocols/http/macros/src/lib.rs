//! The macros that declare and register REST routes.
//!
//! Use them through `api_http::routing`. They replace those of `utoipa-axum`, which cannot register
//! a route without compiling and running the code that describes it.
//!
//! Never here: dependencies, the syntax of OpenAPI descriptions.

use proc_macro::{Delimiter, Group, TokenStream, TokenTree};

/// Declares a handler's route, as in `#[route(get, path = "/files/{id}", tag = "files")]`.
///
/// The arguments are those of `utoipa::path`, and start with the method and the path. The others
/// are compiled only if the calling package has its `openapi` feature enabled.
#[proc_macro_attribute]
pub fn route(arguments: TokenStream, handler: TokenStream) -> TokenStream {
    let tokens: Vec<TokenTree> = arguments.clone().into_iter().collect();
    let listed: Vec<&[TokenTree]> = tokens.split(is_comma).collect();
    let (method, path) = match listed[..] {
        [[method], [key, _, path @ ..], ..] if key.to_string() == "path" => {
            (method.to_string().to_uppercase(), path.iter().cloned().collect::<TokenStream>())
        }
        _ => return parse(r#"compile_error!("expected a method, and then `path = ...`");"#),
    };
    let words = handler.clone().into_iter().map(|token| token.to_string());
    let Some(name) = words.skip_while(|word| word != "fn").nth(1) else {
        return parse(r#"compile_error!("`route` applies to a function");"#);
    };
    let constant = declaration_path(&name);
    let declaration = parse(&format!(
        r#"pub(crate) const {constant}: ::api_http::routing::RouteDeclaration =
            ::api_http::routing::RouteDeclaration {{
                path: {path},
                method: ::axum::routing::MethodFilter::{method},
                #[cfg(feature = "openapi")]
                describe: Some(::api_http::routing::describe::<__path_{name}>),
                #[cfg(not(feature = "openapi"))]
                describe: None,
            }};"#
    ));
    // The arguments stay tokens, so that errors in them point to their source.
    let attribute = wrap(r#"feature = "openapi", utoipa::path"#, Delimiter::Parenthesis, arguments);
    let attribute = wrap("cfg_attr", Delimiter::Parenthesis, attribute);
    TokenStream::from_iter([declaration, wrap("#", Delimiter::Bracket, attribute), handler])
}

/// Returns the `PathRoutes` of handlers that have the same path, as in `routes!(get, patch)`.
#[proc_macro]
pub fn routes(handlers: TokenStream) -> TokenStream {
    let handlers = handlers.to_string().replace(char::is_whitespace, "");
    let (mut declarations, mut calls) = (String::new(), String::new());
    for handler in handlers.split_terminator(',') {
        let declaration = declaration_path(handler);
        declarations += &format!("{declaration},");
        calls += &format!(".on({declaration}.method, {handler})");
    }
    parse(&format!(
        "::api_http::routing::PathRoutes {{
            declarations: &[{declarations}],
            handlers: ::axum::routing::MethodRouter::new(){calls},
        }}"
    ))
}

/// Returns `files::ROUTE_GET` for the handler `files::get`.
fn declaration_path(handler: &str) -> String {
    let (module, name) = handler.split_at(handler.rfind(':').map_or(0, |at| at + 1));
    format!("{module}ROUTE_{}", name.to_uppercase())
}

fn is_comma(token: &TokenTree) -> bool {
    matches!(token, TokenTree::Punct(mark) if mark.as_char() == ',')
}

/// Returns `prefix`, followed by `inner` between delimiters.
fn wrap(prefix: &str, delimiter: Delimiter, inner: TokenStream) -> TokenStream {
    parse(prefix).into_iter().chain([TokenTree::Group(Group::new(delimiter, inner))]).collect()
}

fn parse(code: &str) -> TokenStream {
    code.parse().expect("the templates have balanced delimiters")
}
