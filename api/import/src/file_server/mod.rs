//! Moves an SMB share in with its permissions. The server's SMB connector copies it into one folder
//! of a new share, and a pass is one run of that connector.
//!
//! The last pass deletes the connector, moves the home folders into personal shares, and moves the
//! rest to the top of the share. A share's own ACL cannot follow a source, but a folder's can.

mod address;
mod connection;
mod ending;
mod findings;
mod homes;
mod settings;

use std::path::PathBuf;

use api_sync_engine::transfer::engine::Engine;
use api_sync_engine::{Exit, Failure};
use api_types::Time;
use futures_util::future::LocalBoxFuture;
use serde::{Deserialize, Serialize};

use self::address::Address;
use self::connection::Connection;
use self::homes::Home;
use self::settings::Settings;
use crate::findings::FindingKind::{Failed, Note};
use crate::manifest::{ContentSource, Header, VERSION};
use crate::people::shares;
use crate::session::{self, Identity, Summary, Work};
use crate::{Options, Pass};

/// The journal's table with the one [`Move`], and the share's id in the journal.
const TABLE: &str = "file_server";
const SHARE: &str = "share";

/// What the command says about the file server.
pub struct FileServer {
    /// As `\\HOST\SHARE\FOLDER`, with slashes, or after `smb:`.
    pub address: String,
    /// As `NAME` or `DOMAIN\NAME`.
    pub user: String,
    /// A later pass can do without it.
    pub password: Option<String>,
    /// The share's name. Defaults to the last part of the address.
    pub share: Option<String>,
    /// The folder that holds the home folders.
    pub homes: Option<String>,
    /// A connector's patterns.
    pub excluded: Vec<String>,
    /// Patterns of earlier passes that no longer apply.
    pub included: Vec<String>,
    /// A connector's mapping table.
    pub accounts: Option<PathBuf>,
    pub is_last: bool,
}

/// How far a move has come.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Move {
    /// The connector of the last pass.
    connector_id: Option<String>,
    /// Those that the connector has.
    settings: Settings,
    /// Set when the last pass has decided to end the connection.
    ending: Option<Ending>,
    is_done: bool,
}

#[derive(Debug, Serialize, Deserialize)]
struct Ending {
    /// The folder that holds all that was copied.
    folder_id: String,
    homes: Vec<Home>,
    /// Whether the share has that folder's ACL.
    is_raised: bool,
}

impl Move {
    async fn save(&self, pass: &Pass) -> Result<(), Failure> {
        pass.journal.put(TABLE, "", self)?;
        pass.commit().await
    }
}

struct Job<'a> {
    address: Address,
    wanted: FileServer,
    settings: Settings,
    on_notice: &'a dyn Fn(&str),
}

/// Runs one pass. `on_notice` receives its progress.
pub fn run<'a>(
    engine: &'a Engine,
    options: Options,
    wanted: FileServer,
    on_notice: &'a dyn Fn(&str),
) -> LocalBoxFuture<'a, Result<Summary, Failure>> {
    Box::pin(async move {
        let address = Address::parse(&wanted.address)?;
        let settings = Settings::of(engine, &wanted)?;
        let header = Header {
            version: VERSION,
            source: address.id(),
            name: address.to_string(),
            created_at: Time(engine.world.wall()),
            // The server reads the content. This pass opens no file of this folder.
            content: ContentSource::Directory { root: PathBuf::from(".") },
            id_space: None,
        };
        session::run(engine, (options, header), Job { address, wanted, settings, on_notice }).await
    })
}

fn read_move(pass: &Pass) -> Result<Move, Failure> {
    Ok(pass.journal.get(TABLE, "")?.unwrap_or_default())
}

impl Work for Job<'_> {
    async fn prepare(&mut self, pass: &mut Pass) -> Result<(), Failure> {
        let state = read_move(pass)?;
        let ended = format!("the last pass has ended the connection to {}", self.address);
        if state.is_done {
            return Err(Failure::new(Exit::Conflict, ended).hint("the move is complete"));
        } else if state.ending.is_some() && !self.wanted.is_last {
            let hint = "it has not finished; repeat the command with --last";
            return Err(Failure::new(Exit::Conflict, ended).hint(hint));
        } else if state.connector_id.is_none() && self.wanted.password.is_none() {
            return Err(connection::needs_password());
        }
        self.settings.complete(&state.settings, &self.wanted.included);
        pass.is_complete = true;
        Ok(())
    }

    async fn import(&self, pass: &Pass) -> Result<(), Failure> {
        let mut state = read_move(pass)?;
        if pass.options.dry_run {
            return Box::pin(self.try_out(pass, &state)).await;
        } else if state.connector_id.is_none() {
            // A wrong address or password must leave nothing behind.
            Box::pin(Connection::check(pass, self)).await?;
        }
        Identity::write(pass)?;
        let name = self.wanted.share.as_deref().unwrap_or(self.address.last_name());
        Box::pin(shares::import_one(pass, SHARE, name)).await?;
        let share = pass.journal.item(SHARE)?.map(|placed| placed.id).unwrap_or_default();
        if state.ending.is_none() {
            Box::pin(self.copy(pass, &share, &mut state)).await?;
        }
        Box::pin(ending::finish(pass, &share, &mut state)).await
    }
}

impl Job<'_> {
    async fn try_out(&self, pass: &Pass, state: &Move) -> Result<(), Failure> {
        // A dry run must not change the connector of the real passes.
        let earlier = state.connector_id.as_deref().filter(|_| state.settings == self.settings);
        let earlier = Connection::find(pass, earlier).await?;
        if earlier.is_none() && state.connector_id.is_some() {
            pass.report(Note, "", "A dry run with new options counts all files as new.");
        }
        let connection = match &earlier {
            Some(connection) => connection.clone(),
            None => Connection::create_temporary(pass, self).await?,
        };
        let tried = async {
            if earlier.is_none() {
                connection.configure(self).await?;
            }
            findings::report(&connection, &connection.run(self).await?).await.map(drop)
        };
        let tried = Box::pin(tried).await;
        if earlier.is_none() {
            connection.delete().await?;
        }
        if self.settings.homes.is_some() {
            pass.report(Note, "", "A real pass names the user of each home folder.");
        }
        tried
    }

    /// Runs the connector once. In a last pass without problems, it decides to end the connection.
    async fn copy(&self, pass: &Pass, share: &str, state: &mut Move) -> Result<(), Failure> {
        let connection = match Connection::find(pass, state.connector_id.as_deref()).await? {
            Some(connection) => connection,
            None => Connection::create(pass, self, share).await?,
        };
        state.connector_id = Some(connection.id.clone());
        state.save(pass).await?;
        connection.configure(self).await?;
        connection.mark_as_move().await?;
        state.settings = self.settings.clone();
        state.save(pass).await?;
        let principals = findings::report(&connection, &connection.run(self).await?).await?;
        let folder = connection.folder(share).await?;
        let homes = match &self.settings.homes {
            Some(path) => homes::find(pass, (&folder, path), &principals).await?,
            None => Vec::new(),
        };
        if !self.wanted.is_last {
            return Ok(());
        } else if pass.findings.counts().keys().any(|kind| kind.needs_attention()) {
            let detail = "The connection has not ended. Correct what the report lists, or leave it \
                          behind with --exclude, and repeat the last pass.";
            pass.report(Failed, &pass.header.name, detail);
            return Ok(());
        }
        state.ending = Some(Ending { folder_id: folder.id, homes, is_raised: false });
        state.save(pass).await
    }
}
