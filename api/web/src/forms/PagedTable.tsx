import './forms.css';

import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { type ReactNode, useState } from 'react';
import { useSearchParams } from 'wouter';

import { unwrap } from '../api/client';
import { Pager } from '../components/Pager';
import { Loaded } from '../components/States';
import { type Column, Table } from '../components/Table';

const PAGE_SIZE = 50;

interface PagedTableProps<Page, Row> {
  label: string;
  /** Includes the filters: when they change, the table returns to the first page. */
  queryKey: unknown[];
  fetchPage: (range: { limit: number; offset: number }) => Promise<{ data?: Page }>;
  rowsOf: (page: Page) => Row[];
  rowKey: (row: Row) => string | number;
  columns: Column<Row>[];
  empty: ReactNode;
  refetchInterval?: number;
  /** The list cannot change, so it is not read again. */
  isFixed?: boolean;
}

/** A table over a list that takes `limit` and `offset`. */
export function PagedTable<Page extends { total: number }, Row>(props: PagedTableProps<Page, Row>) {
  const { label, queryKey, fetchPage, rowsOf, rowKey, columns, empty, refetchInterval } = props;
  const filters = JSON.stringify(queryKey);
  const [position, setPosition] = useState({ filters, offset: 0 });
  const offset = position.filters === filters ? position.offset : 0;
  const goTo = (next: number) => setPosition({ filters, offset: Math.max(0, next) });
  const query = useQuery({
    queryKey: [...queryKey, offset],
    queryFn: () => unwrap(fetchPage({ limit: PAGE_SIZE, offset })),
    placeholderData: keepPreviousData,
    staleTime: props.isFixed ? Infinity : 0,
    refetchInterval,
  });
  // The last row of the last page was deleted.
  if (query.data && offset > 0 && offset >= query.data.total) goTo(offset - PAGE_SIZE);
  return (
    <Loaded query={query}>
      {(page) => {
        if (page.total === 0) return empty;
        return (
          <div aria-busy={query.isPlaceholderData}>
            <Table label={label} columns={columns} rows={rowsOf(page)} rowKey={rowKey} />
            <Pager offset={offset} size={PAGE_SIZE} total={page.total} onChange={goTo} />
          </div>
        );
      }}
    </Loaded>
  );
}

/** A filter that lives in the URL, so that reloading and sharing keep it. */
export function useFilter<T extends string = string>(name: string) {
  const [params, setParams] = useSearchParams();
  const set = (value: string) => {
    const next = new URLSearchParams(location.search);
    if (value) next.set(name, value);
    else next.delete(name);
    setParams(next, { replace: true });
  };
  const text = params.get(name) ?? '';
  const onChange = (event: { target: { value: string } }) => set(event.target.value);
  return { value: (text || undefined) as T | undefined, set, field: { value: text, onChange } };
}
