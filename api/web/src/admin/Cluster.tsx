import { useQuery } from '@tanstack/react-query';
import { CircleCheck, CircleX, TriangleAlert } from 'lucide-react';

import { api, fetchAll, type Schemas, unwrap } from '../api/client';
import { knownOr } from '../api/enums';
import { Page } from '../components/Page';
import { Loaded } from '../components/States';
import { formatBytes, formatWholeDuration } from '../format';
import { Facts, Section, useDialogs } from '../forms/Forms';
import { UsageMeter } from '../forms/Usage';
import { clusterText as text, formsText } from '../messages';
import { Drives } from './Drives';
import { JoinTokens } from './JoinTokens';
import { LostFiles } from './LostFiles';
import { addNode, NodeCard } from './Nodes';
import { AddButton } from './parts';
import { polled, Repair, Scrub } from './Repair';

/** Makes the node respond without a quorum too, when the verdict matters most. */
const STALE = { params: { query: { consistency: 'stale' } } } as const;

export const fetchClusterHealth = () => unwrap(api.GET('/api/v1/cluster/health', STALE));

const VERDICTS = {
  healthy: { Icon: CircleCheck, tone: 'success' },
  degraded: { Icon: TriangleAlert, tone: 'warning' },
  unavailable: { Icon: CircleX, tone: 'danger' },
};

export const describeProblem = ({ message, cause }: Schemas['HealthProblem']) =>
  message.charAt(0).toUpperCase() + message.slice(1) + (cause ? `: ${cause}` : '');

function TimeLeft({ seconds }: Schemas['TimeLeft']) {
  if (seconds == null) return <p className="danger">{text.redundancyStalled}</p>;
  return <p>{text.redundancyTimeLeft(formatWholeDuration(seconds))}</p>;
}

function Verdict({ health }: { health: Schemas['HealthReport'] }) {
  const { summary, next_steps, tolerated_drive_failures: drives } = health;
  const zones = health.tolerated_zone_failures;
  const verdict = knownOr(VERDICTS, health.verdict, 'degraded');
  const { Icon, tone } = VERDICTS[verdict];
  const details = health.problems.filter((one) => !!one.cause || !summary.includes(one.message));
  return (
    <div className="verdict">
      <span className={`verdict-icon badge-${tone}`}>
        <Icon size={26} aria-hidden />
      </span>
      <div className="grow choices">
        <div role="status">
          <h2 className="headline">{text.verdicts[verdict]}</h2>
          <p>
            <span lang="en">{summary.charAt(0).toUpperCase() + summary.slice(1)}</span>{' '}
            {!health.is_tolerance_provisional &&
              (drives == null
                ? text.nodeTolerance(health.tolerated_node_failures)
                : text.driveTolerance(drives))}
            {!health.is_tolerance_provisional && zones != null && ` ${text.zoneTolerance(zones)}`}
          </p>
        </div>
        {health.time_left && <TimeLeft {...health.time_left} />}
        {details.length > 0 && (
          <ul className="plain-list small wrap-anywhere" aria-label={text.problems}>
            {details.map((problem, at) => (
              <li key={at} lang="en">
                {describeProblem(problem)}
              </li>
            ))}
          </ul>
        )}
        {next_steps.length > 0 && (
          <ul className="plain-list notice wrap-anywhere" aria-label={text.nextSteps}>
            {next_steps.map((step) => (
              <li key={step} lang="en">
                {step}
              </li>
            ))}
          </ul>
        )}
      </div>
    </div>
  );
}

function Totals({ status }: { status: Schemas['ClusterStatus'] }) {
  const { total_bytes: total, free_bytes: free } = status;
  return (
    <Facts
      facts={[
        [text.nodesUp, formsText.usedOf(String(status.nodes_up), String(status.nodes))],
        [text.stored, formatBytes(status.live_bytes)],
        [text.encoding, status.profile],
        [text.version, text.versionAndLevel(status.version, status.level)],
        [text.capacity, <UsageMeter label={text.capacity} used={total - free} limit={total} />],
      ]}
    />
  );
}

export function Cluster() {
  const dialogs = useDialogs();
  const health = useQuery(polled('health', fetchClusterHealth));
  const status = useQuery(polled('status', () => unwrap(api.GET('/api/v1/cluster/status'))));
  const nodes = useQuery(
    polled('nodes', () =>
      fetchAll(
        (query) => api.GET('/api/v1/cluster/nodes', { params: { query } }),
        (page) => page.nodes,
      ),
    ),
  );
  const lacksRedundancy = !!health.data?.problems.some((one) => one.kind === 'redundancy_reduced');
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={<AddButton label={text.addNode} onClick={() => addNode(dialogs)} />}
    >
      <section className="card section" aria-label={text.health}>
        {!health.isRefetchError && (
          <Loaded query={health}>{(report) => <Verdict health={report} />}</Loaded>
        )}
        {(health.isRefetchError || nodes.isRefetchError) && (
          <p className="notice notice-danger" role="alert">
            {text.outdated}
          </p>
        )}
        {status.data && (
          <div className="disclosure">
            <Totals status={status.data} />
          </div>
        )}
      </section>
      <LostFiles />
      <Section title={text.nodes}>
        <Loaded query={nodes}>
          {(list) => (
            <div className="cards">
              {list.map((node) => (
                <NodeCard key={node.id} node={node} isAlone={list.length === 1} dialogs={dialogs} />
              ))}
            </div>
          )}
        </Loaded>
      </Section>
      <Drives nodes={nodes.data} dialogs={dialogs} />
      <JoinTokens dialogs={dialogs} />
      <div className="columns columns-wide">
        <Repair dialogs={dialogs} lacksRedundancy={lacksRedundancy} />
        <Scrub />
      </div>
      {dialogs.element}
    </Page>
  );
}
