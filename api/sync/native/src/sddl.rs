//! Reads and rewrites the security descriptors of Windows in their text form, SDDL.
//!
//! `O:BAD:AI(A;OICIID;FA;;;SY)` has an owner, the ACL's flags, and one entry with its type, flags,
//! rights, two object types and account.

/// Returns the flags and the entries of the ACL. `None` if there is no ACL, which admits everyone,
/// or if it cannot be parsed.
fn parse_acl(descriptor: &str) -> Option<(&str, Vec<&str>)> {
    let acl = descriptor.split_once("D:")?.1;
    let (flags, rest) = acl.split_at(acl.find('(').unwrap_or(acl.len()));
    let (mut entries, mut start, mut depth, mut is_quoted) = (Vec::new(), 0, 0_usize, false);
    // The condition of an entry has parentheses and strings of its own.
    for (at, character) in rest.char_indices() {
        match character {
            '"' => is_quoted = !is_quoted,
            '(' if !is_quoted => depth += 1,
            ')' if !is_quoted => {
                depth = depth.checked_sub(1)?;
                if depth == 0 {
                    entries.push(rest[start..at].strip_prefix('(')?);
                    start = at + 1;
                }
            }
            _ => {}
        }
    }
    (start == rest.len() && !flags.contains("NO_ACCESS_CONTROL")).then_some((flags, entries))
}

/// Whether an ACL inherits nothing, and admits only `user`, the system and administrators.
pub(super) fn is_private(descriptor: &str, user: &str) -> bool {
    let is_harmless = |entry: &&str| match Vec::from_iter(entry.split(';'))[..] {
        [kind, _, _, _, _, sid, ..] => kind == "D" || [user, "SY", "BA", "LA"].contains(&sid),
        _ => false,
    };
    parse_acl(descriptor)
        .is_some_and(|(flags, entries)| flags.contains('P') && entries.iter().all(is_harmless))
}

/// Returns an ACL with the same entries that no longer inherits from its folder.
pub(super) fn without_inheritance(descriptor: &str) -> Option<String> {
    let mut acl = "D:P".to_owned();
    for entry in parse_acl(descriptor)?.1 {
        let (kind, rest) = entry.split_once(';')?;
        let (flags, rest) = rest.split_once(';')?;
        // Each flag has two letters. `ID` marks an inherited entry.
        let flags = (0..flags.len()).step_by(2).filter_map(|at| flags.get(at..at + 2));
        let flags = String::from_iter(flags.filter(|flag| *flag != "ID"));
        acl.extend(["(", kind, ";", &flags, ";", rest, ")"]);
    }
    Some(acl)
}

#[cfg(test)]
mod tests {
    use super::{is_private, without_inheritance};

    #[test]
    fn only_a_protected_acl_without_other_users_is_private() {
        for (acl, expected) in [
            ("D:P(A;OICI;FA;;;S-1-5-21-7)(A;OICI;FA;;;SY)", true),
            ("D:PAI(D;;FA;;;WD)(A;OICI;FA;;;BA)", true),
            ("D:AI(A;OICIID;FA;;;S-1-5-21-7)", false),
            ("D:P(A;OICI;FA;;;S-1-5-21-7)(A;;FR;;;S-1-5-21-70)", false),
            ("D:P(A;;FA;;;WD)", false),
            ("D:P(A;;FA)", false),
            ("D:P(A;;FA;;;SY", false),
            ("D:PNO_ACCESS_CONTROL", false),
            ("", false),
        ] {
            assert_eq!(is_private(&format!("O:WD{acl}"), "S-1-5-21-7"), expected, "{acl}");
        }
    }

    #[test]
    fn inherited_entries_become_the_folders_own() {
        let conditional = r#"FR;;;WD;(@User.Title=="a;ID;)")"#;
        let (before, after) =
            (format!("D:(XA;CIID;{conditional})"), format!("D:P(XA;CI;{conditional})"));
        for (acl, expected) in [
            ("D:AI(A;OICIID;FA;;;SY)(D;ID;FW;;;BU)", Some("D:P(A;OICI;FA;;;SY)(D;;FW;;;BU)")),
            (before.as_str(), Some(after.as_str())),
            ("D:NO_ACCESS_CONTROL", None),
            ("D:(A;;FA;;;SY))", None),
        ] {
            assert_eq!(without_inheritance(&format!("O:BA{acl}")).as_deref(), expected, "{acl}");
        }
    }
}
