import { expect, test } from 'vitest';

import { isView } from './views';

const sources = import.meta.glob<string>('../shell/*.tsx', {
  query: '?raw',
  import: 'default',
  eager: true,
});

test('the worker knows every route of the app', () => {
  const routes = [
    ...Object.values(sources)
      .join()
      .matchAll(/<Route path="([^"]+)"/g),
  ];
  expect(routes).not.toEqual([]);
  expect(routes.map(([, path = '']) => path).filter((path) => !isView(path))).toEqual([]);
});

test('the worker leaves the pages of the server alone', () => {
  const paths = [
    '/api/docs',
    '/oidc/authorize',
    '/s/token',
    '/share/token',
    '/dav/',
    '/filesystem',
  ];
  expect(paths.filter(isView)).toEqual([]);
});
