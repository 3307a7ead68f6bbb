import { useQuery } from '@tanstack/react-query';
import { Pencil, Power, ScanText, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { useLocation } from 'wouter';

import { api, fetchAll, type Schemas } from '../api/client';
import { Button } from '../components/Button';
import { Checkbox, formText, Select, TextArea, TextField } from '../components/Field';
import { Page } from '../components/Page';
import { EmptyState, Loaded } from '../components/States';
import { Table } from '../components/Table';
import { optionsOf } from '../forms/Fields';
import {
  actionsColumn,
  type Dialogs,
  EditDialog,
  RowMenu,
  runAction,
  useDialogs,
} from '../forms/Forms';
import { changedFields } from '../forms/values';
import { adminText, commonText, contentRulesText as text, formsText } from '../messages';
import { AddButton } from './parts';

type Rule = Schemas['ContentRule'];

const PATH = '/api/v1/enterprise/dlp/rules/{id}';
const SHOWN_CHARACTERS = 80;
const refreshes = ['content-rules'];

function RuleDialog({ rule, onClose }: { rule?: Rule; onClose: () => void }) {
  const [type, setType] = useState<Rule['rule_type']>(rule?.rule_type ?? 'keyword');
  const save = (form: FormData) => {
    const body = {
      name: formText(form, 'name'),
      rule_type: type,
      pattern: formText(form, 'pattern'),
      action: formText(form, 'action') as Rule['action'],
      case_sensitive: form.has('case_sensitive'),
      match_unreadable: form.has('match_unreadable'),
    };
    return rule
      ? api.PATCH(PATH, { params: { path: { id: rule.id } }, body: changedFields(rule, body) })
      : api.POST('/api/v1/enterprise/dlp/rules', { body });
  };
  const pattern = {
    name: 'pattern',
    label: text.pattern[type],
    hint: text.patternHints[type],
    defaultValue: rule?.pattern,
    spellCheck: false,
    required: true,
  };
  return (
    <EditDialog
      title={rule ? text.edit : text.add}
      submitLabel={rule ? commonText.save : text.add}
      {...{ refreshes, onClose }}
      onSubmit={save}
    >
      <TextField
        name="name"
        label={formsText.name}
        hint={text.nameHint}
        defaultValue={rule?.name}
        required
      />
      <Select
        label={text.type}
        options={optionsOf(text.types)}
        value={type}
        onChange={(event) => setType(event.target.value as Rule['rule_type'])}
      />
      {type === 'dictionary' ? <TextArea rows={6} {...pattern} /> : <TextField {...pattern} />}
      <Select
        name="action"
        label={text.action}
        options={optionsOf(text.actions)}
        defaultValue={rule?.action}
      />
      <Checkbox
        name="case_sensitive"
        label={text.caseSensitive}
        defaultChecked={rule?.case_sensitive}
      />
      <Checkbox
        name="match_unreadable"
        label={text.unreadable}
        hint={text.unreadableHint}
        defaultChecked={rule?.match_unreadable}
      />
    </EditDialog>
  );
}

function Actions({ rule, dialogs }: { rule: Rule; dialogs: Dialogs }) {
  const { id, name, enabled } = rule;
  const params = { path: { id } };
  const edit = () => dialogs.open((onClose) => <RuleDialog {...{ rule, onClose }} />);
  const toggle = () =>
    void runAction(refreshes, api.PATCH(PATH, { params, body: { enabled: !enabled } }));
  const remove = () =>
    dialogs.confirm({
      title: adminText.deleteTitle(name),
      message: text.deleteWarning,
      submitLabel: formsText.delete,
      refreshes,
      onSubmit: () => api.DELETE(PATH, { params }),
    });
  return (
    <RowMenu
      name={name}
      items={[
        { label: formsText.edit, icon: Pencil, onSelect: edit },
        { label: enabled ? text.turnOff : text.turnOn, icon: Power, onSelect: toggle },
        { label: formsText.delete, icon: Trash2, danger: true, onSelect: remove },
      ]}
    />
  );
}

function shorten(pattern: string): string {
  const line = pattern.trim().replace(/\s*\n\s*/g, ', ');
  return line.length > SHOWN_CHARACTERS ? `${line.slice(0, SHOWN_CHARACTERS)}…` : line;
}

function ActionBadge({ rule: { enabled, action } }: { rule: Rule }) {
  if (!enabled) return <span className="badge">{text.off}</span>;
  const tone = action === 'warn' ? 'warning' : 'danger';
  return <span className={`badge badge-${tone}`}>{text.actions[action]}</span>;
}

function RuleTable({ rules, dialogs }: { rules: Rule[]; dialogs: Dialogs }) {
  if (rules.length === 0) {
    return <EmptyState icon={ScanText} title={text.none} hint={text.noneHint} />;
  }
  return (
    <Table
      label={text.title}
      rows={rules}
      rowKey={(rule) => rule.id}
      columns={[
        {
          header: text.rule,
          cell: ({ name }) => <span className="identity-name wrap-anywhere">{name}</span>,
        },
        {
          header: text.type,
          hideOnPhone: true,
          cell: ({ pattern }) => <code className="wrap-anywhere">{shorten(pattern)}</code>,
        },
        { header: text.action, cell: (rule) => <ActionBadge rule={rule} /> },
        { ...actionsColumn, cell: (rule) => <Actions {...{ rule, dialogs }} /> },
      ]}
    />
  );
}

export function ContentRules() {
  const dialogs = useDialogs();
  const navigate = useLocation()[1];
  const list = useQuery({
    queryKey: refreshes,
    queryFn: () =>
      fetchAll(
        (query) => api.GET('/api/v1/enterprise/dlp/rules', { params: { query } }),
        (page) => page.rules,
      ),
  });
  const add = () => dialogs.open((onClose) => <RuleDialog onClose={onClose} />);
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={
        <>
          <Button onClick={() => navigate('/admin/audit?action=content_rule.matched')}>
            {text.showMatches}
          </Button>
          <AddButton label={text.add} onClick={add} />
        </>
      }
    >
      <Loaded query={list}>{(rules) => <RuleTable {...{ rules, dialogs }} />}</Loaded>
      {dialogs.element}
    </Page>
  );
}
