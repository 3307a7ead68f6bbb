import { useQuery } from '@tanstack/react-query';
import { X } from 'lucide-react';

import { api, type Schemas, unwrap } from '../api/client';
import { Time } from '../components/Time';
import { formatBytes } from '../format';
import { actionsColumn, RowMenu, Section, useDialogs } from '../forms/Forms';
import { PagedTable } from '../forms/PagedTable';
import { accountText as text, formsText } from '../messages';

type Upload = Schemas['OpenUpload'];

const PATH = '/api/v1/users/me/uploads';
const refreshes = ['open-uploads'];

const nameOf = (upload: Upload) => upload.file_name ?? formsText.unavailable;

/** The uploads that reserve quota. The section is hidden while there are none. */
export function OpenUploads() {
  const dialogs = useDialogs();
  const first = useQuery({
    queryKey: [...refreshes, 'first'],
    queryFn: () => unwrap(api.GET(PATH, { params: { query: { limit: 1 } } })),
    staleTime: 0,
  });
  const cancel = ({ session_id: id }: Upload) =>
    dialogs.confirm({
      title: text.cancelUpload,
      message: text.cancelUploadWarning,
      submitLabel: text.cancelUpload,
      refreshes,
      onSubmit: () => api.DELETE('/api/v1/uploads/{id}', { params: { path: { id } } }),
    });
  const actions = (upload: Upload) => [
    { label: text.cancelUpload, icon: X, danger: true, onSelect: () => cancel(upload) },
  ];
  return (
    <>
      {Boolean(first.data?.total) && (
        <Section card title={text.openUploads} description={text.openUploadsHint}>
          <PagedTable
            label={text.openUploads}
            queryKey={refreshes}
            fetchPage={(query) => api.GET(PATH, { params: { query } })}
            rowsOf={(page) => page.uploads}
            rowKey={(upload) => upload.session_id}
            empty={null}
            columns={[
              {
                header: formsText.name,
                cell: (upload) => <span className="wrap-anywhere">{nameOf(upload)}</span>,
              },
              { header: text.uploadReserved, cell: (upload) => formatBytes(upload.file_size) },
              {
                header: text.uploadLastActive,
                hideOnPhone: true,
                cell: (upload) => <Time value={upload.last_active_at} />,
              },
              {
                ...actionsColumn,
                cell: (upload) => <RowMenu name={nameOf(upload)} items={actions(upload)} />,
              },
            ]}
          />
        </Section>
      )}
      {dialogs.element}
    </>
  );
}
