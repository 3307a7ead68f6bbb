// Model-translated from ../en, and not reviewed by a native speaker.
export const offboardingText = {
  action: 'Offboarden',
  again: 'Herhalen',
  title: (name: string) => `${name} offboarden`,
  hint:
    'De gebruiker wordt overal uitgelogd en verliest alle inloggegevens. De opvolger neemt ' +
    'de teammappen, bestanden en privémappen over. Dit kun je niet ongedaan maken. ' +
    'Gesynchroniseerde bestanden blijven op de apparaten, tenzij je die wist.',
  successor: 'Opvolger',
  revokeLinks: 'Externe links van de gebruiker intrekken',
  revokeLinksHint: 'Anders blijven de links werken, ook voor de vertrekkende gebruiker.',
  wipe: 'Apparaten wissen',
  wipeHint:
    'Gesynchroniseerde bestanden worden bij de volgende verbinding verwijderd, ook op ' +
    'afgemelde apparaten. Wis Nextcloud-clients eerst onder Apparaten: daarna is de' +
    ' desktopclient niet meer te wissen.' +
    ' Apparaten met een ingewisseld token, of die zijn aangemeld na het maken van een' +
    ' teruggezette back-up, worden niet gewist.' +
    ' Browsers wissen ook uploads die nog niet zijn verzonden.',
  wipesOrdered: (count: string) => `Apparaten die worden gewist: ${count}`,
  wipeFailed: 'Een wisopdracht is mislukt. Geef die opnieuw onder Apparaten.',
  offboarded: 'Uit dienst',
  preview: {
    sessions: 'Sessies',
    devices: 'Apparaten',
    app_passwords: 'App-wachtwoorden',
    locks: 'Vergrendelingen',
    folders: 'Mappen',
    files: 'Bestanden',
    links: 'Links',
  },
  size: 'Grootte',
  shares: (names: string) => `Over te dragen teammappen: ${names}.`,
  otherShares: (names: string) =>
    `De opvolger is geen lid van ${names} en krijgt toegang tot wat daar van de gebruiker ` + 'is.',
  overQuota: (size: string) => `De opvolger komt ${size} boven het quotum uit.`,
  incomplete: 'Er kunnen meer teammappen of vergrendelingen zijn dan je hier ziet.',
  running: 'De toegang is beëindigd. De overdracht gaat door als je dit venster sluit.',
  done: (name: string) => `De toegang is beëindigd en ${name} heeft het overgenomen.`,
  stopped:
    'De toegang is beëindigd, maar de overdracht is voortijdig gestopt. Herhaal die om ' +
    'door te gaan.',
  counts: {
    shares: 'Teammappen',
    folders: 'Mappen',
    files: 'Bestanden',
    conflicts: 'Open conflicten',
    links: 'Links',
    disabled_links: 'Links uitgezet ter controle',
    revoked_links: 'Ingetrokken links',
    locks: 'Opgeheven vergrendelingen',
    skipped: 'Niet overgedragen',
  },
  reason: 'Reden',
  reasons: {
    no_access: 'Geef de opvolger toegang en probeer het opnieuw',
    mirrored_permissions:
      'Geef de opvolger toegang in de bron van de connector en probeer het opnieuw',
    limit_reached: 'Te veel rechtenregels of links',
  },
};

export const belongingsText = {
  title: 'Ingesteld door de gebruiker',
  action: 'Resultaat',
  keep: 'Behouden',
  keepName: (name: string) => `Behouden: ${name}`,
  keepHint:
    'Wat je behoudt, blijft werken voor de opvolger. De vertrekkende gebruiker kent het ' +
    'geheim mogelijk nog.',
  keepKind: (name: string, count: string) => `Alles behouden: ${name} (${count})`,
  passwordsEnd: (count: string) =>
    `Andere gebruikers die hun wachtwoord verliezen: ${count}. Behoud deze wachtwoorden ` +
    'of stel ze daarna opnieuw in.',
  planned: {
    end: 'Wordt beëindigd',
    pause: 'Wordt gepauzeerd',
    hand_over: 'Gaat naar de opvolger',
    review: 'Maker onbekend: controleer dit',
  },
  taken: {
    end: 'Beëindigd',
    pause: 'Gepauzeerd',
    hand_over: 'Overgedragen',
    review: 'Maker onbekend: controleer dit',
  },
  kinds: {
    device: 'Apparaat',
    guest: 'Gast',
    invitation: 'Uitnodiging',
    password: 'Wachtwoord ingesteld voor een andere gebruiker',
    account: 'Account',
    service_account: 'Serviceaccount',
    external_identity: 'Externe identiteit',
    api_key: 'API-sleutel',
    join_token: 'Koppeltoken',
    webhook: 'Webhook',
    sink: 'Audit doorsturen',
    connector: 'Connector',
    embedding_provider: 'Embeddingprovider',
    identity_provider: 'Identiteitsprovider',
    directory_sync: 'Directorysynchronisatie',
    link: 'Externe link',
    setup_link: 'Instellink',
    app_password: 'App-wachtwoord',
    guest_access: 'Aan een gast verleende toegang',
    tenant_deletion: 'Geplande verwijdering van een organisatie',
    retention_policy: 'Bewaarbeleid',
    cors_origins: 'Toegang vanaf andere websites',
    mail_server: 'Mailserver',
    backup_schedule: 'Back-upschema',
  },
};

export const leaversText = {
  title: 'Offboarding',
  description:
    'Sleutels, links en integraties pauzeren als de maker niet meer actief is. Neem ze ' +
    'over of beëindig ze.',
  none: 'Er valt niets te beslissen',
  awaiting: 'Wacht op offboarding',
  source: (name: string) => `Ingesteld door ${name}`,
  noSource: 'De maker is onbekend of uit dienst',
  working: 'Werkt nog',
  pausedBadge: 'Gepauzeerd tot overname',
  adopt: 'Overnemen',
  willPause: 'Deze gebruiker heeft het volgende ingesteld, dat wordt gepauzeerd:',
  adoptFirst: 'Overnemen, zodat het blijft werken',
  adoptAll: 'Alles overnemen',
  adoptTitle: (name: string) => `‘${name}’ overnemen?`,
  adoptWarning:
    'Wat je overneemt, werkt onder jouw verantwoordelijkheid. De maker kent mogelijk nog ' +
    'het geheim of ontvangt de gegevens.',
  end: 'Beëindigen',
  endAll: 'Alles beëindigen',
  endTitle: (name: string) => `‘${name}’ beëindigen?`,
  endWarning:
    'Sleutels, wachtwoorden, links en uitnodigingen worden definitief ingetrokken. ' +
    'Integraties worden uitgeschakeld.',
  pausedProblem: 'Inloggegevens of integraties zijn gepauzeerd omdat de maker niet meer actief is.',
  workingProblem: 'Inloggegevens of integraties werken zonder bekende, actieve maker.',
  awaitingProblem: 'Geblokkeerde of verwijderde gebruikers wachten op offboarding.',
};
