//! What the installed web app and the page that offers the desktop app need from the server.

use std::io::Cursor;
use std::path::Path;

use api_http::serve::ServeSettings;
use api_ops::meta::command::brand::{BrandChange, UpdateBrand};
use api_ops::meta::table::brand::{BrandOwner, Color, Logo};
use axum::body::Body;
use bytes::Bytes;
use http::Request;
use image::{ImageFormat, Rgba, RgbaImage};
use node_world::OpenMode;
use serde_json::json;

use crate::fixture::{Fixture, Reply, URL, run, send_to};

const WHITE: [u8; 4] = [255; 4];
const RED: [u8; 4] = [200, 0, 0, 255];
const GREEN: [u8; 4] = [0x0b, 0x6e, 0x4f, 255];

async fn fetch(fixture: &Fixture, token: &str, path: &str, headers: &[(&str, &str)]) -> Reply {
    let mut request = Request::get(path).header("authorization", format!("Bearer {token}"));
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    fixture.send(request.body(Body::empty()).unwrap()).await
}

async fn icon(fixture: &Fixture, path: &str) -> RgbaImage {
    let reply = fetch(fixture, "", path, &[]).await.expect(200);
    assert_eq!(reply.headers["content-type"], "image/png");
    image::load_from_memory_with_format(&reply.body, ImageFormat::Png).unwrap().into_rgba8()
}

async fn set_brand(fixture: &Fixture, logo: Option<Vec<u8>>) {
    let logo =
        logo.map(|bytes| Logo { media_type: "image/png".to_owned(), width: 1, height: 1, bytes });
    let change = BrandChange {
        name: Some(Some("Northwind \"&\" Co".to_owned())),
        color: Some(Color::parse("#0b6e4f")),
        logo: Some(logo),
    };
    let command = UpdateBrand { owner: BrandOwner::Tenant(fixture.tenant), change };
    fixture.state.ops.propose_as_node(command).await.unwrap();
}

fn red_logo(width: u32, height: u32) -> Vec<u8> {
    let mut file = Cursor::new(Vec::new());
    RgbaImage::from_pixel(width, height, Rgba(RED)).write_to(&mut file, ImageFormat::Png).unwrap();
    file.into_inner()
}

#[test]
fn users_read_the_offline_policy_that_an_administrator_sets() {
    run(|fixture| async move {
        let (root, ann) = (fixture.token(fixture.root).await, fixture.token(fixture.ann).await);
        let (own, setting) = ("/users/me/offline-policy", "/admin/tenant/offline-policy");
        let default = json!({"is_allowed": true, "expiry_days": 30});
        assert_eq!(fixture.get(&ann, own).await.expect(200).json(), default);
        let off = json!({"is_allowed": false, "expiry_days": 7});
        let endless = json!({"is_allowed": true, "expiry_days": 0});
        for (token, body, status) in [(&ann, &off, 403), (&root, &endless, 422), (&root, &off, 200)]
        {
            fixture.call("PUT", token, setting, Some(body.clone())).await.expect(status);
        }
        assert_eq!(fixture.get(&ann, own).await.json(), off);
        assert_eq!(fixture.get(&root, setting).await.json(), off);
        fixture.get(&ann, setting).await.expect(403);
        let events = fixture.get(&root, "/enterprise/audit/events").await.expect(200).text();
        assert!(events.contains("offline_policy.set"), "{events}");
    });
}

#[test]
fn the_manifest_has_the_users_brand_and_reveals_no_tenant_to_others() {
    run(|fixture| async move {
        let (root, ann) = (fixture.token(fixture.root).await, fixture.token(fixture.ann).await);
        let node = fixture.node_with(&format!("{URL}/drive"), ServeSettings::default());
        let manifest = async |token: &str| {
            let reply = fetch(&node, token, "/manifest.webmanifest", &[]).await.expect(200);
            assert_eq!(reply.headers["content-type"], "application/manifest+json");
            reply.json()
        };
        let plain = manifest("").await;
        assert_eq!(plain["name"], "ScaiDrive");
        assert_eq!([&plain["start_url"], &plain["scope"]], ["/drive/"; 2]);
        assert_eq!(plain["share_target"]["action"], "/drive/receive");
        for listed in plain["icons"].as_array().unwrap() {
            let path = listed["src"].as_str().unwrap().strip_prefix("/drive").unwrap();
            let (width, height) = icon(&node, path).await.dimensions();
            assert_eq!(listed["sizes"], format!("{width}x{height}"));
        }
        fetch(&node, "", "/app-icons/4096.png", &[]).await.expect(404);

        set_brand(&fixture, None).await;
        let branded = manifest("").await;
        assert_eq!([&branded["name"], &branded["theme_color"]], ["Northwind \"&\" Co", "#0b6e4f"]);
        assert_ne!(branded["icons"], plain["icons"]);

        let own = fixture.get(&root, "/admin/tenant").await.json();
        let tenants = format!("/admin/partners/{}/tenants", own["partner_id"].as_str().unwrap());
        fixture.call("POST", &root, &tenants, Some(json!({"name": "second"}))).await.expect(201);
        assert_eq!(manifest(&ann).await, branded);
        assert_eq!(manifest("expired").await, plain);
        assert_ne!(icon(&node, "/apple-touch-icon.png").await[(0, 0)].0, GREEN);
    });
}

#[test]
fn icons_show_the_whole_logo_or_else_the_products_mark() {
    run(|fixture| async move {
        for unusable in [None, Some(b"<svg/>".to_vec()), Some(red_logo(321, 1))] {
            set_brand(&fixture, unusable).await;
            let apple = icon(&fixture, "/apple-touch-icon.png").await;
            assert_eq!([apple[(0, 0)].0, apple[(90, 66)].0], [GREEN, WHITE]);
        }
        let rounded = icon(&fixture, "/app-icons/192.png").await;
        assert_eq!((rounded[(0, 0)].0[3], rounded[(96, 0)].0), (0, GREEN));

        for (width, height) in [(320, 40), (16, 16), (1, 320)] {
            set_brand(&fixture, Some(red_logo(width, height))).await;
            let maskable = icon(&fixture, "/app-icons/maskable-192.png").await;
            let logo = maskable.enumerate_pixels().filter(|(.., pixel)| pixel.0 != WHITE);
            let logo: Vec<_> = logo.map(|(x, y, pixel)| (x, y, pixel.0)).collect();
            let (first, last) = (logo[0], logo[logo.len() - 1]);
            for (x, y, color) in [first, last] {
                assert_eq!(color, RED);
                assert!((f64::from(x) - 95.5).hypot(f64::from(y) - 95.5) < 0.4 * 192.0, "{x} {y}");
            }
            let (shown_width, shown_height) = (last.0 - first.0 + 1, last.1 - first.1 + 1);
            assert!(shown_width.max(shown_height) > 96);
            let distortion = (shown_width * height).abs_diff(shown_height * width);
            assert!(distortion <= width.max(height), "{shown_width} by {shown_height}");
        }
    });
}

#[test]
fn the_worker_is_revalidated_and_a_share_without_it_opens_the_app() {
    run(|fixture| async move {
        let node = fixture.node_with(&format!("{URL}/drive"), ServeSettings::default());
        let app = ["index.html", "sw.js"].map(|name| (name.to_owned(), Bytes::from(name)));
        let router = api::router_with_app(node.state, app.into_iter().collect());
        let send = async |request: http::request::Builder| {
            send_to(router.clone(), request.body(Body::from("a shared file")).unwrap()).await
        };
        let worker = send(Request::get("/sw.js")).await.expect(200);
        assert_eq!(worker.headers["cache-control"], "private, no-cache");
        send(Request::get("/sw.js").header("if-none-match", &worker.headers["etag"]))
            .await
            .expect(304);
        let shared = send(Request::post("/receive")).await.expect(303);
        assert_eq!(shared.headers["location"], "/drive/receive");
        let page = send(Request::get("/receive").header("accept", "text/html")).await;
        assert_eq!(page.text(), "index.html");
        send(Request::post("/files")).await.expect(404);
    });
}

#[test]
fn the_newest_installers_are_listed_and_only_installers_are_sent() {
    run(|fixture| async move {
        let (root, ann) = (fixture.token(fixture.root).await, fixture.token(fixture.ann).await);
        let directory = Path::new("data/installers");
        let installers_dir = Some(directory.to_owned());
        let node =
            fixture.node_with(URL, ServeSettings { installers_dir, ..ServeSettings::default() });
        let empty = json!({"installers": [], "directory": "data/installers"});
        assert_eq!(node.get(&root, "/installers").await.expect(200).json(), empty);

        let content: Vec<u8> = (0..600_000_u32).map(|at| (at % 251) as u8).collect();
        let disk = fixture.world.disk();
        let write = |name: &str, content: &[u8]| {
            let file = disk.open(&directory.join(name), OpenMode::Create).unwrap();
            file.write_at(content, 0).unwrap();
        };
        let debian = "scaidrive-desktop_0.10.0_amd64.deb";
        let windows = "scaidrive-desktop-0.6.0-dev-x86_64-setup.exe";
        let folder = "scaidrive-desktop_1.0.0_amd64.deb";
        let older = ["scaidrive-desktop_0.9.0_amd64.deb", "scaidrive-desktop_0.10.0~dev_amd64.deb"];
        let others = ["key.pem", "scaidrive_0.6.0_amd64.deb", "scaidrive-desktop_new_amd64.deb"];
        disk.create_folder(&directory.join(folder)).unwrap();
        for name in older.into_iter().chain(others).chain([windows]) {
            write(name, b"small");
        }
        write(debian, &content);
        let installers = json!([
            {"name": debian, "platform": "linux", "architecture": "x86_64", "version": "0.10.0",
                "size": 600_000},
            {"name": windows, "platform": "windows", "architecture": "x86_64",
                "version": "0.6.0-dev", "size": 5},
        ]);
        let listed = node.get(&ann, "/installers").await.json();
        assert_eq!(listed, json!({"installers": installers, "directory": null}));
        for name in others.into_iter().chain([folder, &format!("..%2Finstallers%2F{debian}")]) {
            node.get(&ann, &format!("/installers/{name}")).await.expect(404);
        }

        let path = format!("/api/v1/installers/{debian}");
        let whole = fetch(&node, &ann, &path, &[]).await.expect(200);
        assert!(whole.body == content);
        assert!(whole.headers["content-disposition"].to_str().unwrap().starts_with("attachment"));
        let tag = whole.headers["etag"].to_str().unwrap();
        let resume = [("range", "bytes=100000-"), ("if-range", tag)];
        let rest = fetch(&node, &ann, &path, &resume).await.expect(206);
        assert_eq!(rest.headers["content-range"], "bytes 100000-599999/600000");
        assert!(rest.body == content[100_000..]);
        fetch(&node, &ann, &path, &[("range", "bytes=600000-")]).await.expect(416);
        // Another build of the same size must not continue the download.
        write(debian, &vec![1; content.len()]);
        fetch(&node, &ann, &path, &resume).await.expect(200);
    });
}
