// Lists and dialogs for app passwords and API keys.

import { KeyRound, Plus, Trash2 } from 'lucide-react';
import type { ComponentType, ReactNode } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { Button, IconButton } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { formText, Select, TextField } from '../components/Field';
import { EmptyState } from '../components/States';
import { Time } from '../components/Time';
import { formatDateTime } from '../format';
import { CopyField, optionsOf } from '../forms/Fields';
import { actionsColumn, type Dialogs, EditDialog, Section, useDialogs } from '../forms/Forms';
import { PagedTable } from '../forms/PagedTable';
import { formDeadline } from '../forms/values';
import { credentialsText as text, devicesText, formsText } from '../messages';
import { browserName } from './browserName';
import { FolderField, formFolder } from './FolderField';

type Credential = Schemas['Credential'];
/** Shows what only an administrator can know about a credential. */
type Badge = ComponentType<{ id: string }>;
type Range = { limit: number; offset: number };

export const ACT_FOR_USERS = 'users:act';

const refreshes = ['credentials', 'service-accounts'];

/** Describes scopes in words where they match a level that the forms offer. */
export function accessLabel(scopes: string[]): string {
  const levels: Record<string, string> = text.levels;
  const own = scopes.filter((scope) => scope !== ACT_FOR_USERS);
  const label = levels[own.join(' ')] ?? own.join(', ');
  return own.length < scopes.length ? text.actingForUsers(label) : label;
}

function FolderLimit({ limit }: Pick<Credential, 'limit'>): ReactNode {
  if (!limit?.resource_id) return null;
  return (
    <div className="small muted wrap-anywhere">
      {limit.name ? text.folder.only(limit.name) : text.folder.gone}
    </div>
  );
}

function Expiry({ at }: { at: string | null | undefined }) {
  if (!at) return formsText.never;
  if (new Date(at) > new Date()) return formatDateTime(at);
  return <span className="badge badge-warning">{text.expired}</span>;
}

interface CredentialTableProps<Page> {
  owner: string;
  words: { title: string; none: string };
  fetchPage: (range: Range) => Promise<{ data?: Page }>;
  rowsOf: (page: Page) => Credential[];
  revoke: (id: string) => Promise<unknown>;
  revokeNote?: string;
  Badge?: Badge;
}

export function CredentialTable<Page extends { total: number }>(props: CredentialTableProps<Page>) {
  const { owner, words, fetchPage, rowsOf, revoke, revokeNote, Badge } = props;
  const dialogs = useDialogs();
  const confirm = ({ id, name }: Credential) =>
    dialogs.confirm({
      title: text.revokeTitle(browserName(name)),
      message: revokeNote ? `${text.revokeWarning} ${revokeNote}` : text.revokeWarning,
      submitLabel: text.revoke,
      refreshes,
      onSubmit: () => revoke(id),
    });
  return (
    <>
      <PagedTable
        label={words.title}
        queryKey={['credentials', owner]}
        fetchPage={fetchPage}
        rowsOf={rowsOf}
        rowKey={(credential) => credential.id}
        empty={<EmptyState icon={KeyRound} title={words.none} />}
        columns={[
          {
            header: formsText.name,
            cell: ({ id, name, scopes, limit }) => (
              <>
                <div className="wrap-anywhere">{browserName(name)}</div>
                <div className="small muted">{accessLabel(scopes)}</div>
                <FolderLimit limit={limit} />
                {Badge && <Badge id={id} />}
              </>
            ),
          },
          {
            header: text.lastUsed,
            cell: ({ last_used_at: at }) => (at ? <Time value={at} /> : formsText.never),
          },
          {
            header: text.expires,
            hideOnPhone: true,
            cell: (credential) => <Expiry at={credential.expires_at} />,
          },
          {
            ...actionsColumn,
            cell: (credential) => (
              <IconButton
                icon={Trash2}
                label={text.revokeName(browserName(credential.name))}
                onClick={() => confirm(credential)}
              />
            ),
          },
        ]}
      />
      {dialogs.element}
    </>
  );
}

/** Asks for a name, access and expiry, creates the credential, and shows its secret once. */
export function createCredential(
  dialogs: Dialogs,
  words: { add: string; secret: string },
  levels: Record<string, string>,
  create: (body: Schemas['CreateCredential']) => Promise<{ data?: Schemas['CreatedCredential'] }>,
  extraFields?: ReactNode,
): void {
  const submit = async (form: FormData) => {
    const scopes = formText(form, 'scopes');
    const created = await unwrap(
      create({
        name: formText(form, 'name'),
        scopes: scopes ? scopes.split(' ') : undefined,
        expires_at: formDeadline(form, 'expires_at') ?? undefined,
        resource_id: formFolder(form),
      }),
    );
    dialogs.open((onClose) => (
      <Dialog
        title={created.name}
        onClose={onClose}
        footer={<Button onClick={onClose}>{formsText.done}</Button>}
      >
        <div className="stack">
          <CopyField label={text.username} value={created.username} />
          <CopyField label={words.secret} value={created.secret} hint={text.shownOnce} />
        </div>
      </Dialog>
    ));
  };
  dialogs.open((onClose) => (
    <EditDialog
      title={words.add}
      submitLabel={words.add}
      {...{ refreshes, onClose }}
      onSubmit={submit}
    >
      <TextField name="name" label={formsText.name} required />
      <Select name="scopes" label={text.access} options={optionsOf(levels)} />
      <TextField type="date" name="expires_at" label={text.expires} hint={text.expiresHint} />
      {extraFields}
    </EditDialog>
  ));
}

export function AppPasswords() {
  const dialogs = useDialogs();
  const words = text.appPasswords;
  const path = '/api/v1/users/me/app-passwords';
  const levels = {
    'files:read files:write': text.levels['files:read files:write'],
    'files:read': text.levels['files:read'],
  };
  const add = () =>
    createCredential(dialogs, words, levels, (body) => api.POST(path, { body }), <FolderField />);
  return (
    <Section
      card
      title={words.title}
      description={words.description}
      actions={
        <Button icon={Plus} onClick={add}>
          {words.add}
        </Button>
      }
    >
      <CredentialTable
        owner="me"
        revokeNote={devicesText.wipeFirst}
        words={words}
        fetchPage={(query) => api.GET(path, { params: { query } })}
        rowsOf={(page) => page.app_passwords}
        revoke={(id) => api.DELETE(`${path}/{id}`, { params: { path: { id } } })}
      />
      {dialogs.element}
    </Section>
  );
}

/** Lets an administrator see and revoke a user's app passwords. */
export function UserAppPasswords(props: {
  id: string;
  name: string;
  Badge: Badge;
  onClose: () => void;
}) {
  const { id, name, Badge, onClose } = props;
  const path = '/api/v1/admin/users/{id}/app-passwords';
  return (
    <Dialog
      title={text.appPasswords.titleOf(name)}
      onClose={onClose}
      footer={<Button onClick={onClose}>{formsText.done}</Button>}
    >
      <CredentialTable
        owner={id}
        Badge={Badge}
        words={text.appPasswords}
        revokeNote={devicesText.wipeFirst}
        fetchPage={(query) => api.GET(path, { params: { path: { id }, query } })}
        rowsOf={(page) => page.app_passwords}
        revoke={(password_id) =>
          api.DELETE(`${path}/{password_id}`, { params: { path: { id, password_id } } })
        }
      />
    </Dialog>
  );
}
