import { useQuery } from '@tanstack/react-query';
import { Download, FileArchive, LockOpen, Pencil, Plus, Scale, Trash2, X } from 'lucide-react';

import { BASE } from '../api/base';
import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { Button, IconButton } from '../components/Button';
import { formText, TextField } from '../components/Field';
import { Page } from '../components/Page';
import { EmptyState, Loaded } from '../components/States';
import { Table } from '../components/Table';
import { download } from '../files/download';
import { formatBytes, formatDate, formatDateTime } from '../format';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  RowMenu,
  runAction,
  Section,
  useDialogs,
} from '../forms/Forms';
import { PagedTable } from '../forms/PagedTable';
import { changedFields, formOptional } from '../forms/values';
import {
  adminText,
  commonText,
  effectsText,
  formsText,
  holdsText as text,
  scopeText,
} from '../messages';
import { AddButton } from './parts';
import { scopeName, useScope } from './Scope';

type Hold = Schemas['LegalHold'];
type Item = Schemas['LegalHoldItem'];
type Export = Schemas['EdiscoveryExport'];

const HOLDS = '/api/v1/enterprise/legal-holds';
const EXPORTS = '/api/v1/enterprise/ediscovery/exports';
const refreshes = ['legal-holds'];

function ScopeDialog({ hold, onClose }: { hold: Hold; onClose: () => void }) {
  const scope = useScope('user');
  const save = async (form: FormData) => {
    const body = {
      scope_type: scope.type,
      scope_id: await scope.resolve(form),
      include_pattern: formOptional(form, 'include_pattern'),
      exclude_pattern: formOptional(form, 'exclude_pattern'),
    };
    await api.POST(`${HOLDS}/{id}/items`, { params: { path: { id: hold.id } }, body });
  };
  return (
    <EditDialog
      title={text.addScope}
      submitLabel={text.addScope}
      {...{ refreshes, onClose }}
      onSubmit={save}
    >
      {scope.fields}
      <TextField name="include_pattern" label={text.include} hint={text.patternHint} />
      <TextField name="exclude_pattern" label={text.exclude} />
    </EditDialog>
  );
}

function HoldDialog(props: { hold?: Hold; dialogs: Dialogs; onClose: () => void }) {
  const { hold, dialogs, onClose } = props;
  const save = async (form: FormData) => {
    const body = { name: formText(form, 'name'), description: formText(form, 'description') };
    if (hold) {
      await api.PATCH(`${HOLDS}/{id}`, {
        params: { path: { id: hold.id } },
        body: changedFields(hold, body),
      });
    } else {
      const created = await unwrap(api.POST(HOLDS, { body }));
      dialogs.open((close) => <ScopeDialog hold={created} onClose={close} />);
    }
  };
  return (
    <EditDialog
      title={hold ? text.edit : text.add}
      submitLabel={hold ? commonText.save : text.add}
      {...{ refreshes, onClose }}
      onSubmit={save}
    >
      <TextField name="name" label={formsText.name} defaultValue={hold?.name} required />
      <TextField
        name="description"
        label={formsText.description}
        defaultValue={hold?.description}
      />
    </EditDialog>
  );
}

const nameOf = (item: Item) => scopeName(item.scope_type, item.scope_id, item.scope_name);

function Scopes({ hold, dialogs }: { hold: Hold; dialogs: Dialogs }) {
  const { id } = hold;
  const remove = (item: Item) =>
    dialogs.confirm({
      title: text.removeTitle(nameOf(item)),
      message: text.releaseWarning,
      submitLabel: formsText.remove,
      refreshes,
      onSubmit: () =>
        api.DELETE(`${HOLDS}/{id}/items/{item_id}`, { params: { path: { id, item_id: item.id } } }),
    });
  return (
    <PagedTable
      label={text.scopesOf(hold.name)}
      queryKey={['legal-holds', id]}
      fetchPage={(query) => api.GET(`${HOLDS}/{id}/items`, { params: { path: { id }, query } })}
      rowsOf={(page) => page.items}
      rowKey={(item) => item.id}
      empty={<p className="notice notice-warning">{text.noScopes}</p>}
      columns={[
        {
          header: scopeText.type,
          cell: (item) => (
            <div className="row wrap">
              <span className="wrap-anywhere">{nameOf(item)}</span>
              {item.scope_id && <span className="badge">{scopeText.types[item.scope_type]}</span>}
            </div>
          ),
        },
        {
          header: text.names,
          cell: ({ include_pattern: only, exclude_pattern: except }) => (
            <span className="wrap-anywhere">
              {(only ?? text.allNames) + (except ? text.except(except) : '')}
            </span>
          ),
        },
        {
          ...actionsColumn,
          cell: (item) =>
            hold.is_active && (
              <IconButton
                icon={X}
                label={scopeText.remove(nameOf(item))}
                onClick={() => remove(item)}
              />
            ),
        },
      ]}
    />
  );
}

function ExportActions({ row, isActive }: { row: Export; isActive: boolean }) {
  const { id, parts } = row;
  const dialogs = useDialogs();
  const numbers = Array.from({ length: isActive ? parts : 0 }, (_, index) => index + 1);
  const remove = () =>
    dialogs.confirm({
      title: text.deleteExport,
      message: effectsText.exportLost(formatDateTime(row.created_at)),
      submitLabel: formsText.delete,
      refreshes,
      onSubmit: () => api.DELETE(`${EXPORTS}/{id}`, { params: { path: { id } } }),
    });
  return (
    <div className="row wrap">
      {numbers.map((part) => (
        <Button
          key={part}
          icon={Download}
          onClick={() => download(`${BASE}${EXPORTS}/${id}/content?part=${part}`)}
        >
          {text.download(part, parts)}
        </Button>
      ))}
      <IconButton icon={Trash2} label={text.deleteExport} onClick={remove} />
      {dialogs.element}
    </div>
  );
}

function Exports({ hold, rows }: { hold: Hold; rows: Export[] }) {
  return (
    <Table
      label={text.exportsOf(hold.name)}
      rows={rows}
      rowKey={(row) => row.id}
      columns={[
        { header: text.exported, cell: (row) => formatDateTime(row.created_at) },
        {
          header: text.contents,
          hideOnPhone: true,
          cell: (row) =>
            text.summary(row.file_count, row.version_count, formatBytes(row.total_bytes)),
        },
        { ...actionsColumn, cell: (row) => <ExportActions row={row} isActive={hold.is_active} /> },
      ]}
    />
  );
}

function HoldActions({ hold, dialogs }: { hold: Hold; dialogs: Dialogs }) {
  const { id, name, is_active: isActive } = hold;
  const params = { path: { id } };
  const edit = () => dialogs.open((onClose) => <HoldDialog {...{ hold, dialogs, onClose }} />);
  const addScope = () => dialogs.open((onClose) => <ScopeDialog {...{ hold, onClose }} />);
  const createExport = () =>
    void runAction(refreshes, api.POST(EXPORTS, { body: { hold_id: id } }));
  const release = () =>
    dialogs.confirm({
      title: text.releaseTitle(name),
      message: text.releaseWarning,
      submitLabel: text.release,
      refreshes,
      onSubmit: () => api.POST(`${HOLDS}/{id}/release`, { params }),
    });
  const remove = () =>
    dialogs.confirm({
      title: adminText.deleteTitle(name),
      message: text.deleteWarning,
      submitLabel: formsText.delete,
      refreshes,
      onSubmit: () => api.DELETE(`${HOLDS}/{id}`, { params }),
    });
  const isInForce = isActive && hold.item_count > 0;
  return (
    <div className="row">
      {isActive && (
        <Button icon={Plus} onClick={addScope}>
          {text.addScope}
        </Button>
      )}
      <RowMenu
        name={name}
        items={[
          isInForce && { label: text.export, icon: FileArchive, onSelect: createExport },
          { label: formsText.edit, icon: Pencil, onSelect: edit },
          isInForce
            ? { label: text.release, icon: LockOpen, danger: true, onSelect: release }
            : { label: formsText.delete, icon: Trash2, danger: true, onSelect: remove },
        ]}
      />
    </div>
  );
}

function describe({ description, created_at, released_at }: Hold): string {
  const status = released_at
    ? text.released(formatDate(released_at))
    : text.active(formatDate(created_at));
  return description ? `${status} · ${description}` : status;
}

async function fetchHolds() {
  const [holds, exports] = await Promise.all([
    fetchAll(
      (query) => api.GET(HOLDS, { params: { query } }),
      (page) => page.holds,
    ),
    fetchAll(
      (query) => api.GET(EXPORTS, { params: { query } }),
      (page) => page.exports,
    ),
  ]);
  holds.sort((one, other) => Number(other.is_active) - Number(one.is_active));
  return holds.map((hold) => ({ hold, rows: exports.filter((row) => row.hold_id === hold.id) }));
}

export function LegalHolds() {
  const dialogs = useDialogs();
  const list = useQuery({ queryKey: refreshes, queryFn: fetchHolds });
  const add = () => dialogs.open((onClose) => <HoldDialog {...{ dialogs, onClose }} />);
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={<AddButton label={text.add} onClick={add} />}
    >
      <Loaded query={list}>
        {(holds) =>
          holds.length === 0 ? (
            <EmptyState icon={Scale} title={text.none} hint={text.noneHint} />
          ) : (
            holds.map(({ hold, rows }) => (
              <Section
                key={hold.id}
                card
                title={hold.name}
                description={describe(hold)}
                actions={<HoldActions {...{ hold, dialogs }} />}
              >
                <Scopes {...{ hold, dialogs }} />
                {rows.length > 0 && <Exports {...{ hold, rows }} />}
              </Section>
            ))
          )
        }
      </Loaded>
      {dialogs.element}
    </Page>
  );
}
