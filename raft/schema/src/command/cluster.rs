//! Commands for cluster membership and the drive layout.

use node_base::{Drive, Epoch, NodeId, Release, Sha256, Timestamp};

use super::commands;
use crate::outcome::JoinRefusal;
use crate::table::belonging::Belonging;
use crate::table::cluster::{LayoutEdit, Seat};
use crate::table::restore::Integration;

commands! {
    pub enum ClusterCommand in Command::Cluster {
        /// Lets so many nodes join for so long, where they know the secret that has this hash.
        AddJoinToken { secret: Sha256, seconds: u32, uses: u32 } -> (), level 1, by User | Node,
            delegates Cluster,
            leaves Changed(Belonging::JoinToken(*secret)), tenant Unaffected,
            guests Checked, tokens Refused;
        /// What [`Enter`] was before nodes said what runs on them. It stands in old
        /// logs.
        Join {
            nonce: u128,
            secret: Sha256,
            wish: Option<NodeId>,
            address: String,
            zone: String,
        } -> Result<NodeId, JoinRefusal>, level 1, by Node, delegates Nothing, tenant Unaffected;
        /// Promotes, demotes or removes a node.
        SetSeat { node: NodeId, seat: Seat } -> (), level 1, by User | Node,
            delegates Nothing, tenant Unaffected, guests Checked, tokens Refused;
        /// A node has been down for too long to count on its drives, or is back.
        SetOut { node: NodeId, is_out: bool } -> (), level 1, by Node,
            delegates Nothing, tenant Unaffected;
        /// These are all drives of the node that says so.
        StateDrives { drives: Vec<Drive> } -> (), level 1, by Node,
            delegates Nothing, tenant Unaffected;
        /// The drives of the node that says so have nothing left that only maps before this epoch
        /// lead to. A map that nobody needs is retired.
        Settle { epoch: Epoch } -> (), level 1, by Node, delegates Nothing, tenant Unaffected;
        /// Makes this the authority that certifies nodes, where there is none.
        SetAuthority { certificate: Vec<u8>, key: Vec<u8> } -> (), level 1, by Node,
            delegates Nothing, tenant Unaffected;
        /// Removes a node, unless a map that is not yet retired leads to its drives.
        RemoveDrained { node: NodeId } -> (), level 1, by User | Node,
            delegates Nothing, tenant Unaffected, guests Checked, tokens Refused;
        /// Lets repair be this fast on each node; as fast as it can, where nothing is said.
        SetRepairRate { bytes_per_second: Option<u64> } -> (), level 1, by User | Node,
            delegates Nothing, tenant Unaffected, guests Checked, tokens Refused;
        /// A node asks to join, through one that is of the cluster. Repeated with the same nonce,
        /// the answer is the same. It gets the number it wishes for, where nobody ever had it; the
        /// next one without a wish.
        Enter {
            nonce: u128,
            secret: Sha256,
            wish: Option<NodeId>,
            address: String,
            zone: String,
            release: Release,
        } -> Result<NodeId, JoinRefusal>, level 1, by Node, delegates Nothing, tenant Unaffected;
        /// This runs on the node that says so.
        StateRelease { release: Release } -> (), level 1, by Node,
            delegates Nothing, tenant Unaffected;
        /// Nothing is agreed on by a node any more that was removed: what runs on it holds no level
        /// back.
        ForgetRelease { node: NodeId } -> (), level 1, by Node,
            delegates Nothing, tenant Unaffected;
        /// Ends the pause that a restore put on these integrations.
        Resume { integrations: Vec<Integration> } -> (), level 3, by User | Node,
            delegates Nothing, tenant Unaffected, guests Checked, tokens Refused;
        /// A complete backup was made at this time.
        RecordBackup { at: Timestamp } -> (), level 3, by Node,
            delegates Nothing, tenant Unaffected;
        /// Revokes the join token whose digest starts with this id.
        RevokeJoinToken { id: String } -> (), level 4, by User | Node,
            delegates Nothing, tenant Unaffected, guests Checked, tokens Refused;
        /// Keeps new nodes, drives, zones and weights out of the layout until they are applied.
        StageLayout {} -> (), level 5, by User | Node,
            delegates Nothing, tenant Unaffected, guests Checked, tokens Refused;
        /// Makes one new layout of several changes.
        EditLayout { edit: LayoutEdit } -> (), level 5, by User | Node,
            delegates Nothing, tenant Unaffected, guests Checked, tokens Refused;
    }
}
