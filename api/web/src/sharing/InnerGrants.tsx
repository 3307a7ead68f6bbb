// The grants on the files and folders in a share or folder.

import { useInfiniteQuery } from '@tanstack/react-query';
import { UserMinus } from 'lucide-react';
import type { ReactNode } from 'react';

import { confirmAccessChange } from '../access/confirm';
import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { ApiError } from '../api/errors';
import { Button, IconButton } from '../components/Button';
import { toast } from '../components/Toast';
import { formatDate } from '../format';
import { type Dialogs, EditDialog, runAction, Section } from '../forms/Forms';
import { Identity } from '../forms/Identity';
import { accessText, commonText, formsText, grantsText, sharingText as text } from '../messages';
import { nameOf, SHARING_PATH } from './grants';
import { RestrictedRow } from './TakeAccess';
import { describeGrant } from './roles';
import { ACCESS_KEYS, ACL_PATH, resourceParams, type Target } from './target';

type InnerGrant = Schemas['InnerGrant'];

const INNER_PATH = `${SHARING_PATH}/inner-grants` as const;
const PAGE_SIZE = 20;

const entriesOf = ({ principal_type, principal_id }: InnerGrant['grant']) =>
  ({ principal_type, principal_id, ace_type: 'allow' }) as const;

function remove({ resource_type, resource_id, grant }: InnerGrant): Promise<unknown> {
  const body = entriesOf(grant);
  // Unlike the route for grants, this one also reaches the entries on a share's root.
  return api.DELETE(ACL_PATH, { params: { path: { resource_type, resource_id } }, body });
}

function Row({ inner, children }: { inner: InnerGrant; children?: ReactNode }) {
  const { principal_type, expires_at, is_guest } = inner.grant;
  const facts = [
    inner.path,
    describeGrant(inner.grant),
    expires_at && text.accessEnds(formatDate(expires_at)),
  ];
  const detail = (
    <>
      {is_guest && <span className="badge badge-warning">{grantsText.guest}</span>}{' '}
      {facts.filter(Boolean).join(' · ')}
    </>
  );
  return (
    <li>
      <Identity type={principal_type} name={nameOf(inner.grant)} detail={detail} />
      {children}
    </li>
  );
}

const keyOf = ({ resource_id, grant }: InnerGrant) =>
  resource_id + (grant.principal_id ?? grant.principal_type);

function RemoveButton({ inner }: { inner: InnerGrant }) {
  const name = nameOf(inner.grant);
  const removeIfConfirmed = async () => {
    const { resource_type: type, resource_id: id, path, grant } = inner;
    const item = { type, id, name: path };
    const action = { title: accessText.titles.remove(name), submitLabel: formsText.remove };
    if (!(await confirmAccessChange(item, { remove_entries: entriesOf(grant) }, action))) return;
    await remove(inner);
    toast(text.removed(name));
  };
  return (
    <IconButton
      icon={UserMinus}
      label={grantsText.stopSharing(inner.path, name)}
      onClick={() => void runAction(ACCESS_KEYS, removeIfConfirmed())}
    />
  );
}

export function InnerGrants({ target }: { target: Target }) {
  const { data, hasNextPage, fetchNextPage } = useInfiniteQuery({
    queryKey: ['access', 'inner', target.id],
    initialPageParam: 0,
    queryFn: ({ pageParam: offset }) => {
      const params = { ...resourceParams(target), query: { limit: PAGE_SIZE, offset } };
      return unwrap(api.GET(INNER_PATH, { params }));
    },
    getNextPageParam: (last, _, offset) =>
      offset + PAGE_SIZE < last.total ? offset + PAGE_SIZE : undefined,
    staleTime: 0,
  });
  const grants = data?.pages.flatMap((page) => page.grants) ?? [];
  const isIncomplete = data?.pages.some((page) => !page.is_complete);
  if (grants.length === 0 && !isIncomplete) return null;
  return (
    <Section title={grantsText.inside} level={3}>
      <ul className="plain-list rows">
        {grants.map((inner) =>
          inner.grant.permissions.length === 0 ? (
            <RestrictedRow key={inner.resource_id} inner={inner} shareId={target.shareId} />
          ) : (
            <Row key={keyOf(inner)} inner={inner}>
              {inner.grant.can_change && <RemoveButton inner={inner} />}
            </Row>
          ),
        )}
      </ul>
      {hasNextPage && <Button onClick={() => void fetchNextPage()}>{commonText.showMore}</Button>}
      {isIncomplete && <p className="notice">{grantsText.insideIncomplete}</p>}
    </Section>
  );
}

/** Names the grants inside a target that a removed user or group keeps, and offers to end them. */
export async function offerToRemoveInner(
  dialogs: Dialogs,
  target: Target,
  principal_id: string,
): Promise<void> {
  if (target.type === 'file') return;
  const grants = await fetchAll(
    (page) =>
      api.GET(INNER_PATH, {
        params: { ...resourceParams(target), query: { ...page, principal_id } },
      }),
    (page) => page.grants,
  ).catch((error: unknown): InnerGrant[] => {
    // A contributor cannot list them, nor can an admin who has just left.
    if (error instanceof ApiError && [403, 404].includes(error.status)) return [];
    throw error;
  });
  const [first] = grants;
  if (!first) return;
  dialogs.open((onClose) => (
    <EditDialog
      danger
      title={grantsText.stillHasAccess(nameOf(first.grant))}
      submitLabel={grantsText.removeInside}
      refreshes={ACCESS_KEYS}
      onClose={onClose}
      onSubmit={async () => {
        for (const inner of grants)
          await remove(inner).catch((error: unknown) => {
            // An earlier attempt has removed it.
            if (!(error instanceof ApiError && error.status === 404)) throw error;
          });
      }}
    >
      <p>{grantsText.stillHasAccessHint}</p>
      <ul className="plain-list rows">
        {grants.map((inner) => (
          <Row key={keyOf(inner)} inner={inner} />
        ))}
      </ul>
    </EditDialog>
  ));
}
