// Starts the node that the test files share.
import type { TestProject } from 'vitest/node';

import { ServerNode } from '../../../web/e2e/support/node.js';

declare module 'vitest' {
  interface ProvidedContext {
    server: { url: string; dataDir: string };
  }
}

export default async function start(project: TestProject) {
  // Webhooks go to receivers that the tests run.
  const node = await ServerNode.start({ env: { SCAIDRIVE_EGRESS_ALLOW: '127.0.0.1/32' } });
  project.provide('server', { url: node.url, dataDir: node.dataDir });
  return () => node.dispose();
}
