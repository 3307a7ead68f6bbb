import './conflicts.css';

import { useMutation, useQuery } from '@tanstack/react-query';
import { CircleCheck, Download } from 'lucide-react';
import { type ReactNode, useMemo, useState } from 'react';
import { Link, useLocation } from 'wouter';

import { UnlessWithheld } from '../antivirus/UnlessWithheld';
import { useName } from '../api/names';
import { useMe } from '../api/queries';
import { Button, IconButton } from '../components/Button';
import { Page } from '../components/Page';
import { EmptyState, Loaded } from '../components/States';
import { type Column, Table } from '../components/Table';
import { Time } from '../components/Time';
import { toast, toastError } from '../components/Toast';
import { Location } from '../files/columns';
import { FileIcon } from '../files/FileIcon';
import { isFile, modifiedAt } from '../files/items';
import { downloadContent } from '../files/download';
import { contentUrl, itemUrl } from '../files/paths';
import { permissionsQuery } from '../files/queries';
import { commonText, conflictsText, filesText, shellText } from '../messages';
import { useText } from '../preview/text';
import { Viewer } from '../preview/Viewer';
import { viewerFor } from '../preview/viewers';
import { alignLines, type Line } from './compare';
import {
  type Conflict,
  fetchConflict,
  fetchConflicts,
  needsDecision,
  otherContentUrl,
  type Resolution,
  resolve,
} from './conflicts';
import { MergeConflict } from './MergeConflict';
import { useTrashed } from './trashed';

function useConflictName({ item, resource_id: id }: Conflict): string {
  const looked = useName(item ? null : id);
  return item?.name ?? looked ?? conflictsText.deletedItem;
}

/** A guest does not get every name. */
function Author({ id }: { id: string }) {
  const isMe = useMe().id === id;
  const name = useName(isMe ? null : id);
  if (isMe) return commonText.you;
  return name === null ? conflictsText.someone : name;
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
  const [isMerging, setMerging] = useState(false);
  const resource = { type: conflict.resource_type, id: conflict.resource_id };
  const may = useQuery({ ...permissionsQuery(resource), enabled: !!item }).data;
  const mayDecide = may?.can_write !== false;
  const { isTrashed, folder, destination } = useTrashed(conflict);
  const copyPlace = right && destination;
  const finish = (nextId?: string, outcome = conflictsText.resolved) => {
    toast(nextId ? conflictsText.changedAgain : outcome);
    navigate(nextId ? `/conflicts/${nextId}` : '/conflicts');
  };
  const choose = useMutation({
    mutationFn: async (resolution: Resolution) => {
      await resolve(conflict, resolution);
      const isCopied = copyPlace && resolution !== 'SERVER_WINS';
      return isCopied ? conflictsText.copiedTo(copyPlace) : undefined;
    },
    onError: toastError,
    onSuccess: (outcome) => finish(undefined, outcome),
  });
  const button = (resolution: Resolution, label: string) =>
    mayDecide && (
      <Button busy={choose.isPending} onClick={() => choose.mutate(resolution)}>
        {label}
      </Button>
    );
  const fileOf = (url: string) => (copy && url === right ? copy.id : conflict.resource_id);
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
          onClick={() => downloadContent(fileOf(url), url)}
        />
      )}
      {choice}
    </div>
  );
  const view = (url: string | undefined, title: string) => (
    <div className="viewer" role="region" aria-label={title} tabIndex={0}>
      {url ? (
        <UnlessWithheld fileId={fileOf(url)} url={url}>
          <Viewer key={url} name={name} url={url} />
        </UnlessWithheld>
      ) : (
        <p className="state muted">
          {isTrashed && title === conflictsText.current
            ? conflictsText.inTrash
            : conflictsText.noContent}
        </p>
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
      actions={
        right && (
          <>
            {isText && left && conflict.base_version_id && mayDecide && (
              <Button variant="primary" onClick={() => setMerging(true)}>
                {conflictsText.merge}
              </Button>
            )}
            {button('KEEP_BOTH', conflictsText.keepBoth)}
          </>
        )
      }
    >
      {isMerging && isFile(item) && right && (
        <MergeConflict
          conflict={conflict}
          file={item}
          otherUrl={right}
          onMerged={finish}
          onClose={() => setMerging(false)}
        />
      )}
      <p className="notice small">
        {copy ? conflictsText.copyHint(copy.name) : conflictsText.openHint}
      </p>
      {folder && copyPlace && (
        <p className="notice notice-warning">
          {conflictsText.folderInTrash(folder.name, copyPlace)}{' '}
          <Link href={`/trash?item=${folder.id}`}>{filesText.showInTrash}</Link>
        </p>
      )}
      <div className="conflict-sides">
        {side(
          conflictsText.current,
          left,
          isFile(item) && (
            <>
              <Author id={item.modified_by} /> · <Time value={modifiedAt(item)} />
            </>
          ),
          button('SERVER_WINS', conflictsText.keepCurrent),
        )}
        {side(
          conflictsText.other,
          right,
          <>
            <Author id={conflict.user_id} /> ·{' '}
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

/** A notice or a colleague's decision can lead to a conflict that has ended. */
function Finished({ conflict }: { conflict: Conflict }) {
  const { item } = conflict;
  return (
    <Page title={useConflictName(conflict)}>
      <EmptyState icon={CircleCheck} title={conflictsText.resolved}>
        {isFile(item) && (
          <Link className="button button-secondary" href={`${itemUrl('file', item.id)}?versions`}>
            {filesText.versions}
          </Link>
        )}
      </EmptyState>
    </Page>
  );
}

function OneConflict({ id }: { id: string }) {
  const query = useQuery({ queryKey: ['files', 'conflict', id], queryFn: () => fetchConflict(id) });
  const conflict = query.data;
  if (conflict) {
    return needsDecision(conflict) ? (
      <Comparison conflict={conflict} />
    ) : (
      <Finished conflict={conflict} />
    );
  }
  return (
    <Page title={shellText.conflicts}>
      <Loaded query={query}>{() => null}</Loaded>
    </Page>
  );
}

function ConflictList() {
  const conflicts = useQuery({ queryKey: ['files', 'conflicts'], queryFn: fetchConflicts });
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

export default function ConflictsPage({ params: { id } }: { params: { id?: string } }) {
  return id ? <OneConflict key={id} id={id} /> : <ConflictList />;
}
