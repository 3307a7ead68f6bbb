import './rendition.css';

import { useQuery } from '@tanstack/react-query';
import { Fragment, lazy, useState } from 'react';

import { request, type Schemas } from '../api/client';
import { ApiError } from '../api/errors';
import { Loaded } from '../components/States';
import { Tabs } from '../components/Tabs';
import { kindOf } from '../files/kinds';
import { formatDateTime } from '../format';
import { previewText, viewerText } from '../messages';
import { NoPreview } from './NoPreview';
import { Photo } from './Photo';
import type { SearchHit } from './viewers';

const Pdf = lazy(() => import('./pdf/Pdf'));

/** Returns `A` to `Z`, then `AA` and so on. */
function columnName(index: number): string {
  const start = index < 26 ? '' : columnName(Math.floor(index / 26) - 1);
  return start + String.fromCharCode(65 + (index % 26));
}

function Cells({ row, length = row.length }: { row: string[]; length?: number }) {
  return Array.from({ length }, (_, at) => (
    <td key={at} className={/\p{L}/u.test(row[at] ?? '') ? undefined : 'numeric'}>
      {row[at]}
    </td>
  ));
}

function Grid({ rows }: { rows: string[][] }) {
  if (rows.length === 0) return <p className="muted">{previewText.emptySheet}</p>;
  const length = Math.max(...rows.map((row) => row.length));
  return (
    <div className="rendition-grid" role="region" aria-label={previewText.table} tabIndex={0}>
      <table translate="no">
        <thead>
          <tr>
            <td />
            {Array.from({ length }, (_, at) => (
              <th key={at} scope="col">
                {columnName(at)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, at) => (
            <tr key={at}>
              <th scope="row">{at + 1}</th>
              <Cells row={row} length={length} />
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Workbook({ sheets }: { sheets: Schemas['RenditionSheet'][] }) {
  const [selected, select] = useState('0');
  const grid = <Grid rows={sheets[Number(selected)]?.rows ?? []} />;
  if (sheets.length === 1) return grid;
  const tabs = sheets.map(({ name }, at) => ({ value: String(at), label: name }));
  return (
    <Tabs label={previewText.sheets} tabs={tabs} value={selected} onChange={select}>
      {grid}
    </Tabs>
  );
}

function MessageHeaders({ message }: { message: Schemas['RenditionMessage'] }) {
  const rows = [
    [previewText.from, message.from],
    [previewText.to, message.to],
    [previewText.cc, message.cc],
    [previewText.date, message.sent_at && formatDateTime(message.sent_at)],
    [previewText.attachments, message.attachments.join('\n')],
  ].filter(([, value]) => value);
  return (
    <>
      {message.subject && <h2>{message.subject}</h2>}
      <dl>
        {rows.map(([label, value]) => (
          <Fragment key={label}>
            <dt>{label}</dt>
            <dd>{value}</dd>
          </Fragment>
        ))}
      </dl>
    </>
  );
}

function Block({ block }: { block: Schemas['RenditionBlock'] }) {
  if (block.type === 'heading') return <h2>{block.text}</h2>;
  if (block.type === 'paragraph') return <p>{block.text}</p>;
  // A page break, or a block that only a later version can show.
  if (block.type !== 'table') return <hr />;
  return (
    <table>
      <tbody>
        {block.rows.map((row, at) => (
          <tr key={at}>
            <Cells row={row} />
          </tr>
        ))}
      </tbody>
    </table>
  );
}

interface RenditionProps {
  name: string;
  url: string;
  hit?: SearchHit;
}

const pagesUrlOf = (url: string) => url.replace('/content', '/rendition/pages');
const pageUrlOf = (url: string, page: number) =>
  `${pagesUrlOf(url)}${url.includes('?') ? '&' : '?'}page=${page}`;

function Content({ rendition, url, hit }: RenditionProps & { rendition: Schemas['Rendition'] }) {
  const { pages, sheets, message, blocks } = rendition;
  if (pages?.has_pdf) return <Pdf url={pagesUrlOf(url)} downloadUrl={url} hit={hit} />;
  if (pages)
    return Array.from({ length: pages.count }, (_, at) => (
      <img
        key={at}
        className="rendition-page"
        loading="lazy"
        width={pages.width}
        height={pages.height}
        alt={previewText.page(at + 1, pages.count)}
        src={pageUrlOf(url, at + 1)}
      />
    ));
  if (sheets.length > 0) return <Workbook sheets={sheets} />;
  return (
    <>
      <p className="small muted">{previewText.textOnly}</p>
      <div className="rendition-text">
        {message && <MessageHeaders message={message} />}
        {blocks.map((block, at) => (
          <Block key={at} block={block} />
        ))}
      </div>
    </>
  );
}

/** Shows what the server makes of the file version whose content is at `url`. */
export default function Rendition(props: RenditionProps) {
  const { name, url } = props;
  const [hasFailed, setFailed] = useState(false);
  const query = useQuery({
    queryKey: ['rendition', url],
    async queryFn({ signal }) {
      const response = await request(url.replace('/content', '/rendition'), { signal });
      return (await response.json()) as Schemas['Rendition'];
    },
    staleTime: Infinity,
    // Each opening needs a request, which the audit log records.
    gcTime: 0,
  });
  const missing = query.error instanceof ApiError && query.error.status === 404 && query.error;
  if (missing && 'missing_tool' in (missing.body?.error ?? {}))
    return <NoPreview url={url} hint={viewerText.missingTool} />;
  if (missing || hasFailed) return <NoPreview url={url} hint={previewText.unreadable} />;
  // A photo fits the window, unlike the pages of a scan.
  if (kindOf(name) === 'image' && query.data?.pages?.count === 1) {
    const onError = () => setFailed(true);
    return <Photo name={name} src={pageUrlOf(url, 1)} onError={onError} />;
  }
  return (
    <Loaded query={query}>
      {(rendition) => (
        <div className="rendition">
          {rendition.is_truncated && <p className="notice notice-warning">{previewText.partial}</p>}
          <Content rendition={rendition} {...props} />
        </div>
      )}
    </Loaded>
  );
}
