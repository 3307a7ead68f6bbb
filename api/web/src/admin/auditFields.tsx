// Turns the payload of an audit event into labelled values.

import type { ReactNode } from 'react';

import { formatBytes, formatDateTime } from '../format';
import { Name } from '../forms/Identity';
import {
  adminText,
  auditFieldsText as text,
  auditTrailText,
  backupsText,
  connectorsText,
  formsText,
  guestsText,
  holdsText,
  offboardingText,
  permissionsText,
  retentionText,
  sharesText,
  sharingText,
} from '../messages';

const { settings, quotas, users } = adminText;

/** A setting has the label of its field in the console. */
const LABELS: Record<string, unknown> = {
  ...connectorsText.fields,
  ...backupsText.keep,
  ...text.labels,
  name: formsText.name,
  email: formsText.email,
  description: formsText.description,
  status: formsText.status,
  display_name: adminText.displayName,
  user_id: adminText.levels.user,
  share_id: adminText.levels.share,
  owner_id: adminText.shares.owner,
  successor_id: offboardingText.successor,
  revoke_links: offboardingText.revokeLinks,
  sponsor_id: guestsText.sponsor,
  idle_days: guestsText.idleDays,
  invitations_per_sponsor: guestsText.perSponsor,
  invitations_per_tenant: guestsText.perTenant,
  role: users.role,
  admin_role: users.role,
  quota_bytes: users.quota,
  limit: quotas.limit,
  limit_bytes: quotas.limit,
  limit_type: quotas.enforcement,
  used_bytes: quotas.usage,
  grace_period_days: quotas.graceDays,
  grace_extra_percent: quotas.graceExtra,
  exempt: quotas.exempt,
  exempt_reason: quotas.exemptReason,
  period: adminText.budgets.period,
  max_file_size_bytes: settings.maxFileSize,
  default_share_quota_bytes: settings.defaultQuota,
  trash_retention_days: sharingText.trashDays,
  version_retention_days: sharingText.versionDays,
  max_versions: sharingText.maxVersions,
  external_sharing: settings.linksOn,
  password_required: settings.linkPassword,
  max_lifetime_days: settings.linkLifetime,
  expiry_days: settings.offlineExpiry,
  record_reads: auditTrailText.recordReads,
  minimum_days: retentionText.minimum,
  trigger: retentionText.trigger,
  action: retentionText.action,
  scope_id: adminText.appliesTo,
  include_pattern: holdsText.include,
  exclude_pattern: holdsText.exclude,
};

/** The words for a field's fixed values. */
const VALUES: Record<string, Record<string, string | undefined> | undefined> = {
  role: { ...sharesText.roles },
  admin_role: users.roles,
  status: formsText.userStatuses,
  limit_type: quotas.types,
  period: adminText.budgets.periods,
  trigger: retentionText.triggers,
  action: retentionText.actions,
  permissions: permissionsText.names,
};
const WORDS: Record<string, string | undefined> = {
  true: text.yes,
  false: text.no,
  none: text.none,
  unlimited: formsText.noLimit,
};
/** Users choose these values, so they are shown as they are. */
const FREE_TEXT = /(name|email|description|path|pattern|rule|url|error|exempt_reason)$/;

function formatValue(key: string, value: string): ReactNode {
  if (FREE_TEXT.test(key)) return value;
  if (/^(usr|grp|shr|fld|fil)_\w{26}$/.test(value)) return <Name id={value} />;
  if (/(^size|_bytes)$/.test(key) && /^\d+$/.test(value)) return formatBytes(Number(value));
  if (/^\d{4}-\d\d-\d\dT/.test(value) && Date.parse(value)) return formatDateTime(value);
  const words = (part: string) => VALUES[key]?.[part] ?? WORDS[part] ?? part.replaceAll('_', ' ');
  return key in VALUES ? value.split(',').map(words).join(', ') : (WORDS[value] ?? value);
}

/** Fields without a label are only in the event's full record. */
export function payloadFacts(payload: Record<string, string>): [string, ReactNode][] {
  const facts = new Map<string, ReactNode>();
  // An earlier value follows the new one.
  const order = (key: string) => `${key.replace(/^old_/, '')} ${key.startsWith('old_') ? 1 : 0}`;
  const entries = Object.entries(payload).sort(([a], [b]) => order(a).localeCompare(order(b)));
  for (const [key, value] of entries) {
    const field = key.replace(/^old_/, '');
    const label = LABELS[field];
    if (typeof label !== 'string') continue;
    const shown = /^(reason|method)$/.test(field) ? value.replaceAll('_', ' ') : value;
    facts.set(field === key ? label : text.before(label), formatValue(field, shown));
  }
  return [...facts];
}
