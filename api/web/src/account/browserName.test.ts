import { expect, test } from 'vitest';

import { browserName } from './browserName';

test.each([
  ['Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0', 'Firefox (Linux)'],
  ['Mozilla/5.0 (Windows NT 10.0) Chrome/140.0 Safari/537.36 Edg/140.0', 'Edge (Windows)'],
  ['Mozilla/5.0 (Linux; Android 10; K) Chrome/140.0 Mobile Safari/537.36', 'Chrome (Android)'],
  ['Mozilla/5.0 (Linux) mirall/3.7', 'Nextcloud (Linux)'],
  ['Mozilla/5.0 (iPhone) CriOS/140.0 Mobile/15E148 Safari/604.1', 'Chrome (iPhone)'],
  ['rclone/v1.68.2', 'rclone 1.68.2'],
  ['Backup 2026/1.2', 'Backup 2026/1.2'],
  ['Chrome on my Linux laptop', 'Chrome on my Linux laptop'],
])('%s is shown as %s', (agent, name) => {
  expect(browserName(agent)).toBe(name);
});
