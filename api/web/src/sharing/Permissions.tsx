import { useQuery } from '@tanstack/react-query';
import { Pencil, Plus, ShieldOff, Trash2 } from 'lucide-react';
import { useState } from 'react';

import { AccessQuestion, confirmAccessChange } from '../access/confirm';
import { api, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { EmptyState, Loaded } from '../components/States';
import { type Column, Table } from '../components/Table';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  RowMenu,
  Section,
  useDialogs,
} from '../forms/Forms';
import { Identity, Name } from '../forms/Identity';
import { type Choice, Picker, requireChoice } from '../forms/Picker';
import { accessText, formsText, permissionsText as text, restrictionText } from '../messages';
import {
  describeAccess,
  type Entry,
  isExplicit,
  isMembership,
  listPermissions,
  principalName,
  removeEntry,
} from './entries';
import { EntryDialog } from './EntryDialog';
import { OwnerRights, RestrictButton } from './Restriction';
import {
  ACCESS_KEYS,
  ACL_PATH,
  aclQuery,
  actsAsOwner,
  resourceParams,
  type Target,
} from './target';

interface DialogProps {
  target: Target;
  onClose: () => void;
}

function OwnerDialog({ target, onClose }: DialogProps) {
  const [choice, setChoice] = useState<Choice | null>(null);
  const isShare = target.type === 'share';
  const transfer = () =>
    api.POST('/api/v1/permissions/ownership/{resource_type}/{resource_id}/transfer', {
      params: resourceParams(target),
      body: { new_owner_id: requireChoice(choice).id },
    });
  return (
    <EditDialog
      title={text.changeOwner}
      submitLabel={text.changeOwner}
      refreshes={ACCESS_KEYS}
      onSubmit={transfer}
      onClose={onClose}
    >
      <Picker
        label={text.newOwner}
        hint={isShare ? text.shareOwnerHint : text.itemOwnerHint}
        only={isShare ? undefined : 'user'}
        value={choice}
        onChange={setChoice}
      />
    </EditDialog>
  );
}

function Owner({ target, dialogs }: { target: Target; dialogs: Dialogs }) {
  const me = useMe();
  const params = { path: { id: target.id } };
  const ownerId = useQuery({
    queryKey: ['access', 'owner', target.id],
    queryFn: async () => {
      const pending = api.GET(`/api/v1/${target.type}s/{id}`, { params });
      return (await unwrap<{ owner_id: string }>(pending)).owner_id;
    },
  }).data;
  if (!ownerId) return null;
  const change = () => dialogs.open((onClose) => <OwnerDialog {...{ target, onClose }} />);
  return (
    <div className="row">
      <p>
        <span className="muted">{text.owner}</span>{' '}
        <strong>
          <Name id={ownerId} />
        </strong>
      </p>
      {actsAsOwner(me, ownerId) && (
        <Button variant="ghost" className="accent" onClick={change}>
          {text.changeOwner}
        </Button>
      )}
    </div>
  );
}

async function reviewRemoval(target: Target, entry: Entry): Promise<void> {
  const title = accessText.titles.removeEntry(principalName(entry));
  const action = { title, submitLabel: formsText.remove };
  if (await confirmAccessChange(target, { remove_entries: { id: entry.id } }, action)) {
    removeEntry(target, entry);
  }
}

function Source({ entry }: { entry: Entry }) {
  if (isMembership(entry)) return text.membership;
  if (entry.inherited_from) return <Name id={entry.inherited_from} fallback={text.parent} />;
  return entry.layer > 0 ? text.copied : text.none;
}

/** An inherited entry applies to the item itself too, whatever its scope is where it was made. */
function scopeOf(target: Target, entry: Entry): string {
  if (target.type === 'file') return text.thisFile;
  return text.scopes[entry.inherited_from ? 'this_and_children' : entry.applies_to];
}

function entryColumns(target: Target, edit: (entry: Entry) => void): Column<Entry>[] {
  return [
    {
      header: text.type,
      cell: ({ ace_type }) => (
        <span className={`badge badge-${ace_type === 'deny' ? 'danger' : 'success'}`}>
          {text.types[ace_type]}
        </span>
      ),
    },
    {
      header: text.principal,
      cell: (entry) => (
        <Identity
          type={entry.principal_type}
          name={principalName(entry)}
          detail={
            <span className="phone-only">
              {entry.inherited_from ? <Source entry={entry} /> : scopeOf(target, entry)}
            </span>
          }
        />
      ),
    },
    {
      header: text.access,
      cell: ({ ace_type, permissions }) =>
        ace_type === 'deny' ? listPermissions(permissions) : describeAccess(permissions),
    },
    { header: text.inheritedFrom, hideOnPhone: true, cell: (entry) => <Source entry={entry} /> },
    { header: text.appliesTo, hideOnPhone: true, cell: (entry) => scopeOf(target, entry) },
    {
      ...actionsColumn,
      cell: (entry) =>
        isExplicit(entry) && (
          <RowMenu
            name={text.entryName(text.types[entry.ace_type], principalName(entry))}
            items={[
              { label: formsText.edit, icon: Pencil, onSelect: () => edit(entry) },
              {
                label: formsText.remove,
                icon: Trash2,
                danger: true,
                onSelect: () => void reviewRemoval(target, entry),
              },
            ]}
          />
        ),
    },
  ];
}

function RestrictionOrigin({ target }: { target: Target }) {
  const origin = useQuery({
    queryKey: ['access', 'origin', target.id],
    queryFn: () => unwrap(api.GET(`${ACL_PATH}/origin`, { params: resourceParams(target) })),
  }).data;
  if (!origin?.carried_over_at) return null;
  return <p className="notice">{text.carriedOver(origin.predecessor_name)}</p>;
}

/** The access control list of a share, folder or file. */
export function Permissions({ target }: { target: Target }) {
  const acl = useQuery(aclQuery(target));
  const dialogs = useDialogs();
  const edit = (entry?: Entry) =>
    dialogs.open((onClose) => <EntryDialog {...{ target, entry, onClose }} />);
  const hasParent = target.type !== 'share';
  return (
    <div className="stack">
      <Owner target={target} dialogs={dialogs} />
      <Loaded query={acl}>
        {(list) => (
          <Section title={text.entries} description={text.entriesHint} level={3}>
            {list.entries.length === 0 ? (
              <EmptyState
                icon={ShieldOff}
                title={text.noEntries}
                hint={restrictionText.noEntriesHint}
              />
            ) : (
              <Table
                label={text.entries}
                columns={entryColumns(target, edit)}
                rows={list.entries}
                rowKey={(entry) => entry.id}
              />
            )}
            {hasParent && <RestrictionOrigin target={target} />}
            {hasParent && !list.inherit_from_parent && (
              <p className="notice">{restrictionText.isRestricted}</p>
            )}
            {hasParent && <OwnerRights target={target} />}
            <div className="row wrap">
              <Button variant="primary" icon={Plus} onClick={() => edit()}>
                {text.addEntry}
              </Button>
              {hasParent && (
                <RestrictButton target={target} isRestricted={!list.inherit_from_parent} />
              )}
            </div>
          </Section>
        )}
      </Loaded>
      {dialogs.element}
      <AccessQuestion />
    </div>
  );
}
