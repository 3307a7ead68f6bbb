import { useQuery } from '@tanstack/react-query';
import { Link2 } from 'lucide-react';

import type { Schemas } from '../api/client';
import { Select } from '../components/Field';
import { Page } from '../components/Page';
import { EmptyState, Loaded } from '../components/States';
import { optionsOf } from '../forms/Fields';
import { useDialogs } from '../forms/Forms';
import { useFilter } from '../forms/PagedTable';
import { formsText, linksText as text } from '../messages';
import { linkPolicyQuery } from './itemLink';
import { LinkTable } from './Links';

export default function LinksPage() {
  const dialogs = useDialogs();
  const policyQuery = useQuery(linkPolicyQuery);
  const status = useFilter<Schemas['Link']['status']>('status');
  const hint = status.value ? text.emptyFilteredHint : text.emptyHint;
  const options = optionsOf({ '': formsText.all, ...text.statuses });
  return (
    <Page
      title={text.title}
      description={text.description}
      actions={<Select label={formsText.status} hideLabel options={options} {...status.field} />}
    >
      <Loaded query={policyQuery}>
        {(policy) => (
          <>
            {!policy.enabled && <p className="notice notice-warning">{text.turnedOff}</p>}
            <LinkTable
              filter={{ status: status.value }}
              empty={<EmptyState icon={Link2} title={text.empty} hint={hint} />}
              {...{ policy, dialogs }}
            />
          </>
        )}
      </Loaded>
      {dialogs.element}
    </Page>
  );
}
