// Model-translated from ../en, and not reviewed by a native speaker.
export default import.meta.glob<object>(
  './{auditEvents,backups,cluster,connectors,offboarding,providers}.ts',
  {
    eager: true,
  },
);
