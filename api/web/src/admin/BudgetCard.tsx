import './admin.css';

import type { ReactNode } from 'react';

import type { Schemas } from '../api/client';
import { Time } from '../components/Time';
import { formatBytes, formatNumber, region } from '../format';
import { UsageMeter } from '../forms/Usage';
import { adminText } from '../messages';

type Budget = Schemas['Budget'];

const text = adminText.budgets;
const PERIODS_SHOWN = { day: 30, month: 12 };

export const countsBytes = (kind: Budget['kind']): boolean => kind.endsWith('_bytes');
export const budgetName = (budget: Budget): string =>
  text.name(text.kinds[budget.kind], budget.target_name);

export const formatOf = (kind: Budget['kind']) => (amount: number) =>
  countsBytes(kind) ? formatBytes(amount) : formatNumber(amount);

/** Returns the latest periods, oldest first. The server leaves out those without use. */
function recentPeriods(budget: Budget) {
  const known = [...budget.history, budget];
  const isDaily = budget.period === 'day';
  const style = isDaily ? { day: 'numeric' as const } : { year: 'numeric' as const };
  return Array.from({ length: PERIODS_SHOWN[budget.period] }, (_, back) => {
    const start = new Date(budget.period_start);
    if (isDaily) start.setUTCDate(start.getUTCDate() - back);
    else start.setUTCMonth(start.getUTCMonth() - back);
    const use = known.find(({ period_start }) => Date.parse(period_start) === start.getTime());
    const label = start.toLocaleDateString(region, { month: 'short', timeZone: 'UTC', ...style });
    return { label, used: use?.used ?? 0, isOut: use !== undefined && use.used >= use.limit };
  }).reverse();
}

function History({ budget }: { budget: Budget }) {
  const periods = recentPeriods(budget);
  const top = Math.max(1, budget.limit, ...periods.map(({ used }) => used));
  const height = (amount: number) => `${(100 * amount) / top}%`;
  const describe = ({ label, used }: (typeof periods)[number]) =>
    text.useIn(label, formatOf(budget.kind)(used));
  const summary = periods.filter(({ used }, at) => used > 0 || at === periods.length - 1);
  return (
    <div role="img" aria-label={text.history(summary.map(describe).join('; '))}>
      <div className="history">
        <span className="history-limit" style={{ bottom: height(budget.limit) }} />
        {periods.map((period) => (
          <span key={period.label} className="history-period" title={describe(period)}>
            <span
              className={period.isOut ? 'bar out' : 'bar'}
              style={{ height: height(period.used) }}
            />
          </span>
        ))}
      </div>
      <div className="history-axis small muted">
        <span>{periods[0]?.label}</span>
        <span>{periods.at(-1)?.label}</span>
      </div>
    </div>
  );
}

export function BudgetCard({ budget, header }: { budget: Budget; header: ReactNode }) {
  const { kind, period, used, limit } = budget;
  return (
    <li className="card section">
      {header}
      <div className="row">
        <div className="grow">
          <strong>{text.kinds[kind]}</strong>
          <p className="small muted">
            {text.periods[period]} · {text.resets} <Time value={budget.resets_at} />
          </p>
        </div>
        {used >= limit && <span className="badge badge-danger">{text.usedUp}</span>}
      </div>
      <UsageMeter label={budgetName(budget)} used={used} limit={limit} format={formatOf(kind)} />
      <History budget={budget} />
    </li>
  );
}
