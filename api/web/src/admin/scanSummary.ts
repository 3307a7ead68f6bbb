import { api, type Schemas, unwrap } from '../api/client';

export const fetchScanSummary = () => unwrap(api.GET('/api/v1/admin/antivirus'));

/** Infected files stay blocked and listed after scanning is turned off. */
export function isScanningUsed(summary: Schemas['AntivirusSummary']): boolean {
  return summary.is_enabled || summary.infected_versions + summary.released_versions > 0;
}
