//! Describes a program that starts at login, in the format of each system's launcher.

use std::path::{Path, PathBuf};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Launcher {
    Systemd,
    Launchd,
    /// The desktop session, which unlike systemd passes on its display.
    #[cfg_attr(windows, allow(dead_code, reason = "only Unix desktops have it"))]
    Xdg,
    /// The Windows registry starts the desktop program, which reads the command from a file.
    RunKey,
    /// A script with a console window, where the desktop program is not installed.
    StartupFolder,
}

/// One login item of the current user.
pub(crate) struct LoginItem {
    pub(crate) launcher: Launcher,
    /// Unique among the user's items, and safe in a file name.
    pub(crate) name: String,
    pub(crate) home: PathBuf,
    /// The user's configuration folder: `~/.config` or `%APPDATA%`.
    pub(crate) config: PathBuf,
}

impl Launcher {
    /// The launchers of `sync --install` on this system, the preferred one first.
    pub(super) const FOR_FOLDERS: &[Self] = if cfg!(windows) {
        &[Self::RunKey, Self::StartupFolder]
    } else if cfg!(target_os = "macos") {
        &[Self::Launchd]
    } else {
        &[Self::Systemd]
    };
}

impl LoginItem {
    /// Returns where the launcher looks for the item's definition.
    pub(crate) fn path(&self) -> PathBuf {
        let (base, folder, extension) = match self.launcher {
            Launcher::Systemd => (&self.config, "systemd/user", "service"),
            Launcher::Launchd => (&self.home, "Library/LaunchAgents", "plist"),
            Launcher::Xdg => (&self.config, "autostart", "desktop"),
            Launcher::RunKey => (&self.config, "scaidrive/login", "txt"),
            Launcher::StartupFolder => {
                (&self.config, "Microsoft/Windows/Start Menu/Programs/Startup", "cmd")
            }
        };
        base.join(folder.split('/').collect::<PathBuf>()).join(format!("{}.{extension}", self.name))
    }

    pub(super) fn log(&self) -> PathBuf {
        if self.launcher == Launcher::RunKey {
            return self.path().with_extension("log");
        }
        self.home.join("Library/Logs").join(format!("{}.log", self.name))
    }

    /// Says where the program's output goes.
    pub(crate) fn output_hint(&self) -> String {
        match self.launcher {
            Launcher::Systemd => format!("Read its log with: journalctl --user -u {}", self.name),
            Launcher::Xdg => "It writes to the desktop session's log.".to_owned(),
            Launcher::Launchd | Launcher::RunKey => format!("Its log is {}", self.log().display()),
            Launcher::StartupFolder => "It runs in a minimized window.".to_owned(),
        }
    }

    /// Returns the definition that runs a command line, or the word that it cannot express.
    pub(crate) fn definition<'a>(&self, words: &'a [String]) -> Result<String, &'a str> {
        let is_script = self.launcher == Launcher::StartupFolder;
        let is_refused = |c: char| c.is_control() || is_script && c == '"';
        if let Some(word) = words.iter().find(|word| word.contains(is_refused)) {
            return Err(word);
        }
        Ok(match self.launcher {
            Launcher::Systemd => unit(words),
            Launcher::Launchd => property_list(&self.name, words, &self.log()),
            Launcher::StartupFolder => script(words),
            Launcher::Xdg => desktop_entry(words),
            Launcher::RunKey => words.join("\n") + "\n",
        })
    }

    /// Reads the last argument back from the definition of a folder's sync.
    pub(super) fn last_argument(&self, definition: &str) -> Option<String> {
        let between = |start, end| Some(definition.rsplit_once(end)?.0.rsplit_once(start)?.1);
        Some(match self.launcher {
            Launcher::Systemd => {
                let word = between("\" \"", "\"\n")?.replace("$$", "$").replace("%%", "%");
                word.replace("\\\"", "\"").replace("\\\\", "\\")
            }
            Launcher::Launchd => {
                let word = between("<string>", "</string></array>")?;
                word.replace("&gt;", ">").replace("&lt;", "<").replace("&amp;", "&")
            }
            Launcher::StartupFolder => {
                let word = between("\"", "\"\r\n")?;
                let doubled = word.len() - word.trim_end_matches('\\').len();
                word[..word.len() - doubled / 2].replace("%%", "%")
            }
            Launcher::RunKey => definition.lines().last()?.to_owned(),
            Launcher::Xdg => return None,
        })
    }

    /// Returns the commands that enable the item and start it now.
    pub(crate) fn start_commands(&self) -> Vec<Vec<String>> {
        let path = self.path().display().to_string();
        match self.launcher {
            Launcher::Systemd => commands(&[
                &["systemctl", "--user", "daemon-reload"],
                &["systemctl", "--user", "enable", "--now", &self.name],
            ]),
            Launcher::Launchd => commands(&[&["launchctl", "load", "-w", &path]]),
            // The standard library runs a batch file through cmd.exe.
            Launcher::StartupFolder => commands(&[&[&path]]),
            Launcher::Xdg | Launcher::RunKey => Vec::new(),
        }
    }

    /// Returns the commands that stop and disable the item.
    pub(crate) fn stop_commands(&self) -> Vec<Vec<String>> {
        let path = self.path().display().to_string();
        match self.launcher {
            Launcher::Systemd => {
                commands(&[&["systemctl", "--user", "disable", "--now", &self.name]])
            }
            Launcher::Launchd => commands(&[&["launchctl", "unload", &path]]),
            Launcher::Xdg | Launcher::RunKey | Launcher::StartupFolder => Vec::new(),
        }
    }
}

fn commands(lines: &[&[&str]]) -> Vec<Vec<String>> {
    lines.iter().map(|words| words.iter().map(|word| (*word).to_owned()).collect()).collect()
}

fn unit(words: &[String]) -> String {
    let quote = |(index, word): (usize, &String)| {
        let word = word.replace('\\', "\\\\").replace('"', "\\\"").replace('%', "%%");
        // Variables are expanded in the arguments, but not in the program's path.
        format!("\"{}\"", if index == 0 { word } else { word.replace('$', "$$") })
    };
    let line = words.iter().enumerate().map(quote).collect::<Vec<_>>().join(" ");
    format!(
        "[Unit]\nDescription=ScaiDrive sync\n\n[Service]\nExecStart={line}\nRestart=on-failure\n\
         RestartSec=60\nOOMPolicy=continue\n\n[Install]\nWantedBy=default.target\n"
    )
}

/// Follows "The Exec key" of the Desktop Entry Specification: arguments are quoted, and the line is
/// then escaped like any other value. `TryExec` disables the entry when the program is uninstalled.
fn desktop_entry(words: &[String]) -> String {
    let quote = |word: &String| {
        let escape = |word: String, c| word.replace(c, &format!("\\{c}"));
        format!("\"{}\"", ['\\', '"', '`', '$'].into_iter().fold(word.replace('%', "%%"), escape))
    };
    let line = words.iter().map(quote).collect::<Vec<_>>().join(" ");
    let [program, line] = [&words[0], &line].map(|value| value.replace('\\', "\\\\"));
    format!(
        "[Desktop Entry]\nType=Application\nName=ScaiDrive\nIcon=scaidrive-desktop\n\
         TryExec={program}\nExec={line}\n"
    )
}

fn property_list(label: &str, words: &[String], log: &Path) -> String {
    let string = |text: &str| {
        let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        format!("<string>{text}</string>")
    };
    let arguments: String = words.iter().map(|word| string(word)).collect();
    let (label, log) = (string(label), string(&log.display().to_string()));
    format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
<plist version="1.0"><dict>
<key>Label</key>{label}
<key>ProgramArguments</key><array>{arguments}</array>
<key>RunAtLoad</key><true/>
<key>MaterializeDatalessFiles</key><true/>
<key>KeepAlive</key><dict><key>SuccessfulExit</key><false/></dict>
<key>ThrottleInterval</key><integer>60</integer>
<key>StandardOutPath</key>{log}
<key>StandardErrorPath</key>{log}
</dict></plist>
"#
    )
}

fn script(words: &[String]) -> String {
    let quote = |word: &String| {
        // Backslashes before the closing quote would escape it.
        let trailing = &word[word.trim_end_matches('\\').len()..];
        format!("\"{}{trailing}\"", word.replace('%', "%%"))
    };
    let line = words.iter().map(quote).collect::<Vec<_>>().join(" ");
    // Code page 65001 has cmd.exe read the rest of the file as UTF-8.
    format!("@echo off\r\nchcp 65001 >nul\r\nstart \"ScaiDrive sync\" /min {line}\r\n")
}

#[cfg(test)]
mod tests {
    use super::{Launcher, LoginItem};

    fn item(launcher: Launcher) -> LoginItem {
        LoginItem { launcher, name: "n".to_owned(), home: "/h".into(), config: "/c".into() }
    }

    #[test]
    fn the_last_argument_is_read_back() {
        let words = r#"-([\\" $%&<>é]|amp;|lt;){0,12}"#;
        let result = proptest::test_runner::TestRunner::deterministic().run(&words, |word| {
            use Launcher::{Launchd, RunKey, StartupFolder, Systemd};
            for item in [Systemd, Launchd, RunKey, StartupFolder].map(item) {
                match item.definition(&["sd".to_owned(), "a".to_owned(), word.clone()]) {
                    Ok(text) => assert_eq!(item.last_argument(&text).as_ref(), Some(&word)),
                    Err(_) => assert!(item.launcher == StartupFolder && word.contains('"')),
                }
            }
            Ok(())
        });
        assert_eq!(result, Ok(()));
    }

    #[test]
    fn the_launchd_agent_may_download_evicted_files() {
        let text = item(Launcher::Launchd).definition(&[]).expect("it can be expressed");
        assert!(text.contains("<key>MaterializeDatalessFiles</key><true/>"));
    }

    #[test]
    fn every_launcher_gets_the_arguments_unchanged() {
        let words = ["/bin/sd", r"R&D 100% $A\"].map(str::to_owned);
        for (launcher, path, line) in [
            (Launcher::Systemd, "/c/systemd/user/n.service", r#"="/bin/sd" "R&D 100%% $$A\\""#),
            (Launcher::Launchd, "/h/Library/LaunchAgents/n.plist", r">R&amp;D 100% $A\</string>"),
            (Launcher::Xdg, "/c/autostart/n.desktop", r#"="/bin/sd" "R&D 100%% \\$A\\\\""#),
            (Launcher::RunKey, "/c/scaidrive/login/n.txt", "/bin/sd\nR&D 100% $A\\\n"),
            (
                Launcher::StartupFolder,
                "/c/Microsoft/Windows/Start Menu/Programs/Startup/n.cmd",
                r#"/min "/bin/sd" "R&D 100%% $A\\""#,
            ),
        ] {
            let text = item(launcher).definition(&words).expect("they can be expressed");
            assert!(text.contains(line), "{text}");
            assert_eq!(item(launcher).path(), std::path::Path::new(path));
            assert_eq!(item(launcher).definition(&["a\nb".to_owned()]), Err("a\nb"));
        }
    }
}
