import { Bot, KeyRound, Pencil, Trash2 } from 'lucide-react';
import { useMemo, useState } from 'react';

import {
  accessLabel,
  ACT_FOR_USERS,
  createCredential,
  CredentialTable,
} from '../account/Credentials';
import { api, type Schemas } from '../api/client';
import { useName } from '../api/names';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Checkbox, formText, Select, TextField } from '../components/Field';
import { Page } from '../components/Page';
import { EmptyState } from '../components/States';
import { Time } from '../components/Time';
import { optionsOf } from '../forms/Fields';
import { actionsColumn, EditDialog, RowMenu, useDialogs } from '../forms/Forms';
import { Identity } from '../forms/Identity';
import { PagedTable } from '../forms/PagedTable';
import { type Choice, Picker, requireChoice } from '../forms/Picker';
import { changedFields, formOptional } from '../forms/values';
import { adminText, commonText, credentialsText, formsText } from '../messages';
import { AddButton } from './parts';
import { PausedBadge } from './undecided';

type Account = Schemas['ServiceAccount'];

const text = credentialsText.accounts;
const LIST = '/api/v1/admin/service-accounts';
const PATH = '/api/v1/admin/service-accounts/{id}';
const refreshes = ['service-accounts', 'users', 'name'];

function AccountDialog({ account, onClose }: { account?: Account; onClose: () => void }) {
  const held = account?.scopes ?? ['files:read', 'files:write'];
  const scopes = held.filter((scope) => scope !== ACT_FOR_USERS);
  const [isActing, setActing] = useState(scopes.length < held.length);
  const savedId = account?.acts_for_group_id;
  const savedName = useName(savedId);
  const saved = useMemo<Choice | null>(
    () => (savedId && savedName ? { type: 'group', id: savedId, name: savedName } : null),
    [savedId, savedName],
  );
  const [picked, setPicked] = useState<Choice | null>();
  const group = picked === undefined ? saved : picked;
  const levels = { ...credentialsText.levels, [scopes.join(' ')]: accessLabel(scopes) };
  const save = (form: FormData) => {
    const issuer = formOptional(form, 'issuer');
    const groupId = isActing ? requireChoice(group).id : null;
    const body = {
      name: formText(form, 'name'),
      scopes: `${formText(form, 'scopes')} ${isActing ? ACT_FOR_USERS : ''}`.trim().split(' '),
      // A cluster that is being upgraded refuses the field, so it is sent only if it changes.
      acts_for_group_id: groupId === (savedId ?? null) ? undefined : groupId,
      external_identity: issuer ? { issuer, subject: formText(form, 'subject').trim() } : null,
    };
    return account
      ? api.PATCH(PATH, {
          params: { path: { id: account.id } },
          body: changedFields(account, body),
        })
      : api.POST(LIST, { body });
  };
  return (
    <EditDialog
      title={account ? text.edit : text.add}
      submitLabel={account ? commonText.save : text.add}
      {...{ refreshes, onClose }}
      onSubmit={save}
    >
      <TextField name="name" label={formsText.name} defaultValue={account?.name} required />
      <Select
        name="scopes"
        label={credentialsText.access}
        defaultValue={scopes.join(' ')}
        options={optionsOf(levels)}
      />
      <Checkbox
        label={text.actForUsers}
        hint={text.actForUsersHint}
        checked={isActing}
        onChange={(event) => setActing(event.target.checked)}
      />
      {isActing && (
        <Picker label={formsText.group} only="group" value={group} onChange={setPicked} />
      )}
      <TextField
        name="issuer"
        label={text.issuer}
        hint={text.issuerHint}
        defaultValue={account?.external_identity?.issuer}
      />
      <TextField
        name="subject"
        label={text.subject}
        defaultValue={account?.external_identity?.subject}
      />
    </EditDialog>
  );
}

function KeysDialog({ account, onClose }: { account: Account; onClose: () => void }) {
  const dialogs = useDialogs();
  const { id, name, scopes } = account;
  const words = credentialsText.keys;
  const held = scopes.includes('tenant:admin') ? [...scopes, 'tenant:provision'] : scopes;
  const allowed = Object.entries(credentialsText.levels).filter(([level]) =>
    level.split(' ').every((scope) => held.includes(scope)),
  );
  const levels = { '': credentialsText.accountAccess, ...Object.fromEntries(allowed) };
  const add = () =>
    createCredential(dialogs, words, levels, (body) =>
      api.POST(`${PATH}/keys`, { params: { path: { id } }, body }),
    );
  return (
    <Dialog
      title={words.titleOf(name)}
      onClose={onClose}
      footer={
        <>
          <Button onClick={onClose}>{formsText.done}</Button>
          <AddButton label={words.add} onClick={add} />
        </>
      }
    >
      <CredentialTable
        owner={id}
        Badge={PausedBadge}
        words={words}
        fetchPage={(query) => api.GET(`${PATH}/keys`, { params: { path: { id }, query } })}
        rowsOf={(page) => page.keys}
        revoke={(key_id) =>
          api.DELETE(`${PATH}/keys/{key_id}`, { params: { path: { id, key_id } } })
        }
      />
      {dialogs.element}
    </Dialog>
  );
}

export function ServiceAccounts() {
  const dialogs = useDialogs();
  const edit = (account?: Account) =>
    dialogs.open((onClose) => <AccountDialog {...{ account, onClose }} />);
  const showKeys = (account: Account) =>
    dialogs.open((onClose) => <KeysDialog {...{ account, onClose }} />);
  const remove = ({ id, name }: Account) =>
    dialogs.confirm({
      title: adminText.deleteTitle(name),
      message: text.deleteWarning,
      submitLabel: formsText.delete,
      refreshes,
      onSubmit: () => api.DELETE(PATH, { params: { path: { id } } }),
    });
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={<AddButton label={text.add} onClick={() => edit()} />}
    >
      <PagedTable
        label={text.title}
        queryKey={['service-accounts']}
        fetchPage={(query) => api.GET(LIST, { params: { query } })}
        rowsOf={(page) => page.service_accounts}
        rowKey={(account) => account.id}
        empty={<EmptyState icon={Bot} title={text.none} hint={text.noneHint} />}
        columns={[
          {
            header: text.account,
            cell: (account) => <Identity type="user" name={account.name} detail={account.email} />,
          },
          {
            header: credentialsText.access,
            hideOnPhone: true,
            cell: ({ is_active, scopes }) =>
              is_active ? (
                accessLabel(scopes)
              ) : (
                <span className="badge badge-warning">{text.suspended}</span>
              ),
          },
          {
            header: credentialsText.keys.title,
            cell: (account) => (
              <button
                type="button"
                className="text-button nowrap"
                onClick={() => showKeys(account)}
              >
                {text.keyCount(account.key_count)}
              </button>
            ),
          },
          {
            header: credentialsText.lastUsed,
            hideOnPhone: true,
            cell: ({ last_used_at: at }) => (at ? <Time value={at} /> : formsText.never),
          },
          {
            ...actionsColumn,
            cell: (account) => (
              <RowMenu
                name={account.name}
                items={[
                  {
                    label: credentialsText.keys.title,
                    icon: KeyRound,
                    onSelect: () => showKeys(account),
                  },
                  { label: formsText.edit, icon: Pencil, onSelect: () => edit(account) },
                  {
                    label: formsText.delete,
                    icon: Trash2,
                    danger: true,
                    onSelect: () => remove(account),
                  },
                ]}
              />
            ),
          },
        ]}
      />
      {dialogs.element}
    </Page>
  );
}
