import './merge.css';

import { useQuery } from '@tanstack/react-query';
import { useId, useMemo, useState } from 'react';

import { errorMessage } from '../api/errors';
import { FormDialog } from '../components/Dialog';
import { Loading } from '../components/States';
import { conflictsText as text } from '../messages';
import { type Choice, joinRegions, mergeLines, type Region, type Side } from './merge';

/** The unchanged lines that are shown beside a change. */
const CONTEXT = 3;

function Lines({ lines, as: Tag = 'div' }: { lines: string[]; as?: 'div' | 'ins' | 'del' }) {
  return lines.length > 0 && <Tag className="merge-lines">{`${lines.join('\n')}\n`}</Tag>;
}

function Unchanged({ lines }: { lines: string[] }) {
  const hidden = lines.length - 2 * CONTEXT;
  if (hidden < 2) return <Lines lines={lines} />;
  return (
    <>
      <Lines lines={lines.slice(0, CONTEXT)} />
      <p className="merge-label small muted">{text.unchangedLines(hidden)}</p>
      <Lines lines={lines.slice(-CONTEXT)} />
    </>
  );
}

interface OverlapProps {
  region: Extract<Region, { kind: 'overlap' }>;
  labels: Record<Side, string>;
  choice?: Choice;
  onChoose: (choice: Choice) => void;
}

function Overlap({ region, labels, choice, onChoose }: OverlapProps) {
  const name = useId();
  const option = (value: Choice, label: string) => (
    <label className="merge-label row">
      <input type="radio" name={name} checked={choice === value} onChange={() => onChoose(value)} />
      {label}
    </label>
  );
  return (
    <fieldset className="merge-overlap">
      <legend>{text.overlap}</legend>
      {(['current', 'other'] as const).map((side) => (
        <div key={side} className={`merge-${side}`}>
          {option(side, labels[side])}
          <Lines lines={region[side]} />
          {region[side].length === 0 && <p className="merge-label small">{text.linesRemoved}</p>}
        </div>
      ))}
      {option('both', text.bothInTurn)}
    </fieldset>
  );
}

export interface MergeTexts {
  base: string;
  current: string;
  other: string;
}

interface MergeDialogProps<T> {
  /** Runs once. It throws a `UserError` if the texts cannot be merged. */
  load: () => Promise<T>;
  otherLabel: string;
  onConfirm: (merged: string, loaded: T) => Promise<void> | void;
  onClose: () => void;
}

/** Shows the result of a three-way merge for the user to confirm. */
export function MergeDialog<T extends MergeTexts>(props: MergeDialogProps<T>) {
  const { load, otherLabel, onConfirm, onClose } = props;
  const query = useQuery({
    queryKey: ['merge', useId()],
    queryFn: load,
    staleTime: 'static',
    gcTime: 0,
  });
  const loaded = query.data;
  const regions = useMemo(
    () => loaded && mergeLines(loaded.base, loaded.current, loaded.other),
    [loaded],
  );
  const [choices, setChoices] = useState<Partial<Record<number, Choice>>>({});
  const merged = regions && joinRegions(regions, choices);
  const labels = { current: text.current, other: otherLabel };
  const show = (region: Region, at: number) => {
    if (region.kind === 'same') return <Unchanged key={at} lines={region.lines} />;
    if (region.kind === 'overlap') {
      const onChoose = (choice: Choice) => setChoices({ ...choices, [at]: choice });
      return <Overlap key={at} choice={choices[at]} {...{ region, labels, onChoose }} />;
    }
    return (
      <div key={at} className={`merge-${region.kind}`}>
        <p className="merge-label small">{labels[region.kind]}</p>
        <Lines as="del" lines={region.removed} />
        <Lines as="ins" lines={region.lines} />
      </div>
    );
  };
  const hasOverlap = regions?.some(({ kind }) => kind === 'overlap');
  return (
    <FormDialog
      title={text.mergeTitle}
      size="wide"
      submitLabel={text.saveMerged}
      disabled={merged === undefined}
      onSubmit={async () => {
        if (loaded && merged !== undefined) await onConfirm(merged, loaded);
      }}
      onClose={onClose}
    >
      {query.isPending && <Loading />}
      {query.isError && (
        <p className="notice notice-danger" role="alert">
          {errorMessage(query.error)}
        </p>
      )}
      {regions && (
        <>
          <p>{hasOverlap ? text.mergeChoose : text.mergeClean}</p>
          <div className="merge" role="region" aria-label={text.mergedText} tabIndex={0}>
            {regions.map(show)}
          </div>
        </>
      )}
    </FormDialog>
  );
}
