//! Commands for programs that save a document by writing a temporary file and renaming it. They
//! keep the document's identity and ACL, which would otherwise be lost. A *predecessor* is the item
//! whose access restrictions a new file takes over.

use node_base::{FileId, ShareId};
use serde::{Deserialize, Serialize};

use super::{ParentRef, commands};
use crate::outcome::ItemView;
use crate::table::item::{ItemId, Parent};

pub const DECLARATIONS_MAX: usize = 100;

commands! {
    pub enum SaveCommand in Command::Save {
        /// Moves or copies an item to a name, and returns what has the name afterwards. A
        /// precondition applies to the item.
        TransferByName { transfer: NameTransfer } -> ItemView, feature_level 3, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens IfPermitted;
        /// Moves a file to the trash, which may be the first step of a save.
        DeleteByName { file: FileId } -> (), feature_level 3, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens IfPermitted;
        /// Reserves a free name before its content is written. A document that is being saved
        /// returns to it unchanged. Otherwise this creates an empty file.
        ReserveName { folder: ParentRef, name: String } -> ItemView, feature_level 3, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens IfPermitted;
        DeclarePredecessors {
            share: ShareId,
            declarations: Vec<Declaration>,
        } -> Vec<DeclarationStatus>, feature_level 3, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens IfPermitted;
        /// Follows a refused move of a file to a name. If that was the save of a restricted
        /// document, the file gets the document's restrictions.
        RestrictDraft { file: FileId, to: ParentRef, name: String } -> (), feature_level 7, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests IfPermitted,
            scoped_tokens IfPermitted;
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameTransfer {
    pub item: ItemId,
    pub to: ParentRef,
    pub name: String,
    /// The item that the caller saw at the name, and agrees to replace.
    pub replaces: Option<ItemId>,
    pub is_move: bool,
}

/// A name that is about to be written, and the item that its content comes from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Declaration {
    pub parent: Parent,
    pub name: String,
    /// `None` makes the result private to the caller.
    pub predecessor: Option<ItemId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum DeclarationStatus {
    Restricted,
    /// The predecessor is not restricted.
    Open,
    /// The predecessor does not exist, or the caller may not read it.
    Unknown,
    /// The caller may not write or restrict the name.
    Rejected,
}
