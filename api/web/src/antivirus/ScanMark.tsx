import { Hourglass, ShieldAlert, ShieldQuestionMark, ShieldX } from 'lucide-react';
import { useEffect } from 'react';

import type { FileItem } from '../files/items';
import { refreshOfflineFiles } from '../offline/marks';
import { useScanState } from './states';
import { describeVerdict } from './verdicts';

const ICONS = {
  infected: ShieldX,
  released: ShieldAlert,
  pending: Hourglass,
  not_scanned: ShieldQuestionMark,
};

/** The mark beside the name of every file that the scanner has not found clean. */
export function ScanMark({ file }: { file: FileItem }) {
  const state = useScanState(file);
  const isInfected = state?.status === 'infected';
  // The offline copy may be this version.
  useEffect(() => {
    if (isInfected) refreshOfflineFiles(file.id);
  }, [file.id, isInfected]);
  if (!state) return null;
  const { status, sentence, tone } = describeVerdict(state);
  if (status === 'clean') return null;
  const Icon = ICONS[status];
  return (
    <span className="item-scan" data-tone={tone} role="img" aria-label={sentence} title={sentence}>
      <Icon size={14} aria-hidden />
      {isInfected && <span>{sentence}</span>}
    </span>
  );
}
