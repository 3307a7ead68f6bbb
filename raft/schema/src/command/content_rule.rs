//! Commands for content rules, which scan files for text before a public link delivers them. The
//! proposer has checked that the pattern compiles.

use node_base::{ContentRuleId, FileId, TenantId, UserId, VersionId};

use super::commands;
use crate::table::acl::Target;
use crate::table::content_rule::ContentRule;

commands! {
    pub enum ContentRuleCommand in Command::ContentRule {
        Create { row: ContentRule } -> ContentRuleId, feature_level 2, by User,
            escalates_to ReadContent, outlives_caller Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        /// Refused unless the stored row has the `ETag` `base`.
        Update { id: ContentRuleId, base: u64, row: ContentRule } -> (), feature_level 2, by User,
            escalates_to ReadContent, outlives_caller Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        Delete { id: ContentRuleId } -> (), feature_level 2, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens Refused;
        /// Lets outsiders get these current versions, at or below `target`, without a full check.
        ConfirmUnchecked { target: Target, files: Vec<(FileId, VersionId)> } -> (),
            feature_level 7, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests Refused, scoped_tokens Refused;
        /// Tells a sharer that an outsider was refused an unchecked file at or below `target`.
        ReportUnchecked { tenant: TenantId, sharer: UserId, target: Target } -> (),
            feature_level 7, by Node, escalates_to Nothing, tenant_alive ViaRows;
    }
}
