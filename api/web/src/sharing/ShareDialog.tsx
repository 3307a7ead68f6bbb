import './sharing.css';

import { useQuery } from '@tanstack/react-query';
import { useEffect, useState } from 'react';

import { AccessQuestion } from '../access/confirm';
import { ItemAccess } from '../access/ItemAccess';
import type { Schemas } from '../api/client';
import { invalidate } from '../api/queries';
import { Dialog } from '../components/Dialog';
import { Loaded } from '../components/States';
import { Tabs } from '../components/Tabs';
import { accessText, sharingText } from '../messages';
import { EffectiveAccess } from './EffectiveAccess';
import { ItemLinks } from './Links';
import { People } from './People';
import { Permissions } from './Permissions';
import { ShareSettings } from './ShareSettings';
import { MARKS_KEY } from './SharingMarks';
import { effectiveQuery, type Target } from './target';

const LABELS = { ...sharingText.tabs, access: accessText.title };
type Tab = keyof typeof LABELS;

export interface ShareDialogProps {
  target: Target;
  tab?: Tab;
  onClose: () => void;
}

function Content(props: ShareDialogProps & { mine: Schemas['Effective'] }) {
  const { target, onClose, mine } = props;
  const [chosen, setChosen] = useState(props.tab ?? 'people');
  const canManage = mine.can_manage_permissions;
  const isShare = target.type === 'share';
  const isOffered: Record<Tab, boolean> = {
    people: true,
    links: true,
    access: canManage,
    permissions: canManage,
    effective: true,
    settings: canManage && isShare,
  };
  const tab = isOffered[chosen] ? chosen : 'people';
  const tabs = (Object.keys(isOffered) as Tab[])
    .filter((value) => isOffered[value])
    .map((value) => ({ value, label: LABELS[value] }));
  return (
    <Tabs label={sharingText.tabsLabel} tabs={tabs} value={tab} onChange={setChosen}>
      {tab === 'people' && <People target={target} mine={mine} />}
      {tab === 'access' && <ItemAccess target={target} />}
      {tab === 'links' && <ItemLinks target={target} mine={mine} />}
      {tab === 'permissions' && <Permissions target={target} />}
      {tab === 'effective' && <EffectiveAccess target={target} canManage={canManage} />}
      {tab === 'settings' && <ShareSettings shareId={target.id} onDeleted={onClose} />}
    </Tabs>
  );
}

export default function ShareDialog(props: ShareDialogProps) {
  const mine = useQuery(effectiveQuery(props.target));
  // Links are not in the change feed.
  useEffect(() => () => void invalidate(MARKS_KEY), []);
  return (
    <Dialog title={sharingText.title(props.target.name)} size="wide" onClose={props.onClose}>
      <div className="share-dialog">
        <Loaded query={mine}>{(effective) => <Content {...props} mine={effective} />}</Loaded>
      </div>
      <AccessQuestion />
    </Dialog>
  );
}
