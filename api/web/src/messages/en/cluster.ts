import { plural } from './plural';

export const clusterText = {
  title: 'Cluster',
  description: 'The nodes that store and serve all data.',
  paused: {
    title: 'Paused after a restore',
    kinds: {
      all: 'all',
      connectors: 'connectors',
      webhooks: 'webhooks',
      forwarding: 'SIEM forwarding',
      mail: 'mail',
      directory: 'directory sync',
      backups: 'backups',
      certificates: 'certificate orders',
      expiry: 'expiry',
      links: 'links',
      purges: 'purges',
    } as Record<string, string>,
    summary: (kinds: string[]) =>
      `This cluster was restored from a backup. Paused: ${kinds.join(', ')}.`,
    askSuperAdmin: 'Ask a super administrator to resume.',
    accessIsBack:
      'Access that ended after the backup is back. Repeat the off-boardings, revocations and ' +
      'password resets made since then. ' +
      'Also repeat changes to legal holds, retention policies and content rules.',
    expiryWarning: 'Trash, versions and audit events past their retention will be deleted.',
    backupWarning: 'Scheduled backups will fail. Choose a new location under Backups.',
    resume: 'Resume',
    resumeKind: (kind: string) => `Resume ${kind}`,
    warning:
      'This cluster will contact the same servers as the one that was backed up, for all ' +
      'tenants. This cannot be undone. Do not resume a test copy.',
  },
  health: 'Health',
  verdicts: { healthy: 'Healthy', degraded: 'Degraded', unavailable: 'Unavailable' },
  problems: 'Problems',
  outdated: 'The cluster does not respond. The figures below are out of date.',
  nodeTolerance: (count: number) =>
    count === 0
      ? 'Tolerates no node failure.'
      : `Tolerates the failure of ${plural(count, 'node')}.`,
  zoneTolerance: (count: number) =>
    count === 0
      ? 'The loss of one zone could stop the cluster or make files unreadable.'
      : `Tolerates the failure of ${plural(count, 'zone')}.`,
  driveTolerance: (count: number) =>
    count === 0
      ? 'Tolerates no drive or node failure.'
      : `Tolerates the failure of ${plural(count, 'drive')}, but not of the node.`,
  redundancyTimeLeft: (duration: string) => `Time until redundancy is restored: about ${duration}.`,
  redundancyStalled: 'Restoring redundancy makes no progress.',
  nextSteps: 'Next steps',
  nodesUp: 'Nodes up',
  capacity: 'Drive space',
  stored: 'Stored with parity',
  encoding: 'Data + parity shards',
  version: 'Version',
  versionAndLevel: (version: string, level: number) => `${version}, feature level ${level}`,

  nodes: 'Nodes',
  node: (id: number) => `Node ${id}`,
  states: { up: 'Up', down: 'Down', out: 'Out' },
  roles: { leader: 'Leader', voter: 'Voter', learner: 'Learner', removed: 'Removed' },
  draining: 'Draining',
  drained: 'Drained',
  zone: (zone: string) => `Zone ${zone}`,
  shards: 'Shards',
  lag: 'Log entries behind',
  drives: 'Drives',
  failingDrives: (count: number) => `${plural(count, 'drive')} failing. Check the node’s log.`,
  noReport: 'The node does not report its drives.',

  addNode: 'Add node',
  nodeCount: 'Number of nodes',
  validHours: 'Valid for (hours)',
  addHint: 'A join token lets new machines join. Anyone who has it can add a node.',
  createToken: 'Create join token',
  joinCommand: 'Commands',
  joinHint: 'Replace DIR with an empty data directory, and HOST with the new machine’s address.',
  joinSteps: (validity: string) =>
    `Run these on each new machine within ${validity}. The node appears here, and data moves to ` +
    'it by itself.',
  drain: 'Drain',
  drainTitle: (id: number) => `Drain node ${id}?`,
  drainWarning:
    'Its data moves to the other nodes, which can take hours. It keeps serving requests, and can ' +
    'be removed once it is drained. With fewer nodes, the cluster may tolerate fewer failures.',
  onlyNode: 'The data needs another node to move to.',
  cancelDrain: 'Cancel drain',
  promote: 'Allow to vote',
  removeTitle: (id: number) => `Remove node ${id}?`,
  removeWarning: 'Removal is permanent. The machine can join again only with empty drives.',
  stillNeeded: 'Drain the node first.',
  forceWarning:
    'This node may hold data that the others lack. If it can be started again, do that instead.',
  force: 'Remove it anyway, even if data is lost',

  repair: 'Repair',
  repairHint: 'Rebuilds missing shards and balances the drives.',
  repairIdle: 'Nothing to repair or move.',
  scanPending: 'A repair scan is pending, so these counts may rise.',
  remaining: (count: number) => `${count.toLocaleString('en')} to go`,
  timeLeft: (duration: string) => `about ${duration} left`,
  toRebuild: 'Shards to rebuild',
  toMove: 'Shards to move',
  toEncode: 'Chunks to re-encode',
  lost: 'Chunks lost',
  rateLimit: 'Rate limit',
  setRate: 'Limit rate',
  rateLabel: 'Per node and second',
  rateHint: 'At least 1.05 MB. It covers rebuilding, rebalancing and re-encoding.',
  perSecond: (size: string) => `${size}/s per node`,
  unreachable: (ids: number[]) => `Not included, because unreachable: node ${ids.join(', ')}.`,
  scrub: 'Scrub',
  scrubHint: 'Reads all data in cycles to find corruption.',
  scrubbed: (done: string, total: string) => `${done} of ${total} read in this cycle`,
  cycles: 'Cycles completed',
  corrupt: 'Corrupt shards',
};

export const layoutText = {
  node: 'Node',
  path: 'Path',
  state: 'State',
  states: {
    healthy: 'Healthy',
    full: 'Full',
    failing: 'Failing',
    hung: 'Hung',
    missing: 'Missing',
    unknown: 'Unknown',
  },
  usage: 'Use',
  usages: {
    active: 'Active',
    draining: 'Draining',
    drained: 'Drained',
    staged: 'Staged',
    unused: 'Unused',
    unknown: 'Unknown',
  },
  live: 'Live',
  retired: 'Retired',
  free: 'Free',
  usable: (total: string, free: string) => `Usable capacity: ${total}, ${free} free.`,
  usableUnknown: 'The usable capacity is unknown until all nodes report their drives.',
  drainTitle: 'Drain this drive?',
  drainHint: (path: string, node: number) =>
    `The data of ${path} on node ${node} moves to the other drives.`,
  resume: 'Use again',
  resumeTitle: 'Use this drive again?',
  resumeHint: (path: string, node: number) => `Data moves back to ${path} on node ${node}.`,
  stage: 'Stage changes',
  stageHint: 'New nodes, drives and zones get no data until you apply the staged changes.',
  applyStaged: 'Apply staged changes',
  applyHint: 'Data moves to all staged nodes, drives and zones in one step, and staging ends.',
  apply: 'Apply',
  toWrite: 'Estimated data to write',
  tolerance: {
    node: 'Node failures that the data survives',
    drive: 'Drive failures that the data survives',
  },
  quorumTolerance: 'Node failures that leave a quorum',
  nowAfter: (now: string, after: string) => `${now} now, ${after} afterwards`,
  nowDuringAfter: (now: number, during: number, after: number) =>
    `${now} now, ${during} during the change, ${after} afterwards`,
  now: 'Now',
  afterwards: 'Afterwards',
  ofUnknown: (size: string) => `${size}, capacity unknown`,
  doesNotFit: (ids: number[]) =>
    `The data does not fit on node ${ids.join(', ')}. Add a drive or a node, or delete files.`,
  acceptLowerTolerance: 'I accept that the cluster will tolerate fewer failures',
};

export const joinTokensText = {
  title: 'Join tokens',
  hint: 'Anyone who has one of these can add a node to the cluster.',
  createdBy: 'Created by',
  commandLine: 'Command line',
  expires: 'Expires',
  usesLeft: 'Uses left',
  revokeTitle: 'Revoke this join token?',
  revokeWarning: 'It admits no more nodes. Nodes that have joined with it stay.',
};

export const mailServerText = {
  title: 'Mail server',
  description: 'Sends the invitations, sign-in codes and notifications of all tenants.',
  none: 'Mail is not set up',
  noneHint: 'Have the SMTP details from your mail provider ready.',
  setUp: 'Set up mail',
  edit: 'Edit mail server',
  remove: 'Remove mail server',
  removeWarning:
    'Without a mail server, nobody receives invitations, sign-in codes or notifications.',
  overridden: 'A node’s settings define the mail server, so it cannot be changed here.',
  host: 'SMTP server',
  port: 'Port (optional)',
  security: 'Encryption',
  starttls: 'STARTTLS',
  tls: 'TLS',
  off: 'None',
  from: 'Sender address',
  login: 'Authentication',
  oauth: 'OAuth',
  username: 'User name',
  password: 'Password',
  secretKept: 'Needed again only if you change the connection or the account.',
  oauth_token_url: 'Token URL',
  oauth_client_id: 'Client ID',
  oauth_client_secret: 'Client secret',
  oauth_refresh_token: 'Refresh token (for Gmail)',
  oauth_scope: 'Scope (optional)',
  public_url: 'Address in links',
  publicUrlHint:
    'The address at which others open this app. Mail, external links and welcome links ' +
    'use it.',
  localUrl: 'Links with this address open only on the server itself.',
  recipient: 'Send a test message to',
  test: 'Send a test',
  sent: 'Test message sent. Check the inbox and the spam folder.',
};
