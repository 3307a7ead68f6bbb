import { useMutation } from '@tanstack/react-query';
import { Download, FileUp } from 'lucide-react';
import { useState } from 'react';

import { BASE } from '../api/base';
import { request, type Schemas } from '../api/client';
import { errorMessage } from '../api/errors';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Select, TextField } from '../components/Field';
import { Table } from '../components/Table';
import { formatNumber } from '../format';
import { type Dialogs, Facts, refresh } from '../forms/Forms';
import { adminText, commonText, formsText, userImportText as text, waitingText } from '../messages';
import { useAccountLinks } from './AccountLinks';
import { useCanMail } from './Welcome';

type Report = Schemas['UserImportReport'];
type Row = Schemas['ImportedRow'];

/** The table shows problems first. The download has every row. */
const ROWS_SHOWN = 100;
const RANKS: Partial<Record<Row['result'], number>> = { failed: 0, skipped: 1, unchanged: 3 };
const rankOf = (row: Row) => (row.makes_administrator ? 1 : (RANKS[row.result] ?? 2));

/** The usual encodings of spreadsheets, each with some of its letters. */
const ENCODINGS = Object.entries({
  'windows-1252': 'é ñ ü å',
  'windows-1250': 'č ł ő ř',
  'windows-1251': 'б д ж я',
  'windows-1253': 'α β γ δ',
  'windows-1254': 'ç ğ ı ş',
  'windows-1255': 'א ב ג ד',
  'windows-1256': 'ا ب ت ث',
  'windows-1257': 'ā ė ļ ų',
  'windows-1258': 'ă đ ơ ư',
  'windows-874': 'ก ข ค ง',
  macintosh: 'é ñ ü å',
  shift_jis: '日本語',
  gbk: '简体',
  big5: '繁體',
  'euc-kr': '한국어',
}).map(([value, letters]) => ({ value, label: `${value} (${letters})` }));

async function send(
  file: File,
  { welcome, encoding }: { welcome: string; encoding: string },
  isDryRun: boolean,
): Promise<Report> {
  const query = new URLSearchParams({
    dry_run: String(isDryRun),
    ...(welcome && { welcome }),
    ...(encoding && { encoding }),
  });
  const init = { method: 'POST', body: file, headers: { 'Content-Type': 'text/csv' } };
  const response = await request(`${BASE}/api/v1/admin/user-imports?${query.toString()}`, init);
  return (await response.json()) as Report;
}

/** Spreadsheets would run a value that starts like a formula. */
function csvCell(value: string | number | null | undefined): string {
  const safe = String(value ?? '').replace(/^[=+\-@\t\r]/, "'$&");
  return `"${safe.replaceAll('"', '""')}"`;
}

function downloadReport({ rows }: Report): void {
  const lines = [
    ['line', 'result', 'email', 'name', 'groups', 'welcome', 'url', 'message'],
    ...rows.map(({ line, result, email, name, groups, welcome, url, message }) => [
      ...[line, result, email, name],
      ...[groups.join(';'), welcome, url, message],
    ]),
  ];
  const content = lines.map((cells) => `${cells.map(csvCell).join(',')}\r\n`);
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(['\ufeff', ...content], { type: 'text/csv' }));
  link.download = 'user-import.csv';
  link.click();
  URL.revokeObjectURL(link.href);
}

function detailsOf(row: Row): string {
  const details = [
    row.message,
    row.makes_administrator && adminText.users.roles.tenant_admin,
    row.groups.length > 0 && text.groups(row.groups.join(', ')),
    row.welcome && text.welcomes[row.welcome],
  ];
  return details.filter(Boolean).join(' · ');
}

function Results({ report }: { report: Report }) {
  const rows = [...report.rows].sort((one, other) => rankOf(one) - rankOf(other));
  const counted = ['created', 'updated', 'unchanged', 'skipped', 'failed'] as const;
  const hasLinks = rows.some((row) => row.url);
  return (
    <>
      <p className={`notice ${report.failed > 0 ? 'notice-warning' : ''}`} role="status">
        {report.dry_run ? text.checked : text.imported} {report.failed > 0 && text.someFailed}
      </p>
      {report.assumed_encoding && (
        <p className="notice notice-warning">{text.assumedEncoding(report.assumed_encoding)}</p>
      )}
      {hasLinks && <p className="notice notice-accent">{text.saveLinks}</p>}
      {report.deferred > 0 && (
        <p className="notice notice-warning">{text.deferred(formatNumber(report.deferred))}</p>
      )}
      <Facts facts={counted.map((key) => [text.results[key], formatNumber(report[key])])} />
      {report.groups_created.length > 0 && (
        <p>{text.newGroups(report.groups_created.join(', '))}</p>
      )}
      {report.ignored_columns.length > 0 && (
        <p className="small muted">{text.ignored(report.ignored_columns.join(', '))}</p>
      )}
      <Table
        label={text.rows}
        rows={rows.slice(0, ROWS_SHOWN)}
        rowKey={(row) => row.line}
        columns={[
          { header: text.line, cell: (row) => row.line },
          {
            header: adminText.users.user,
            cell: (row) => (
              <>
                <div>{row.name}</div>
                <div className="small muted">{row.email}</div>
              </>
            ),
          },
          {
            header: text.result,
            cell: (row) => (
              <>
                <div className={row.result === 'failed' ? 'danger' : undefined}>
                  {text.results[row.result]}
                </div>
                <div className="small muted">{detailsOf(row)}</div>
              </>
            ),
          },
        ]}
      />
      {rows.length > ROWS_SHOWN && (
        <p className="small muted">{text.more(formatNumber(rows.length - ROWS_SHOWN))}</p>
      )}
    </>
  );
}

function ImportDialog({ hasPasswords, onClose }: { hasPasswords: boolean; onClose: () => void }) {
  const [file, setFile] = useState<File>();
  const [chosenWelcome, setWelcome] = useState<string>();
  // Undefined until the user has chosen one for this file.
  const [encoding, setEncoding] = useState<string>();
  const canMail = useCanMail();
  const hasProvider = useAccountLinks() !== undefined;
  // Without single sign-on, a link is the only way in.
  const needsLinks = hasPasswords && !hasProvider;
  const welcome = chosenWelcome ?? (needsLinks ? (canMail ? 'mail' : 'link') : '');
  const run = useMutation({
    mutationFn: (input: { file: File; isDryRun: boolean }) =>
      send(input.file, { welcome, encoding: encoding ?? '' }, input.isDryRun),
    // A failed import may have completed some of its rows.
    onSettled: (_, __, { isDryRun }) => void (isDryRun || refresh(['users', 'groups'])),
  });
  const report = run.data;
  const isDone = report?.dry_run === false;
  const options = [
    { value: '', label: text.noWelcome },
    ...(canMail ? [{ value: 'mail', label: text.byMail }] : []),
    { value: 'link', label: text.byLink },
  ];
  const footer = (
    <>
      {report && (
        <Button icon={Download} onClick={() => downloadReport(report)}>
          {text.download}
        </Button>
      )}
      <Button onClick={onClose}>{isDone ? formsText.done : commonText.cancel}</Button>
      {!isDone && (
        <Button
          variant="primary"
          busy={run.isPending}
          disabled={!file || canMail === undefined}
          onClick={() => file && !run.isPending && run.mutate({ file, isDryRun: !report })}
        >
          {report ? text.submit : text.check}
        </Button>
      )}
    </>
  );
  return (
    <Dialog title={text.title} size="wide" footer={footer} onClose={onClose}>
      <div className="stack">
        {!isDone && (
          <TextField
            type="file"
            accept=".csv,.tsv,.txt,.xlsx"
            label={text.file}
            hint={text.fileHint}
            disabled={run.isPending}
            // Choosing the same file again, after correcting it, must count as a change.
            onClick={(event) => {
              event.currentTarget.value = '';
              setFile(undefined);
              run.reset();
            }}
            onChange={(event) => {
              setFile(event.target.files?.[0]);
              setEncoding(undefined);
              run.reset();
            }}
          />
        )}
        {!isDone && (encoding ?? report?.assumed_encoding) !== undefined && (
          <Select
            label={text.encoding}
            options={[{ value: '', label: text.guessEncoding }, ...ENCODINGS]}
            value={encoding ?? ''}
            disabled={run.isPending}
            onChange={(event) => {
              setEncoding(event.target.value);
              run.reset();
            }}
          />
        )}
        {!isDone && hasPasswords && (
          <Select
            label={text.welcome}
            hint={needsLinks && !welcome ? waitingText.later : undefined}
            options={options}
            value={welcome}
            disabled={run.isPending}
            onChange={(event) => {
              setWelcome(event.target.value);
              run.reset();
            }}
          />
        )}
        {run.isError && (
          <p className="notice notice-danger" role="alert">
            {errorMessage(run.error)}
          </p>
        )}
        {report && <Results report={report} />}
      </div>
    </Dialog>
  );
}

export function ImportButton(props: { dialogs: Dialogs; hasPasswords: boolean }) {
  const { dialogs, hasPasswords } = props;
  const open = () => dialogs.open((onClose) => <ImportDialog {...{ hasPasswords, onClose }} />);
  return (
    <Button icon={FileUp} onClick={open}>
      {text.title}
    </Button>
  );
}
