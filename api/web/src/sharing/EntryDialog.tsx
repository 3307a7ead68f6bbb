import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { WithPreview } from '../access/AccessPreview';
import { AccessQuestion, restrictIfConfirmed } from '../access/confirm';
import { type Change, changeOf } from '../access/preview';
import { UserError } from '../api/errors';
import { Checkbox, Select } from '../components/Field';
import { optionsOf } from '../forms/Fields';
import { EditDialog } from '../forms/Forms';
import { Identity } from '../forms/Identity';
import { type Choice, Picker, requireChoice } from '../forms/Picker';
import { accessText, permissionsText as text, restrictionText } from '../messages';
import {
  type Entry,
  isExplicit,
  type Permission,
  PERMISSIONS,
  principalName,
  saveEntry,
} from './entries';
import { ACCESS_KEYS, aclQuery, type Target } from './target';

type Kind = keyof typeof text.principalKinds;

type Draft = Parameters<typeof saveEntry>[1];

/** Returns the requests that `saveEntry` would make on an ACL with these entries. */
function changesOf(target: Target, entries: Entry[], draft: Draft, replaced?: Entry): Change[] {
  const twin = entries.find(
    (other) =>
      isExplicit(other) &&
      other.layer === 0 &&
      other.principal_type === draft.principal_type &&
      (other.principal_id ?? null) === (draft.principal_id ?? null) &&
      other.ace_type === draft.ace_type &&
      other.applies_to === draft.applies_to,
  );
  const kept = twin && twin.id !== replaced?.id ? twin.permissions : [];
  const permissions = [...new Set([...kept, ...draft.permissions])];
  const changes = [changeOf(target, { add_entry: { ...draft, permissions } })];
  if (replaced && replaced.id !== twin?.id) {
    changes.push(changeOf(target, { remove_entries: { id: replaced.id } }));
  }
  return changes;
}

function PermissionBoxes(props: { value: Permission[]; onChange: (next: Permission[]) => void }) {
  const { value, onChange } = props;
  return (
    <fieldset className="choices">
      <legend>{text.permissions}</legend>
      <Checkbox
        label={text.allPermissions}
        checked={value.length === PERMISSIONS.length}
        onChange={(event) => onChange(event.target.checked ? PERMISSIONS : [])}
      />
      <div className="permission-boxes">
        {PERMISSIONS.map((one) => (
          <Checkbox
            key={one}
            label={text.names[one]}
            hint={text.hints[one]}
            checked={value.includes(one)}
            onChange={({ target }) =>
              onChange(target.checked ? [...value, one] : value.filter((other) => other !== one))
            }
          />
        ))}
      </div>
    </fieldset>
  );
}

/** Adds an entry, or edits `entry`. */
export function EntryDialog(props: { target: Target; entry?: Entry; onClose: () => void }) {
  const { target, entry, onClose } = props;
  const [kind, setKind] = useState<Kind>('named');
  const [choice, setChoice] = useState<Choice | null>(null);
  const [type, setType] = useState(entry?.ace_type ?? 'allow');
  const [permissions, setPermissions] = useState<Permission[]>(entry?.permissions ?? ['READ']);
  const [scope, setScope] = useState(entry?.applies_to ?? 'this_and_children');
  // The ACL as it was on opening: saving changes it while the dialog is still shown.
  const [entries] = useState(useQuery(aclQuery(target)).data?.entries ?? []);
  const isFile = target.type === 'file';
  // The creator owner stands for the owner of an item that inherits the entry.
  const isCreator = (entry?.principal_type ?? kind) === 'creator_owner';
  const kinds = optionsOf(text.principalKinds).filter(
    (k) => !isFile || k.value !== 'creator_owner',
  );
  const scopes = optionsOf(text.scopes).filter(({ value }) => !isCreator || value !== 'this_only');
  const applies_to = isCreator && scope === 'this_only' ? 'this_and_children' : scope;
  const principal = (): Pick<Entry, 'principal_type' | 'principal_id'> => {
    if (entry) return { principal_type: entry.principal_type, principal_id: entry.principal_id };
    if (kind !== 'named') return { principal_type: kind };
    const { type: chosen, id } = requireChoice(choice);
    return { principal_type: chosen === 'group' ? 'group' : 'user', principal_id: id };
  };
  const draft = (): Draft => ({ ...principal(), ace_type: type, applies_to, permissions });
  const save = () => {
    if (permissions.length === 0) throw new UserError(text.pickOne);
    const store = () => saveEntry(target, draft(), entry);
    if (type !== 'deny' || !permissions.includes('READ')) return store();
    const title = accessText.titles.restrict(target.name);
    const action = { title, submitLabel: restrictionText.submit };
    return restrictIfConfirmed(target, changesOf(target, entries, draft(), entry), action, store);
  };
  const isReady = permissions.length > 0 && (!!entry || kind !== 'named' || !!choice);
  return (
    <EditDialog
      title={entry ? text.editEntry : text.addEntry}
      refreshes={ACCESS_KEYS}
      onSubmit={save}
      onClose={onClose}
      size="wide"
    >
      <WithPreview changes={isReady ? changesOf(target, entries, draft(), entry) : []}>
        {entry ? (
          <Identity type={entry.principal_type} name={principalName(entry)} />
        ) : (
          <div className="choices">
            <Select
              label={text.principal}
              options={kinds}
              value={kind}
              onChange={(event) => setKind(event.target.value as Kind)}
            />
            {kind === 'named' && (
              <Picker label={text.userOrGroup} hideLabel value={choice} onChange={setChoice} />
            )}
          </div>
        )}
        <Select
          label={text.type}
          hint={type === 'deny' ? text.denyHint : undefined}
          options={optionsOf(text.types)}
          value={type}
          onChange={(event) => setType(event.target.value as Entry['ace_type'])}
        />
        {!isFile && (
          <Select
            name="applies_to"
            label={text.appliesTo}
            options={scopes}
            value={applies_to}
            onChange={(event) => setScope(event.target.value as Entry['applies_to'])}
          />
        )}
        <PermissionBoxes value={permissions} onChange={setPermissions} />
      </WithPreview>
      <AccessQuestion />
    </EditDialog>
  );
}
