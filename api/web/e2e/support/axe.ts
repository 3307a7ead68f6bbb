import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

import { AxeBuilder } from '@axe-core/playwright';
import type { Page } from '@playwright/test';
import type axe from 'axe-core';

const SOURCE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

async function runAxe(page: Page, options: axe.RunOptions): Promise<axe.Result[]> {
  if (page.frames().length > 1) {
    const builder = new AxeBuilder({ page, axeSource: SOURCE }).setLegacyMode().options(options);
    return (await builder.analyze()).violations;
  }
  // AxeBuilder would load axe twice for each check, and copy every rule's result out of the page.
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(SOURCE);
  return page.evaluate(async (options) => {
    const loaded = Reflect.get(window, 'axe') as typeof axe;
    return (await loaded.run(document, { ...options, selectors: false })).violations;
  }, options);
}

/** Describes each element that breaks one of `rules`, which default to axe's standard set. */
export async function findViolations(page: Page, rules?: string[]): Promise<string[]> {
  const violations = await runAxe(page, { resultTypes: ['violations'], runOnly: rules });
  return violations.flatMap(({ id, nodes }) =>
    nodes.map((node) => `${id}: ${node.html}\n${node.failureSummary}`),
  );
}
