import { useQuery } from '@tanstack/react-query';

import { api, fetchAll, type Schemas } from '../../api/client';
import { Checkbox } from '../../components/Field';
import { Loaded } from '../../components/States';
import { EditDialog } from '../../forms/Forms';
import { connectorsText as text } from '../../messages';
import { type Connector, refreshes, routeOf } from './model';

type Item = Schemas['KeptBackItem'];

/** The most ids in one request. */
const IDS_MAX = 500;

function describe({ is_released, reason, message }: Item): string {
  const reasons: Partial<Record<string, string>> = text.keptBackReasons;
  return is_released ? text.released : (reasons[reason] ?? message);
}

interface Props {
  connector: Connector;
  onClose: () => void;
}

/** Lists what a connector keeps back, and publishes the items that the administrator chooses. */
export function KeptBackDialog({ connector, onClose }: Props) {
  const { path, params } = routeOf(connector);
  const list = useQuery({
    queryKey: ['connectors', connector.id, 'kept-back'],
    staleTime: 0,
    queryFn: () =>
      fetchAll(
        (query) => api.GET(`${path}/kept-back`, { params: { ...params, query } }),
        (page) => page.items,
      ),
  });
  const release = async (form: FormData) => {
    const ids = form.getAll('ids').filter((id) => typeof id === 'string');
    for (let at = 0; at < ids.length; at += IDS_MAX) {
      const body = { ids: ids.slice(at, at + IDS_MAX) };
      await api.POST(`${path}/kept-back/release`, { params, body });
    }
    if (ids.length > 0) await api.POST(`${path}/sync`, { params });
  };
  return (
    <EditDialog
      title={text.keptBack}
      submitLabel={text.release}
      onSubmit={release}
      {...{ refreshes, onClose }}
    >
      <Loaded query={list}>
        {(items) => (
          <>
            <p>{items.length > 0 ? text.keptBackHint : text.noKeptBack}</p>
            {items.map((item) => (
              <div key={item.id} className="wrap-anywhere">
                <Checkbox
                  name="ids"
                  value={item.id}
                  label={item.path}
                  hint={describe(item)}
                  disabled={!item.can_release || item.is_released}
                />
              </div>
            ))}
          </>
        )}
      </Loaded>
    </EditDialog>
  );
}
