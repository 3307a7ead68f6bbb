//! A read is recorded whichever protocol it comes through.

use reqwest::Method;
use serde_json::{Value, json};
use tests::Client;

use super::receiver::Receiver;
use super::{ADMIN, Admin, node, text};

/// Returns the URL of an office editor that has nothing but a discovery document.
pub(crate) fn editor_url(extension: &str) -> String {
    let editor = Receiver::start("127.0.0.1");
    let action = format!("<action name='edit' ext='{extension}' urlsrc='{}/edit?'/>", editor.url);
    let zone = format!("<net-zone name='external-http'><app name='a'>{action}</app></net-zone>");
    editor.respond("200 OK", &format!("<wopi-discovery>{zone}</wopi-discovery>"));
    editor.url
}

#[test]
fn sync_webdav_wopi_and_links_record_their_downloads() {
    let home = tempfile::tempdir().unwrap();
    let mut start = node(home.path());
    start.environment.push(("SCAIDRIVE_WOPI_DISCOVERY_URL".to_owned(), editor_url("odt")));
    let server = start.ready();
    let (admin, cli) = (Admin::new(&server), Client::new(&server, ADMIN));
    let file = admin.upload("plan.odt", b"text");
    let read = |request: reqwest::RequestBuilder, agent: &str| {
        let (status, body) = admin.send(request.header("user-agent", agent));
        assert_eq!((status, String::from_utf8_lossy(&body).as_ref()), (200, "text"), "{agent}");
    };

    let dav = admin.http.get(format!("{}/dav/Load/plan.odt", admin.url));
    read(dav.bearer_auth(&admin.token), "webdav");
    let session = admin.call(200, "POST", &format!("/files/{file}/editor"), Value::Null);
    let page = reqwest::Url::parse(text(&session["url"])).unwrap();
    let source = page.query_pairs().find(|(name, _)| name == "WOPISrc").unwrap().1;
    let token = text(&session["access_token"]);
    read(admin.http.get(format!("{source}/contents?access_token={token}")), "editor");
    let new = json!({
        "resource_type": "file", "resource_id": file, "share_id": admin.share,
        "link_type": "DOWNLOAD",
    });
    let link = admin.call(201, "POST", "/external/links", new);
    let content = format!("/external/{}/content", text(&link["token"]));
    read(admin.request(Method::GET, &content), "visitor");
    std::fs::create_dir(cli.path("down")).unwrap();
    cli.run(&["sync", "down", "Load", "--once"]);

    let events = admin.events(&format!("action=file.downloaded&resource_id={file}&ip=127.0.0.1"));
    let readers = events.iter().map(|event| {
        let product = text(&event["user_agent"]).split('/').next().unwrap();
        format!("{} {product}", text(&event["actor"]["type"]))
    });
    let expected = ["user webdav", "user editor", "link visitor", "user scaidrive"];
    assert_eq!(readers.collect::<Vec<_>>(), expected, "{events:?}");
}
