// Model-translated from ../en, and not reviewed by a native speaker.
export const directoryText = {
  title: 'Verzeichnis',
  description:
    'Gleichen Sie Benutzer und Gruppen mit Active Directory oder einem anderen LDAP-Server ' +
    'ab.',
  none: 'Kein Verzeichnis verbunden',
  noneHint:
    'Nach dem Verbinden richten sich Benutzer, Gruppen und deaktivierte Konten nach dem ' +
    'Verzeichnis.',
  connect: 'Verzeichnis verbinden',
  edit: 'Verzeichnis bearbeiten',
  disconnect: 'Trennen',
  disconnectTitle: 'Verzeichnis trennen?',
  disconnectWarning:
    'Benutzer und Gruppen bleiben unverändert. SMB-Konnektoren finden sie nicht mehr per ' +
    'SID. Ohne Eintrag in einer Zuordnungstabelle verlieren sie daher den Zugriff auf ' +
    'importierte Dateien.',
  sync: 'Abgleichen',
  test: 'Testen',
  type: 'Typ',
  types: { active_directory: 'Active Directory', ldap: 'Anderer LDAP-Server' },
  url: 'Server-URL',
  urlHint: 'Etwa ldaps://dc.example.com. Bei ldap:// wird StartTLS verwendet.',
  bindDn: 'Bind-Konto',
  bindDnHint: 'Der DN eines Kontos, das Benutzer und Gruppen lesen darf.',
  password: 'Passwort',
  passwordKept: 'Leer lassen, um es bei gleichem Server, Zertifikat und Konto zu behalten.',
  baseDn: 'Basis-DN',
  baseDnHint: 'Der Stamm der Domäne, etwa DC=example,DC=com.',
  interval: 'Minuten zwischen Abgleichen',
  intervalHint: 'Bei 0 wird nur manuell abgeglichen, sodass Sie erst testen können.',
  certificate: 'CA-Zertifikat',
  certificateHint: 'Im PEM-Format. Nötig, wenn die Knoten dem Server noch nicht vertrauen.',
  signIn: 'Benutzer melden sich über das Verzeichnis an',
  signInHint:
    'Das Firmenpasswort ersetzt ein hier gesetztes. Lokale Administratoren behalten ihres.',
  passwords: 'Anmeldung',
  passwordsChecked: 'Mit dem Passwort des Verzeichnisses',
  passwordsUnused: 'Nicht über das Verzeichnis',
  selection: 'Benutzer und Gruppen wählen',
  optional: {
    user_base_dn: 'Nur Benutzer unter diesem DN',
    user_filter: 'Benutzerfilter',
    group_base_dn: 'Nur Gruppen unter diesem DN',
    group_filter: 'Gruppenfilter',
    email_attribute: 'E-Mail-Attribut',
  },
  linkGroups: 'Vorhandene Gruppen verknüpfen',
  linkGroupsHint: 'Eine Verzeichnisgruppe übernimmt die gleichnamige lokale Gruppe samt Zugriff.',
  statuses: {
    not_configured: 'Nicht verbunden',
    idle: 'Bereit',
    syncing: 'Abgleich läuft',
    failed: 'Fehlgeschlagen',
    password_rejected: 'Passwort abgelehnt',
    paused: 'Nach Wiederherstellung pausiert',
  },
  lastSuccess: 'Zuletzt erfolgreich',
  next: 'Nächster Abgleich',
  notScheduled: 'Nicht geplant',
  lastRun: 'Letzter Abgleich',
  lastTest: 'Letzter Test',
  started: 'Gestartet',
  users: 'Gefundene Benutzer',
  groups: 'Gefundene Gruppen',
  changes: 'Änderungen',
  problems: 'Probleme',
  problem: 'Problem',
  held: (count: string) =>
    `Zurückgehaltene Löschungen: ${count}. Das Verzeichnis hat eventuell nur einen Teil ` +
    'seiner Einträge geliefert. Prüfen Sie die Filter und die Berechtigungen des ' +
    'Bind-Kontos.',
  confirm: 'Löschungen bestätigen',
  confirmWarning:
    'Nur die aufgeführten Löschungen erfolgen: Benutzer werden deaktiviert, Mitgliedschaften ' +
    'enden.',
  relink: 'Neu verknüpfen',
  relinkHint:
    'Wählen Sie Einträge ab, die eine andere Person oder Gruppe mit gleicher Adresse oder ' +
    'gleichem Namen sind.',
  relinkWarning:
    'Die gewählten Einträge übernehmen die vorhandenen Konten und Gruppen samt Dateien und ' +
    'Zugriff.',
  earlierUsers:
    'Benutzer aus einem früheren Verzeichnis werden deaktiviert, wenn sie in diesem fehlen.',
  forget: 'Vergessen, welche Benutzer und Gruppen aus dem Verzeichnis stammen',
  forgetHint:
    'Andernfalls deaktiviert das nächste verbundene Verzeichnis die Benutzer, die darin ' +
    'fehlen.',
  change: 'Änderung',
  detail: 'Details',
  omitted: (count: string) => `Weitere, nicht aufgeführte Änderungen: ${count}`,
  lists: {
    planned: 'Geplante Änderungen',
    removals: 'Zurückgehaltene Löschungen',
    relinks: 'Einträge mit neuen IDs',
  },
  actions: {
    create_user: 'Benutzer erstellen',
    link_user: 'Konto verknüpfen',
    convert_guest: 'Gast in Benutzer umwandeln',
    update_user: 'Benutzer aktualisieren',
    suspend_user: 'Benutzer deaktivieren',
    activate_user: 'Benutzer aktivieren',
    relink_user: 'Benutzer neu verknüpfen',
    create_group: 'Gruppe erstellen',
    link_group: 'Gruppe verknüpfen',
    update_group: 'Gruppe aktualisieren',
    remove_group_sids: 'SIDs der Gruppe entfernen',
    relink_group: 'Gruppe neu verknüpfen',
    add_member: 'Zur Gruppe hinzufügen',
    remove_member: 'Aus Gruppe entfernen',
    sign_out_user: 'Abmelden',
  },
};
