// Model-translated from ../en, and not reviewed by a native speaker.
export default import.meta.glob<object>(
  [
    './{account,admin,compliance,connect,credentials,devices,guests,secondFactor}.ts',
    './{accountLinks,antivirus,auditEvents,backupRestore,backups,brand,cluster,connectors}.ts',
    './{auditFields,cors,directory,encryption,lostFiles,offboarding,overview,providers}.ts',
    './{singleSignOn,tenants,unreadable,webhooks,welcome}.ts',
  ],
  { eager: true },
);
