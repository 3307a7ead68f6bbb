// Restricting a file or folder, which turns off the inheritance of its ACL.

import { useQuery } from '@tanstack/react-query';
import { Lock, LockOpen } from 'lucide-react';
import { useState } from 'react';

import { WithPreview } from '../access/AccessPreview';
import { confirmAccessChange, confirmChanges } from '../access/confirm';
import { changeOf } from '../access/preview';
import { api, type Schemas } from '../api/client';
import { Button } from '../components/Button';
import { Checkbox } from '../components/Field';
import { EditDialog, runAction, useDialogs } from '../forms/Forms';
import { restrictionText as text } from '../messages';
import { type Grants, sharingQuery } from './grants';
import { type GrantRole, isLimited, roleFields } from './roles';
import { describeLinks } from './SharingMarks';
import { ACCESS_KEYS, ACL_PATH, resourceParams, type Target } from './target';

const titleOf = ({ type }: Target) => (type === 'file' ? text.file : text.folder);

function setInheritance(target: Target, body: Schemas['SetInheritance']) {
  return api.PUT(`${ACL_PATH}/inheritance`, { params: resourceParams(target), body });
}

function RestrictDialog({ target, onClose }: { target: Target; onClose: () => void }) {
  const [copies, setCopies] = useState(false);
  const body = { inherit_from_parent: false, copy_inherited: copies, keep_caller: !copies };
  const isLinked = !!describeLinks(useQuery(sharingQuery(target)).data?.outside_access);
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
      onSubmit={() => setInheritance(target, body)}
      onClose={onClose}
      size="wide"
    >
      <WithPreview changes={[changeOf(target, { set_inheritance: body })]}>
        <fieldset className="choices">
          <legend>{text.question}</legend>
          <Checkbox {...radio(false)} label={text.onlyAdded} hint={text.onlyAddedHint} />
          <Checkbox {...radio(true)} label={text.everyone} hint={text.everyoneHint} />
        </fieldset>
        {isLinked && <p className="notice">{text.links}</p>}
      </WithPreview>
    </EditDialog>
  );
}

async function removeRestriction(target: Target): Promise<void> {
  const body = { inherit_from_parent: true };
  if (await confirmAccessChange(target, { set_inheritance: body }, text.remove))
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
  const options = { description: `${text.lowerHint} ${text.links}`, alwaysAsks: true };
  if (!(await confirmChanges(changes, text.submit, options))) return;
  await setInheritance(target, body);
  // The copied entries may last longer than the grant.
  await grants.change(principal_id, { ...roleFields(role), expires_at: expires_at ?? undefined });
}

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
