//! The requests of Nextcloud's apps, and what their parsers require of the responses.
//!
//! Comments name the files that each case follows, in these repositories of github.com/nextcloud:
//! android (36277a10), android-library (5a9da0c5), NextcloudKit (6d21f12), ios and desktop.

mod files;
mod quirks;
mod search;
mod sharing;

use serde_json::{Value, json};
use tests::{Server, Start};

use super::{HOME, Reply, User, team};

const NAMESPACES: &str =
    "xmlns:d='DAV:' xmlns:oc='http://owncloud.org/ns' xmlns:nc='http://nextcloud.org/ns'";

/// Ann's share `Team`, in which Bob is a contributor who cannot read the folder `hidden`.
struct Scene {
    ann: User,
    bob: User,
    server: Server,
    _home: tempfile::TempDir,
}

impl Scene {
    fn start(has_search: bool) -> Self {
        let home = tempfile::tempdir().expect("a folder");
        let environment = vec![("SCAIDRIVE_SEARCH_ENABLED".to_owned(), has_search.to_string())];
        let server = Start { environment, ..Start::at(home.path()) }.ready();
        let (ann, bob) = team(&server);
        for folder in ["Team/open", "Team/hidden"] {
            ann.call("MKCOL", &at(folder), &[], "").expect(201);
        }
        ann.cli.run(&["acl", "set", "Team:/hidden", &bob.email, "read", "--deny"]);
        Self { ann, bob, server, _home: home }
    }
}

fn at(path: &str) -> String {
    format!("{HOME}/{path}")
}

impl User {
    fn properties(&self, path: &str, depth: &str, names: &str) -> Reply {
        let body = format!("<d:propfind {NAMESPACES}><d:prop>{names}</d:prop></d:propfind>");
        let agent = ("user-agent", "Mozilla/5.0 (Android) Nextcloud-android/33.0.0");
        self.call("PROPFIND", &at(path), &[("depth", depth), agent], &body).expect(207)
    }

    #[track_caller]
    fn property(&self, path: &str, name: &str) -> String {
        self.properties(path, "0", &format!("<{name}/>")).element(name)
    }

    /// NextcloudKit asks for JSON in a header (NKCommon.swift).
    fn ocs(&self, method: &str, path: &str, form: &str) -> Reply {
        let headers = [("accept", "application/json"), ("ocs-apirequest", "true")];
        self.call(method, &format!("/ocs/v2.php/{path}"), &headers, form)
    }

    fn capabilities(&self) -> Value {
        self.ocs("GET", "cloud/capabilities", "").data()["capabilities"].take()
    }

    fn set_tenant(&self, settings: &Value) {
        self.rest("PATCH", "/admin/tenant", &json!({"settings": settings})).expect(200);
    }
}

impl Reply {
    #[track_caller]
    fn element(&self, name: &str) -> String {
        self.between(&format!("<{name}>"), &format!("</{name}>"))
    }

    #[track_caller]
    fn data(self) -> Value {
        let mut document = self.expect(200).json();
        assert_eq!(document["ocs"]["meta"]["statuscode"], 200);
        document["ocs"]["data"].take()
    }
}
