//! A visitor's uploads: files, the folders that hold them, and the sender's name.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use node_base::{Name, Sha256, Timestamp};
use raft::Consistency;
use raft_meta::command::link::DropFolder;
use raft_meta::command::{FileDestination, ParentRef};
use raft_meta::outcome::BatchStatus;
use raft_meta::query::link_input::{
    QUESTION_CHARS_MAX, check_folders, check_upload, normalize_line, normalize_sender,
};
use raft_meta::table::acl::Target;
use raft_meta::table::attribute::{ANSWER_KEY, AttributePatch, AttributeValue, QUESTION_KEY};
use raft_meta::table::item::ItemId;
use raft_meta::table::link::LinkKind;
use raft_meta::{Actor, IdempotencyKey, Refusal, query};

use super::visit::Visit;
use crate::call::Call;
use crate::error::OpError;
use crate::files::{FileBatch, FileDetails, FileWrite};

/// One request to a drop zone.
pub struct DropZone {
    visit: Box<Visit>,
    /// Requests with the same key and sender add to the same folders.
    key: Vec<u8>,
    sender: Option<String>,
    /// The link's question and the visitor's answer, if there are both.
    answer: AttributePatch,
    /// The digest of the request's idempotency key.
    retry_key: Option<Sha256>,
    /// Files that the request has started.
    file_count: u64,
    /// The path that was last made, which the next file usually has too.
    last_folder: Option<(Vec<String>, ParentRef)>,
}

impl DropZone {
    /// Checks that the visitor may drop files, before any of the request's body is read.
    ///
    /// # Errors
    /// If the visitor has not proved everything, or the link is not a drop zone.
    pub fn open(visit: Box<Visit>) -> Result<Self, OpError> {
        visit.require(&[LinkKind::Upload])?;
        let key = visit.ops.links().random_bytes::<16>().to_vec();
        Ok(Self {
            visit,
            key,
            sender: None,
            answer: AttributePatch::default(),
            retry_key: None,
            file_count: 0,
            last_folder: None,
        })
    }

    /// Sets the name that is recorded with the following files and folders.
    ///
    /// # Errors
    /// If the name is too long or has control characters.
    pub fn set_sender(&mut self, name: &str) -> Result<(), OpError> {
        self.sender = self.visit.logged(normalize_sender(name).map_err(OpError::from))?;
        if let Actor::Link(visitor) = &mut self.visit.call.actor {
            visitor.name.clone_from(&self.sender);
        }
        self.last_folder = None;
        Ok(())
    }

    /// Sets the answer that is stored with the following files, if the link has a question.
    ///
    /// # Errors
    /// If the answer is too long or has control characters.
    pub async fn set_answer(&mut self, text: &str) -> Result<(), OpError> {
        let answer = normalize_line("answer", text, QUESTION_CHARS_MAX);
        let answer = self.visit.logged(answer.map_err(OpError::from))?;
        let link = (self.visit.state.tenant, self.visit.state.id);
        let question =
            self.visit.ops.read_local(move |tables| query::link::question(tables, link)).await?;
        self.answer.0.clear();
        if let Some((question, answer)) = question.zip(answer) {
            for (key, text) in [(QUESTION_KEY, question), (ANSWER_KEY, answer)] {
                self.answer.0.insert(key.to_owned(), Some(AttributeValue::Text(text)));
            }
        }
        Ok(())
    }

    /// Continues the batch of earlier requests with this key.
    pub fn set_batch(&mut self, key: String) {
        (self.key, self.last_folder) = (key.into_bytes(), None);
    }

    /// Makes the request safe to repeat with this key: it stores no file or folder twice.
    pub fn set_idempotency_key(&mut self, key: &str) {
        self.set_batch(key.to_owned());
        self.retry_key = Some(node_base::sha256(key.as_bytes()));
    }

    /// Returns the call that commits the request's next file.
    fn next_file_call(&mut self, folders: &[String], name: &str) -> Box<Call> {
        self.file_count += 1;
        let idempotency_key = self.retry_key.map(|key| {
            let sender = self.sender.as_deref().unwrap_or_default();
            let file = format!("{}\n{sender}\n{}/{name}", self.file_count, folders.join("/"));
            let digest = node_base::sha256(&[&key.0[..], file.as_bytes()].concat());
            IdempotencyKey::new(URL_SAFE_NO_PAD.encode(digest.0), digest)
        });
        Box::new(Call { idempotency_key, ..self.visit.call.clone() })
    }

    fn batch(&self) -> Sha256 {
        let sender = self.sender.as_deref().unwrap_or_default();
        node_base::sha256(&[&node_base::sha256(&self.key).0[..], sender.as_bytes()].concat())
    }

    fn root(&self) -> ParentRef {
        let parent = match self.visit.state.link.root {
            Target::Item(ItemId::Folder(folder)) => Some(folder),
            Target::Item(ItemId::File(_)) | Target::Share(_) => None,
        };
        ParentRef { share: self.visit.state.share(), parent }
    }

    /// Makes the folders on a path, as far as the batch has not made them yet.
    ///
    /// # Errors
    /// If a name is invalid, the path is too deep, or the drop zone accepts no more folders.
    pub async fn add_folder(&mut self, path: Vec<String>) -> Result<ParentRef, OpError> {
        if let Some((_, place)) = self.last_folder.as_ref().filter(|(last, _)| *last == path) {
            return Ok(*place);
        }
        let visit = &self.visit;
        visit.logged(check_folders(&visit.state, &path).map_err(OpError::from))?;
        let command = DropFolder { batch: self.batch(), path: path.clone() };
        let made = Box::pin(visit.ops.propose(&visit.call, command)).await;
        let place = match visit.logged(made)?.id {
            ItemId::Folder(folder) => ParentRef { parent: Some(folder), ..self.root() },
            ItemId::File(_) => self.root(),
        };
        self.last_folder = Some((path, place));
        Ok(place)
    }

    /// Starts a file below these folders. If a name is taken, the commit picks another one and does
    /// not say so.
    ///
    /// # Errors
    /// If a name is invalid, or the drop zone is full or does not accept the extension.
    pub async fn upload(
        &mut self,
        folders: Vec<String>,
        name: &str,
        client_modified_at: Option<Timestamp>,
    ) -> Result<DropUpload<'_>, OpError> {
        let (place, call) = (self.root(), self.next_file_call(&folders, name));
        let visit = &mut self.visit;
        let policy = visit.state.chain.as_ref().map(|chain| chain.share.settings.name_policy);
        let name = Name::new(name, policy.unwrap_or_default());
        visit.path = name.as_ref().ok().map(|name| format!("/{name}"));
        let name = name.map_err(|error| Refusal::invalid("file", error).into());
        let name = visit.logged(name)?.as_str().to_owned();
        visit.logged(check_folders(&visit.state, &folders).map_err(OpError::from))?;
        visit.logged(check_upload(&visit.state, &name, 0).map_err(OpError::from))?;
        // The media type follows from the name: what a visitor declares is not trusted.
        let details = FileDetails {
            client_modified_at,
            attributes: self.answer.clone(),
            ..FileDetails::default()
        };
        let destination = FileDestination::New { place, name: name.clone() };
        let write = visit.ops.files(&call).write(destination, details.clone()).await;
        let write = Box::new(visit.logged(write)?);
        Ok(DropUpload { zone: self, call, write, folders, name, details, size: 0 })
    }

    /// Starts files that are committed together, with the sender and answer that are set now.
    ///
    /// Only the commit checks the link's limits. A retry must bring the same files to it, even if
    /// the first attempt has used the link up.
    ///
    /// # Errors
    /// If the visitor is rate-limited, or no content can be stored.
    pub async fn start_files(&self) -> Result<FileBatch, OpError> {
        let idempotency_key = self.retry_key.map(|key| {
            let digest = node_base::sha256(&[&key.0[..], &b"files"[..]].concat());
            IdempotencyKey::new(URL_SAFE_NO_PAD.encode(digest.0), self.batch())
        });
        let call = Box::new(Call { idempotency_key, ..self.visit.call.clone() });
        let files = self.visit.ops.files(&call);
        self.visit.logged(files.write_dropped_batch(self.batch(), self.answer.clone()).await)
    }

    /// Commits the files, which have these paths, and returns the result of each.
    ///
    /// # Errors
    /// If the link no longer works, or the commit fails as a whole.
    pub async fn commit_files(
        &mut self,
        files: Box<FileBatch>,
        paths: &[&str],
    ) -> Result<Vec<Result<(), OpError>>, OpError> {
        let request = paths.join("\0");
        let committed = Box::pin(files.commit(request.as_bytes())).await;
        let visit = &mut self.visit;
        let committed = visit.logged(committed)?;
        let policy = visit.state.chain.as_ref().map(|chain| chain.share.settings.name_policy);
        let results = committed.into_iter().zip(paths).map(|(result, path)| {
            let BatchStatus::Rejected(refusal) = result.status else { return Ok(()) };
            let name = path.rsplit('/').next().unwrap_or_default();
            let name = Name::new(name, policy.unwrap_or_default());
            visit.path = name.ok().map(|name| format!("/{name}"));
            visit.logged(Err(refusal.into()))
        });
        Ok(results.collect())
    }
}

/// A file that a visitor is sending. Dropping it stores nothing, not even its folders.
pub struct DropUpload<'a> {
    zone: &'a mut DropZone,
    call: Box<Call>,
    write: Box<FileWrite>,
    folders: Vec<String>,
    name: String,
    details: FileDetails,
    size: u64,
}

impl DropUpload<'_> {
    /// Appends bytes.
    ///
    /// # Errors
    /// `FileTooLarge` as soon as the file exceeds the link's or the tenant's limit.
    pub async fn push(&mut self, bytes: &[u8]) -> Result<(), OpError> {
        self.size += bytes.len() as u64;
        let pushed = match self.zone.visit.state.link.settings.max_file_size {
            Some(limit) if self.size > limit => Err(Refusal::FileTooLarge { limit }.into()),
            _ => self.write.push(bytes).await,
        };
        self.zone.visit.logged(pushed)
    }

    /// Stores the file and returns its size. Apply checks the limits again, counts and logs it.
    ///
    /// # Errors
    /// If the link no longer accepts the file, or it cannot be stored.
    pub async fn commit(self) -> Result<u64, OpError> {
        let Self { zone, mut call, mut write, folders, name, details, size } = self;
        if !folders.is_empty() {
            let place = zone.add_folder(folders).await?;
            let (visit, destination) = (&zone.visit, FileDestination::New { place, name });
            // A follower may not have applied the new folder yet.
            call.consistency = Consistency::Linearizable;
            let files = visit.ops.files(&call);
            let placed = files.place(write.into_staged(), destination, details);
            *write = visit.logged(Box::pin(placed).await)?;
        }
        let committed = Box::pin(write.commit(&[])).await;
        zone.visit.logged(committed)?;
        zone.visit.state.usage.uploads += 1;
        Ok(size)
    }
}
