import { knownOr } from '../api/enums';
import { scanningText as text } from '../messages';
import type { ScanState } from './states';

const TONES = {
  clean: 'success',
  infected: 'danger',
  released: 'warning',
  pending: '',
  not_scanned: '',
};

/** Describes a verdict. One that only a later server knows counts as not scanned. */
export function describeVerdict(state: Pick<ScanState, 'status' | 'cause' | 'is_withheld'>) {
  const status = knownOr(TONES, state.status, 'not_scanned');
  const cause = state.cause && text.causes[knownOr(text.causes, state.cause, 'failed')];
  const label = text.statuses[status];
  return {
    status,
    label,
    sentence: cause || label,
    tone: state.is_withheld && status !== 'infected' ? 'warning' : TONES[status],
  };
}
