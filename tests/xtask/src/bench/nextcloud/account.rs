//! An account on a Nextcloud, used through `nextcloudcmd` and `curl`.
//!
//! Both read the password from standard input, so it is in no command line and no file.

use std::io::{self, Write};
use std::path::Path;
use std::process::Command;
use std::time::{Instant, UNIX_EPOCH};

use crate::bench::row::Figure;
use crate::failure::Failure;
use crate::project::{describe, output};

pub(super) const URL_VARIABLE: &str = "SCAIDRIVE_TEST_NEXTCLOUD_URL";
const USER_VARIABLE: &str = "SCAIDRIVE_TEST_NEXTCLOUD_USER";
const PASSWORD_VARIABLE: &str = "SCAIDRIVE_TEST_NEXTCLOUD_PASSWORD";
/// The longest value of a variable in bytes, so that the credentials fit a pipe's buffer.
const VALUE_MAX: usize = 1000;
/// How much of a failed program's log is shown.
const LOG_LINES_MAX: usize = 20;

pub(super) struct Account {
    url: String,
    user: String,
    password: String,
}

pub(super) fn client_version() -> Result<String, Failure> {
    let printed = output(Command::new("nextcloudcmd").arg("--version"))?;
    Ok(format!("client: {}", printed.lines().next().unwrap_or_default()))
}

impl Account {
    /// Returns `None` without an address. An error never repeats a value.
    pub(super) fn read(variable: impl Fn(&str) -> Option<String>) -> Result<Option<Self>, Failure> {
        if variable(URL_VARIABLE).is_none_or(|url| url.is_empty()) {
            return Ok(None);
        }
        let read = |name: &str, wanted: &str, is_valid: fn(&str) -> bool| {
            variable(name)
                .filter(|it| (1..=VALUE_MAX).contains(&it.len()) && !it.contains(char::is_control))
                .filter(|it| is_valid(it))
                .ok_or_else(|| Failure::io(name)(io::Error::other(format!("set it to {wanted}"))))
        };
        let url = read(URL_VARIABLE, "http(s)://HOST[/PATH], without credentials", is_base_url)?;
        Ok(Some(Self {
            url: url.trim_end_matches('/').to_owned(),
            user: read(USER_VARIABLE, "a user name", |it| !it.contains(':'))?,
            password: read(PASSWORD_VARIABLE, "that user's password, on one line", |_| true)?,
        }))
    }

    /// Runs `work` with the path of a folder that did not exist, and then removes that folder.
    pub(super) fn in_new_folder<T>(
        &self,
        work: impl FnOnce(&str) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let now = UNIX_EPOCH.elapsed().unwrap_or_default();
        let folder = format!("/scaidrive-bench-{}", now.as_nanos());
        self.create_folder(&folder)?;
        println!("created {folder} on the Nextcloud");
        let result = work(&folder);
        let removed = self.request("DELETE", &folder, "204");
        if removed.is_err() {
            eprintln!("cannot remove {folder} from the Nextcloud; delete it there");
        }
        result.and_then(|result| removed.map(|()| result))
    }

    /// Fails if the folder exists.
    pub(super) fn create_folder(&self, path: &str) -> Result<(), Failure> {
        self.request("MKCOL", path, "201")
    }

    fn request(&self, method: &str, path: &str, wanted: &'static str) -> Result<(), Failure> {
        // This route needs no user id, which can differ from the user name.
        let url = format!("{}/remote.php/webdav{path}", self.url);
        let mut curl = Command::new("curl");
        curl.args(["--disable", "--config", "-", "--silent", "--show-error", "--globoff"]);
        curl.args(["--noproxy", "127.0.0.1,localhost", "--max-time", "600"]);
        curl.args(["--output", "/dev/null", "--write-out", "%{http_code}"]);
        curl.args(["--header", "X-NC-Skip-Trashbin: true", "--request", method, &url]);
        let credentials = format!("{}:{}", self.user, self.password);
        let escaped = credentials.replace('\\', "\\\\").replace('"', "\\\"");
        let got = output_with_input(&mut curl, &format!("user = \"{escaped}\""))?;
        if got == wanted {
            return Ok(());
        }
        Err(Failure::Output { from: format!("{method} {url}"), wanted, got })
    }

    /// Syncs a folder once, and returns the time.
    pub(super) fn sync(&self, home: &Path, folder: &Path, remote: &str) -> Result<Figure, Failure> {
        let mut command = sync_command(home, &self.user, remote);
        command.arg(folder).arg(&self.url);
        let start = Instant::now();
        output_with_input(&mut command, &self.password)?;
        Ok(Figure::Seconds(start.elapsed().as_secs_f64()))
    }
}

/// Returns `nextcloudcmd` without its folder and URL. The user's own client settings are not read.
pub(in crate::bench) fn sync_command(home: &Path, user: &str, remote: &str) -> Command {
    let mut command = Command::new("nextcloudcmd");
    // Its full log would slow the client, and `--silent` would hide why a sync failed.
    command.env("QT_LOGGING_RULES", "*.debug=false;*.info=false");
    command.args(["--user", user, "--path", remote]).env("HOME", home);
    for name in ["XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_CACHE_HOME"] {
        command.env_remove(name);
    }
    command
}

/// After a query or a fragment, the new folder's name would not be part of the request's path.
fn is_base_url(url: &str) -> bool {
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"));
    let host = rest.and_then(|rest| rest.split(['/', ':']).next());
    host.is_some_and(|host| !host.is_empty()) && !url.contains(['@', '?', '#', ' '])
}

fn output_with_input(command: &mut Command, line: &str) -> Result<String, Failure> {
    let mut run = || {
        let (reader, mut writer) = io::pipe()?;
        writeln!(writer, "{line}")?;
        drop(writer);
        command.stdin(reader).output()
    };
    let exit = run().map_err(Failure::io(describe(command)))?;
    if exit.status.success() {
        return Ok(String::from_utf8_lossy(&exit.stdout).into_owned());
    }
    let log = String::from_utf8_lossy(&exit.stderr);
    let lines: Vec<&str> = log.lines().collect();
    let printed = lines[lines.len().saturating_sub(LOG_LINES_MAX)..].join("\n");
    Err(Failure::Exit { command: describe(command), status: exit.status, printed })
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader};
    use std::net::{TcpListener, TcpStream};

    use super::*;

    fn read(values: [&str; 3]) -> Result<Option<Account>, Failure> {
        let names = [URL_VARIABLE, USER_VARIABLE, PASSWORD_VARIABLE];
        Account::read(|name| Some(values[names.iter().position(|it| *it == name)?].to_owned()))
    }

    #[test]
    fn the_account_has_no_default_and_errors_show_no_password() {
        assert!(Account::read(|_| None).unwrap().is_none());
        for (values, expected) in [
            (["https://ann:secret@example.org", "ann", "secret"], URL_VARIABLE),
            (["https://example.org/#", "ann", "secret"], URL_VARIABLE),
            (["https://", "ann", "secret"], URL_VARIABLE),
            (["example.org", "ann", "secret"], URL_VARIABLE),
            (["https://example.org", "ann:secret", "secret"], USER_VARIABLE),
            (["https://example.org", "ann", ""], PASSWORD_VARIABLE),
            (["https://example.org", "ann", "secret\n"], PASSWORD_VARIABLE),
        ] {
            let error = read(values).err().unwrap().to_string();
            assert!(error.starts_with(expected) && !error.contains("secret"), "{error}");
        }
    }

    /// Answers with each status in turn, and returns the request lines. An empty request ends it.
    fn serve(listener: &TcpListener, statuses: [u16; 2]) -> Vec<String> {
        let answer = |status| {
            let (mut stream, _) = listener.accept().unwrap();
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let request = head.first()?.clone();
            assert!(head.contains(&"Authorization: Basic YW5uOmEgIlxi".to_owned()), "{head:?}");
            write!(stream, "HTTP/1.1 {status} \r\nContent-Length: 0\r\n\r\n").unwrap();
            Some(request)
        };
        statuses.into_iter().map_while(answer).collect()
    }

    #[test]
    fn only_a_folder_that_the_run_created_is_removed() {
        for (statuses, work, requests, is_ok) in [
            ([201, 204], Ok(()), 2, true),
            ([201, 204], Err(Failure::Usage), 2, false),
            ([201, 423], Ok(()), 2, false),
            ([405, 204], Ok(()), 1, false),
            ([200, 204], Ok(()), 1, false),
        ] {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            let address = listener.local_addr().unwrap();
            let account = read([&format!("http://{address}/"), "ann", "a \"\\b"]).unwrap().unwrap();
            let (result, seen) = std::thread::scope(|scope| {
                let server = scope.spawn(|| serve(&listener, statuses));
                let result = account.in_new_folder(|_| work);
                drop(TcpStream::connect(address).unwrap());
                (result, server.join().unwrap())
            });
            assert_eq!(result.is_ok(), is_ok, "{statuses:?}: {result:?}");
            assert!(seen[0].starts_with("MKCOL /remote.php/webdav/scaidrive-bench-"), "{seen:?}");
            assert_eq!(seen, [seen[0].clone(), seen[0].replace("MKCOL", "DELETE")][..requests]);
        }
    }
}
