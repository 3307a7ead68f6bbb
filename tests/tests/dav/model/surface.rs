//! The file operations of a program, over WebDAV or in a synced folder.

use std::fs;
use std::path::PathBuf;

use crate::dav::User;

#[derive(Debug, Clone)]
pub(super) enum Step {
    /// A path and its content.
    Write(String, String),
    Rename(String, String),
    Remove(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Surface {
    WebDav,
    /// Deletes the destination of a rename first, as rclone does.
    Mount,
    SyncedFolder,
}

/// A member of one share, with a synced folder of the share's name.
pub(super) struct Device<'a> {
    pub(super) user: &'a User,
    pub(super) share: String,
}

impl Device<'_> {
    pub(super) fn url(&self, path: &str) -> String {
        format!("/dav/{}/{path}", self.share)
    }

    pub(super) fn local(&self, path: &str) -> PathBuf {
        self.user.cli.path(&self.share).join(path)
    }

    /// Runs one round, and returns its output. It may end with a conflict or a full quota.
    pub(super) fn sync(&self) -> String {
        let arguments = ["sync", &self.share, &self.share, "--once", "--accept-deletions"];
        let ran = self.user.cli.try_run(&arguments);
        ran.output + &ran.errors
    }

    /// Returns `false` if a quota refused the step.
    pub(super) fn perform(&self, surface: Surface, step: &Step) -> bool {
        if surface == Surface::SyncedFolder {
            let result = match step {
                Step::Write(path, content) => fs::write(self.local(path), content),
                Step::Rename(from, to) => fs::rename(self.local(from), self.local(to)),
                Step::Remove(path) => fs::remove_file(self.local(path)),
            };
            result.unwrap_or_else(|error| panic!("{step:?}: {error}"));
            return true;
        }
        let delete = |path| self.user.call("DELETE", &self.url(path), &[], "");
        let reply = match step {
            Step::Write(path, content) => self.user.put(&self.url(path), content),
            Step::Rename(from, to) => {
                if surface == Surface::Mount {
                    delete(to);
                }
                self.user.rename(&self.url(from), &self.url(to))
            }
            Step::Remove(path) => delete(path),
        };
        assert!(reply.status < 300 || reply.status == 507, "{step:?}: {reply:?}");
        reply.status != 507
    }
}

/// Returns the steps with which one of six kinds of program saves a document.
pub(super) fn save_steps(program: usize, path: &str, content: &str) -> Vec<Step> {
    let folder = &path[..path.rfind('/').map_or(0, |slash| slash + 1)];
    let write = |to: &str| Step::Write(to.to_owned(), content.to_owned());
    let rename = |from: &str, to: &str| Step::Rename(from.to_owned(), to.to_owned());
    let (draft, backup) = match program {
        0 => return vec![write(path)],
        1 => (format!("{folder}sedK3x9Qa"), None),
        2 => (format!("{path}.new"), None),
        3 => (format!("{folder}sedK3x9Qa"), Some(format!("{path}.bak"))),
        4 => (format!("{folder}~WRD0000.tmp"), Some(format!("{folder}~WRL0001.tmp"))),
        _ => {
            let backup = format!("{path}~");
            return vec![rename(path, &backup), write(path), Step::Remove(backup)];
        }
    };
    let mut steps = vec![write(&draft)];
    steps.extend(backup.iter().map(|backup| rename(path, backup)));
    steps.push(rename(&draft, path));
    steps.extend(backup.filter(|backup| backup.ends_with(".tmp")).map(Step::Remove));
    steps
}
