import { useQuery } from '@tanstack/react-query';
import { CalendarClock, History, UserMinus } from 'lucide-react';
import type { ReactNode } from 'react';

import { confirmAccessChange } from '../access/confirm';
import { changeOf, fetchPreview } from '../access/preview';
import { api, type Schemas } from '../api/client';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Select, TextField } from '../components/Field';
import { Loaded } from '../components/States';
import { toast } from '../components/Toast';
import { formatDate } from '../format';
import {
  EditDialog,
  RowMenu,
  runAction,
  Section,
  useDialogs,
  useOptimisticValue,
} from '../forms/Forms';
import { Identity, Name } from '../forms/Identity';
import { formDeadline, toDateField } from '../forms/values';
import {
  accessText,
  commonText,
  formsText,
  grantsText,
  outsideText,
  peopleText,
  permissionsText,
  restrictionText,
  sharingText as text,
} from '../messages';
import { AddBack } from './AddBack';
import { AddPeople } from './AddPeople';
import { AskToShare } from './AskToShare';
import { CarriedRestrictions } from './CarriedRestrictions';
import { type Grant, grantsOf, hasEnded, nameOf, SHARING_PATH, sharingQuery } from './grants';
import { InnerGrants, offerToRemoveInner } from './InnerGrants';
import { Owner } from './Owner';
import { RemainingLinks, RestrictAtOnce, RestrictionEffect, restrictToRole } from './Restriction';
import {
  describeGrant,
  grantOptions,
  type GrantRole,
  grantRoleOf,
  isRaisedByEntry,
  rankOf,
  roleFields,
} from './roles';
import { ShareInvitations } from './ShareInvitations';
import { ACCESS_KEYS, resourceParams, shareQuery, type Target } from './target';

interface Props {
  target: Target;
  sharing: Schemas['Sharing'];
}

interface RowProps extends Props {
  grant: Grant;
  effective?: Schemas['EffectiveGrant'];
  canRestrict: boolean;
  onRemoved: (principalId: string) => Promise<void>;
}

function GrantIdentity({ grant, effective }: RowProps) {
  const { principal_type, email, expires_at, granted_by_name, granted_at } = grant;
  const inherited_from = grant.role === 'owner' ? undefined : grant.inherited_from;
  const name = nameOf(grant);
  const facts = [
    principal_type === 'group' && formsText.group,
    email !== name && email,
    expires_at && (hasEnded(grant) ? text.accessEnded : text.accessEnds(formatDate(expires_at))),
    !inherited_from &&
      grant.granted_by !== grant.principal_id &&
      granted_by_name &&
      granted_at &&
      grantsText.sharedBy(granted_by_name, formatDate(granted_at)),
    effective?.has_guests &&
      (effective.includes_history || effective.inherits_history) &&
      peopleText.seesHistory,
    inherited_from && text.inheritedFrom,
  ];
  const detail = (
    <>
      {grant.is_guest && <span className="badge badge-warning">{grantsText.guest}</span>}{' '}
      {facts.filter(Boolean).join(' · ')}{' '}
      {inherited_from && <Name id={inherited_from} fallback={permissionsText.aParent} />}
    </>
  );
  return <Identity type={principal_type} name={name} detail={detail} />;
}

/** Whether the user would lose a right if this manager's role were lowered. */
async function reliesOn(target: Target, principal_id: string): Promise<boolean> {
  const change = changeOf(target, { update_grant: { principal_id, role: 'contributor' } });
  return !!(await fetchPreview([change])).own?.lost.length;
}

function RoleSelect({ target, sharing, grant, role }: Props & { grant: Grant; role: GrantRole }) {
  const principal_id = grant.principal_id ?? '';
  const me = useMe();
  const dialogs = useDialogs();
  const isOwn = [me, ...me.groups].some(({ id }) => id === principal_id);
  const [shown, setShown] = useOptimisticValue(role, ACCESS_KEYS, async (next) => {
    const change = () => grantsOf(target).change(principal_id, roleFields(next));
    if (!isOwn || role !== 'admin' || !(await reliesOn(target, principal_id))) return change();
    dialogs.open((onClose) => (
      <EditDialog
        danger
        title={peopleText.lowerOwnTitle}
        submitLabel={peopleText.lowerOwn}
        refreshes={ACCESS_KEYS}
        onSubmit={change}
        onClose={onClose}
      >
        <p>{peopleText.lowerOwnHint}</p>
      </EditDialog>
    ));
  });
  const options = grantOptions(sharing, role).filter(
    ({ value }) => value !== 'admin' || !grant.is_guest,
  );
  return (
    <>
      <Select
        label={text.roleOf(nameOf(grant))}
        hideLabel
        options={options}
        value={shown}
        onChange={(event) => setShown(event.target.value as GrantRole)}
      />
      {dialogs.element}
    </>
  );
}

function GrantMenu({ target, grant, effective, onRemoved }: RowProps) {
  const dialogs = useDialogs();
  const grants = grantsOf(target);
  const [role, expires_at] = [grantRoleOf(grant), grant.expires_at];
  const [name, principal_id] = [nameOf(grant), grant.principal_id ?? ''];
  const hasHistory = effective?.includes_history;
  const toggleHistory = () =>
    void runAction(ACCESS_KEYS, grants.change(principal_id, { include_history: !hasHistory }));
  const remove = async () => {
    const change = { remove_grant: principal_id };
    const action = { title: accessText.titles.remove(name), submitLabel: formsText.remove };
    if (!(await confirmAccessChange(target, change, action))) return;
    await grants.remove(principal_id);
    const restore = (old: GrantRole) => () =>
      void runAction(
        ACCESS_KEYS,
        grants.create({
          recipients: [{ principal_id }],
          ...roleFields(old),
          expires_at,
          include_history: hasHistory || undefined,
        }),
      );
    toast(text.removed(name), {
      action: role ? { label: commonText.undo, onSelect: restore(role) } : undefined,
    });
    await onRemoved(principal_id);
  };
  const setEnd = () =>
    dialogs.open((onClose) => (
      <EditDialog
        title={text.endTitle(name)}
        refreshes={ACCESS_KEYS}
        onClose={onClose}
        onSubmit={(form) =>
          grants.change(principal_id, { expires_at: formDeadline(form, 'expires_at', expires_at) })
        }
      >
        <TextField
          type="date"
          name="expires_at"
          label={text.lastDay}
          hint={text.lastDayHint}
          min={toDateField(Date.now())}
          max="9999-12-30"
          defaultValue={toDateField(expires_at)}
        />
      </EditDialog>
    ));
  const onRemove = () => void runAction(ACCESS_KEYS, remove());
  return (
    <>
      <RowMenu
        name={name}
        items={[
          { label: text.setEnd, icon: CalendarClock, onSelect: setEnd },
          effective?.has_guests && {
            label: hasHistory ? peopleText.hideHistory : peopleText.showHistory,
            icon: History,
            onSelect: toggleHistory,
          },
          { label: formsText.remove, icon: UserMinus, danger: true, onSelect: onRemove },
        ]}
      />
      {dialogs.element}
    </>
  );
}

/** Says that a grant gives less than its holder has anyway, and offers to change that. */
function IneffectiveRole({
  target,
  sharing,
  grant,
  canRestrict,
  role,
}: RowProps & { role: GrantRole }) {
  const restrict = () =>
    void runAction(ACCESS_KEYS, restrictToRole(target, grantsOf(target), grant, role));
  return (
    <div className="notice small row wrap grant-note">
      <p className="section-title">{peopleText.noEffect(text.roles[role], nameOf(grant))}</p>
      {canRestrict && !sharing.is_restricted && (
        <Button onClick={restrict}>{restrictionText.toRole(text.roles[role])}</Button>
      )}
    </div>
  );
}

function GrantRow(props: RowProps) {
  const { grant, sharing, effective = grant } = props;
  const isChoice = grant.can_change && !isRaisedByEntry(grant, sharing.grants);
  const given = isChoice ? grantRoleOf(grant) : undefined;
  const actual = grantRoleOf(effective);
  const isHigher =
    rankOf(actual) > rankOf(given) ||
    (given === 'uploader' && effective.permissions.includes('READ'));
  const role = grant.role === 'owner' ? grant.role : actual;
  const access = role ? text.roles[role] : describeGrant(effective);
  return (
    <li className={grant.can_change ? 'editable-grant' : undefined}>
      <GrantIdentity {...props} />
      {given ? (
        <RoleSelect {...props} role={actual && isHigher ? actual : given} />
      ) : (
        <span className={grant.can_change ? 'muted' : 'muted fixed-role'}>{access}</span>
      )}
      {grant.can_change && <GrantMenu {...props} />}
      {given && isHigher && <IneffectiveRole {...props} role={given} />}
      {given && !isHigher && actual !== given && (
        <p className="notice small grant-note">{peopleText.effective(access)}</p>
      )}
    </li>
  );
}

const keyOf = (grant: Grant) => grant.principal_id ?? grant.principal_type;

/** Returns one grant for each principal: the one that can be changed here, else the highest. */
function rowsOf(grants: Grant[]): Grant[] {
  const isOwner = (grant: Grant) => Number(grant.role === 'owner');
  const preferredLast = grants.toSorted(
    (one, other) =>
      isOwner(one) - isOwner(other) ||
      Number(one.can_change) - Number(other.can_change) ||
      one.permissions.length - other.permissions.length,
  );
  return [...new Map(preferredLast.map((grant) => [keyOf(grant), grant])).values()].sort(
    (one, other) =>
      Number(!!one.inherited_from) - Number(!!other.inherited_from) ||
      isOwner(other) - isOwner(one) ||
      nameOf(one).localeCompare(nameOf(other)),
  );
}

function GrantList(props: Omit<RowProps, 'grant'>) {
  const { target, sharing, canRestrict } = props;
  const effective = new Map(sharing.effective_grants?.map((one) => [one.principal_id, one]));
  if (sharing.grants.length === 0 && !sharing.has_denials && !canRestrict) return null;
  return (
    <Section
      title={target.type === 'share' ? text.members : text.peopleWithAccess}
      actions={canRestrict && <RestrictAtOnce {...{ target, sharing }} />}
      level={3}
    >
      {canRestrict && !sharing.is_restricted && <RestrictionEffect {...{ target, sharing }} />}
      {sharing.is_restricted && (
        <p className="notice small">
          {restrictionText.isRestricted}
          <RemainingLinks target={target} />
          {canRestrict && !sharing.limits_owners && ` ${restrictionText.ownersManage}`}
        </p>
      )}
      <ul className="plain-list rows">
        {rowsOf(sharing.grants).map((grant) => (
          <GrantRow
            key={keyOf(grant)}
            {...props}
            grant={grant}
            effective={effective.get(keyOf(grant))}
          />
        ))}
      </ul>
      {sharing.has_denials && <p className="notice">{peopleText.hasDenials}</p>}
    </Section>
  );
}

function RequestRow({ target, request }: { target: Target; request: Schemas['AccessRequest'] }) {
  const { user_id, email, role, message } = request;
  const name = request.name ?? email ?? '';
  const path = `${SHARING_PATH}/requests/{user_id}` as const;
  const params = { path: { ...resourceParams(target).path, user_id } };
  const answer = (call: Promise<unknown>, done: string) =>
    void runAction([...ACCESS_KEYS, 'notices'], call, () => toast(done));
  const approve = () =>
    answer(api.POST(`${path}/approve`, { params, body: {} }), grantsText.approved(name));
  const decline = () => answer(api.DELETE(path, { params }), grantsText.declined(name));
  const wish = role === 'reader' ? grantsText.asksToView : grantsText.asksToEdit;
  return (
    <li className="access-request">
      <div>
        <Identity type="user" name={name} detail={[email, wish].filter(Boolean).join(' · ')} />
        {message && <p className="small">{message}</p>}
      </div>
      <Button onClick={decline}>{text.decline}</Button>
      <Button variant="primary" onClick={approve}>
        {grantsText.approve}
      </Button>
    </li>
  );
}

interface PeopleProps {
  target: Target;
  mine: Schemas['Effective'];
  /** The control for the link. */
  children: ReactNode;
}

/** Whom a share, folder or file is shared with. */
export function People({ target, mine, children }: PeopleProps) {
  const canRestrict = mine.can_manage_permissions && target.type !== 'share';
  const isGuest = !!useMe().is_guest;
  const managesShare = mine.can_manage_permissions && target.type === 'share';
  const query = useQuery({ ...sharingQuery(target), enabled: !isGuest });
  const share = useQuery({ ...shareQuery(target.id), enabled: managesShare }).data;
  const dialogs = useDialogs();
  const onRemoved = (id: string) => offerToRemoveInner(dialogs, target, id);
  if (isGuest)
    return (
      <div className="stack">
        <AskToShare {...{ target, mine }} />
        {mine.can_read && <Owner target={target} />}
      </div>
    );
  return (
    <Loaded query={query}>
      {(sharing) => (
        <div className="stack">
          {sharing.grantable_roles.length > 0 && !sharing.is_limited_to_existing_access ? (
            <AddPeople {...{ target, sharing }} />
          ) : (
            <AskToShare {...{ target, mine }} managers={sharing.managers} />
          )}
          {sharing.is_limited_to_existing_access && sharing.is_restricted && (
            <AddBack {...{ target, sharing }} />
          )}
          {children}
          {sharing.requests.length > 0 && (
            <Section title={grantsText.requests} level={3}>
              <ul className="plain-list rows">
                {sharing.requests.map((request) => (
                  <RequestRow key={request.user_id} {...{ target, request }} />
                ))}
              </ul>
            </Section>
          )}
          {mine.can_read && !mine.can_manage_permissions && (
            <Owner target={target} grants={sharing.grants} />
          )}
          <GrantList {...{ target, sharing, canRestrict, onRemoved }} />
          {sharing.outside_access?.has_guests && !sharing.grants.some((one) => one.is_guest) && (
            <p className="notice notice-warning small">{outsideText.guests}</p>
          )}
          {sharing.effective_grants?.some(
            (one) => one.has_guests && grantRoleOf(one) === 'uploader',
          ) && <p className="notice small">{outsideText.guestsUpload}</p>}
          {mine.can_manage_permissions && target.type !== 'file' && <InnerGrants target={target} />}
          {mine.can_read && target.type === 'share' && <CarriedRestrictions shareId={target.id} />}
          {managesShare && <ShareInvitations shareId={target.id} />}
          {managesShare && share?.is_public && <p className="notice small">{text.isPublic}</p>}
          {dialogs.element}
        </div>
      )}
    </Loaded>
  );
}
