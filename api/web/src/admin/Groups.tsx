import { Pencil, Trash2, UserPlus, Users, X } from 'lucide-react';

import { api, type Schemas } from '../api/client';
import { Button, IconButton } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { formText, TextField } from '../components/Field';
import { Page } from '../components/Page';
import { EmptyState } from '../components/States';
import { Time } from '../components/Time';
import { toast } from '../components/Toast';
import { actionsColumn, EditDialog, RowMenu, runAction, useDialogs } from '../forms/Forms';
import { Identity } from '../forms/Identity';
import { PagedTable } from '../forms/PagedTable';
import { MultiPicker } from '../forms/Picker';
import { changedFields, formOptional } from '../forms/values';
import { adminText, commonText, formsText } from '../messages';
import { DeleteGroupDialog } from './deletions';
import { AddButton } from './parts';

type Group = Schemas['Group'];
type Member = Schemas['GroupMember'];

const text = adminText.groups;
const PATH = '/api/v1/admin/groups/{id}';
const refreshes = ['groups', 'me', 'shares', 'name', 'quota'];

function GroupDialog({ group, onClose }: { group?: Group; onClose: () => void }) {
  const save = (form: FormData) => {
    const body = { name: formText(form, 'name'), description: formOptional(form, 'description') };
    return group
      ? api.PATCH(PATH, { params: { path: { id: group.id } }, body: changedFields(group, body) })
      : api.POST('/api/v1/admin/groups', { body });
  };
  return (
    <EditDialog
      title={group ? text.edit : text.add}
      submitLabel={group ? commonText.save : text.add}
      {...{ refreshes, onClose }}
      onSubmit={save}
    >
      <TextField name="name" label={formsText.name} defaultValue={group?.name} required />
      <TextField
        name="description"
        label={formsText.description}
        defaultValue={group?.description ?? ''}
      />
    </EditDialog>
  );
}

function MembersDialog({ group: { id, name }, onClose }: { group: Group; onClose: () => void }) {
  const nameOf = (member: Member) => member.display_name ?? member.email ?? '';
  const add = (user_id: string) =>
    runAction(
      refreshes,
      api.POST(`${PATH}/members`, { params: { path: { id } }, body: { user_id } }),
    );
  const remove = (member: Member) => {
    const params = { path: { id, user_id: member.user_id } };
    const action = { label: commonText.undo, onSelect: () => void add(member.user_id) };
    void runAction(refreshes, api.DELETE(`${PATH}/members/{user_id}`, { params }), () =>
      toast(text.removed(nameOf(member)), { action }),
    );
  };
  return (
    <Dialog
      title={text.membersOf(name)}
      onClose={onClose}
      footer={<Button onClick={onClose}>{formsText.done}</Button>}
    >
      <div className="stack">
        <MultiPicker label={text.addMember} only="user" onPick={(user) => void add(user.id)} />
        <PagedTable
          label={text.members}
          queryKey={['groups', id]}
          fetchPage={(query) => api.GET(`${PATH}/members`, { params: { path: { id }, query } })}
          rowsOf={(page) => page.members}
          rowKey={(member) => member.user_id}
          empty={<EmptyState icon={UserPlus} title={text.noMembers} hint={text.noMembersHint} />}
          columns={[
            {
              header: text.members,
              cell: (member) => (
                <Identity type="user" name={nameOf(member)} detail={member.email} />
              ),
            },
            {
              ...actionsColumn,
              cell: (member) => (
                <IconButton
                  icon={X}
                  label={text.removeMember(nameOf(member))}
                  onClick={() => remove(member)}
                />
              ),
            },
          ]}
        />
      </div>
    </Dialog>
  );
}

export function Groups() {
  const dialogs = useDialogs();
  const edit = (group?: Group) =>
    dialogs.open((onClose) => <GroupDialog {...{ group, onClose }} />);
  const showMembers = (group: Group) =>
    dialogs.open((onClose) => <MembersDialog {...{ group, onClose }} />);
  const remove = (group: Group) =>
    dialogs.open((onClose) => (
      <DeleteGroupDialog
        {...{ group, refreshes, onClose }}
        onSubmit={() => api.DELETE(PATH, { params: { path: { id: group.id } } })}
      />
    ));
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={<AddButton label={text.add} onClick={() => edit()} />}
    >
      <PagedTable
        label={text.title}
        queryKey={['groups']}
        fetchPage={(query) => api.GET('/api/v1/admin/groups', { params: { query } })}
        rowsOf={(page) => page.groups}
        rowKey={(group) => group.id}
        empty={<EmptyState icon={Users} title={text.empty} hint={text.emptyHint} />}
        columns={[
          {
            header: formsText.group,
            cell: (group) => <Identity type="group" name={group.name} detail={group.description} />,
          },
          {
            header: text.members,
            cell: (group) => (
              <button
                type="button"
                className="text-button nowrap"
                onClick={() => showMembers(group)}
              >
                {text.memberCount(group.member_count)}
              </button>
            ),
          },
          {
            header: adminText.created,
            hideOnPhone: true,
            cell: (group) => <Time value={group.created_at} />,
          },
          {
            ...actionsColumn,
            cell: (group) => (
              <RowMenu
                name={group.name}
                items={[
                  { label: text.members, icon: Users, onSelect: () => showMembers(group) },
                  { label: formsText.edit, icon: Pencil, onSelect: () => edit(group) },
                  {
                    label: formsText.delete,
                    icon: Trash2,
                    danger: true,
                    onSelect: () => remove(group),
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
