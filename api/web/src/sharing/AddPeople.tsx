import { useMutation } from '@tanstack/react-query';
import { useEffect, useRef, useState } from 'react';

import { GuestLink } from '../account/GuestLink';
import type { Schemas } from '../api/client';
import { errorMessage } from '../api/errors';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Checkbox, Select, TextArea, TextField } from '../components/Field';
import { toast } from '../components/Toast';
import { itemUrl } from '../files/paths';
import { useMyShares } from '../files/queries';
import { refresh } from '../forms/Forms';
import { type Choice, MultiPicker } from '../forms/Picker';
import { formDeadline, formOptional, toDateField } from '../forms/values';
import { grantsText as text, peopleText, sharingText } from '../messages';
import { describeEnds } from './ends';
import { type Grant, grantsOf } from './grants';
import { Recipients } from './Recipients';
import { grantOptions, type GrantRole, roleFields } from './roles';
import { ACCESS_KEYS, type Target } from './target';
import { shareIfConfirmed } from './unchecked';

/** A choice of several addresses becomes one recipient for each. */
function recipientsOf(choice: Choice): Choice[] {
  if (choice.type !== 'invitation') return [choice];
  return choice.id.split(' ').map((id) => ({ type: 'invitation', id, name: id }));
}

interface Outcome {
  created: Schemas['CreatedGrants'];
  requestedEnd: string | null;
  /** The grants before the request. */
  earlier: Grant[];
}

/** What the user must know or pass on after sharing. */
function FollowUp({ target, created, requestedEnd, earlier }: Outcome & { target: Target }) {
  return (
    <>
      {describeEnds(created.recipients, requestedEnd, earlier).map((line) => (
        <p key={line} className="notice">
          {line}
        </p>
      ))}
      {created.warnings.map((rule) => (
        <p key={rule} className="notice notice-warning" role="status">
          {text.contentWarning(rule)}
        </p>
      ))}
      {created.recipients
        .filter((one) => one.is_guest)
        .map(({ principal_id: id, email }) => (
          <GuestLink
            key={id}
            userId={id}
            email={email ?? ''}
            next={itemUrl(target.type, target.id)}
          />
        ))}
    </>
  );
}

export function AddPeople({ target, sharing }: { target: Target; sharing: Schemas['Sharing'] }) {
  const [chosen, setChosen] = useState<Choice[]>([]);
  const shares = useMyShares(useMe().id).data;
  const isTeam = shares?.some(({ id, type }) => id === target.id && type !== 'personal');
  const [picked, setRole] = useState<GrantRole>();
  const role =
    picked ??
    (isTeam && sharing.grantable_roles.includes('contributor') ? 'contributor' : 'reader');
  const element = useRef<HTMLFormElement>(null);
  // The form loads after the dialog has placed the focus.
  useEffect(() => element.current?.querySelector('input')?.focus(), []);
  const adding = useMutation({
    mutationFn: async (form: FormData): Promise<Outcome> => {
      const recipients = chosen.map(({ type, id }) =>
        type === 'invitation' ? { email: id } : { principal_id: id },
      );
      const [message, expires_at] = [
        formOptional(form, 'message'),
        formDeadline(form, 'expires_at'),
      ];
      const earlier = sharing.grants;
      const created = await shareIfConfirmed(target, () =>
        grantsOf(target).create({
          recipients,
          ...roleFields(role),
          message,
          expires_at,
          include_history: form.has('include_history') || undefined,
        }),
      );
      await refresh(ACCESS_KEYS);
      toast(created.has_mail ? text.sharedAndMailed : text.shared);
      setChosen([]);
      return { created, requestedEnd: expires_at, earlier };
    },
  });
  const add = (choice: Choice) =>
    setChosen((now) => [
      ...new Map([...now, ...recipientsOf(choice)].map((one) => [one.id, one])).values(),
    ]);
  return (
    <form
      ref={element}
      className="choices"
      onSubmit={(event) => {
        event.preventDefault();
        if (chosen.length > 0 && !adding.isPending)
          adding.mutate(new FormData(event.currentTarget));
      }}
    >
      <div className="toolbar-form">
        <MultiPicker label={text.addPeople} withAddresses onPick={add} />
        <Select
          label={sharingText.role}
          options={grantOptions(sharing)}
          value={role}
          onChange={(event) => setRole(event.target.value as GrantRole)}
        />
      </div>
      <p className="small muted">{sharingText.roleHints[role]}</p>
      {chosen.length > 0 && (
        <div className="stack">
          <Recipients chosen={chosen} onChange={setChosen} />
          {role !== 'uploader' &&
            chosen.some(({ type, isGuest }) => type === 'invitation' || isGuest) && (
              <div className="notice choices">
                <p className="small">
                  {peopleText.guestAccount} {peopleText.guestsSee}
                </p>
                <Checkbox name="include_history" label={peopleText.includeHistory} />
              </div>
            )}
          <div className="columns">
            <TextArea name="message" label={sharingText.message} rows={2} maxLength={1000} />
            <TextField
              type="date"
              name="expires_at"
              label={sharingText.lastDay}
              hint={sharingText.lastDayHint}
              min={toDateField(Date.now())}
              max="9999-12-30"
            />
          </div>
          {adding.isError && (
            <p className="notice notice-danger" role="alert">
              {errorMessage(adding.error)}
            </p>
          )}
          <div className="row">
            <Button type="submit" variant="primary" busy={adding.isPending}>
              {text.share}
            </Button>
          </div>
        </div>
      )}
      {adding.data && <FollowUp target={target} {...adding.data} />}
    </form>
  );
}
