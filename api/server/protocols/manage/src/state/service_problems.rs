//! Reports the failures that this node's services see.

use std::sync::Arc;

use api_ops::problems::{Problem, ProblemKind};
use futures_util::future::join_all;
use node_base::Duration;

use super::Services;

/// The shortest time between two rounds of requests to failed services.
const RECHECK_PAUSE: Duration = Duration::from_secs(5);

pub(super) fn register(services: &Arc<Services>) {
    let weak = Arc::downgrade(services);
    services.ops.problems().set_source(Arc::new(move || {
        let services = weak.upgrade();
        Box::pin(async move {
            match services {
                Some(services) => collect(services).await,
                None => Vec::new(),
            }
        })
    }));
}

async fn collect(services: Arc<Services>) -> Vec<Problem> {
    let mut found = services.search.problems().await.unwrap_or_else(|error| {
        vec![Problem::new(ProblemKind::SearchFailing, "search is failing").because(error)]
    });
    for provider in services.identity.failing_providers().await {
        if let Some(error) = provider.failure() {
            let tenant = provider.settings.tenant.as_ref().filter(|_| provider.is_of_tenant());
            let owner = tenant.map(|id| format!(" of tenant {id}")).unwrap_or_default();
            let message =
                format!("the identity provider {}{owner} is failing", provider.settings.issuer);
            found.push(Problem::new(ProblemKind::IdentityFailing, message).because(error));
        }
    }
    if services.editor.is_failing() {
        found.push(Problem::new(ProblemKind::EditorFailing, "the office editor cannot be reached"));
    }
    if !found.is_empty() {
        start_recheck(Arc::clone(&services));
    }
    found.extend(services.ops.problems().of_operations().await);
    found
}

/// These services are called only for users, so on an idle node a failure would outlast its cause.
fn start_recheck(services: Arc<Services>) {
    let Ok(guard) = Arc::clone(&services.recheck).try_lock_owned() else { return };
    services.world.clone().spawn(async move {
        let _guard = guard;
        let recheck = Box::pin(async {
            let providers = services.identity.failing_providers().await;
            join_all(providers.iter().map(|provider| provider.recheck())).await;
            services.editor.recheck(&services.world).await;
            // The next report has the result.
            let _ = services.search.recheck_providers().await;
            services.world.sleep(RECHECK_PAUSE).await;
        });
        tokio::select! {
            biased;
            () = services.ops.stopping() => {}
            () = recheck => {}
        }
    });
}
