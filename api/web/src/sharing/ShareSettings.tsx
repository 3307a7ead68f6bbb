import { useQuery } from '@tanstack/react-query';
import { Trash2 } from 'lucide-react';

import { confirmAccessChange } from '../access/confirm';
import { limitEffects } from '../admin/quotaEffects';
import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Checkbox, formText, Select, TextField } from '../components/Field';
import { Loaded } from '../components/States';
import { toast } from '../components/Toast';
import { BytesField, NumberField, optionsOf } from '../forms/Fields';
import { InlineForm, runAction, useOptimisticValue } from '../forms/Forms';
import { retentionEffects } from '../forms/retentionEffects';
import { changedFields, formBytes, formNumber, formOptional } from '../forms/values';
import {
  accessText,
  commonText,
  formsText,
  grantsText,
  linkActionsText,
  sharingText as text,
} from '../messages';
import { sharingQuery } from './grants';
import { ACCESS_KEYS, actsAsOwner, patchShare, shareQuery, type Target } from './target';

type Share = Schemas['Share'];

function readEdits(share: Share, form: FormData) {
  const fields = changedFields(share, {
    name: formText(form, 'name'),
    description: formOptional(form, 'description'),
    ...(form.has('quota_bytes') && { quota_bytes: formBytes(form, 'quota_bytes') }),
  });
  const settings = changedFields(share.settings, {
    conflict_resolution: formText(form, 'conflict_resolution') as Schemas['Strategy'],
    name_policy: formText(form, 'name_policy') as Schemas['NamePolicyName'],
    trash_retention_days: formNumber(form, 'trash_retention_days'),
    version_retention_days: formNumber(form, 'version_retention_days'),
    max_versions: formNumber(form, 'max_versions'),
  });
  return { ...fields, settings };
}

async function findOldestDeletion({ id, created_at }: Share): Promise<string> {
  const fetchAt = (offset: number) =>
    unwrap(api.GET('/api/v1/trash', { params: { query: { share_id: id, limit: 1, offset } } }));
  const newest = await fetchAt(0);
  const oldest = newest.total > 1 ? await fetchAt(newest.total - 1) : newest;
  return oldest.items[0]?.deleted_at ?? created_at;
}

async function findEffects(share: Share, form: FormData, seesAllTrash: boolean) {
  const { quota_bytes: limit, settings } = readEdits(share, form);
  const path = { target_type: 'shares', target_id: share.id } as const;
  const target = { target_type: 'share', target_id: share.id, target_name: share.name } as const;
  const deletions = await retentionEffects(share.settings, settings, {
    fetchUsage: () =>
      unwrap(api.GET('/api/v1/quotas/usage/{target_type}/{target_id}', { params: { path } })),
    findTrashStart: () =>
      seesAllTrash ? findOldestDeletion(share).catch(() => share.created_at) : share.created_at,
  });
  return [...deletions, ...(limit == null ? [] : await limitEffects(target, limit))];
}

function moveToTrash({ id, name }: Share, onDeleted: () => void): void {
  const params = { path: { id } };
  const keys = ['shares', 'quota', 'trash'];
  const restore = () =>
    void runAction(keys, api.POST('/api/v1/trash/share/{id}/restore', { params }));
  void runAction(keys, api.DELETE('/api/v1/shares/{id}', { params }), () => {
    onDeleted();
    toast(text.deleted(name), { action: { label: commonText.undo, onSelect: restore } });
  });
}

function Fields({ share, isAdmin }: { share: Share; isAdmin: boolean }) {
  const { settings } = share;
  const retention = (name: keyof Share['settings'] & `${string}s`, label: string, min: number) => (
    <NumberField
      {...{ name, label, min }}
      defaultValue={settings[name]}
      placeholder={text.organizationDefault}
    />
  );
  return (
    <>
      <div className="columns">
        <TextField name="name" label={formsText.name} defaultValue={share.name} required />
        <TextField
          name="description"
          label={formsText.description}
          defaultValue={share.description ?? ''}
        />
        {isAdmin && (
          <BytesField name="quota_bytes" label={text.quota} defaultValue={share.quota_bytes} />
        )}
      </div>
      <div className="columns">
        <Select
          name="conflict_resolution"
          label={text.conflicts}
          options={optionsOf(text.strategies)}
          defaultValue={settings.conflict_resolution}
        />
        <Select
          name="name_policy"
          label={text.namePolicy}
          options={optionsOf(text.namePolicies)}
          defaultValue={settings.name_policy}
        />
      </div>
      <div className="choices">
        <div className="columns">
          {retention('trash_retention_days', text.trashDays, 0)}
          {retention('version_retention_days', text.versionDays, 0)}
          {retention('max_versions', text.maxVersions, 1)}
        </div>
        <p className="small muted">{text.retentionHint}</p>
      </div>
    </>
  );
}

interface SwitchesProps {
  target: Target;
  sharing: Schemas['Sharing'];
  isPublic: boolean;
}

function ShareSwitches({ target, sharing, isPublic }: SwitchesProps) {
  const [showsPublic, setPublic] = useOptimisticValue(isPublic, ACCESS_KEYS, async (is_public) => {
    const title = accessText.titles[is_public ? 'openToAll' : 'closeToAll'](target.name);
    const action = { title, submitLabel: commonText.save };
    if (await confirmAccessChange(target, { set_public: is_public }, action))
      await patchShare(target.id, { is_public });
  });
  const [canShare, setCanShare] = useOptimisticValue(
    sharing.contributors_can_share,
    ACCESS_KEYS,
    (contributors_can_share) =>
      api.PUT('/api/v1/shares/{id}/sharing-settings', {
        params: { path: { id: target.id } },
        body: { contributors_can_share },
      }),
  );
  const [linksOwn, setLinksOwn] = useOptimisticValue(
    sharing.own_file_links ?? false,
    ACCESS_KEYS,
    (own_file_links) =>
      api.PUT('/api/v1/shares/{id}/sharing-settings', {
        params: { path: { id: target.id } },
        body: { contributors_can_share: canShare, own_file_links },
      }),
  );
  return (
    <div className="disclosure choices">
      <Checkbox
        label={text.isPublic}
        checked={showsPublic}
        onChange={(event) => setPublic(event.target.checked)}
      />
      <Checkbox
        label={grantsText.contributorsShare}
        hint={grantsText.contributorsShareHint}
        checked={canShare}
        onChange={(event) => setCanShare(event.target.checked)}
      />
      {!canShare && (
        <Checkbox
          label={linkActionsText.ownFileLinks}
          hint={linkActionsText.ownFileLinksHint}
          checked={linksOwn}
          onChange={(event) => setLinksOwn(event.target.checked)}
        />
      )}
    </div>
  );
}

export function ShareSettings({ target, onDeleted }: { target: Target; onDeleted: () => void }) {
  const me = useMe();
  const query = useQuery(shareQuery(target.id));
  const sharing = useQuery(sharingQuery(target)).data;
  return (
    <Loaded query={query}>
      {(share) => (
        <div className="stack">
          <InlineForm
            saved={{ ...share, ...share.settings }}
            refreshes={ACCESS_KEYS}
            effects={(form) => findEffects(share, form, actsAsOwner(me, share.owner_id))}
            onSubmit={(form) => patchShare(share.id, readEdits(share, form))}
          >
            <Fields share={share} isAdmin={me.is_admin} />
          </InlineForm>
          {sharing && <ShareSwitches {...{ target, sharing }} isPublic={share.is_public} />}
          {share.share_type !== 'personal' && actsAsOwner(me, share.owner_id) && (
            <div className="disclosure row wrap">
              <p className="section-title muted">{text.deleteHint}</p>
              <Button icon={Trash2} onClick={() => moveToTrash(share, onDeleted)}>
                {text.deleteShare}
              </Button>
            </div>
          )}
        </div>
      )}
    </Loaded>
  );
}
