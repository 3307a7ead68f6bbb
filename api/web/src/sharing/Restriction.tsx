// Restricting a file or folder, which turns off the inheritance of its ACL.

import { useMutation, useQuery } from '@tanstack/react-query';
import { Lock, LockOpen } from 'lucide-react';
import { useState } from 'react';

import { WithPreview } from '../access/AccessPreview';
import {
  AccessQuestion,
  confirmAccessChange,
  confirmChanges,
  restrictIfConfirmed,
} from '../access/confirm';
import { enableLinks, keepChosenLinks, type LinkChoice } from '../access/endedLinks';
import { listNames } from '../access/outcomes';
import { changeOf } from '../access/preview';
import { api, type Schemas } from '../api/client';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Checkbox } from '../components/Field';
import { toast } from '../components/Toast';
import { EditDialog, runAction, useDialogs } from '../forms/Forms';
import { accessText, commonText, restrictionText as text } from '../messages';
import { type Grants, grantsOf, hasEnded, nameOf, sharingQuery } from './grants';
import { useLinkReaders } from './itemLink';
import { type GrantRole, isLimited, roleFields } from './roles';
import { ACCESS_KEYS, ACL_PATH, resourceParams, type Target } from './target';

const NAMES_MAX = 5;

const titleOf = ({ type }: Target) => (type === 'file' ? text.file : text.folder);

function setInheritance(target: Target, body: Schemas['SetInheritance']) {
  return api.PUT(`${ACL_PATH}/inheritance`, { params: resourceParams(target), body });
}

/** Turns inheritance off. See `restrictIfConfirmed`. */
function stopInheriting(target: Target, body: Schemas['SetInheritance']) {
  const changes = [changeOf(target, { set_inheritance: body })];
  const action = { title: accessText.titles.restrict(target.name), submitLabel: text.submit };
  return restrictIfConfirmed(target, changes, action, () => setInheritance(target, body));
}

function RestrictDialog({ target, onClose }: { target: Target; onClose: () => void }) {
  const [copies, setCopies] = useState(false);
  const body = { inherit_from_parent: false, copy_inherited: copies, keep_caller: !copies };
  const isLinked = !!useLinkReaders(target);
  const radio = (value: boolean) => ({
    type: 'radio',
    name: 'inherited',
    checked: copies === value,
    onChange: () => setCopies(value),
  });
  return (
    <EditDialog
      title={titleOf(target)}
      submitLabel={text.submit}
      refreshes={ACCESS_KEYS}
      onSubmit={() => stopInheriting(target, body)}
      onClose={onClose}
      size="wide"
    >
      <WithPreview changes={[changeOf(target, { set_inheritance: body })]}>
        <fieldset className="choices">
          <legend>{text.question}</legend>
          <Checkbox {...radio(false)} label={text.onlyAdded} hint={text.onlyAddedHint} />
          <Checkbox {...radio(true)} label={text.everyone} hint={text.everyoneHint} />
        </fieldset>
        {isLinked && <p className="notice">{text.endsLinks}</p>}
      </WithPreview>
      <AccessQuestion />
    </EditDialog>
  );
}

async function removeRestriction(target: Target): Promise<void> {
  const body = { inherit_from_parent: true };
  const action = { title: accessText.titles.unrestrict(target.name), submitLabel: text.remove };
  if (await confirmAccessChange(target, { set_inheritance: body }, action))
    await setInheritance(target, body);
}

/** Restricts an item to those who have access now, and then lowers the role of one of them. */
export async function restrictToRole(
  target: Target,
  grants: Grants,
  { principal_id, expires_at }: Schemas['AccessGrant'],
  role: GrantRole,
): Promise<void> {
  if (!principal_id) return;
  const body = { inherit_from_parent: false, copy_inherited: true };
  const edits = [
    { set_inheritance: body },
    ...(isLimited(role) ? [] : [{ update_grant: { principal_id, role } }]),
  ];
  const changes = edits.map((edit) => changeOf(target, edit));
  const [description, links] = [text.lowerHint, new Map() as LinkChoice];
  const action = { title: titleOf(target), submitLabel: text.submit, description, links };
  if (!(await confirmChanges(target, changes, action, { alwaysAsks: true }))) return;
  await setInheritance(target, body);
  await keepChosenLinks(links);
  // The copied entries may last longer than the grant.
  await grants.change(principal_id, { ...roleFields(role), expires_at: expires_at ?? undefined });
}

/** Restricts an item to the user and the people who were added to it, and offers to undo that. */
async function restrict(target: Target, { grants }: Schemas['Sharing'], userId: string) {
  const hadGrant = grants.some((one) => one.principal_id === userId && !one.inherited_from);
  const links = await stopInheriting(target, { inherit_from_parent: false, keep_caller: true });
  if (!links) return;
  const undo = async () => {
    await setInheritance(target, { inherit_from_parent: true });
    if (!hadGrant) await grantsOf(target).remove(userId);
    await enableLinks(links.keys());
  };
  const onSelect = () => void runAction(ACCESS_KEYS, undo());
  toast(text.done(target.name), { action: { label: commonText.undo, onSelect } });
}

/** Names those who would be shut out by `RestrictAtOnce`. */
export function RestrictionEffect(props: { target: Target; sharing: Schemas['Sharing'] }) {
  const { target, sharing } = props;
  const isLinked = !!useLinkReaders(target);
  const current = sharing.grants.filter((one) => !hasEnded(one));
  const added = current.filter((one) => !one.inherited_from).map((one) => one.principal_id);
  const kept = new Set([useMe().id, ...added]);
  const others = current.filter((one) => one.inherited_from && !kept.has(one.principal_id));
  const names = [...new Set(others.map(nameOf))];
  const sentences = [
    names.length > 0 && text.effect(listNames(names, NAMES_MAX)),
    isLinked && text.endsLinks,
  ].filter(Boolean);
  return sentences.length > 0 && <p className="small muted">{sentences.join(' ')}</p>;
}

/** Says that a restricted item can still be opened through its own links. */
export function RemainingLinks({ target }: { target: Target }) {
  return useLinkReaders(target) ? ` ${text.links}` : null;
}

export function RestrictAtOnce(props: { target: Target; sharing: Schemas['Sharing'] }) {
  const { target, sharing } = props;
  const { id } = useMe();
  const toggle = useMutation({
    mutationFn: () =>
      runAction(
        ACCESS_KEYS,
        sharing.is_restricted ? removeRestriction(target) : restrict(target, sharing, id),
      ),
  });
  return (
    <Button
      icon={sharing.is_restricted ? LockOpen : Lock}
      onClick={() => toggle.isPending || toggle.mutate()}
    >
      {sharing.is_restricted ? text.remove : titleOf(target)}
    </Button>
  );
}

/** For the Advanced page. It says what owning an item still allows, and offers to end that. */
export function OwnerRights({ target }: { target: Target }) {
  const sharing = useQuery(sharingQuery(target)).data;
  if (sharing?.limits_owners) return <p className="notice">{text.ownersLimited}</p>;
  if (!sharing?.is_restricted) return null;
  const limit = () =>
    void runAction(ACCESS_KEYS, setInheritance(target, { inherit_from_parent: false }));
  return (
    <div className="notice notice-warning row wrap">
      <p className="grow">{text.ownersManage}</p>
      <Button onClick={limit}>{text.limitOwners}</Button>
    </div>
  );
}

/** For the Advanced page. It asks who keeps access. */
export function RestrictButton({
  target,
  isRestricted,
}: {
  target: Target;
  isRestricted?: boolean;
}) {
  const dialogs = useDialogs();
  const toggle = () =>
    isRestricted
      ? void runAction(ACCESS_KEYS, removeRestriction(target))
      : dialogs.open((onClose) => <RestrictDialog {...{ target, onClose }} />);
  return (
    <>
      <Button icon={isRestricted ? LockOpen : Lock} onClick={toggle}>
        {isRestricted ? text.remove : titleOf(target)}
      </Button>
      {dialogs.element}
    </>
  );
}
