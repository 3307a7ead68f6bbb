import { useQuery } from '@tanstack/react-query';

import { Button } from '../components/Button';
import { formatBytes } from '../format';
import type { Dialogs } from '../forms/Forms';
import { decisionsText } from '../messages';
import type { TrashUsage } from './model';
import { ErrorNotice } from './parts';
import { call, change } from './process';

const text = decisionsText.localTrash;

/** The size of the local trash, with the button that empties it. */
export function LocalTrash({ dialogs }: { dialogs: Dialogs }) {
  const { data, error, refetch } = useQuery({
    queryKey: ['local-trash'],
    queryFn: () => call<TrashUsage>('GET', '/local-trash'),
    staleTime: 0,
  });
  if (!data) return <ErrorNotice error={error} />;
  // The warning is about what the trash has now, not when the page was opened.
  const confirm = async () => {
    const count = ((await refetch()).data ?? data).unconfirmed_files;
    dialogs.confirm({
      title: text.emptyTitle,
      message: count > 0 ? `${text.emptyHint} ${text.unconfirmed(count)}` : text.emptyHint,
      submitLabel: text.empty,
      refreshes: [],
      onSubmit: () => change('DELETE', '/local-trash').finally(() => void refetch()),
    });
  };
  return (
    <div className="row wrap">
      <span className="grow">
        {data.files > 0 ? text.size(data.files, formatBytes(data.bytes)) : text.isEmpty}
      </span>
      {data.files > 0 && <Button onClick={() => void confirm()}>{text.empty}</Button>}
    </div>
  );
}
