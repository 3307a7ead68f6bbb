import { ChevronLeft, ChevronRight } from 'lucide-react';

import { formatNumber } from '../format';
import { formsText } from '../messages';
import { IconButton } from './Button';

interface PagerProps {
  offset: number;
  size: number;
  total: number;
  onChange: (offset: number) => void;
}

/** The position in a list of several pages, and buttons to turn them. */
export function Pager({ offset, size, total, onChange }: PagerProps) {
  if (total <= size) return null;
  const last = Math.min(total, offset + size);
  return (
    <div className="row pager">
      <span className="small muted" role="status">
        {formsText.range(formatNumber(offset + 1), formatNumber(last), formatNumber(total))}
      </span>
      <IconButton
        icon={ChevronLeft}
        data-repeats
        label={formsText.previous}
        disabled={offset === 0}
        onClick={() => onChange(offset - size)}
      />
      <IconButton
        icon={ChevronRight}
        data-repeats
        label={formsText.next}
        disabled={last === total}
        onClick={() => onChange(last)}
      />
    </div>
  );
}
