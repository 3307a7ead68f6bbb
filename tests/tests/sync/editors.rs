//! Real editors keep a document open while a colleague changes it.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use tests::tree::digest;
use tests::wait;

use crate::team::{User, poll, with_team};

const SAVES: usize = 5;
/// Opens, edits, saves and closes each document. It waits for the test's file before the last two
/// steps, and ends when the test's folder is gone.
const MACRO: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<script:module xmlns:script="http://openoffice.org/2000/script" script:name="Module1"
 script:language="StarBasic">
Sub Meet(home, done, awaited)
  Open home + "/" + done For Output As #1
  Close #1
  Do While FileExists(home) And Not FileExists(home + "/" + awaited)
    Wait 20
  Loop
End Sub
Sub Work(root, home, count)
  On Error GoTo Finish
  For n = 1 To CInt(count)
    url = ConvertToURL(root + "/" + CStr(n) + "/plan.docx")
    document = StarDesktop.loadComponentFromURL(url, "_blank", 0, Array())
    Meet(home, "opened" + CStr(n), "save" + CStr(n))
    document.Text.insertString(document.Text.getEnd(), "by Ann " + CStr(n), False)
    document.store()
    Meet(home, "saved" + CStr(n), "close" + CStr(n))
    document.close(True)
  Next
Finish:
  StarDesktop.terminate()
End Sub
</script:module>"#;

fn libreoffice(home: &Path) -> Command {
    let mut command = Command::new("soffice");
    command.arg(format!("-env:UserInstallation=file://{}/profile", home.display()));
    command.args(["--headless", "--norestore"]).current_dir(home).env("HOME", home);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command
}

/// Returns the server's files that have this content.
fn copies(user: &User<'_>, content: &[u8]) -> Vec<String> {
    let files = user.device.remote_tree().into_iter().filter(|it| it.1 == Some(digest(content)));
    files.map(|(path, _)| path.display().to_string()).collect()
}

fn wait_until_listed(user: &User<'_>, path: &str) {
    poll("the open document is listed", || {
        let items = user.device.status()["items"].take();
        items.as_array().into_iter().flatten().any(|it| it["path"] == path && it["cause"] == "open")
    });
}

#[allow(clippy::unwrap_used, reason = "this is the body of two tests")]
fn save_in_libreoffice(renames_folder: bool) {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    fs::write(home.join("plan.txt"), "A line of the plan.\n".repeat(300)).unwrap();
    assert!(
        libreoffice(home).args(["--convert-to", "docx", "plan.txt"]).status().unwrap().success()
    );
    fs::write(home.join("profile/user/basic/Standard/Module1.xba"), MACRO).unwrap();
    let setup =
        format!("for n in $(seq {SAVES}); do mkdir $n; cp {}/plan.docx $n; done", home.display());
    with_team(&setup, |ann, bob| {
        for n in 1..=SAVES {
            ann.device.client.run(&[
                "acl",
                "inherit",
                &format!("Team:/{n}/plan.docx"),
                "off",
                "--copy",
            ]);
        }
        ann.watch();
        let arguments = format!("{},{},{SAVES}", ann.device.root().display(), home.display());
        let call = format!("macro:///Standard.Module1.Work({arguments})");
        let mut editor = libreoffice(home).arg(call).spawn().expect("LibreOffice is installed");
        for n in 1..=SAVES {
            let (path, folder) =
                (format!("{n}/plan.docx"), if renames_folder { "renamed " } else { "" });
            wait("the document is open", || home.join(format!("opened{n}")).exists());
            bob.publish(&format!(
                "echo 'by Bob {n}' > {path}; [ -z '{folder}' ] || mv {n} '{folder}{n}'"
            ));
            wait_until_listed(ann, &path);
            fs::write(home.join(format!("save{n}")), "").unwrap();
            wait("the document is saved", || home.join(format!("saved{n}")).exists());
            let saved = fs::read(ann.path(&path)).unwrap();
            poll("the save is uploaded", || !copies(ann, &saved).is_empty());
            let [own, other] = [saved, format!("by Bob {n}\n").into()].map(|it| copies(ann, &it));
            assert_eq!(other, [format!("{folder}{path}")]);
            assert!(
                own.len() == 1 && own[0].starts_with(&format!("{folder}{n}/plan (conflict")),
                "{own:?}"
            );
            let acl = ann.device.client.json(&["acl", "list", &format!("Team:/{}", own[0])]);
            assert_eq!(acl["inherit_from_parent"], false, "the copy is as restricted");
            fs::write(home.join(format!("close{n}")), "").unwrap();
        }
        editor.wait().unwrap();
        poll("both sides agree", || ann.device.local_tree() == ann.device.remote_tree());
        assert_eq!(ann.device.remote_tree().len(), 1 + 3 * SAVES);
    });
}

#[test]
fn a_save_in_libreoffice_after_a_colleagues_is_a_conflict_copy() {
    save_in_libreoffice(false);
}

#[test]
fn a_save_in_libreoffice_after_the_rename_of_its_folder_makes_no_second_document() {
    save_in_libreoffice(true);
}

#[test]
fn vim_keeps_its_file_and_a_colleague_sees_that_it_is_open() {
    with_team("echo first > notes", |ann, bob| {
        ann.watch();
        let mut command = Command::new("vim");
        command
            .args(["-u", "NONE", "-i", "NONE", "-N", "-e", "notes"])
            .current_dir(ann.device.root());
        let mut vim =
            command.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().expect("installed");
        let mut keys = vim.stdin.take().unwrap();
        let is_shown = || bob.device.client.try_run(&["locks", "Team"]).output.contains("/notes");
        poll("the colleague sees it", is_shown);
        bob.publish("echo bob > notes");
        wait_until_listed(ann, "notes");
        for (pattern, text) in [("first", "ann"), ("ann", "again")] {
            writeln!(keys, "s/{pattern}/{text}/\nw").unwrap();
            poll("the save is uploaded", || {
                !copies(ann, format!("{text}\n").as_bytes()).is_empty()
            });
        }
        assert_eq!(fs::read(ann.path("notes")).unwrap(), b"again\n");
        writeln!(keys, "q").unwrap();
        vim.wait().unwrap();
        wait("the colleague's version arrives", || {
            fs::read(ann.path("notes")).is_ok_and(|it| it == b"bob\n")
        });
        poll("the mark is gone", || !is_shown());
        assert_eq!(ann.device.remote_tree().len(), 3, "both saves went to one copy");
    });
}

#[test]
fn a_renamed_and_saved_document_keeps_its_restrictions_and_while_sync_watches_its_id() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let rows = |word: &str| (1..60).map(|n| format!("{word} {n},{}\n", n * word.len())).collect();
    let [pay, menu]: [String; 2] = ["employee", "soup"].map(rows);
    for (name, text) in [("edited", format!("{pay}bonus,5\n")), ("pay", pay), ("menu", menu)] {
        fs::write(home.join(name).with_extension("txt"), text).unwrap();
    }
    for (format, is_watching) in [("docx", true), ("docx", false), ("odt", false)] {
        let mut convert = libreoffice(home);
        convert.args(["--convert-to", format, "pay.txt", "edited.txt", "menu.txt"]);
        assert!(convert.status().unwrap().success());
        let made = home.display();
        with_team(&format!("cp {made}/pay.{format} .; echo 1 > other"), |ann, _| {
            let remote = |name: &str| format!("Team:/{name}.{format}");
            ann.device.client.run(&["acl", "inherit", &remote("pay"), "off", "--copy"]);
            let id = ann.id(&remote("pay"));
            ann.sync(&[]);
            if is_watching {
                ann.watch();
            }
            ann.shell(&format!(
                "mv pay.{format} wages.{format}; cp {made}/edited.{format} lu4821x9kq.tmp
                mv lu4821x9kq.tmp wages.{format}; cp {made}/menu.{format} ."
            ));
            if !is_watching {
                ann.sync(&[]);
            }
            poll("both sides agree", || ann.device.local_tree() == ann.device.remote_tree());
            let inherits = |name: &str| {
                ann.device.client.json(&["acl", "list", &remote(name)])["inherit_from_parent"]
                    == true
            };
            assert_eq!([inherits("wages"), inherits("menu")], [false, true], "{format}");
            assert_eq!(ann.id(&remote("wages")) == id, is_watching);
        });
    }
}
