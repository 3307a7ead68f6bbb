import { useQuery } from '@tanstack/react-query';
import { useEffect, useRef } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { Checkbox, Select } from '../components/Field';
import { Loaded } from '../components/States';
import { Section, useOptimisticValue } from '../forms/Forms';
import { noticesText as text } from '../messages';

type Preferences = Schemas['NoticePreferences'];

const CATEGORIES: [Schemas['NoticeCategory'], string][] = [
  ['shares', text.mailShares],
  ['requests', text.mailRequests],
  ['mentions', text.mailMentions],
  ['replies', text.mailReplies],
  ['comments', text.mailComments],
  ['changes', text.mailChanges],
];
const NAMED_PERIODS: Record<number, string> = {
  60: text.hourly,
  1440: text.daily,
  10080: text.weekly,
};

function Fields({ saved }: { saved: Preferences }) {
  const [value, save] = useOptimisticValue(saved, ['notices'], ({ mail, digest_minutes }) =>
    api.PATCH('/api/v1/users/me/notice-preferences', { body: { mail, digest_minutes } }),
  );
  // The API and the command line can set any number of minutes.
  const periods = [...new Set([15, 60, 1440, 10080, value.digest_minutes])];
  const options = periods
    .toSorted((one, other) => one - other)
    .map((minutes) => ({
      value: String(minutes),
      label: NAMED_PERIODS[minutes] ?? text.everyMinutes(minutes),
    }));
  return (
    <div className="stack">
      <p className="muted">{value.is_mail_configured ? text.settingsHint : text.noMail}</p>
      {value.is_mail_configured &&
        CATEGORIES.map(([category, label]) => (
          <Checkbox
            key={category}
            label={label}
            checked={value.mail.includes(category)}
            onChange={({ target }) => {
              const others = value.mail.filter((other) => other !== category);
              save({ ...value, mail: target.checked ? [...others, category] : others });
            }}
          />
        ))}
      <Select
        label={text.period}
        options={options}
        value={value.digest_minutes}
        onChange={({ target }) => save({ ...value, digest_minutes: Number(target.value) })}
      />
    </div>
  );
}

/** The account page's section for mail and digests. */
export function NoticeSettings() {
  const preferences = useQuery({
    queryKey: ['notices', 'preferences'],
    queryFn: () => unwrap(api.GET('/api/v1/users/me/notice-preferences')),
  });
  const section = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (preferences.isSuccess && location.hash === '#notifications')
      section.current?.scrollIntoView();
  }, [preferences.isSuccess]);
  return (
    <div ref={section}>
      <Section card title={text.settingsTitle}>
        <Loaded query={preferences}>{(saved) => <Fields saved={saved} />}</Loaded>
      </Section>
    </div>
  );
}
