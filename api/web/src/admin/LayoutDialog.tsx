import { useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { knownOr } from '../api/enums';
import { Checkbox } from '../components/Field';
import { Loaded } from '../components/States';
import { Table } from '../components/Table';
import { formatBytes } from '../format';
import { EditDialog, Facts } from '../forms/Forms';
import { UsageMeter } from '../forms/Usage';
import { clusterText, layoutText as text } from '../messages';

const ACCEPT = 'accept_lower_tolerance';

function SpaceAfter({ node }: { node: Schemas['NodeSpacePreview'] }) {
  const { node_id, bytes_after: used, capacity_bytes: limit } = node;
  if (limit == null) return text.ofUnknown(formatBytes(used));
  if (limit === 0) return formatBytes(used);
  return <UsageMeter label={clusterText.node(node_id)} {...{ used, limit }} />;
}

function Preview({ preview }: { preview: Schemas['LayoutPreview'] }) {
  const { tolerance_before, tolerance_during, tolerance_after, nodes } = preview;
  const tooFull = nodes.filter((node) => !node.fits).map((node) => node.node_id);
  return (
    <>
      <Facts
        facts={[
          [text.toWrite, formatBytes(preview.bytes_to_write)],
          [clusterText.encoding, text.nowAfter(preview.profile_before, preview.profile_after)],
          [
            text.tolerance[knownOr(text.tolerance, preview.tolerance_unit, 'node')],
            text.nowDuringAfter(tolerance_before, tolerance_during, tolerance_after),
          ],
          [
            text.quorumTolerance,
            text.nowAfter(
              String(preview.quorum_tolerance_before),
              String(preview.quorum_tolerance_after),
            ),
          ],
        ]}
      />
      <Table
        label={clusterText.capacity}
        rows={nodes}
        rowKey={(node) => node.node_id}
        columns={[
          { header: text.node, cell: (node) => node.node_id },
          { header: text.now, cell: (node) => formatBytes(node.bytes_before) },
          { header: text.afterwards, cell: (node) => <SpaceAfter node={node} /> },
        ]}
      />
      {tooFull.length > 0 && (
        <p className="notice notice-danger" role="alert">
          {text.doesNotFit(tooFull)}
        </p>
      )}
      {tooFull.length === 0 && preview.lowers_tolerance && (
        <Checkbox name={ACCEPT} label={text.acceptLowerTolerance} required />
      )}
    </>
  );
}

interface LayoutDialogProps {
  title: string;
  message?: string;
  submitLabel: string;
  change: Schemas['LayoutChange'];
  /** Makes the change through another route. */
  onSubmit?: () => Promise<unknown>;
  onClose: () => void;
}

/** Shows the estimated effect of a layout change, and makes the change if it fits. */
export function LayoutDialog({ message, change, onSubmit, ...dialog }: LayoutDialogProps) {
  const query = useQuery({
    queryKey: ['layout-preview', change],
    queryFn: () => unwrap(api.POST('/api/v1/cluster/layout/preview', { body: change })),
    // An estimate reads every chunk record, so each dialog asks once, and again after a failure.
    staleTime: Infinity,
    gcTime: 0,
  });
  const apply = (form: FormData) =>
    api.POST('/api/v1/cluster/layout/apply', { body: { ...change, [ACCEPT]: form.has(ACCEPT) } });
  const submit = (form: FormData) =>
    (onSubmit ?? apply)(form).catch((error: unknown) => {
      void query.refetch();
      throw error;
    });
  return (
    <EditDialog
      {...dialog}
      size="wide"
      danger={query.data?.lowers_tolerance}
      disabled={!query.data?.nodes.every((node) => node.fits || change.force)}
      refreshes={['cluster']}
      onSubmit={submit}
    >
      {message && <p className="wrap-anywhere">{message}</p>}
      <Loaded query={query}>{(preview) => <Preview preview={preview} />}</Loaded>
    </EditDialog>
  );
}
