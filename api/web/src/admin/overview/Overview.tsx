import { useQueries } from '@tanstack/react-query';
import { CircleCheck, CircleDashed, CircleX, TriangleAlert } from 'lucide-react';
import { Link } from 'wouter';

import { ApiError, errorMessage } from '../../api/errors';
import { useMe } from '../../api/queries';
import { Checklist } from '../../checklist/Checklist';
import { useSteps } from '../../checklist/steps';
import { Page } from '../../components/Page';
import { Loading } from '../../components/States';
import { Section } from '../../forms/Forms';
import { overviewText as text } from '../../messages';
import { usePages } from '../pages';
import { useActsAs } from '../roles';
import { CHECKS, type Finding } from './checks';

const POLL_MS = 60_000;
const KINDS = {
  danger: { Icon: CircleX, tone: 'danger' },
  warning: { Icon: TriangleAlert, tone: 'warning' },
  setup: { Icon: CircleDashed, tone: 'accent' },
};

function Findings({ findings }: { findings: (Finding & { name: string; title: string })[] }) {
  return (
    <ul className="plain-list findings">
      {findings.map(({ kind, message, detail, nextStep, name, title }, at) => {
        const { Icon, tone } = KINDS[kind];
        return (
          <li key={at}>
            <span className={`verdict-icon badge-${tone}`}>
              <Icon size={18} aria-hidden />
            </span>
            <div className="grow wrap-anywhere">
              <Link href={`/admin/${name}`}>{title}</Link>
              <p>{message}</p>
              {detail && (
                <p className="small muted" lang={message === text.unchecked ? undefined : 'en'}>
                  {detail}
                </p>
              )}
              {nextStep && (
                <p className="small" lang="en">
                  {nextStep}
                </p>
              )}
            </div>
          </li>
        );
      })}
    </ul>
  );
}

/** Cannot be hidden, because a missing backup matters. The app is each user's own choice. */
function CompanyChecklist({ isReady }: { isReady: boolean }) {
  const steps = useSteps() ?? [];
  const isOpen = steps.some(({ name, status }) => name !== 'app' && status === 'open');
  return isReady && isOpen && <Checklist steps={steps} />;
}

export function Overview() {
  const actsAs = useActsAs();
  const me = useMe();
  const pages = usePages();
  const results = useQueries({
    queries: pages.map(({ name }) => ({
      queryKey: ['overview', name],
      queryFn: async () => (await CHECKS[name]?.(me))?.filter((one) => one !== false) ?? [],
      refetchInterval: POLL_MS,
      // What was just fixed on another page must not appear again.
      gcTime: 0,
    })),
  });
  const findings = pages.flatMap((page, at) => {
    const { data = [], error } = results[at] ?? {};
    // The operator has turned the feature off.
    if (error instanceof ApiError && error.body?.error.code === 'NOT_CONFIGURED') return [];
    const found: Finding[] = error
      ? [{ kind: 'warning', message: text.unchecked, detail: errorMessage(error) }]
      : data;
    return found.map((one) => ({ ...one, ...page }));
  });
  const ofKind = (kind: Finding['kind']) => findings.filter((one) => one.kind === kind);
  const problems = [...ofKind('danger'), ...ofKind('warning')];
  const isPending = results.some((result) => result.isPending);
  return (
    <Page title={text.title} description={text.description}>
      <Section card title={text.attention}>
        {problems.length > 0 && <Findings findings={problems} />}
        {isPending && <Loading />}
        {!isPending && problems.length === 0 && (
          <p className="row">
            <span className="verdict-icon badge-success">
              <CircleCheck size={26} aria-hidden />
            </span>
            {text.allWell}
          </p>
        )}
      </Section>
      {/* Findings that arrive later would move its buttons away from the pointer. */}
      {actsAs('tenant_admin') && <CompanyChecklist isReady={!isPending} />}
      {!isPending && ofKind('setup').length > 0 && (
        <Section card title={text.setup} description={text.setupHint}>
          <Findings findings={ofKind('setup')} />
        </Section>
      )}
    </Page>
  );
}
