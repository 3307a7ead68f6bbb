//! Content rules judge a file's content, whatever its name and declared type.

use reqwest::Method;
use serde_json::json;

use super::office_and_media::workbook;
use super::scans::{block, link_status};
use super::{ADMIN, User, pdf, search_node, text};

#[tokio::test]
async fn a_blocked_file_stays_blocked_under_every_name() {
    let home = tempfile::tempdir().unwrap();
    let server = search_node(home.path(), 1).ready();
    let admin = User::at(&server, ADMIN);
    let share = admin.0.make_share().await;
    let link = json!({
        "resource_type": "share", "resource_id": share, "share_id": share, "link_type": "DOWNLOAD",
    });
    let token = text(&admin.post("/external/links", link).await["token"]);
    block(&admin, "01067", false).await;
    // Only the right parser finds the keyword in each of these.
    let files: [(&str, Vec<u8>, bool); 8] = [
        ("workbook", workbook(), true),
        ("report", pdf(&[r"010\0667"]), true),
        ("letter", br"{\rtf1 010{\deleted x}67}".into(), true),
        ("deleted", br"{\rtf1 Price {\deleted 010\'367}}".into(), true),
        ("page", b"<p>010<b>67</b></p>".into(), true),
        ("settings", b"<code value='01067'/>".into(), true),
        ("message", b"From: a\nContent-Transfer-Encoding: base64\n\nMDEwNjc=\n".into(), true),
        ("harmless", pdf(&["Agenda"]), false),
    ];
    for (stem, content, is_blocked) in files {
        let file = admin.upload(&share, &format!("{stem}.docx"), &content).await;
        for extension in ["", ".pdf", ".jpg", ".txt", ".html", ".zip", ".docx.bak", ".docx"] {
            let name = format!("{stem}{extension}");
            admin.ok("PATCH", &format!("/files/{file}"), Some(json!({ "name": name }))).await;
            let path = format!("/external/{token}/content?path={name}");
            let download = admin.0.request(Method::GET, &path).send().await.unwrap().status();
            let statuses = (download.as_u16(), link_status(&admin, &share, &file).await);
            assert_eq!(statuses, if is_blocked { (403, 403) } else { (200, 201) }, "{name}");
        }
    }
}
