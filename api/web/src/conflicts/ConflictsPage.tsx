import './conflicts.css';

import { useMutation, useQuery } from '@tanstack/react-query';
import { CircleCheck, Download } from 'lucide-react';
import { type ReactNode, useMemo } from 'react';
import { Link, useLocation } from 'wouter';

import { UnlessWithheld } from '../antivirus/UnlessWithheld';
import { useName } from '../api/names';
import { Button, IconButton } from '../components/Button';
import { Page } from '../components/Page';
import { Person } from '../components/Person';
import { EmptyState, Loaded } from '../components/States';
import { type Column, Table } from '../components/Table';
import { Time } from '../components/Time';
import { toast, toastError } from '../components/Toast';
import { Location } from '../files/columns';
import { FileIcon } from '../files/FileIcon';
import { isFile, modifiedAt } from '../files/items';
import { downloadContent } from '../files/operations';
import { contentUrl } from '../files/paths';
import { conflictsText, filesText, shellText } from '../messages';
import { useText } from '../preview/text';
import { Viewer } from '../preview/Viewer';
import { viewerFor } from '../preview/viewers';
import { alignLines, type Line } from './compare';
import {
  type Conflict,
  fetchConflicts,
  otherContentUrl,
  type Resolution,
  resolve,
} from './conflicts';

function useConflictName({ item, resource_id: id }: Conflict): string {
  const looked = useName(item ? null : id);
  return item?.name ?? looked ?? conflictsText.deletedItem;
}

function TextComparison({
  left,
  right,
  fallback,
}: {
  left: string;
  right: string;
  fallback: ReactNode;
}) {
  const [before, after] = [useText(left).data, useText(right).data];
  const rows = useMemo(
    () =>
      before?.text != null && after?.text != null ? alignLines(before.text, after.text) : undefined,
    [before, after],
  );
  if (!rows) return fallback;
  const cell = (line: Line | undefined, Mark: 'del' | 'ins') => (
    <td className={line?.isChanged ? `changed-${Mark}` : undefined}>
      {line?.isChanged ? <Mark>{line.text}</Mark> : line?.text}
    </td>
  );
  return (
    <div className="conflict-text">
      {(before?.isTruncated || after?.isTruncated) && (
        <p className="notice notice-warning">{conflictsText.truncated}</p>
      )}
      <table aria-label={conflictsText.differences}>
        <thead className="visually-hidden">
          <tr>
            <th>{conflictsText.current}</th>
            <th>{conflictsText.other}</th>
          </tr>
        </thead>
        <tbody>
          {rows.map(([one, other], at) => (
            <tr key={at}>
              {cell(one, 'del')}
              {cell(other, 'ins')}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Comparison({ conflict }: { conflict: Conflict }) {
  const { item, copy } = conflict;
  const [, navigate] = useLocation();
  const name = useConflictName(conflict);
  const left = isFile(item) ? contentUrl(item.id, item.version) : undefined;
  const right = otherContentUrl(conflict);
  const choose = useMutation({
    mutationFn: (resolution: Resolution) => resolve(conflict, resolution),
    onError: toastError,
    onSuccess() {
      toast(conflictsText.resolved);
      navigate('/conflicts');
    },
  });
  const button = (resolution: Resolution, label: string) => (
    <Button busy={choose.isPending} onClick={() => choose.mutate(resolution)}>
      {label}
    </Button>
  );
  const side = (title: string, url: string | undefined, who: ReactNode, choice: ReactNode) => (
    <div className="card row wrap">
      <div className="conflict-who">
        <h2>{title}</h2>
        <p className="small muted">{who}</p>
      </div>
      {url && (
        <IconButton
          icon={Download}
          label={conflictsText.download(title)}
          onClick={() => downloadContent(conflict.resource_id, url)}
        />
      )}
      {choice}
    </div>
  );
  const view = (url: string | undefined, title: string) => (
    <div className="viewer" role="region" aria-label={title} tabIndex={0}>
      {url ? (
        <UnlessWithheld fileId={conflict.resource_id} url={url}>
          <Viewer name={name} url={url} />
        </UnlessWithheld>
      ) : (
        <p className="state muted">{conflictsText.noContent}</p>
      )}
    </div>
  );
  const views = (
    <>
      {view(left, conflictsText.current)}
      {view(right, conflictsText.other)}
    </>
  );
  const isText = ['text', 'markdown'].includes(viewerFor(name));
  return (
    <Page
      title={name}
      description={conflictsText.causes[conflict.conflict_type]}
      actions={!copy && right && button('KEEP_BOTH', conflictsText.keepBoth)}
    >
      <p className="notice small">
        {copy ? conflictsText.copyHint(copy.name) : conflictsText.openHint}
      </p>
      <div className="conflict-sides">
        {side(
          conflictsText.current,
          left,
          isFile(item) && (
            <>
              <Person id={item.modified_by} /> · <Time value={modifiedAt(item)} />
            </>
          ),
          button('SERVER_WINS', conflictsText.keepCurrent),
        )}
        {side(
          conflictsText.other,
          right,
          <>
            <Person id={conflict.user_id} /> ·{' '}
            <Time value={copy ? modifiedAt(copy) : conflict.created_at} />
          </>,
          (!copy || isFile(item)) && button('CLIENT_WINS', conflictsText.useOther),
        )}
        {left && right && isText ? (
          <TextComparison left={left} right={right} fallback={views} />
        ) : (
          views
        )}
      </div>
    </Page>
  );
}

function Name({ conflict }: { conflict: Conflict }) {
  const name = useConflictName(conflict);
  return (
    <div className="row">
      <FileIcon item={{ type: conflict.resource_type, name }} />
      <Link href={`/conflicts/${conflict.id}`}>{name}</Link>
    </div>
  );
}

const COLUMNS: Column<Conflict>[] = [
  { header: filesText.name, cell: (conflict) => <Name conflict={conflict} /> },
  {
    header: filesText.location,
    hideOnPhone: true,
    cell: ({ item }) => item && <Location item={item} />,
  },
  {
    header: conflictsText.cause,
    hideOnPhone: true,
    cell: (conflict) => conflictsText.causes[conflict.conflict_type],
  },
  { header: conflictsText.when, cell: (conflict) => <Time value={conflict.created_at} /> },
  {
    header: conflictsText.state,
    cell: ({ copy }) => (
      <span className={copy ? 'badge' : 'badge badge-warning'}>
        {copy ? conflictsText.copyKept : conflictsText.open}
      </span>
    ),
  },
];

export default function ConflictsPage({ params }: { params: { id?: string } }) {
  const conflicts = useQuery({ queryKey: ['files', 'conflicts'], queryFn: fetchConflicts });
  const chosen = conflicts.data?.find(({ id }) => id === params.id);
  if (chosen) return <Comparison key={chosen.id} conflict={chosen} />;
  return (
    <Page title={shellText.conflicts}>
      <Loaded query={conflicts}>
        {(rows) =>
          rows.length === 0 ? (
            <EmptyState
              icon={CircleCheck}
              title={conflictsText.empty}
              hint={conflictsText.emptyHint}
            />
          ) : (
            <Table
              label={shellText.conflicts}
              columns={COLUMNS}
              rows={rows}
              rowKey={({ id }) => id}
            />
          )
        }
      </Loaded>
    </Page>
  );
}
