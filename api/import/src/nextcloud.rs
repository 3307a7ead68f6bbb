//! The PHP script that exports a Nextcloud installation.
//!
//! Its classes are kept in the folder `nextcloud`, one in each file, and are handed out as one file
//! that is easy to copy to the Nextcloud host.

/// Every file starts with this, which PHP allows only once in a script.
const OPENING: &str = "<?php\n\ndeclare(strict_types=1);\n";

/// The command line comes first for readers, and the code that runs comes last.
const FILES: [&str; 16] = [
    include_str!("../nextcloud/Options.php"),
    include_str!("../nextcloud/Export.php"),
    include_str!("../nextcloud/Installation.php"),
    include_str!("../nextcloud/Database.php"),
    include_str!("../nextcloud/Row.php"),
    include_str!("../nextcloud/Manifest.php"),
    include_str!("../nextcloud/People.php"),
    include_str!("../nextcloud/Root.php"),
    include_str!("../nextcloud/Tree.php"),
    include_str!("../nextcloud/Annotations.php"),
    include_str!("../nextcloud/Permissions.php"),
    include_str!("../nextcloud/Rules.php"),
    include_str!("../nextcloud/Access.php"),
    include_str!("../nextcloud/Sharing.php"),
    include_str!("../nextcloud/Links.php"),
    include_str!("../nextcloud/main.php"),
];

/// Returns the text of the script.
pub fn exporter() -> String {
    // A checkout on Windows may have other line ends.
    let bodies = FILES.map(|file| file.replace("\r\n", "\n").replacen(OPENING, "", 1));
    OPENING.to_owned() + &bodies.concat()
}
