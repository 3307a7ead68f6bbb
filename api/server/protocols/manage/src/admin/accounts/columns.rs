//! Recognizes the headings of our own format, of Google Workspace and of Microsoft 365.

/// What a column holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Column {
    Email,
    /// The address, unless an `Email` column has one.
    UserName,
    DisplayName,
    /// The whole name, or the part that `FirstName` or `LastName` lacks.
    Name,
    FirstName,
    LastName,
    /// One group, whose name may contain any sign.
    Group,
    Groups,
    /// A plain `role` is not read: in most exports it is a job title or a role in a group.
    AdminRole,
    Status,
    IsEnabled,
    IsBlocked,
    UserType,
}

/// In lower case, without accents, spaces or punctuation.
const HEADINGS: &[(Column, &str)] = &[
    (
        Column::Email,
        "email emailaddress mail mailaddress primaryemail primarysmtpaddress workemail useremail \
         memberemail emailadresse mailadresse emailadres adresseemail adressemail courriel correo \
         correoelectronico",
    ),
    (Column::UserName, "userprincipalname upn username benutzername benutzerprinzipalname"),
    (Column::DisplayName, "displayname fullname membername anzeigename weergavenaam nomcomplet"),
    (Column::Name, "name naam nom nombre"),
    (Column::FirstName, "firstname givenname vorname voornaam prenom"),
    (Column::LastName, "lastname surname familyname nachname achternaam apellido apellidos"),
    (Column::Group, "group groupname groupemail gruppe groep groupe grupo"),
    (Column::Groups, "groups groupnames gruppen groepen groupes grupos"),
    (Column::AdminRole, "adminrole"),
    (Column::Status, "status accountstatus"),
    (Column::IsEnabled, "enabled accountenabled active"),
    (Column::IsBlocked, "blockcredential blocksignin suspended disabled"),
    (Column::UserType, "usertype"),
];

pub(super) fn simplify(text: &str) -> String {
    let plain = |letter| match letter {
        'é' | 'è' => 'e',
        'í' => 'i',
        'ó' => 'o',
        other => other,
    };
    text.to_lowercase().chars().map(plain).filter(|letter| letter.is_alphanumeric()).collect()
}

impl Column {
    /// Reads headings such as `Email Address [Required]` and `Name [displayName] Required`.
    pub(super) fn of_heading(heading: &str) -> Option<Self> {
        let mut parts = heading.split(['[', ']', '(', ')']);
        let (outside, inside) = (parts.next(), parts.next().filter(|_| heading.contains('[')));
        inside.into_iter().chain(outside).map(simplify).find_map(|word| {
            let mut known = HEADINGS.iter();
            known.find(|(_, words)| words.split(' ').any(|it| it == word)).map(|(it, _)| *it)
        })
    }

    /// Returns whether a file with this column has anything to import.
    pub(super) const fn is_key(self) -> bool {
        matches!(self, Self::Email | Self::UserName | Self::Group | Self::Groups)
    }
}

/// Reads a truth value as spreadsheets write it in the web app's languages.
pub(super) fn truth(text: &str) -> Option<bool> {
    match simplify(text).as_str() {
        "true" | "yes" | "y" | "1" | "wahr" | "ja" | "vrai" | "oui" | "waar" | "verdadero"
        | "si" | "active" | "enabled" | "aktiv" | "actif" | "actief" | "activo" => Some(true),
        "false" | "no" | "n" | "0" | "falsch" | "nein" | "faux" | "non" | "onwaar" | "nee"
        | "falso" => Some(false),
        _ => None,
    }
}
