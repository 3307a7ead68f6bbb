import './sharing.css';

import { useQuery } from '@tanstack/react-query';
import { ArrowLeft, SlidersHorizontal } from 'lucide-react';
import { useEffect, useState } from 'react';

import { AccessQuestion } from '../access/confirm';
import { ItemAccess } from '../access/ItemAccess';
import type { Schemas } from '../api/client';
import { invalidate, useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Loaded } from '../components/States';
import { Tabs } from '../components/Tabs';
import { accessText, filesText, linksText, peopleText, sharingText } from '../messages';
import { EffectiveAccess } from './EffectiveAccess';
import { sharingQuery } from './grants';
import { LinkControl } from './LinkControl';
import { ItemLinks } from './Links';
import { People } from './People';
import { Permissions } from './Permissions';
import { ShareSettings } from './ShareSettings';
import { MARKS_KEY } from './SharingMarks';
import { effectiveQuery, type Target } from './target';
import { UncheckedFiles } from './UncheckedFiles';

const LABELS = { ...sharingText.tabs, access: accessText.title, links: linksText.title };
type Tab = keyof typeof LABELS;

export interface ShareDialogProps {
  target: Target;
  /** `people` is the main page. The others are tabs of the advanced page. */
  tab?: Tab | 'people';
  onClose: () => void;
}

interface AdvancedProps extends ShareDialogProps {
  mine: Schemas['Effective'];
  canLink: boolean;
  onChange: (tab: Tab) => void;
}

function Advanced({ target, tab: chosen, mine, canLink, onChange, onClose }: AdvancedProps) {
  const canManage = mine.can_manage_permissions;
  const offered: Tab[] = canManage
    ? ['permissions', 'links', 'access', 'effective']
    : ['effective', 'links'];
  if (canManage && target.type === 'share') offered.push('settings');
  if (useMe().is_guest) return <EffectiveAccess target={target} canManage={false} />;
  const tab = offered.find((one) => one === chosen) ?? offered[0] ?? 'effective';
  const tabs = offered.map((value) => ({ value, label: LABELS[value] }));
  return (
    <Tabs label={sharingText.tabsLabel} tabs={tabs} value={tab} onChange={onChange}>
      {tab === 'permissions' && <Permissions target={target} />}
      {tab === 'access' && <ItemAccess target={target} />}
      {tab === 'effective' && <EffectiveAccess {...{ target, canManage }} />}
      {tab === 'links' && <ItemLinks {...{ target, mine, canLink }} />}
      {tab === 'settings' && <ShareSettings target={target} onDeleted={onClose} />}
    </Tabs>
  );
}

export default function ShareDialog(props: ShareDialogProps) {
  const { tab: first = 'people', onClose } = props;
  const [above, setAbove] = useState<Target>();
  const target = above ?? props.target;
  const effective = useQuery(effectiveQuery(target));
  const sharing = useQuery({ ...sharingQuery(target), enabled: !useMe().is_guest }).data;
  // The owner of a file may be able to link to it without the Share permission.
  const canLink = !!(effective.data?.can_share || sharing?.can_link);
  const [tab, setTab] = useState(first);
  const isMain = tab === 'people';
  // Links are not in the change feed.
  useEffect(() => () => void invalidate(MARKS_KEY), []);
  const footer = (
    <Button
      variant="ghost"
      icon={isMain ? SlidersHorizontal : ArrowLeft}
      onClick={() => setTab(isMain ? 'permissions' : 'people')}
    >
      {isMain ? peopleText.advanced : filesText.back}
    </Button>
  );
  return (
    <Dialog title={sharingText.title(target.name)} size="wide" footer={footer} onClose={onClose}>
      <div key={target.id} className="share-dialog">
        <Loaded query={effective}>
          {(mine) =>
            isMain ? (
              <People {...{ target, mine }}>
                <LinkControl
                  target={target}
                  canLink={canLink && mine.can_read}
                  onOpen={setAbove}
                  onShowAll={() => setTab('links')}
                />
                {sharing && (
                  <UncheckedFiles
                    target={target}
                    hasGuests={!!sharing.outside_access?.has_guests}
                  />
                )}
              </People>
            ) : (
              <Advanced {...{ target, tab, mine, canLink, onClose }} onChange={setTab} />
            )
          }
        </Loaded>
      </div>
      <AccessQuestion />
    </Dialog>
  );
}
