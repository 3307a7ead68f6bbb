// Uploads and a followed feed on three nodes, through the death of the leader. Full tier only.
import { randomBytes } from 'node:crypto';

import { expect, onTestFinished, test } from 'vitest';

import { startProxy } from '../../web/e2e/support/proxy.js';
import { type Change, Client } from '../src/index.js';
import { all } from './support/all.js';
import { freePort, ServerNode, Wire } from './support/server.js';

const UPLOADS = 500;
const KILL_AFTER = 200;
const CONCURRENCY = 8;

interface Status {
  cluster: { maps: number; nodes: { role: string; state: string }[] };
}

/** Returns three voters that hold each other's content, with the leader first. */
async function startCluster(): Promise<[ServerNode, ...ServerNode[]]> {
  const nodes: ServerNode[] = [];
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.dispose()))));
  const env = { SCAIDRIVE_SEARCH_ENABLED: 'false', SCAIDRIVE_CHUNKS_CARE_SECONDS: '1' };
  const first = await ServerNode.start({ env });
  nodes.push(first);
  while (nodes.length < 3) nodes.push(await ServerNode.start({ env, join: first }));
  const state = async () => {
    const { cluster } = JSON.parse(await first.command(['status', '--json'])) as Status;
    return [cluster.maps, ...cluster.nodes.map(({ role, state }) => `${role} ${state}`).sort()];
  };
  await expect
    .poll(state, { timeout: 120_000, interval: 250 })
    .toEqual([1, 'leader up', 'voter up', 'voter up']);
  const token = await first.command(['token', '--user', 'admin@scaidrive.local']);
  for (const node of nodes) {
    const { data } = await new Client(node.url, token).api.GET('/api/v1/cluster/status');
    if (data.node_id === data.leader_id) return [node, ...nodes.filter((it) => it !== node)];
  }
  throw new Error('The cluster has no leader.');
}

test(`${UPLOADS} uploads and their changes arrive once while the leader is killed`, async () => {
  const nodes = await startCluster();
  const [leader] = nodes;
  const port = await freePort();
  // The proxy prefers the leader, so its death also breaks the client's connections.
  const urls = nodes.map((node) => node.url);
  onTestFinished(await startProxy(port, urls));
  const token = await leader.command(['token', '--user', 'ann@example.com', '--create']);
  const wire = new Wire();
  const client = new Client(`http://127.0.0.1:${port}`, token, { fetch: wire.fetch });
  const share = await client.createShare('Reports');

  let commits = 0;
  wire.intercept = async ({ path }, forward) => {
    const response = await forward();
    if (!path.endsWith('/complete') || !response.ok || ++commits !== KILL_AFTER) return response;
    // This upload is committed, but its client cannot know that.
    await leader.kill();
    throw new TypeError('the response was lost');
  };

  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const feed = await client.changes(share, { cursor: 'latest', follow: true, signal: stop.signal });
  const changes: Change[] = [];
  const follow = async () => {
    for await (const change of feed) {
      if (change.name === 'End') return;
      changes.push(change);
    }
  };

  const sizeOf = (at: number) => (at % 50 === 0 ? 3_000_000 : 1000 + 40 * at);
  const contents = new Map(
    Array.from({ length: UPLOADS }, (_, at) => [`${at}.bin`, randomBytes(sizeOf(at))]),
  );
  const ids = new Map<string, string>();
  const queue = contents.entries();
  const work = async () => {
    for (const [name, content] of queue)
      ids.set(name, (await client.upload(content, name, share)).id);
  };
  const uploadAll = async () => {
    await Promise.all(Array.from({ length: CONCURRENCY }, work));
    await client.createFolder('End', share);
  };
  await Promise.all([follow(), uploadAll()]);

  await expect(fetch(`${leader.url}/health`)).rejects.toThrow();
  expect(commits).toBeGreaterThan(UPLOADS);
  const expected = [...ids].map(([name, id]) => `${name} ${id}`).sort();
  expect(expected).toHaveLength(UPLOADS);
  const reported = changes.map((it) => `${it.change_type} ${it.name} ${it.resource_id}`);
  expect(reported.sort()).toEqual(expected.map((file) => `created ${file}`));
  const files = (await all(client.children(share))).filter((item) => item.type === 'file');
  const stored = files.map(({ name, id, version }) => `${name} ${id} ${version}`);
  expect(stored.sort()).toEqual(expected.map((file) => `${file} 1`));
  for (const file of files)
    expect(contents.get(file.name)?.equals(await client.read(file)), file.name).toBe(true);
}, 600_000);
