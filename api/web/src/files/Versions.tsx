import { useInfiniteQuery, useQuery } from '@tanstack/react-query';
import { Download, Ellipsis, Eye, RotateCcw, Trash2 } from 'lucide-react';
import { useState } from 'react';

import { useVersionStates, VersionBadge } from '../antivirus/ScanDetails';
import { api, unwrap } from '../api/client';
import { Button, IconButton } from '../components/Button';
import { FormDialog } from '../components/Dialog';
import { Menu } from '../components/Menu';
import { ErrorState, Loading } from '../components/States';
import { Time } from '../components/Time';
import { toastError } from '../components/Toast';
import { formatBytes } from '../format';
import { commonText, detailsText, filesText, retainedText } from '../messages';
import { Author } from '../sharing/Visitor';
import { useSetParams } from '../shell/params';
import type { FileItem } from './items';
import { downloadContent } from './download';
import { restoreVersion } from './operations';
import { contentUrl } from './paths';
import { permissionsQuery, refreshFiles, useMayRestore } from './queries';

const PAGE = 50;

export function Versions({ file }: { file: FileItem }) {
  const { id } = file;
  const setParams = useSetParams();
  const may = useQuery(permissionsQuery(file)).data;
  const isAdmin = useMayRestore(file.share_id, may?.can_manage_permissions);
  const [doomed, setDoomed] = useState<number>();
  const versions = useInfiniteQuery({
    queryKey: ['files', 'versions', id],
    initialPageParam: 0,
    queryFn: ({ pageParam: offset }) =>
      unwrap(
        api.GET('/api/v1/files/{id}/versions', {
          params: { path: { id }, query: { limit: PAGE, offset } },
        }),
      ),
    getNextPageParam: (page, _, offset) => (offset + PAGE < page.total ? offset + PAGE : undefined),
  });
  const scans = useVersionStates(file, versions.data?.pages.length ?? 1, PAGE);
  const isInfected = (number: number) => scans.get(number)?.status === 'infected';
  const remove = async (number: number) => {
    await api.DELETE('/api/v1/files/{id}/versions/{number}', { params: { path: { id, number } } });
    await refreshFiles();
  };
  if (!versions.data)
    return versions.error ? (
      <ErrorState error={versions.error} onRetry={versions.refetch} />
    ) : (
      <Loading />
    );
  return (
    <div className="stack">
      <ul className="plain-list stack" aria-label={filesText.versions}>
        {versions.data.pages
          .flatMap((page) => page.versions)
          .map(({ version_number: number, ...version }, at) => (
            <li key={version.id} className="row">
              <div className="grow">
                <p className="row wrap">
                  <strong>{detailsText.version(number)}</strong>
                  {at === 0 && <span className="badge badge-accent">{detailsText.current}</span>}
                  <VersionBadge state={scans.get(number)} />
                </p>
                <p className="small muted">
                  <Time value={version.created_at} /> ·{' '}
                  <Author id={version.created_by} sender={version.sender} /> ·{' '}
                  {formatBytes(version.size)}
                </p>
              </div>
              {(!isInfected(number) || (at > 0 && may?.can_delete)) && (
                <Menu
                  trigger={
                    <IconButton
                      icon={Ellipsis}
                      label={filesText.actionsFor(detailsText.version(number))}
                    />
                  }
                  items={[
                    !isInfected(number) && {
                      label: filesText.preview,
                      icon: Eye,
                      onSelect: () =>
                        setParams({ preview: id, version: at > 0 ? String(number) : '' }),
                    },
                    !isInfected(number) && {
                      label: filesText.download,
                      icon: Download,
                      onSelect: () => downloadContent(id, contentUrl(id, number)),
                    },
                    at > 0 &&
                      may?.can_write &&
                      !isInfected(number) && {
                        label: detailsText.restore,
                        icon: RotateCcw,
                        onSelect: () => void restoreVersion(file, number).catch(toastError),
                      },
                    at > 0 &&
                      may?.can_delete && {
                        label: filesText.delete,
                        icon: Trash2,
                        danger: true,
                        onSelect: () => setDoomed(number),
                      },
                  ]}
                />
              )}
            </li>
          ))}
      </ul>
      {versions.hasNextPage && (
        <Button onClick={() => void versions.fetchNextPage()}>{commonText.showMore}</Button>
      )}
      {doomed !== undefined && (
        <FormDialog
          title={detailsText.deleteVersion(doomed)}
          submitLabel={filesText.delete}
          danger
          onSubmit={() => remove(doomed)}
          onClose={() => setDoomed(undefined)}
        >
          <p>{isAdmin ? detailsText.deleteVersionWarning : retainedText.adminsCanRestore}</p>
        </FormDialog>
      )}
    </div>
  );
}
