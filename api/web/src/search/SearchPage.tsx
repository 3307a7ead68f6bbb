import './search.css';

import { useQuery } from '@tanstack/react-query';
import { Search, SearchX, X } from 'lucide-react';
import { useEffect } from 'react';
import { useSearchParams } from 'wouter';

import { api, unwrap } from '../api/client';
import { invalidate, useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Select } from '../components/Field';
import { Page } from '../components/Page';
import { usePhone } from '../components/phone';
import { EmptyState, Loading } from '../components/States';
import { Browser } from '../files/Browser';
import { type ItemColumn, locationColumn, modifiedColumn, sizeColumn } from '../files/columns';
import { RESULTS, useMyShares } from '../files/queries';
import { type SharedItem, useSharedFolders, useSharedItems } from '../files/sharedItems';
import { useItemSource } from '../files/source';
import { detailsText, filesText, searchText, shellText } from '../messages';
import { PREVIEW_PARAMS } from '../preview/viewers';
import { useSetParams } from '../shell/params';
import { SHARED } from './filters';
import { markWords, parseHighlight, type Span, startNearMatch } from './highlight';
import { fetchResults, type Hit, type ResultItem, RESULTS_PAGE } from './results';

/** The parameters that change the view of the results, and not the search. */
const VIEW_PARAMS = [...PREVIEW_PARAMS, 'panel', 'select'];
/** How many characters of an excerpt may stand before its first match. */
const LEAD_MAX = { phone: 16, desktop: 32 };

function Marked({ spans }: { spans: Span[] }) {
  return spans.map(({ text, isMatch }, at) => (isMatch ? <mark key={at}>{text}</mark> : text));
}

function excerptOf(hit: Hit | undefined, query: string): Span[] | undefined {
  if (hit?.highlight) return parseHighlight(hit.highlight);
  return hit?.chunk_content ? markWords(hit.chunk_content, query) : undefined;
}

/** The words are those of the excerpt, because a search also finds other forms of a word. */
function previewed({ hit }: ResultItem, query: string) {
  const marked = excerptOf(hit, query)?.filter(({ isMatch }) => isMatch) ?? [];
  return { page: hit?.page, words: [...new Set(marked.map(({ text }) => text.toLowerCase()))] };
}

function Excerpt({ spans, page }: { spans: Span[]; page?: number | null }) {
  const leadMax = LEAD_MAX[usePhone() ? 'phone' : 'desktop'];
  const title = spans.map(({ text }) => text).join('');
  return (
    <span className="item-note search-excerpt muted truncate" title={title}>
      {page != null && `${searchText.page(page)} · `}
      <Marked spans={startNearMatch(spans, leadMax)} />
    </span>
  );
}

const columnsFor = (query: string): ItemColumn[] => [
  {
    ...locationColumn,
    name: ({ hit, own_name }: ResultItem & Pick<SharedItem, 'own_name'>) =>
      !own_name && hit?.name_highlight && <Marked spans={parseHighlight(hit.name_highlight)} />,
    note({ hit }: ResultItem) {
      const spans = excerptOf(hit, query);
      return spans && <Excerpt spans={spans} page={hit?.page} />;
    },
  },
  modifiedColumn,
  sizeColumn,
];

function Filters({ hasMeaning }: { hasMeaning: boolean }) {
  const [params] = useSearchParams();
  const setParams = useSetParams();
  const shares = useMyShares(useMe().id).data ?? [];
  const hasShared = !!useSharedItems().data?.length;
  const sharedFolders = useSharedFolders();
  const tag = params.get('tag');
  const filter = (name: string, label: string, choices: Record<string, string>) => (
    <Select
      label={label}
      hideLabel
      value={params.get(name) ?? ''}
      options={Object.entries(choices).map(([value, text]) => ({ value, label: text }))}
      onChange={({ target }) => setParams({ [name]: target.value }, { replace: true })}
    />
  );
  return (
    <div className="search-filters row wrap">
      {hasMeaning && filter('match', searchText.match, searchText.matches)}
      {filter('type', searchText.type, searchText.types)}
      {filter('modified', filesText.lastActivity, searchText.ages)}
      {filter('size', filesText.size, searchText.sizes)}
      {filter('share', filesText.location, {
        '': searchText.everywhere,
        ...Object.fromEntries(shares.map(({ id, name }) => [id, name])),
        ...(hasShared && { [SHARED]: shellText.sharedWithMe }),
        ...Object.fromEntries(
          sharedFolders.map(({ id, name }) => [id, `${shellText.sharedWithMe} / ${name}`]),
        ),
      })}
      {tag && (
        <Button
          icon={X}
          title={detailsText.removeTag(tag)}
          onClick={() => setParams({ tag: undefined })}
        >
          <span className="truncate">{searchText.tag(tag)}</span>
        </Button>
      )}
    </div>
  );
}

function Results({ params, isHybrid }: { params: URLSearchParams; isHybrid: boolean }) {
  const query = params.get('q') ?? '';
  const source = useItemSource({
    root: RESULTS,
    key: [params.toString(), isHybrid],
    pageSize: RESULTS_PAGE,
    fetchPage: (offset) => fetchResults(params, isHybrid, offset),
  });
  const { semantic, suggestion } = source.head ?? {};
  return (
    <>
      {semantic === false && <p className="notice notice-warning small">{searchText.wordsOnly}</p>}
      {suggestion && <p className="notice small">{searchText.corrected(suggestion)}</p>}
      <Browser
        label={searchText.results}
        source={source}
        columns={columnsFor(query)}
        hitOf={(item) => previewed(item, query)}
        empty={<EmptyState icon={SearchX} title={searchText.none} hint={searchText.noneHint} />}
      >
        <p className="small muted" role="status">
          {!!source.total && searchText.count(source.total)}
        </p>
      </Browser>
    </>
  );
}

export default function SearchPage() {
  const [all] = useSearchParams();
  const params = new URLSearchParams([...all].filter(([name]) => !VIEW_PARAMS.includes(name)));
  const query = params.get('q')?.trim();
  const health = useQuery({
    queryKey: ['search', 'health'],
    queryFn: () => unwrap(api.GET('/api/v1/search/health')),
    refetchInterval: ({ state }) => (state.data?.keyword_pending ? 2000 : false),
    staleTime: 0,
  });
  const hasMeaning = !!health.data?.provider;
  const isIndexing = !!health.data?.keyword_pending;
  const isHybrid = hasMeaning && !!query && params.get('match') !== 'words';
  // The search runs again when the index has caught up.
  useEffect(() => (isIndexing ? () => void invalidate(RESULTS) : undefined), [isIndexing]);
  return (
    <Page title={query ? searchText.title(query) : shellText.search} fill>
      <Filters hasMeaning={hasMeaning} />
      {isIndexing && <p className="notice small">{searchText.indexing}</p>}
      {!query && !params.get('tag') ? (
        <EmptyState icon={Search} title={searchText.start} hint={searchText.syntax} />
      ) : health.isPending ? (
        <Loading />
      ) : (
        <Results key={params.toString()} params={params} isHybrid={isHybrid} />
      )}
    </Page>
  );
}
