// Model-translated from ../en, and not reviewed by a native speaker.
export default import.meta.glob<object>(
  [
    './*.ts',
    '!./{console,plural}.ts',
    '!./{auditEvents,backups,cluster,connectors,offboarding,providers}.ts',
  ],
  { eager: true },
);
