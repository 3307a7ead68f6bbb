//! The table of features that wait for a [feature level](crate::level).
//!
//! Code compares the active level with one of these constants, never with a number. Each comment
//! says what holds from that level on. Append new features with the newest level. The level of a
//! released feature never changes.
//!
//! A node serves only from [`SERVING_LEVEL`](crate::SERVING_LEVEL) on. Features up to that level
//! are listed only if the replay of an old log, or Raft before the node serves, depends on them.

/// Visitors of links, and the system itself, can propose commands.
pub const LINKS: u32 = 2;
/// The checks of a move or a deletion examine a folder of any size.
pub const LARGE_SUBTREES: u32 = 2;
/// No folder can be created or moved below the greatest depth.
pub const DEPTH_LIMIT: u32 = 2;
/// The choice of the newer side of a conflict considers when each side arrived.
pub const CONFLICT_ARRIVAL_TIMES: u32 = 2;
/// API keys and app passwords are stored, and end with their user.
pub const CREDENTIALS: u32 = 2;
/// Memberships with an end date are indexed by that date.
pub const MEMBERSHIP_EXPIRY: u32 = 2;
/// An operator can set quotas on a node, without a user's token.
pub const NODE_QUOTAS: u32 = 2;
/// An audit event can have an actor that is not a user.
pub const AUDIT_ACTORS: u32 = 2;
/// A folder's WebDAV ETag ignores changes elsewhere in its share.
pub const FOLDER_STAMPS: u32 = 2;

/// A file that an application saves by renaming keeps its history and restrictions.
pub const SAVES: u32 = 3;
/// The WebDAV path of a share is stored, so that it stays the same.
pub const MOUNT_NAMES: u32 = 3;
/// A WebDAV upload in parts discards the user's other uploads to make room.
pub const UPLOAD_EVICTION: u32 = 3;
/// Audit events name their subjects, have details, and cover more changes.
pub const AUDIT_DETAILS: u32 = 3;
/// A credential cannot grant more access than it has.
pub const CREDENTIAL_LIMITS: u32 = 3;
/// A credential can have the scope for provisioning.
pub const PROVISIONING_SCOPE: u32 = 3;
/// A new password ends older tokens. A reset also revokes app passwords.
pub const PASSWORD_EPOCHS: u32 = 3;
/// A service account cannot be given a password.
pub const PASSWORDLESS_SERVICE_ACCOUNTS: u32 = 3;
/// A provisioned group whose name is taken gets another name.
pub const EXTERNAL_GROUP_NAMES: u32 = 3;
/// A suspension that would lock out its administrator is refused.
pub const LOCKOUT_CHECK: u32 = 3;
/// A tenant can be deleted.
pub const TENANT_DELETION: u32 = 3;
/// A user without full control of a link can only disable it.
pub const LINK_CONTROL: u32 = 3;
/// An item can only be given to an owner who can read it.
pub const NEW_OWNER_CHECK: u32 = 3;
/// A restore to an earlier time follows moves, and skips those that expose items.
pub const RESTORE_CHECKS: u32 = 3;
/// A file's retention period starts when its content was last written.
pub const RETENTION_FROM_CONTENT: u32 = 3;
/// Connector runs list their paths, and report newly held deletions.
pub const CONNECTOR_RUN_DETAILS: u32 = 3;
/// Changes in a connector's target respect its imported permissions.
pub const MIRRORED_PERMISSIONS: u32 = 3;

/// A node announces its new address to the other members.
pub const ADDRESS_ANNOUNCEMENTS: u32 = 4;
/// Jumps of the clock are recorded, and can be confirmed or reset.
pub const CLOCK_JUMPS: u32 = 4;
/// Damage in backups is recorded, and backups can be pruned on request.
pub const BACKUP_FINDINGS: u32 = 4;
/// Cursors and sign-ins survive the move of a suspended tenant.
pub const TRANSFER_CONTINUITY: u32 = 4;
/// A tenant's export or import can continue without unreadable content.
pub const LOSSY_TRANSFERS: u32 = 4;
/// Sessions can be listed and revoked, and devices can be wiped.
pub const SESSIONS: u32 = 4;
/// A token can be narrowed, and a service account can act for users.
pub const TOKEN_LIMITS: u32 = 4;
/// Accounts have one-time codes.
pub const ACCOUNT_CODES: u32 = 4;
/// Deleted and changed email addresses are recorded.
pub const ADDRESS_HISTORY: u32 = 4;
/// Belongings, such as API keys and webhooks, record their sponsors.
pub const BELONGINGS: u32 = 4;
/// A grant records who made it, and can have an end date.
pub const GRANTS: u32 = 4;
/// Items can be shared with guests.
pub const GUESTS: u32 = 4;
/// WebDAV has the folder `Shared with me`, whose names are stored.
pub const SHARED_FOLDER: u32 = 4;
/// Drop zones accept folders and record senders. Members can link their files.
pub const LINK_SENDERS: u32 = 4;
/// Users get notices, and can follow items.
pub const NOTICES: u32 = 4;
/// Items have attributes.
pub const ATTRIBUTES: u32 = 4;
/// Audit events and changes name the assistant that made them.
pub const ASSISTANT_NAMES: u32 = 4;
/// Events that a destination refuses are stored, and can be resent.
pub const SET_ASIDE_EVENTS: u32 = 4;
/// A connector counts its recent deletions across runs.
pub const CONNECTOR_DELETION_COUNTS: u32 = 4;
/// Imported ACLs respect a reduced role. Restrictions above a target are refused.
pub const CONNECTOR_ROLE_LIMITS: u32 = 4;
/// A connector remembers which items it copied from the share to the source.
pub const CONNECTOR_AUTHORS: u32 = 4;

/// Purged items go to a second-stage trash. Trash stays behind in a move.
pub const SECOND_STAGE: u32 = 5;
/// A grant can hide earlier history. A guest's new grant does by default.
pub const HIDDEN_HISTORY: u32 = 5;
/// A belonging is paused unless all its sponsors are active.
pub const PAUSED_BELONGINGS: u32 = 5;
/// A link to a folder or share ends at the restricted items below it.
pub const LINK_BOUNDARY: u32 = 5;
/// The check whether a move exposes an item counts the visitors of links.
pub const LINK_READERS: u32 = 5;
/// A drop zone can ask its senders a question.
pub const LINK_QUESTIONS: u32 = 5;
/// A grant can have a limited role.
pub const LIMITED_ROLES: u32 = 5;
/// An invitation belongs to an account instead of its address.
pub const INVITEES: u32 = 5;
/// The deny entries of a group stay in effect when the group is deleted.
pub const KEPT_DENIALS: u32 = 5;
/// The setting that lets contributors share also covers the items they own.
pub const OWNED_ITEMS: u32 = 5;
/// A move cannot extend the access of the user who makes it.
pub const MOVE_ACCESS_CHECK: u32 = 5;
/// Change feeds report the conversion of a guest.
pub const GUEST_CONVERSION_FEEDS: u32 = 5;
/// The cursor of a change feed can carry a tag and the reader's groups.
pub const CURSOR_TAGS: u32 = 5;
/// A batch cannot store one file under two spellings of its path.
pub const ONE_SPELLING: u32 = 5;
/// A declared save also restricts a file from another share.
pub const SAVES_ACROSS_SHARES: u32 = 5;
/// A version keeps its number when a conflict is resolved.
pub const STABLE_VERSION_NUMBERS: u32 = 5;
/// A conflict keeps the attributes that were sent with its content.
pub const CONFLICT_ATTRIBUTES: u32 = 5;
/// A legal hold keeps the earlier attributes of a file.
pub const KEPT_ATTRIBUTES: u32 = 5;
/// Tags that differ only in case are stored once.
pub const UNIQUE_TAGS: u32 = 5;
/// Compliance patterns also select names in another Unicode form.
pub const UNICODE_PATTERNS: u32 = 5;
/// Users can rename the items that are shared with them, for themselves.
pub const OWN_NAMES: u32 = 5;
/// Exchanged tokens can be revoked. Locks and uploads end with a narrowed token.
pub const TOKEN_BINDINGS: u32 = 5;
/// Requiring single sign-on ends password sessions at once.
pub const PASSWORD_SIGN_OUT: u32 = 5;
/// A device can be wiped after its user or its app password is deleted.
pub const LASTING_DEVICES: u32 = 5;
/// A revoked app password is listed before any wipe is ordered.
pub const MISSED_WIPES: u32 = 5;
/// A directory sync lists changes for review. Its links outlast a disconnect.
pub const DIRECTORY_REVIEWS: u32 = 5;
/// A mail server can be stored in the cluster.
pub const MAIL_SERVER: u32 = 5;
/// Mail has senders, time zones and summaries of link activity.
pub const MAIL_DETAILS: u32 = 5;
/// A webhook's other events overtake those of a failing action.
pub const WEBHOOK_DEFERRALS: u32 = 5;
/// A connector remembers its target folder, and its former ones.
pub const CONNECTOR_TARGETS: u32 = 5;
/// Confirming held deletions can name a run. Rejecting them restores items.
pub const CONNECTOR_REVIEWS: u32 = 5;
/// Layout changes can be staged, and single drives can be drained.
pub const LAYOUT_POLICY: u32 = 5;
/// A node can ask its peers whether they have space for metadata.
pub const SPACE_QUERY: u32 = 5;
/// Restoring a cluster from a backup also pauses links and purges.
pub const RESTORE_PAUSES_LINKS: u32 = 5;

/// A new item gets another's restrictions only on a fact, and the reason is stored.
pub const RESTRICTION_FACTS: u32 = 6;
/// A connector remembers who could read an item at its source, and republishes an open one.
pub const CONNECTOR_READERS: u32 = 6;
/// A connector remembers since when files are locked. Only a lasting lock is a problem.
pub const CONNECTOR_LOCKS: u32 = 6;
/// A retention policy's entry can be removed from a file with imported permissions.
pub const MIRRORED_RETENTION: u32 = 6;
/// Users get mail when a new password revokes their app passwords.
pub const REVOCATION_MAIL: u32 = 6;
/// A directory sync reports that a guest has a user's new address.
pub const GUEST_ADDRESS_REPORTS: u32 = 6;
/// Administrators get mail when a user's departure pauses integrations.
pub const PAUSE_MAIL: u32 = 6;
/// A directory sync reports the integrations that it pauses, and counts new passwords.
pub const DIRECTORY_EFFECTS: u32 = 6;
/// Moves, renames and deletions of items with imported SMB permissions follow the rules of SMB.
pub const MIRRORED_MOVES: u32 = 6;
/// What a connector keeps back is listed, reported to its author, and can be released.
pub const KEPT_BACK_ITEMS: u32 = 6;
/// A browser's sign-in can be wiped.
pub const BROWSER_WIPES: u32 = 6;
/// Data can be imported from another system. Addresses in `.invalid` get no mail.
pub const IMPORTS: u32 = 6;
/// Files are scanned for viruses, and infected content is withheld.
pub const VIRUS_SCANNING: u32 = 6;
/// A user's changes of groups are recorded, so that they expire no cursor.
pub const GROUP_LOGS: u32 = 6;
/// A narrowed token's write trims no version that an AI assistant replaced.
pub const ASSISTANT_EDITS: u32 = 6;
/// The refusal to recover a tenant names the adoption of its paused credentials.
pub const ADOPTION_HINT: u32 = 6;
/// A snapshot follows the writes that are applied while it is sent.
pub const MOVING_SNAPSHOTS: u32 = 6;
/// A request for access reaches a person who can answer it, or else the administrators.
pub const REQUEST_APPROVERS: u32 = 6;
/// Sharing is refused if a deny entry would keep the recipient from reading the item.
pub const DENIED_GRANTS: u32 = 6;
/// An item that a link leaves out stays hidden when the linked folder loses a reader.
pub const LINK_MARKS: u32 = 6;

/// A node can ask its peers how many chunks they alone hold.
pub const SINGLE_COPY_COUNTS: u32 = 7;
/// The default embedding provider cannot be deleted while there is another.
pub const CHOSEN_PROVIDERS: u32 = 7;
/// The bytes of an upload replace a stored chunk that is damaged.
pub const CHUNK_REPLACEMENTS: u32 = 7;
/// A rollback of the cluster is recorded, and changes the data fingerprint.
pub const ROLLBACK_REPORTS: u32 = 7;
/// A link that is used up gives its visitors nothing new.
pub const USED_UP_LINKS: u32 = 7;
/// A restriction ends the links inside it, unless the user keeps them.
pub const ENCLOSED_LINKS: u32 = 7;
/// Content that a rule could not read is shared with outsiders only after a confirmation.
pub const UNCHECKED_CONTENT: u32 = 7;
/// Other users get a file after its virus scan, and the change feed reports verdicts.
pub const PENDING_DELIVERY: u32 = 7;
/// The temporary file of a WebDAV save reaches only users who can read the document.
pub const PRIVATE_TEMPORARY_FILES: u32 = 7;
/// An administrator can list the files that were not scanned, and release one.
pub const UNSCANNED_RELEASE: u32 = 7;
/// A deactivated account that SCIM reactivates for another person waits for an administrator.
pub const SCIM_REVIEWS: u32 = 7;
/// The pending check of a directory password is replicated.
pub const REPLICATED_RECHECKS: u32 = 7;
/// With encryption on, stored credentials are under the root key.
pub const WRAPPED_CREDENTIALS: u32 = 7;
/// Users get mail when their password, second factor or app passwords change.
pub const SECURITY_MAIL: u32 = 7;
/// A connector checks every editor of an item, and stores its position at SharePoint.
pub const CONNECTOR_EDITORS: u32 = 7;
/// An item in the trash stays hidden from a link when the linked folder loses a reader.
pub const TRASHED_LINK_MARKS: u32 = 7;
/// A tenant that is imported from a backup has its links, expiry and purges paused.
pub const PAUSED_IMPORTS: u32 = 7;
/// A legal hold covers an upload that collided with a folder.
pub const HELD_COLLISIONS: u32 = 7;
/// The audit log names an item's new folder, so that a restore can follow its access.
pub const RECORDED_PARENTS: u32 = 7;
/// A pending link to an account at a provider expires.
pub const EXPIRING_ACCOUNT_LINKS: u32 = 7;
/// A group's deny entries outlast a provider's removal of its members.
pub const LASTING_DENIALS: u32 = 7;
/// The reset of a forgotten password also ends app passwords.
pub const THOROUGH_RESETS: u32 = 7;
/// Mail beyond the allowance waits its turn.
pub const WAITING_MAIL: u32 = 7;
/// Sharing an item again keeps the end date of the access.
pub const KEPT_END_DATES: u32 = 7;
/// Guests do not see each other's addresses.
pub const HIDDEN_GUEST_ADDRESSES: u32 = 7;
/// An update that rclone deletes and repeats is a save.
pub const REPEATED_RCLONE_UPDATES: u32 = 7;
/// A restored folder is merged with the one that a sync client created in its place.
pub const FOLDER_STAND_INS: u32 = 7;
/// A file that sync restores for an edit returns without its links, if another user deleted it.
pub const EDITED_RESTORES: u32 = 7;
/// The server keeps an import's journal, and imports guests and a file server's permissions.
pub const COMPLETE_IMPORTS: u32 = 7;
/// Two accounts of one person can be merged.
pub const ACCOUNT_MERGES: u32 = 7;
/// A directory's users can sign in with their user names.
pub const DIRECTORY_LOGINS: u32 = 7;
/// A deletion that a legal hold or a retention policy refuses is audited.
pub const AUDITED_REFUSALS: u32 = 7;
/// The audit log and the account record whether a welcome mail was delivered.
pub const WELCOME_RESULTS: u32 = 7;
/// The shares of a deleted group pass to an administrator, and keep the group's limit.
pub const GROUP_SUCCESSION: u32 = 7;
/// Both authors of a conflict get a notice.
pub const CONFLICT_NOTICES: u32 = 7;
/// The successor of an off-boarded user gets a notice.
pub const HANDOVER_NOTICES: u32 = 7;
/// The notice of a declined request has the request's time and message.
pub const DECLINED_REQUESTS: u32 = 7;
/// A drop zone stores many files with one command.
pub const DROP_BATCHES: u32 = 7;
/// One command or job moves, copies, deletes or restores a selection of items.
pub const BULK_OPERATIONS: u32 = 7;
/// A copy of a folder leaves out what the caller cannot read.
pub const PARTIAL_COPIES: u32 = 7;
/// The undo of a restore keeps the items that were changed after the restore.
pub const CONDITIONAL_UNDO: u32 = 7;
/// A follower that forms a quorum with the leader confirms its own read.
pub const FOLLOWER_READS: u32 = 7;
