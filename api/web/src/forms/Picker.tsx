import './forms.css';

import { Combobox } from '@base-ui/react/combobox';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useEffect, useState } from 'react';

import { api, fetchAll, unwrap } from '../api/client';
import { errorMessage, UserError } from '../api/errors';
import { queryClient } from '../api/queries';
import { Field } from '../components/Field';
import { formsText } from '../messages';
import { useDebounced } from '../useDebounced';
import { addressChoice, type Choice, fold, type Kind, offerChoices } from './choices';
import { Identity } from './Identity';

export type { Choice };

const CHOICES_MAX = 8;

async function findShares(text: string): Promise<Choice[]> {
  const shares = await queryClient.fetchQuery({
    queryKey: ['shares', 'all'],
    queryFn: () =>
      fetchAll(
        (query) => api.GET('/api/v1/shares', { params: { query } }),
        (page) => page.shares,
      ),
  });
  const found = shares
    .filter((share) => fold(share.name).includes(fold(text)))
    .map(({ id, name, description }): Choice => ({ type: 'share', id, name, detail: description }));
  return offerChoices(text, found).slice(0, CHOICES_MAX);
}

/** Finds users of every status. For administrators. */
async function findWithLeavers(search: string): Promise<Choice[]> {
  const pages = ([undefined, 'deleted'] as const).map((status) => {
    const query = { search, status, limit: CHOICES_MAX };
    return unwrap(api.GET('/api/v1/admin/users', { params: { query } }));
  });
  const users = (await Promise.all(pages)).flatMap((page) => page.users);
  return users.map(({ id, display_name, email, status }) => ({
    type: 'user',
    id,
    name: display_name ?? email ?? '',
    email,
    detail: status === 'active' ? email : `${email ?? ''} (${formsText.userStatuses[status]})`,
  }));
}

async function find(q: string, only: Kind | undefined): Promise<Choice[]> {
  if (only === 'share') return findShares(q);
  const query = { q, principal_type: only, limit: CHOICES_MAX };
  const found = await unwrap(api.GET('/api/v1/shares/search/principals', { params: { query } }));
  return [
    ...found.users.map(({ id, display_name, email, is_guest }): Choice => {
      return {
        type: 'user',
        id,
        name: display_name ?? email ?? '',
        email,
        detail: email,
        isGuest: is_guest,
      };
    }),
    ...found.groups.map((group): Choice => ({ type: 'group', ...group, detail: formsText.group })),
  ];
}

/** Returns what was picked, for a form that cannot be submitted without it. */
export function requireChoice(choice: Choice | null): Choice {
  if (!choice) throw new UserError(formsText.choose);
  return choice;
}

interface PickerProps {
  label: string;
  hideLabel?: boolean;
  hint?: string;
  /** Users and groups, unless given. */
  only?: Kind;
  /** With `only="user"`, also finds suspended and deleted users. */
  withLeavers?: boolean;
  /** Also offers the e-mail addresses that were typed or pasted. */
  withAddresses?: boolean;
  /** Leaves out the matches for which it returns false. */
  offers?: (choice: Choice) => boolean;
  value: Choice | null;
  onChange: (choice: Choice | null) => void;
}

/** A field that searches the tenant's users, groups or shares as one types. */
export function Picker(props: PickerProps) {
  const { label, hideLabel, hint, only, withLeavers, withAddresses, value, onChange } = props;
  const [typed, setTyped] = useState('');
  const [isOpen, setOpen] = useState(false);
  const text = useDebounced(typed.trim());
  const found = useQuery({
    queryKey: ['picker', only, withLeavers, text],
    queryFn: () => (withLeavers && only === 'user' ? findWithLeavers(text) : find(text, only)),
    enabled: isOpen,
    staleTime: 0,
    placeholderData: keepPreviousData,
  });
  // Results for an earlier text stay only if they match: Enter must not pick somebody else.
  const isCurrent = text === typed.trim() && found.isSuccess && !found.isPlaceholderData;
  const matches = ({ name, detail }: Choice) =>
    fold(`${name} ${detail ?? ''}`).includes(fold(typed));
  const results = (found.data ?? []).filter(
    (choice) => (isCurrent || matches(choice)) && props.offers?.(choice) !== false,
  );
  const address = withAddresses ? addressChoice(typed) : undefined;
  const choices = offerChoices(typed, results, address);
  const findsUsers = only === undefined || only === 'user';
  const waiting = found.isError ? errorMessage(found.error) : formsText.searching;
  return (
    <Field label={label} hideLabel={hideLabel} hint={hint}>
      {(control) => (
        <Combobox.Root<Choice>
          items={choices}
          filter={null}
          autoHighlight
          value={value}
          onValueChange={onChange}
          onOpenChange={setOpen}
          onInputValueChange={(next, { reason }) => setTyped(reason === 'input-change' ? next : '')}
          itemToStringLabel={(choice) => choice.name}
          isItemEqualToValue={(one, other) => one.id === other.id}
        >
          <Combobox.Input
            {...control}
            onBlur={() => address && choices.length === 1 && onChange(choices[0] ?? address)}
            placeholder={
              findsUsers ? formsText.searchPeoplePlaceholder : formsText.searchPlaceholder
            }
          />
          <Combobox.Portal>
            <Combobox.Positioner className="menu-positioner" align="start" sideOffset={4}>
              <Combobox.Popup className="menu suggestions">
                <Combobox.Empty className="picker-empty muted">
                  {isCurrent ? formsText.noMatch : waiting}
                </Combobox.Empty>
                <Combobox.List aria-label={label}>
                  {(choice: Choice) => (
                    <Combobox.Item key={choice.id} value={choice} className="menu-item">
                      <Identity {...choice} />
                    </Combobox.Item>
                  )}
                </Combobox.List>
              </Combobox.Popup>
            </Combobox.Positioner>
          </Combobox.Portal>
        </Combobox.Root>
      )}
    </Field>
  );
}

type MultiPickerProps = Omit<PickerProps, 'value' | 'onChange'> & {
  onPick: (choice: Choice) => void;
};

/** A picker that empties itself after each pick, to fill a list. */
export function MultiPicker({ onPick, ...picker }: MultiPickerProps) {
  const [value, setValue] = useState<Choice | null>(null);
  useEffect(() => setValue(null), [value]);
  const onChange = (choice: Choice | null) => {
    setValue(choice);
    if (choice) onPick(choice);
  };
  return <Picker {...picker} value={value} onChange={onChange} />;
}
