//! The address of a folder on a file server, as people write it.

use std::fmt;

use api_sync_engine::Failure;

const PORT: u16 = 445;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Address {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) share: String,
    /// The names below the SMB share.
    pub(super) folder: Vec<String>,
}

impl Address {
    pub(super) fn parse(text: &str) -> Result<Self, Failure> {
        Self::read(text.trim()).ok_or_else(|| {
            Failure::usage(format!("'{text}' is not the address of an SMB share"))
                .hint("write it as //HOST/SHARE or //HOST/SHARE/FOLDER, with slashes")
        })
    }

    fn read(text: &str) -> Option<Self> {
        let path = text.strip_prefix("smb:").unwrap_or(text).replace('\\', "/");
        let mut names = path.strip_prefix("//")?.split('/').filter(|name| !name.is_empty());
        let server = names.next().filter(|server| !server.contains('@'))?;
        let (host, port) = match server.rsplit_once(':').filter(|_| !server.ends_with(']')) {
            Some((host, port)) => (host, port.parse().ok()?),
            None => (server, PORT),
        };
        let host = host.trim_matches(['[', ']']).to_owned();
        let share = names.next()?.to_owned();
        Some(Self { host, port, share, folder: names.map(str::to_owned).collect() })
    }

    /// Returns the source's id. SMB ignores case.
    pub(super) fn id(&self) -> String {
        format!("smb:{self}").to_lowercase()
    }

    pub(super) fn last_name(&self) -> &str {
        self.folder.last().unwrap_or(&self.share)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(formatter, "//[{}]", self.host)?,
            false => write!(formatter, "//{}", self.host)?,
        }
        if self.port != PORT {
            write!(formatter, ":{}", self.port)?;
        }
        let mut names = [&self.share].into_iter().chain(&self.folder);
        names.try_for_each(|name| write!(formatter, "/{name}"))
    }
}

#[cfg(test)]
mod tests {
    use super::Address;

    #[test]
    fn every_spelling_of_an_address_is_one_source() {
        let id = |text| Address::parse(text).map(|address| address.id()).ok();
        for text in [r"\\Files\Data\R D", "smb://files:445/data/r d/", " //FILES//Data/R D"] {
            assert_eq!(id(text).as_deref(), Some("smb://files/data/r d"), "{text}");
        }
        assert_eq!(id("//[::1]:8/d").as_deref(), Some("smb://[::1]:8/d"));
        for text in ["", "//files", r"\filesdata", "/srv/files", "//files:x/d", "//a:b@files/d"] {
            assert_eq!(id(text), None, "{text}");
        }
    }
}
