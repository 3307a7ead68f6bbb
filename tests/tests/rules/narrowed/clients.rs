//! WebDAV with limited app passwords, and the command line with a folder token.

use std::fs;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tests::Client;

use super::{Trial, call, request, start};
use crate::rules::scene::{Reply, Scene};

/// Returns the header for a new app password of Bob's.
fn password(scene: &mut Scene<'_>, resource: &str, permissions: &str) -> String {
    let body = format!(
        r#"{{"name": "Limited", "resource_id": "{resource}", "permissions": [{permissions}]}}"#
    );
    let created = call(scene, "bob", ("POST", "users/me/app-passwords"), &body);
    let pair = format!("bob@example.org:{}", created["secret"].as_str().expect("a secret"));
    format!("authorization: Basic {}", STANDARD.encode(pair))
}

fn dav(scene: &mut Scene<'_>, header: &str, target: (&str, &str)) -> Reply {
    let body = if target.0 == "PUT" { "abc" } else { "" };
    let attributes = [("header", header), ("header", "depth: 1"), ("body", body)];
    scene.send(&request("visitor", target, &attributes), "narrowed")
}

fn listing(scene: &mut Scene<'_>, header: &str, url: &str) -> Vec<String> {
    let text = dav(scene, header, ("PROPFIND", url)).text();
    let links = text.split("<d:response><d:href>").skip(1);
    links.filter_map(|rest| Some(rest.split_once('<')?.0.to_owned())).collect()
}

fn check_app_passwords(scene: &mut Scene<'_>) {
    let file = password(scene, "{file}", r#""READ", "WRITE""#);
    assert_eq!(listing(scene, &file, "/dav/"), ["/dav/", "/dav/payroll.txt"]);
    let share = password(scene, "{share}", r#""READ""#);
    let home = "/remote.php/webdav/";
    assert_eq!(listing(scene, &share, home), [home, "/remote.php/webdav/narwhal/"]);
    let inbox = password(scene, "{folder}", r#""CREATE""#);
    for (header, target, status) in [
        (&file, ("PUT", "/dav/payroll.txt"), 204),
        (&file, ("PUT", "/dav/new.txt"), 403),
        (&file, ("GET", "/dav/payroll-2.txt"), 404),
        (&share, ("GET", "/dav/narwhal/narwhal.txt"), 200),
        (&share, ("PUT", "/dav/new.txt"), 403),
        (&inbox, ("PUT", "/dav/scan.txt"), 201),
        (&inbox, ("PUT", "/dav/payroll-2.txt"), 409),
        (&inbox, ("GET", "/dav/scan.txt"), 404),
    ] {
        let reply = dav(scene, header, target);
        assert_eq!(reply.status, status, "{target:?}: {reply}");
    }
}

fn check_command_line(client: &Client, scene: &mut Scene<'_>) {
    let place = scene.expand("{folder}:/");
    fs::write(client.path("new.txt"), "new").expect("writable");
    client.run(&["put", "new.txt", &place]);
    let names = client.run(&["ls", "Shared with me:/payroll"]).output;
    assert_eq!(names, "new.txt\npayroll-2.txt\npayroll.txt\nscan.txt\n");
    client.run(&["get", &format!("{place}scan.txt")]);
    assert_eq!(fs::read_to_string(client.path("scan.txt")).expect("a file"), "abc");

    fs::create_dir(client.path("copy")).expect("writable");
    let sync = ["sync", "--once", "copy", &place];
    client.run(&sync);
    fs::create_dir(client.path("copy/local")).expect("writable");
    fs::rename(client.path("copy/new.txt"), client.path("copy/local/moved.txt")).expect("synced");
    fs::write(client.path("copy/scan.txt"), "edited").expect("writable");
    call(scene, "ann", ("POST", "files/{other}/move"), r#"{"target_folder_id": "{ancestor}"}"#);
    client.run(&sync);
    assert!(!client.path("copy/payroll-2.txt").exists());
    let find = |path: &str| {
        let url = format!("shares/{{share}}/items?path=/narwhal/{path}");
        call(scene, "ann", ("GET", &url), "")["size"].take()
    };
    let paths = ["payroll/local/moved.txt", "payroll/scan.txt", "payroll-2.txt"];
    assert_eq!(paths.map(find), [3, 6, 26]);
}

#[test]
fn webdav_and_the_command_line_start_at_the_limit() {
    let (stage, table, _) = start();
    let mut trial = Trial::new(&stage, &table);
    let mut scene = trial.scene("{other}");
    check_app_passwords(&mut scene);
    let token = trial.narrow_to(&mut scene, "bob", "{folder}");
    let client = Client::new(&stage.server, "bob@example.org").with_token(token);
    check_command_line(&client, &mut scene);
}
