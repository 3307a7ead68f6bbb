import type { Page } from '@playwright/test';

/** Returns a function that sums the request bodies which the page sends to upload sessions. */
export function countUploadedBytes(page: Page): () => Promise<number> {
  const lengths: Promise<string | null>[] = [];
  page.on('request', (request) => {
    if (request.url().includes('/api/v1/uploads'))
      lengths.push(request.headerValue('Content-Length'));
  });
  return async () => (await Promise.all(lengths)).reduce((sum, length) => sum + Number(length), 0);
}
