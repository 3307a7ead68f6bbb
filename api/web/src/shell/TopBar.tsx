import {
  BookOpen,
  Keyboard,
  Laptop,
  ListChecks,
  LogOut,
  MonitorDown,
  UserRound,
} from 'lucide-react';
import { Fragment, useEffect, useState } from 'react';
import { Link, useLocation } from 'wouter';

import { BASE } from '../api/base';
import { useMe } from '../api/queries';
import { Avatar } from '../components/Avatar';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Menu } from '../components/Menu';
import { usePhone } from '../components/phone';
import { install, installPrompt } from '../installed/install';
import { commonText, shellText } from '../messages';
import { NoticeBell } from '../notices/NoticeBell';
import { SearchBox } from '../search/SearchBox';
import { useStore } from '../store';
import { useBrand, useBrandColor } from './brand';
import { useGlobalKeys } from './keys';
import logo from './logo.svg';
import { useSignOut } from './useSignOut';

function Shortcuts({ onClose }: { onClose: () => void }) {
  return (
    <Dialog title={shellText.shortcuts} onClose={onClose}>
      <dl className="shortcuts">
        {shellText.keys.map(([keys, action]) => (
          <Fragment key={keys}>
            <dt>
              <kbd>{keys}</kbd>
            </dt>
            <dd>{action}</dd>
          </Fragment>
        ))}
      </dl>
    </Dialog>
  );
}

/** A logo that is at least this many times as wide as it is high spells out the name. */
const WORDMARK_RATIO = 2;

function Brand() {
  const brand = useBrand();
  const company = brand?.name ?? commonText.product;
  const [wordmark, setWordmark] = useState<string>();
  const isWordmark = !!brand?.logo && brand.logo === wordmark;
  return (
    <Link href="/" className="brand hide-on-phone">
      {brand?.logo ? (
        <img
          className="brand-logo"
          src={brand.logo}
          alt={isWordmark ? company : ''}
          onLoad={({ currentTarget: { naturalWidth, naturalHeight, src } }) =>
            naturalWidth >= WORDMARK_RATIO * naturalHeight && setWordmark(src)
          }
        />
      ) : (
        <img src={logo} alt="" width={28} height={28} />
      )}
      {!isWordmark && (
        <span className="truncate" title={company}>
          {company}
        </span>
      )}
    </Link>
  );
}

export function TopBar() {
  const me = useMe();
  const isPhone = usePhone();
  const canInstall = !!useStore(installPrompt);
  useBrandColor();
  const name = me.display_name ?? me.name ?? me.email ?? commonText.you;
  const [path, navigate] = useLocation();
  const [dialog, setDialog] = useState<'shortcuts'>();
  const close = () => setDialog(undefined);
  const signOut = useSignOut();
  useEffect(() => setDialog(undefined), [path]);
  useGlobalKeys((event) => event.key === '?' && setDialog('shortcuts'));
  return (
    <header className="top-bar">
      <Brand />
      <SearchBox />
      <NoticeBell />
      <Menu
        trigger={
          <Button variant="ghost" className="account-button" aria-label={shellText.accountMenu}>
            <Avatar name={name} />
          </Button>
        }
        header={
          <>
            <p className="truncate">
              <strong>{name}</strong>
            </p>
            {me.email !== name && <p className="truncate small muted">{me.email}</p>}
          </>
        }
        items={[
          { label: shellText.account, icon: UserRound, onSelect: () => navigate('/account') },
          { label: shellText.connect, icon: Laptop, onSelect: () => navigate('/connect') },
          canInstall && { label: shellText.installApp, icon: MonitorDown, onSelect: install },
          !me.is_guest && {
            label: shellText.getStarted,
            icon: ListChecks,
            onSelect: () => navigate('/start'),
          },
          !isPhone && {
            label: shellText.shortcuts,
            icon: Keyboard,
            onSelect: () => setDialog('shortcuts'),
          },
          !isPhone && {
            label: shellText.apiReference,
            icon: BookOpen,
            onSelect: () => open(`${BASE}/api/docs`),
          },
          'separator',
          {
            label: shellText.signOut,
            icon: LogOut,
            onSelect: signOut.start,
          },
        ]}
      />
      {dialog === 'shortcuts' && <Shortcuts onClose={close} />}
      {signOut.dialog}
    </header>
  );
}
