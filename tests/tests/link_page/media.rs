//! Galleries, and what a view-only link sends in place of a file.

use serde_json::json;

use super::Browser;
use crate::downloads::{Owner, header};

/// One white page. Readers rebuild the missing table of objects.
const PDF: &str = "%PDF-1.4\n1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj\n\
    2 0 obj <</Type/Pages/Kids[3 0 R]/Count 1>> endobj\n\
    3 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 100 100]>> endobj\n\
    trailer <</Root 1 0 R>>\n%%EOF";
const THUMBNAIL: &str = "/thumbnail?path=2.bmp";

/// Returns an image of one pixel. Its bytes are valid UTF-8.
fn bitmap() -> String {
    let words = [58, 0, 54, 40, 1, 1, (24 << 16) + 1, 0, 4, 0, 0, 0, 0, 0x40_4040_u32];
    format!("BM{}", str::from_utf8(words.map(u32::to_le_bytes).as_flattened()).expect("ASCII"))
}

#[tokio::test]
async fn galleries_and_view_only_links_send_renditions_under_the_rules_of_their_link() {
    let owner = Owner::start(|_| {}).await;
    let image = bitmap();
    let files = [
        ("d/1.bmp", &*image),
        ("d/2.bmp", &image),
        ("d/10.bmp", &image),
        ("d/3.pdf", PDF),
        ("d/4.csv", "a,b"),
        ("d/5.mp3", "sound"),
        ("outside.bmp", &image),
        ("damaged/a.jpg", "not a picture, but a latitude"),
        ("damaged/b.gif", "an animation"),
    ];
    owner.put(&files).await;
    view_only(&owner).await;
    a_picture_that_cannot_be_rendered(&owner).await;
    gallery(&owner).await;
    one_visit_and_a_new_type(&owner).await;
    for (kind, settings, status) in [
        ("DOWNLOAD", json!({ "allow_preview": false }), 403),
        ("VIEW", json!({ "password": "sésame" }), 401),
        ("VIEW", json!({ "max_views": 5 }), 403),
        ("VIEW", json!({ "disabled": true }), 403),
        ("VIEW", json!({ "allowed_ips": ["203.0.113.0/24"] }), 403),
        ("UPLOAD", json!({}), 403),
    ] {
        let mut refused = Browser::open(&owner, "d", kind, settings.clone()).await;
        assert_eq!(refused.get(THUMBNAIL).await.status, status, "{kind} {settings}");
    }
}

async fn view_only(owner: &Owner) {
    let mut viewer = Browser::open(owner, "d", "VIEW", json!({})).await;
    assert!(!viewer.get("?file=3.pdf").await.shows(200, "Page 1 of 1").text.contains("<iframe"));
    let page = viewer.get("/page?path=3.pdf&number=1").await;
    assert!(header(&page.headers, "content-type").starts_with("image/"));
    let api = viewer.url.replace("/share/", "/api/v1/external/");
    for base in [viewer.url.clone(), api] {
        let get = |query: &str| owner.http.get(format!("{base}/content?{query}"));
        for query in ["path=3.pdf", "path=3.pdf&inline=true", "path=4.csv&inline=true", ""] {
            let reply = viewer.send(get(query).header("range", "bytes=0-")).await;
            assert_eq!(reply.status, 403, "{base} {query}");
        }
        let photo = viewer.send(get("path=1.bmp")).await;
        assert_eq!((photo.status, header(&photo.headers, "content-type")), (200, "image/jpeg"));
        for (destination, status) in [("audio", 200), ("document", 403)] {
            let request = get("path=5.mp3").header("sec-fetch-dest", destination);
            assert_eq!(viewer.send(request).await.status, status, "{destination}");
        }
    }
    viewer.get("?file=5.mp3").await.shows(200, "controlslist=\"nodownload\"");
    let mut downloader = Browser::open(owner, "d", "DOWNLOAD", json!({})).await;
    assert_eq!(downloader.get("/content?path=3.pdf&inline=true").await.text, PDF);
}

async fn a_picture_that_cannot_be_rendered(owner: &Owner) {
    let mut viewer = Browser::open(owner, "damaged", "VIEW", json!({})).await;
    for query in ["path=a.jpg", "path=a.jpg&inline=true"] {
        let reply = viewer.get(&format!("/content?{query}")).await;
        assert!(reply.status == 403 && !reply.text.contains("latitude"), "{}", reply.text);
    }
    let page = viewer.get("?file=a.jpg").await;
    assert!(!page.shows(200, "This file has no preview").text.contains("/content?path=a.jpg"));
    assert_eq!(viewer.get("/content?path=b.gif&inline=true").await.text, "an animation");
    let mut viewer = Browser::open(owner, "d", "VIEW", json!({})).await;
    viewer.get("?file=1.bmp").await.shows(200, "/content?path=1.bmp");
    let mut downloader = Browser::open(owner, "damaged", "DOWNLOAD", json!({})).await;
    assert!(downloader.get("/content?path=a.jpg").await.text.contains("latitude"));
}

async fn one_visit_and_a_new_type(owner: &Owner) {
    let mut browser = Browser::open(owner, "d", "DOWNLOAD", json!({})).await;
    let link = format!("/external/links/{}", browser.link["id"].as_str().expect("an id"));
    assert_eq!(browser.send(owner.http.head(&browser.url)).await.status, 200);
    assert_eq!(owner.api.json(&link).await["view_count"], 0);
    "scaidrive_link=outdated".clone_into(&mut browser.cookie);
    for rest in ["", "?file=1.bmp", "/content?path=1.bmp&inline=true", "/page?path=3.pdf&number=1"]
    {
        assert_eq!(browser.get(rest).await.status, 200, "{rest}");
        assert_eq!(owner.api.json(&link).await["view_count"], 1, "{rest}");
    }
    for (kind, status) in [("VIEW", 403), ("DOWNLOAD", 200)] {
        let changed = owner.send("PATCH", &link, Some(json!({ "link_type": kind }))).await;
        assert_eq!(changed["link_type"], kind);
        assert_eq!(browser.get("/content?path=3.pdf").await.status, status, "{kind}");
    }
    for patch in
        [json!({ "link_type": "UPLOAD" }), json!({ "link_type": "VIEW", "allow_preview": false })]
    {
        let refused = owner.api.send("PATCH", &link, "", Some(patch)).await;
        assert_eq!(refused.expect("a response").0, 422);
    }
    let token = owner.server.token("admin@scaidrive.local");
    let admin = tests::Api::new(&owner.server.url, &token, tests::TIMEOUT);
    let events = admin.json("/enterprise/audit/events?limit=100").await.to_string();
    assert!(events.contains(r#""old_link_type":"VIEW""#), "{events}");
}

async fn gallery(owner: &Owner) {
    let mut browser = Browser::open(owner, "d", "DOWNLOAD", json!({ "max_downloads": 1 })).await;
    for _ in 0..500 {
        let reply = browser.get(THUMBNAIL).await;
        assert_eq!((reply.status, header(&reply.headers, "content-type")), (200, "image/jpeg"));
    }
    for path in ["../outside.bmp", "3.pdf", "4.csv", "none.bmp", ""] {
        let status = browser.get(&format!("/thumbnail?path={path}")).await.status;
        assert!(matches!(status, 404 | 422), "{path}: {status}");
    }
    let listing = browser.get("").await;
    assert_eq!(listing.shows(200, "1 download left").text.matches("/thumbnail?path=").count(), 3);
    let page = browser.get("?file=2.bmp").await;
    page.shows(200, "2 of 3").shows(200, "file=1.bmp\" rel=\"prev\"");
    page.shows(200, "file=10.bmp\" rel=\"next\"");

    // A node writes its log in order, so the last request shows that nothing else is to come.
    let link = format!("/external/links/{}", browser.link["id"].as_str().expect("an id"));
    let log = loop {
        let log = owner.api.json(&format!("{link}/sessions?limit=100")).await;
        let entries = log["sessions"].as_array().expect("a list").clone();
        if entries.iter().any(|it| it["action"] == "list" && it["path"] == "/2.bmp") {
            break entries;
        }
    };
    assert!(log.iter().all(|it| it["action"] != "preview" && it["result"] == "ok"), "{log:?}");
    let link = owner.api.json(&link).await;
    assert_eq!((&link["download_count"], &link["view_count"]), (&json!(0), &json!(1)));
}
